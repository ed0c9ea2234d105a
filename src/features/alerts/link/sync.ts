/** Judges which parts of External Secrets and which stores are broken, and which work again. */

import { type ClusterName, formatObjectName } from '../../../core/names/names.ts';
import type { SyncFailure } from '../../../core/ports/secret-sync.ts';
import {
  isAboutWebhook,
  joinOutages,
  type StoreProblem,
  type SyncHealth,
  type SyncOutage,
  type SyncProblem,
  storeGroupOf,
} from '../../../core/ports/sync-health.ts';
import { clusterOfFailure } from '../failure/clusters.ts';
import type { BrokenLink, LinkIncident, LinkObservation, LinkVerdict } from './incidents.ts';
import { incidentPartOf, largestOutage, type ObservedSync } from './observe.ts';
import { affectsStore } from './scope.ts';

interface JudgedMount extends ObservedSync {
  readonly isVaultDown: boolean;
  /** The failing ExternalSecrets. Undefined while they are unknown. */
  readonly failing: readonly SyncFailure[] | undefined;
  readonly hasOtherAlert: (problem: SyncProblem) => boolean;
}

/** How long External Secrets may take to retry an ExternalSecret. After that, its failure gets an alert of its own. */
const retryMs = 10 * 60_000;

export function judgeSync(mounts: readonly JudgedMount[], at: number): LinkObservation {
  const own = mounts.flatMap(({ health, hasOtherAlert }) =>
    health.map((each) => ({
      ...each,
      outages: each.outages.filter(({ problem }) => !hasOtherAlert(problem)),
    })),
  );
  const incidents = Map.groupBy(joinOutages(own), ({ problem }) => incidentPartOf(problem));
  const links = [...incidents].map(([part, outages]) => linkOf(part, outages, mounts));
  const outages = mounts.flatMap(({ health }) => health).flatMap((each) => each.outages);
  const brokenParts = new Set(outages.map(({ problem }) => incidentPartOf(problem)));
  return {
    broken: [...unwatchedLinks(mounts), ...links],
    judge: (incident) => (brokenParts.has(incident.link.part) ? 'unknown' : judgeLink(incident, mounts, at)),
  };
}

function judgeLink(
  { link, unprovenSince }: LinkIncident,
  mounts: readonly JudgedMount[],
  at: number,
): LinkVerdict {
  const { problem } = link;
  if (problem.code === 'certificate-expiring') return 'removed';
  if (problem.code === 'unwatched') return mounts.every(isFullyCurrent) ? 'working' : 'unknown';
  const health = healthIn(mounts, problem.cluster);
  if (health.length === 0) return mounts.every(isFullyCurrent) ? 'removed' : 'unknown';
  if (isControllerDown(health)) return 'unknown';
  if (isAboutWebhook(problem))
    return health.some(({ isWebhookInDoubt }) => isWebhookInDoubt) ? 'unknown' : 'working';
  if (problem.code !== 'store-not-ready') return judgeController(health, link, mounts);
  return judgeStore(problem, mounts, isRetryOver(unprovenSince, at));
}

function isRetryOver(unprovenSince: string | undefined, at: number): boolean {
  return unprovenSince !== undefined && at - Date.parse(unprovenSince) > retryMs;
}

/** One of several clusters is listed as `unreachable`, and has its own kind of incident. */
function unwatchedLinks([first]: readonly JudgedMount[]): readonly BrokenLink[] {
  if (first === undefined || first.health.length > 0) return [];
  const {
    problems: [why],
    unreachable = [],
  } = first.caches;
  if (why === undefined || unreachable.length > 0) return [];
  return [{ part: 'caches', problem: { code: 'unwatched', why: why.slice(0, 300) }, total: 0, names: [] }];
}

function healthIn(mounts: readonly JudgedMount[], cluster: ClusterName | undefined): readonly SyncHealth[] {
  return mounts.flatMap(({ health }) => health).filter((each) => each.cluster === cluster);
}

function isFullyCurrent({ caches, health }: JudgedMount): boolean {
  return health.length > 0 && (caches.unreachable ?? []).length === 0;
}

function isControllerDown(health: readonly SyncHealth[]): boolean {
  return health.some(({ outages }) => outages.some(({ problem }) => problem.code === 'controller-down'));
}

/** A pod can be available and do nothing, so only a refresh counts, unless none is expected. */
function judgeController(
  health: readonly SyncHealth[],
  { problem, lastRefresh: before = 0 }: BrokenLink,
  mounts: readonly JudgedMount[],
): LinkVerdict {
  if (problem.code === 'overdue' && health.some(({ isBehind }) => isBehind)) return 'unknown';
  if (health.some(({ lastRefresh }) => lastRefresh > before)) return 'working';
  if (mounts.some(({ isVaultDown }) => isVaultDown)) return 'unknown';
  // A pod that starts after the deletion has never seen the Deployment, and so finds no problem.
  const isDeleted = problem.code === 'controller-down' && problem.deployment.isDeleted === true;
  if (isDeleted && !health.some(({ hasController }) => hasController)) return 'unknown';
  return health.some(({ expectsRefresh, hasController }) => expectsRefresh || !hasController)
    ? 'unproven'
    : 'working';
}

function judgeStore(problem: StoreProblem, mounts: readonly JudgedMount[], isLate: boolean): LinkVerdict {
  const group = storeGroupOf(problem.store);
  const store = mounts.flatMap(({ stores }) => stores).find((each) => affectsStore({ problem }, each));
  // A store that is still not Ready is no outage once nothing uses it.
  if (store === undefined || store.ready.status === 'False') return 'removed';
  if (store.ready.status !== 'True') return 'unknown';
  const isOfStore = (each: SyncFailure): boolean =>
    each.group === group && clusterOfFailure(each) === problem.cluster;
  return !isLate && mounts.some(({ failing }) => failing?.some(isOfStore) ?? true) ? 'unproven' : 'working';
}

function linkOf(part: string, outages: readonly SyncOutage[], mounts: readonly JudgedMount[]): BrokenLink {
  const { problem } = largestOutage(outages);
  const names = [...new Set(outages.flatMap(({ secrets }) => secrets.map(formatObjectName)))];
  const link = {
    part,
    problem,
    total: names.length,
    names: names.toSorted().slice(0, 5),
    ...(outages.length > 1 && { otherStores: outages.length - 1 }),
  };
  if (isAboutWebhook(problem) || problem.code === 'store-not-ready') return link;
  const failing = new Set(mounts.flatMap((each) => each.failing ?? []).map(formatObjectName));
  return {
    ...link,
    toSync: names.toSorted().find((name) => !failing.has(name)),
    lastRefresh: Math.max(...healthIn(mounts, problem.cluster).map((each) => each.lastRefresh)),
  };
}
