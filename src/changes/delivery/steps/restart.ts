/** The delivery step that restarts workloads. */

import { isDeepStrictEqual } from 'node:util';
import pLimit from 'p-limit';
import { backoff } from '../../../core/async/backoff.ts';
import { isRecoverable } from '../../../core/async/interruption.ts';
import { pollUntilDeadline } from '../../../core/async/poll.ts';
import { settleAll } from '../../../core/async/promises.ts';
import { retryWhileUnavailable } from '../../../core/async/retry.ts';
import { isKnownError } from '../../../core/errors.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { type Permit, permitted } from '../../../core/permit.ts';
import { type RolloutBaseline, type RolloutOutcome, runsPods } from '../../../core/ports/workloads.ts';
import type { AwaitedPod } from '../../../core/reasons/pods.ts';
import { errorReason, type Reason } from '../../../core/reasons/reason.ts';
import { isPaused } from '../../../core/reasons/rollouts.ts';
import type { StepContext } from '../../../engine/operation.ts';
import { sharingPermits } from '../../../engine/run-gate.ts';
import { outageWarning } from '../cards/pods.ts';
import {
  skipIfForbidden,
  skipIfLockedOut,
  skipIfSecretIsStale,
  skipIfServerIsStale,
  skipRestart,
} from '../plan/restart-decision.ts';
import { WaitCancellation } from '../pods/cancellation.ts';
import { withReason } from '../pods/evidence.ts';
import { awaitFirstStart, hasStartedSince } from '../pods/first-start.ts';
import { PodFollower, type PodResult } from '../pods/follow.ts';
import { Peers } from '../pods/peers.ts';
import { ServerRestarts } from '../pods/servers.ts';
import { planTurns, type Turn } from '../pods/turns.ts';
import {
  areOldPodsLockedOut,
  type ConsumerProgress,
  type DeliveryState,
  formatWorkload,
  isUnfinished,
  isUpToDate,
  type NewPods,
} from '../state.ts';
import { awaitDatabases } from './await-databases.ts';
import { takeOverIfIdle, workloadNameOf } from './prepare.ts';
import { retryOnConflict } from './sync.ts';

const maxConcurrentRestarts = 8;

/** One workload's restart. */
interface Restart {
  readonly context: StepContext<DeliveryState>;
  /** A restart may wait for minutes in the queue, or for a server. */
  readonly passGate: () => Promise<Permit>;
  /** A time at which the workload's Secrets had the new value. */
  readonly since: number;
  readonly show: (consumer: ConsumerProgress) => void;
  readonly peers: Peers;
  readonly cancellation: WaitCancellation;
  readonly turn: Turn;
}

/** Finishes a restart after its rollout. It only watches, so it doesn't count towards the concurrent restarts. */
type Verification = () => Promise<ConsumerProgress>;

/**
 * Restarts each workload once its Secrets and databases have the new value, and waits until its new pods have settled
 * or failed. Servers restart before their clients, and workloads under one PodDisruptionBudget in turn.
 * Workloads that Reloader restarts are only watched unless Reloader doesn't react, and Flux objects are
 * reconciled instead. Safe to repeat: the restart annotation gets the same value each time (by default the operation
 * ID), so no second rollout starts. A cancellation for `waitSubject` ends the wait.
 */
