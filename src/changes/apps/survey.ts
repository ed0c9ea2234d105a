/** Looks at the apps of many secrets, with a bounded number of requests. */

import type { Call } from '../../core/async/call.ts';
import type { Clock } from '../../core/clock.ts';
import type { ObjectName } from '../../core/names/names.ts';
import type { Pod } from '../../core/ports/pods.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { UnreadyWorkload, Workload, WorkloadName, Workloads } from '../../core/ports/workloads.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import type { Consumer } from '../../engine/permissions/visible-secrets.ts';
import { consumersOfReaders, expectsPods, listPodsOf, type PodList } from '../delivery/observe-pods.ts';
import { formatWorkload } from '../delivery/state.ts';

/** The objects that a view covers. Callers apply a user's grants through it. */
export interface AppScope {
  readonly secrets: readonly SyncedSecret[];
  /** Selects among the objects that belong to no secret: an ExternalSecret without a store, or a Secret that nothing makes. */
  readonly includes: (object: ObjectName) => boolean;
}

export interface AppSurvey extends AppScope {
  readonly at: number;
  /** See `surveyApps`. */
  readonly depth: 'unready' | 'all';
  /** A workload that uses several of the secrets is listed once for each. */
  readonly consumers: readonly Consumer[];
  /** In the secrets' namespaces, whichever Secrets they use. */
  readonly unready: readonly UnreadyWorkload[];
  /** By `formatWorkload`. */
  readonly pods: ReadonlyMap<string, PodList>;
  /** The workloads whose pods should have been listed, but couldn't be. */
  readonly unchecked: readonly string[];
  /** Whether one of those is a consumer that should have running pods. */
  readonly hasUncheckedApp: boolean;
  /** Those that were left out to save requests. Kubernetes reports all their pods as ready. */
  readonly skipped: readonly Workload[];
}

export interface SurveyContext {
  readonly workloads: Pick<Workloads, 'workloadsUsing' | 'unreadyWorkloads' | 'pods'>;
  /** Replaces `workloads.pods` for a caller that shares its lists. */
  readonly pods?: Workloads['pods'];
  readonly clock: Clock;
  readonly call: Call;
}

/** Up to this size, every workload can be checked, with one request for each namespace. */
const maxPods = 500;

const maxNamespaces = 50;

/** Otherwise, only this many workloads with unready pods are checked, with one request each. */
const maxSuspects = 20;

/** The limit for the depth `unready`, whose callers can wait longer. */
const maxUnready = 200;

/** A list comes from caches, so it doesn't wait long for the API server. */
const listTimeoutMs = 2_000;

/**
 * The to-do items only depend on the unready pods, so `unready` makes no request in a healthy cluster. `all` also shows
 * which apps crash or have an old value.
 */
export async function surveyApps(
  context: SurveyContext,
  scope: AppScope,
  depth: AppSurvey['depth'],
): Promise<AppSurvey> {
  const { workloads, call } = context;
  const consumers = consumersOfReaders(workloads, scope.secrets);
  const namespaces = new Set(scope.secrets.map(({ namespace }) => namespace));
  const unready = workloads.unreadyWorkloads().filter(({ namespace }) => namespaces.has(namespace));
  const running = depth === 'all' ? consumers.map(({ workload }) => workload).filter(expectsPods) : [];
  const isSmall = running.length > 0 && isSmallEnough(running);
  const { suspects = [], skipped = [] } = Object.groupBy(running, ({ ready, replicas }) =>
    isSmall || ready < replicas ? 'suspects' : 'skipped',
  );
  const wanted = uniqueBy<WorkloadName>([...suspects, ...unready], formatWorkload);
  const lister = { workloads: context.pods ? { pods: context.pods } : workloads, call };
  const pods = await (depth === 'all'
    ? listPodsOf(lister, wanted.slice(0, maxSuspects + (isSmall ? suspects.length : 0)), {
        maxListsPerNamespace: isSmall ? 1 : maxSuspects,
        timeoutMs: listTimeoutMs,
      })
    : listPodsOf(lister, wanted.slice(0, maxUnready)));
  const isUnchecked = (workload: WorkloadName): boolean => podsOf({ pods }, workload) === undefined;
  const unchecked = wanted.filter(isUnchecked).map(formatWorkload);
  const hasUncheckedApp = suspects.some(isUnchecked);
  return {
    ...scope,
    depth,
    at: context.clock.now(),
    consumers,
    unready,
    pods,
    unchecked,
    hasUncheckedApp,
    skipped,
  };
}

function isSmallEnough(workloads: readonly Workload[]): boolean {
  const replicas = new Map<string, number>();
  for (const workload of workloads) {
    if (replicas.set(formatWorkload(workload), workload.replicas).size > maxPods) return false;
  }
  const namespaces = new Set(workloads.map(({ namespace }) => namespace));
  return (
    namespaces.size <= maxNamespaces && [...replicas.values()].reduce((sum, each) => sum + each, 0) <= maxPods
  );
}

/** Undefined unless they were listed. */
export function podsOf(
  { pods }: Pick<AppSurvey, 'pods'>,
  workload: WorkloadName,
): readonly Pod[] | undefined {
  const found = pods.get(formatWorkload(workload));
  return found === undefined || 'code' in found ? undefined : found;
}

/** The consumers that should have pods, and whose pods were listed. A survey of only the unready ones has none. */
export function observedIn(survey: AppSurvey): readonly (Consumer & { readonly pods: readonly Pod[] })[] {
  if (survey.pods.size === 0 || survey.depth === 'unready') return [];
  return survey.consumers.flatMap((each) => {
    const pods = expectsPods(each.workload) ? podsOf(survey, each.workload) : undefined;
    return pods === undefined ? [] : { ...each, pods };
  });
}
