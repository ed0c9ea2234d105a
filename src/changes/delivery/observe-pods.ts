/** Takes one look at the pods of some workloads, outside a restart. */

import { type Call, within } from '../../core/async/call.ts';
import { readTimeoutMs } from '../../core/async/decision.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { mapConcurrently } from '../../core/async/map-concurrently.ts';
import type { Clock } from '../../core/clock.ts';
import type { Pod } from '../../core/ports/pods.ts';
import {
  type PodScope,
  runsPods,
  type Workload,
  type WorkloadName,
  type Workloads,
} from '../../core/ports/workloads.ts';
import { isFailure } from '../../core/reasons/pods.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import type { Consumer } from '../../engine/permissions/visible-secrets.ts';
import type { Holder } from '../verdict/inventory.ts';
import { countServing, findFailure, findPodProblem } from '../verdict/pod-health.ts';
import { formatWorkload } from './state.ts';

/** A workload's pods, or why they couldn't be listed. */
export type PodList = readonly Pod[] | Extract<Reason, { code: 'pods-unreadable' }>;

export interface ObservedConsumer extends Consumer {
  /** Absent if the workload isn't meant to have pods, such as a CronJob or one that is scaled to zero. */
  readonly pods?: PodList | undefined;
}

interface ObserveContext {
  readonly workloads: Pick<Workloads, 'pods'>;
  readonly call: Call;
}

export interface ObserveOptions {
  /** If more workloads than this share a namespace, one request lists the whole namespace. */
  readonly maxListsPerNamespace?: number;
  /** The limit for all requests together. */
  readonly timeoutMs?: number;
}

export function expectsPods({ kind, replicas }: Workload): boolean {
  return runsPods(kind) && replicas > 0;
}

/** A workload that uses several of the Secrets is listed once for each. */
export function consumersOfReaders(
  workloads: Pick<Workloads, 'workloadsUsing'>,
  readers: readonly Consumer['reader'][],
): readonly Consumer[] {
  return readers.flatMap((reader) =>
    workloads.workloadsUsing(reader.namespace, reader.targetSecret).map((workload) => ({ workload, reader })),
  );
}

export async function observeConsumers(
  context: ObserveContext,
  consumers: readonly Consumer[],
): Promise<readonly ObservedConsumer[]> {
  const workloads = consumers.map(({ workload }) => workload).filter(expectsPods);
  const pods = await listPodsOf(context, workloads);
  return consumers.map((each) => ({ ...each, pods: pods.get(formatWorkload(each.workload)) }));
}

const maxConcurrentLists = 8;

const usualTimeoutMs = 15_000;

/** The result is keyed by `formatWorkload`. */
export async function listPodsOf(
  context: ObserveContext,
  workloads: readonly WorkloadName[],
  { maxListsPerNamespace = 10, timeoutMs = readTimeoutMs(context.call, usualTimeoutMs) }: ObserveOptions = {},
): Promise<ReadonlyMap<string, PodList>> {
  const names = new Map(
    workloads.map(({ kind, namespace, name }) => [
      formatWorkload({ kind, namespace, name }),
      { kind, namespace, name },
    ]),
  );
  const requests = [...Map.groupBy(names.values(), ({ namespace }) => namespace)].flatMap(
    ([namespace, group]): { readonly scope: PodScope; readonly group: readonly WorkloadName[] }[] =>
      group.length > maxListsPerNamespace
        ? [{ scope: { namespace }, group }]
        : group.map((each) => ({ scope: each, group: [each] })),
  );
  const found = await within(context.call, timeoutMs, 'listing pods', (limited) =>
    mapConcurrently(requests, maxConcurrentLists, async ({ scope, group }) => {
      const pods = await listOrExplain(context, scope, limited);
      return group.map((each) => [formatWorkload(each), ownedBy(each, pods)] as const);
    }),
  );
  return new Map(found.flat());
}

/** Lists every pod of each namespace, whatever owns it. */
export async function listPodsIn(
  context: ObserveContext,
  namespaces: readonly WorkloadName['namespace'][],
  { timeoutMs = readTimeoutMs(context.call, usualTimeoutMs) }: ObserveOptions = {},
): Promise<ReadonlyMap<WorkloadName['namespace'], PodList>> {
  const found = await within(context.call, timeoutMs, 'listing pods', (limited) =>
    mapConcurrently(
      namespaces,
      maxConcurrentLists,
      async (namespace) => [namespace, await listOrExplain(context, { namespace }, limited)] as const,
    ),
  );
  return new Map(found);
}

export async function listOrExplain(
  { workloads, call }: ObserveContext,
  scope: PodScope,
  limited: Call,
): Promise<PodList> {
  try {
    return await workloads.pods(scope, limited);
  } catch (error) {
    call.signal.throwIfAborted();
    if (!isRecoverable(error, call)) throw error;
    return { code: 'pods-unreadable', error: error.problem };
  }
}

export function ownedBy({ kind, name }: WorkloadName, pods: PodList): PodList {
  return 'code' in pods ? pods : pods.filter(({ owner }) => owner?.kind === kind && owner.name === name);
}

export interface HealthLimits {
  readonly settleSeconds: number;
  readonly rolloutSeconds: number;
}

/** Returns why a workload isn't known to work, or undefined if it works. */
export function findHealthProblem(pods: PodList, clock: Clock, limits: HealthLimits): Reason | undefined {
  if ('code' in pods) return pods;
  const rules = {
    now: clock.now(),
    settleMs: limits.settleSeconds * 1000,
    rolloutMs: limits.rolloutSeconds * 1000,
    settledBy: clock.now() - limits.settleSeconds * 1000,
  };
  const serving = countServing(pods, rules);
  const failure = findFailure(pods, rules);
  if (failure !== undefined) return { code: 'pod-failing', problem: failure, serving };
  const problem = findPodProblem(pods, rules)?.problem;
  if (problem !== undefined) return { code: 'pod-starting', problem, serving };
  return serving === 0 ? { code: 'no-pods' } : undefined;
}

/** Whether every container has been running for the settle time. */
export function hasSettled(pods: PodList, clock: Clock, { settleSeconds }: HealthLimits): boolean {
  const containers = 'code' in pods ? [] : pods.flatMap((pod) => pod.containers);
  const startedBy = clock.now() - settleSeconds * 1000;
  return settleSeconds === 0 || containers.every(({ runningSince = 0 }) => runningSince <= startedBy);
}

/** The state of a workload for which `findHealthProblem` returned a reason. */
export function unhealthyState(reason: Reason): Pick<Holder, 'state' | 'reason'> {
  return { state: isFailure(reason) ? 'failing' : 'unverifiable', reason };
}