export async function restartConsumers(
  context: StepContext<DeliveryState>,
  waitSubject?: string,
): Promise<void> {
  const updated = new Set(context.state.readers.filter(isUpToDate).map(formatObjectName));
  const since = context.clock.now();
  await awaitDatabases(context, updated);
  const passGate = sharingPermits(context);
  await passGate();
  const limit = pLimit(maxConcurrentRestarts);
  const cancellation = new WaitCancellation(context, waitSubject);
  const { state } = context;
  const consumers = state.consumers.map((consumer) =>
    watchIfMounted(
      skipIfForbidden(context, skipIfLockedOut(state, skipIfSecretIsStale(consumer, updated))),
      updated,
      since,
    ),
  );
  const servers = new ServerRestarts(consumers);
  const turns = await planTurns(context, consumers, areOldPodsLockedOut(state));
  const peers = new Peers(turns.waitsFor);
  for (const each of consumers) {
    // After a takeover, it isn't known when a finished workload switched.
    if (each.state === 'ready') peers.report(formatWorkload(each), { phase: 'switched', at: since });
    else if (isUnfinished(each) && !servers.mustWait(each))
      peers.report(formatWorkload(each), { phase: 'starting' });
  }
  await settleAll(
    consumers.map(async (consumer, index) => {
      if (!isUnfinished(consumer)) return;
      const name = formatWorkload(consumer);
      const show = (next: ConsumerProgress): void => {
        if (isDeepStrictEqual(next, consumers[index])) return;
        consumers[index] = next;
        servers.report(next);
        context.update({ consumers: [...consumers] });
      };
      if (servers.mustWait(consumer)) {
        const outcome = await servers.outcome();
        const next = skipIfServerIsStale(consumer, outcome === 'stale');
        if (outcome === 'interrupted' || !isUnfinished(next)) return show(next);
        peers.report(name, { phase: 'starting' });
      }
      const turn = await turns.take(consumer);
      try {
        const verify = await limit(() => {
          show({ ...consumer, state: 'working' });
          return restartOrWatch({ context, passGate, since, show, peers, cancellation, turn }, consumer);
        });
        // A pod without a probe is ready before it crashes, so under a budget the turn includes the settle time.
        if (!turn.hasBudget) turn.end();
        const result = await verify();
        turn.end(result.reason);
        if (result.state !== 'ready') peers.report(name, undefined);
        show(result);
      } catch (error) {
        turn.end();
        peers.report(name, undefined);
        servers.interrupt(consumer);
        if (isKnownError(error, 'frozen', 'data-lost', 'not-rotatable')) show(consumer);
        throw error;
      }
    }),
  );
  for (const [index, each] of consumers.entries())
    if (await hasStartedSince(context, each))
      consumers[index] = await awaitFirstStart(context, each, () => undefined);
  context.update({ consumers });
}

/** A working pod that mounts the Secret gets the new file within minutes, so it is watched after the operation too. */
function watchIfMounted(
  consumer: ConsumerProgress,
  updated: ReadonlySet<string>,
  since: number,
): ConsumerProgress {
  const { by, outdated, uses, readers, before } = consumer;
  const getsFile =
    by === 'nobody' &&
    outdated !== true &&
    uses.includes('volume') &&
    readers.some((each) => updated.has(each));
  const wasWorking = before?.health === 'healthy' || before?.health === 'restarted';
  return getsFile && wasWorking
    ? { ...consumer, newPods: { since, createdUntil: since, revisions: before.revisions } }
    : consumer;
}

/** How long Reloader may take to start a rollout. It may not be running, or may not watch the namespace. */
const reloaderTimeoutMs = 15_000;

async function restartOrWatch(restart: Restart, planned: ConsumerProgress): Promise<Verification> {
  const { context, turn } = restart;
  if (restart.cancellation.wasSeen)
    return async () => withReason(planned, 'late', { code: 'wait-cancelled' });
  const workload = turn.blockedBy;
  if (workload !== undefined) return async () => skipRestart(planned, { code: 'budget-used-up', workload });
  const started = context.clock.monotonic();
  const timed = (consumer: ConsumerProgress): ConsumerProgress => ({
    ...consumer,
    tookMs: Math.round(context.clock.monotonic() - started),
  });
  if (planned.by === 'kubelet') return () => watchFirstStart(restart, planned).then(timed);
  const consumer = planned.by === 'reloader' ? await awaitReloader(restart, planned) : planned;
  if (!isUnfinished(consumer)) return async () => consumer;
  const { outdated: _planned, ...restarted } = consumer;
  const failed = (error: unknown): ConsumerProgress => {
    context.call.signal.throwIfAborted();
    // If the gate has stopped the restart, the workload hasn't failed.
    if (!isRecoverable(error, context.call) || error.code === 'not-rotatable') throw error;
    const reason: Reason =
      error.code === 'kubernetes-refused-by-policy' && runsPods(consumer.kind)
        ? { code: 'restart-denied', error: error.problem, advice: error.next }
        : errorReason(error);
    return { ...restarted, state: 'failed', reason };
  };
  const verify = await rollOut(restart, restarted).catch((error: unknown): Verification => {
    const result = failed(error);
    return async () => result;
  });
  return () => verify().catch(failed).then(timed);
}

async function watchFirstStart(
  { context, show, peers }: Restart,
  consumer: ConsumerProgress,
): Promise<ConsumerProgress> {
  const result = await awaitFirstStart(context, consumer, (reason) =>
    show(withReason(consumer, 'working', reason)),
  );
  peers.report(formatWorkload(consumer), { phase: 'switched', at: context.clock.now() });
  return result;
}

