/** Follows a workload whose pods can't start without a Secret. The kubelet starts them once it exists. */

import type { Call } from '../../../core/async/call.ts';
import { fallBackTo } from '../../../core/async/interruption.ts';
import { poll } from '../../../core/async/poll.ts';
import type { VaultPath } from '../../../core/names/names.ts';
import type { Pod } from '../../../core/ports/pods.ts';
import type { SyncedSecret } from '../../../core/ports/secret-sync.ts';
import { runsPods, type Workloads } from '../../../core/ports/workloads.ts';
import { isFailure } from '../../../core/reasons/pods.ts';
import type { Reason } from '../../../core/reasons/reason.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { RequestContext, StepContext } from '../../../engine/operation.ts';
import { type Consumer, pathsOf } from '../../../engine/permissions/visible-secrets.ts';
import { countServing, findPodProblem } from '../../verdict/pod-health.ts';
import { runningSinceOf } from '../../verdict/pod-starts.ts';
import { expectsPods } from '../observe-pods.ts';
import type { Waiting } from '../plan/restart-decision.ts';
import { type ConsumerProgress, type DeliveryState, formatWorkload } from '../state.ts';
import { oldPodReason, revisionsOf, withReason } from './evidence.ts';
import { PodObserver } from './observer.ts';
import { inspectPods } from './recheck.ts';

/** Finds what waits for an app's first values, which go into the paths that have keys. */
export async function findWaiting(
  context: Parameters<typeof findWaitingWorkloads>[0] & Pick<RequestContext, 'secrets'>,
  app: readonly SyncedSecret[],
  paths: readonly { readonly path: VaultPath; readonly keys: readonly unknown[] }[],
): Promise<Waiting> {
  const written = paths.flatMap(({ path, keys }) => (keys.length > 0 ? path : []));
  const reads = (reader: SyncedSecret, some: readonly VaultPath[]): boolean =>
    pathsOf(reader).some((path) => some.includes(path));
  return {
    workloads: await findWaitingWorkloads(context, context.secrets.consumersOf(app)),
    readersFor: (own) => app.filter((each) => reads(each, own) || !reads(each, written)),
  };
}

/** Names the workloads that need no restart, because their newest pod hasn't started. */
async function findWaitingWorkloads(
  { workloads, call }: { readonly workloads: Pick<Workloads, 'pods'>; readonly call: Call },
  consumers: readonly Consumer[],
): Promise<ReadonlySet<string>> {
  const all = consumers.map(({ workload }) => workload).filter(expectsPods);
  const found = await Promise.all(
    uniqueBy(all, formatWorkload).map(async (workload) => {
      const { kind, namespace, name, ready } = workload;
      const isWaiting = await workloads
        .pods({ kind, namespace, name }, call)
        .then(hasUnstartedPod, fallBackTo(ready === 0, call));
      return isWaiting ? [formatWorkload(workload)] : [];
    }),
  );
  return new Set(found.flat());
}

function hasUnstartedPod(pods: readonly Pod[]): boolean {
  const [newest] = currentPods(pods).toSorted((a, b) => b.createdAt - a.createdAt);
  return (
    newest?.containers.some(({ runningSince, lastExit }) => (runningSince ?? lastExit) === undefined) ?? true
  );
}

function currentPods(pods: readonly Pod[]): readonly Pod[] {
  return pods.filter(({ phase }) => phase === 'active' || phase === 'unschedulable');
}

const pollMs = 1_000;

/** A new app often exits a few times while something that it needs starts. */
const toleratedRestarts = 3;

/** Limits the requests of each poll. */
const maxPeers = 10;