/** Gives Reloader time to start the rollout, and assigns the restart to the bot if it doesn't. */
async function awaitReloader({ context }: Restart, consumer: ConsumerProgress): Promise<ConsumerProgress> {
  const { clock, call, state } = context;
  const timeoutMs = Math.min(reloaderTimeoutMs, state.rolloutMs / 2);
  const deadline = context.within(timeoutMs, `Reloader for ${formatWorkload(consumer)}`);
  let idle = consumer;
  // Start with short pauses, because Reloader normally reacts within milliseconds.
  const intervalMs = (pauses: number): number => backoff({ initialMs: 50, maxMs: 1_000 }, pauses);
  const hasStarted = await pollUntilDeadline({ clock, call: deadline }, { intervalMs }, async () => {
    idle = await takeOverIfIdle(context, consumer);
    return idle === consumer || undefined;
  });
  call.signal.throwIfAborted();
  return hasStarted ? consumer : skipIfForbidden(context, skipIfLockedOut(state, idle));
}

async function rollOut(
  { context, passGate, since, show, peers, cancellation, turn }: Restart,
  consumer: ConsumerProgress,
): Promise<Verification> {
  const mark = consumer.mark ?? context.id;
  const name = `restart ${mark} of ${formatWorkload(consumer)}`;
  // Each workload has its own timeout, so that a stuck rollout doesn't use up the time of queued ones.
  const call = context.within(context.state.rolloutMs, name);
  const ticket: RolloutBaseline =
    consumer.ticket ??
    (await retryWhileUnavailable(
      context.clock,
      call,
      async () =>
        context.workloads.restart(workloadNameOf(consumer), mark, permitted(await passGate(), call)),
      retryOnConflict,
    ));
  if (!runsPods(consumer.kind)) {
    const outcome = await context.workloads.awaitRollout(ticket, call);
    peers.report(formatWorkload(consumer), { phase: 'switched', at: context.clock.now() });
    return async () => ({ ...consumer, ...describeRollout(outcome) });
  }
  const newPods = newPodsOf(consumer, { since, mark, createdFrom: ticket.restartAt }, context.state.syncMs);
  const working = { ...consumer, newPods };
  const follower = new PodFollower(context, {
    name,
    consumer,
    ticket,
    newPods,
    show(reason, { revisions }) {
      const known: ConsumerProgress = { ...working, state: 'working', newPods: { ...newPods, revisions } };
      show(reason === undefined ? known : withReason(known, 'working', reason));
    },
    peers,
    cancellation,
    // The members of a cluster may only become ready once the others have the value too.
    onStall: turn.end,
    warn(reason) {
      return context.reply(
        outageWarning(context, withReason(working, 'working', reason)),
        `${reason.code} ${formatWorkload(consumer)}`,
      );
    },
  });
  const rollout = follower.untilRolledOut(call);
  // A workload that waits for another mustn't keep that one in the queue.
  await Promise.race([rollout, follower.needsPeers]);
  return async () => {
    const rolledOut = await rollout;
    return withResult(working, 'replicas' in rolledOut ? await follower.untilVerified(rolledOut) : rolledOut);
  };
}

function newPodsOf({ by, before, newPods }: ConsumerProgress, restart: NewPods, syncMs: number): NewPods {
  // A node's clock may be ahead of the bot's, but a container that ran before the change never counts as new.
  const since = newPods?.since ?? Math.max(restart.since, before?.lastStartAt ?? 0);
  const known = { since, ...(newPods?.revisions && { revisions: newPods.revisions }) };
  if (by === 'bot') return { ...restart, ...known };
  // Without a baseline, all that is known is that Reloader acted at some time during the sync.
  return before === undefined
    ? { ...known, createdFrom: since - syncMs }
    : { ...known, oldRevisions: before.revisions };
}

function withResult(consumer: ConsumerProgress, result: PodResult): ConsumerProgress {
  if (result.state === 'unfinished')
    return { ...consumer, ...describeRollout(result.outcome, result.awaited) };
  return withReason(
    { ...consumer, newPods: result.newPods ?? consumer.newPods, excusedRestart: result.excusedRestart },
    result.state,
    result.reason,
  );
}

function describeRollout(
  outcome: RolloutOutcome,
  awaited?: AwaitedPod,
): Pick<ConsumerProgress, 'state' | 'reason'> {
  switch (outcome.state) {
    case 'ready':
      return { state: 'ready', reason: undefined };
    case 'failed': {
      const { reason } = outcome;
      return {
        state: 'failed',
        reason: reason.code === 'progress-deadline-exceeded' ? { ...reason, awaited } : reason,
      };
    }
    case 'late': {
      const { ready, wanted, progress } = outcome;
      const reason: Reason =
        wanted === 0 || isPaused(progress)
          ? progress
          : { code: 'rollout-timed-out', ready, wanted, progress, awaited };
      return { state: 'late', reason };
    }
    case 'gone':
      return { state: 'gone', reason: { code: 'workload-deleted' } };
  }
}