/** Waits until the pods have run for the settle time, keep crashing, or have had the time for a rollout. */
export async function awaitFirstStart(
  context: StepContext<DeliveryState>,
  consumer: ConsumerProgress,
  show: (reason: Reason) => void,
): Promise<ConsumerProgress> {
  const { clock, state } = context;
  const settleMs = state.settleMs;
  const name = `first start of ${formatWorkload(consumer)} after ${consumer.state === 'failed' ? 'a failure' : 'the write'}`;
  const deadline = context.within(state.rolloutMs + settleMs, name);
  const observer = new PodObserver(context, name, () => inspectPods(context, consumer, (pods) => pods));
  let revisions: string[] = [];
  const judge = (pods: readonly Pod[]): Reason => {
    const reason = findObstacle(consumer, pods, clock.now());
    const current = currentPods(pods);
    const settled = observer.settled(reason === undefined ? current : [], settleMs);
    revisions = revisionsOf(current);
    if (reason !== undefined) return reason;
    return settled.length === current.length && (settleMs === 0 || observer.isUpToDate())
      ? { code: 'rolled-out', replicas: current.length }
      : { code: 'settling', seconds: settleMs / 1_000 };
  };
  // A database's operator has only just reported that it accepts the password.
  const earliest = state.databaseUsers.length > 0 ? clock.now() : Number.NEGATIVE_INFINITY;
  const reason = await poll(context, { intervalMs: pollMs }, async () => {
    const found = await observer.check(judge);
    context.call.signal.throwIfAborted();
    const isOver = found.code === 'rolled-out' || deadline.signal.aborted;
    const restarts = found.code === 'pod-starting' ? found.problem.restartCount : undefined;
    if (restarts !== undefined && (isOver || restarts >= toleratedRestarts)) {
      if (await crashesOnItsOwn(context, consumer, { earliest, isOver })) return asResult(found);
      if (isOver) return found;
    }
    if (isOver) return asResult(found);
    show(found);
    return undefined;
  });
  if (reason.code !== 'rolled-out' && !isFailure(reason)) return withReason(consumer, 'late', reason);
  // From here on, the watch counts every exit, in whichever pods exist now.
  const now = clock.now();
  const newPods = { since: now, createdFrom: 0, createdUntil: now, revisions, runningAt: now };
  return withReason({ ...consumer, newPods }, isFailure(reason) ? 'failed' : 'ready', reason);
}

/** A pod that already ran before the write doesn't have the values. */
function findObstacle(
  { before, secrets }: ConsumerProgress,
  pods: readonly Pod[],
  now: number,
): Reason | undefined {
  const rules = { now, settleMs: 0, secrets };
  const current = currentPods(pods);
  const isOld = (pod: Pod): boolean =>
    (runningSinceOf(pod) ?? Number.POSITIVE_INFINITY) <= (before?.lastStartAt ?? 0);
  const problem = findPodProblem(current, rules)?.problem;
  if (problem !== undefined) return { code: 'pod-starting', problem, serving: countServing(current, rules) };
  return current.length === 0 ? { code: 'no-pods' } : oldPodReason(current.filter(isOld));
}

/**
 * Whether a run has exited that began once the plan's other workloads were ready. Those get the settle time on top,
 * because a database without a probe is ready before it answers. One that crashes too is waited for until its next try.
 */
async function crashesOnItsOwn(
  context: StepContext<DeliveryState>,
  consumer: ConsumerProgress,
  { earliest, isOver }: { readonly earliest: number; readonly isOver: boolean },
): Promise<boolean> {
  const { state, clock } = context;
  const list = async (each: ConsumerProgress): Promise<readonly Pod[] | undefined> => {
    const pods = await inspectPods(context, each, currentPods);
    return 'code' in pods ? undefined : pods;
  };
  const peers = state.consumers.filter(
    (each) =>
      runsPods(each.kind) &&
      each.namespace === consumer.namespace &&
      each.by !== 'nobody' &&
      formatWorkload(each) !== formatWorkload(consumer),
  );
  const all = await Promise.all(peers.slice(0, maxPeers).map(list));
  const isServing = (pod: Pod): boolean => countServing([pod], { now: clock.now(), settleMs: 0 }) > 0;
  const readyAt = all.flatMap((pods = []) =>
    pods.filter(isServing).map(({ readinessSince }) => readinessSince),
  );
  const since = Math.max(earliest, Math.max(...readyAt) + (isOver ? 0 : state.settleMs));
  const hasExited = ({ containers }: Pod): boolean =>
    containers.some(
      ({ isInit, runningSince, lastExit }) =>
        lastExit !== undefined &&
        lastExit.startedAt > since &&
        !(isInit && lastExit.exitCode === 0) &&
        (isOver || runningSince === undefined),
    );
  // A workload that wasn't waiting for its Secret may be scaled to zero.
  const isDecided = all.every((pods, at) =>
    pods?.length === 0 ? peers[at]?.by !== 'kubelet' : pods?.some((pod) => isServing(pod) || hasExited(pod)),
  );
  return isDecided && (await list(consumer))?.some(hasExited) === true;
}

/** Whether a workload whose first start failed has come up since, while the others were awaited. */
export async function hasStartedSince(
  context: StepContext<DeliveryState>,
  consumer: ConsumerProgress,
): Promise<boolean> {
  if (consumer.by !== 'kubelet' || consumer.state !== 'failed') return false;
  return (
    (await inspectPods(context, consumer, (pods) => findObstacle(consumer, pods, context.clock.now()))) ===
    undefined
  );
}

function asResult(reason: Reason): Reason {
  if (reason.code === 'settling') return { code: 'not-settled' };
  if (reason.code !== 'pod-starting') return reason;
  return { code: 'pod-failing', problem: reason.problem, serving: reason.serving, before: 'new' };
}
