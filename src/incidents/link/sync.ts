/** Observes External Secrets and its stores, and leaves out what follows from a problem that has its own alert. */

import type { Call } from '../../core/async/call.ts';
import type { Clock } from '../../core/clock.ts';
import { locate, noFocus } from '../../core/names/locate.ts';
import { type ClusterName, formatObjectName } from '../../core/names/names.ts';
import type { Cluster } from '../../ports/cluster.ts';
import type { SecretSync, StoreName, SyncFailure } from '../../ports/secret-sync.ts';
import {
  brokenPartOf,
  isAboutWebhook,
  joinOutages,
  type StoreProblem,
  type SyncHealth,
  type SyncOutage,
  type SyncProblem,
  storeGroupOf,
} from '../../ports/sync-health.ts';
import type { FailureWatch } from '../failure/observe.ts';
import type { SealWatch } from '../seal/observe.ts';
import type { BrokenLink, LinkIncident, LinkObservation, LinkVerdict } from './incidents.ts';

export interface SyncMount {
  readonly cluster: Pick<Cluster, 'health'>;
  readonly secretSync: Pick<SecretSync, 'syncHealth' | 'testWebhook' | 'storeCause' | 'stores'>;
  readonly vault: Pick<SealWatch, 'outage' | 'doubt'>;
  readonly failures: Pick<FailureWatch, 'reportsGroup' | 'hasGroup'>;
}

interface ReadMount extends SyncMount {
  readonly health: readonly SyncHealth[];
}

/** How long External Secrets may take to retry an ExternalSecret. After that, its failure gets an alert of its own. */
const retryMs = 10 * 60_000;

const webhookAgeMs = 60_000;

export class SyncObserver {
  readonly #mounts: readonly SyncMount[];
  readonly #clock: Pick<Clock, 'now'>;
  #parts: ReadonlySet<string> = new Set();

  constructor(mounts: readonly SyncMount[], clock: Pick<Clock, 'now'>) {
    this.#mounts = mounts;
    this.#clock = clock;
  }

  async observe(open: readonly LinkIncident[], call: Call): Promise<LinkObservation> {
    await Promise.all(this.#mounts.map(({ secretSync }) => secretSync.testWebhook(webhookAgeMs, call)));
    const mounts = this.#mounts.map((mount) => ({ ...mount, health: mount.secretSync.syncHealth() }));
    const parts = new Set(mounts.flatMap(outagesOf).map(({ problem }) => brokenPartOf(problem)));
    for (const mount of mounts)
      if (outagesOf(mount).some(({ problem }) => !this.#parts.has(brokenPartOf(problem))))
        mount.vault.doubt();
    this.#parts = parts;
    const isOpen = (problem: SyncProblem): boolean =>
      open.some(({ link }) => link.part === incidentPartOf(problem));
    const own = mounts.flatMap((mount) =>
      mount.health.map((health) => ({
        ...health,
        outages: health.outages.filter(
          ({ problem }) => !isReportedElsewhere(mount, problem, isOpen(problem)),
        ),
      })),
    );
    const incidents = Map.groupBy(joinOutages(own), ({ problem }) => incidentPartOf(problem));
    const links = await Promise.all(
      [...incidents].map(([part, outages]) => linkOf(part, outages, mounts, call)),
    );
    const brokenParts = new Set(mounts.flatMap(outagesOf).map(({ problem }) => incidentPartOf(problem)));
    return {
      broken: [...unwatchedLinks(mounts), ...links],
      judge: (incident) => (brokenParts.has(incident.link.part) ? 'unknown' : this.#judge(incident, mounts)),
    };
  }

  /** Returns a test for the failures that follow from a store that has, or is about to get, an alert. */
  explains(open: readonly LinkIncident[]): (failure: SyncFailure) => boolean {
    const problems = [
      ...open.map(({ link }) => link.problem),
      ...this.#mounts.flatMap(({ secretSync }) =>
        joinOutages(secretSync.syncHealth()).map(({ problem }) => problem),
      ),
    ];
    const groups = new Set(
      problems.flatMap((each) =>
        each.code === 'store-not-ready' ? `${each.cluster} ${storeGroupOf(each.store)}` : [],
      ),
    );
    return (failure) => groups.has(`${locate(noFocus, failure).cluster} ${failure.group}`);
  }

  #isLate(unprovenSince: string | undefined): boolean {
    return unprovenSince !== undefined && this.#clock.now() - Date.parse(unprovenSince) > retryMs;
  }

  #judge({ link, unprovenSince }: LinkIncident, mounts: readonly ReadMount[]): LinkVerdict {
    const { problem } = link;
    if (problem.code === 'certificate-expiring') return 'removed';
    if (problem.code === 'unwatched') return mounts.every(isFullyCurrent) ? 'working' : 'unknown';
    const health = healthIn(mounts, problem.cluster);
    if (health.length === 0) return mounts.every(isFullyCurrent) ? 'removed' : 'unknown';
    if (isControllerDown(health)) return 'unknown';
    if (isAboutWebhook(problem)) return 'working';
    if (problem.code === 'store-not-ready') return judgeStore(problem, mounts, this.#isLate(unprovenSince));
    return judgeController(health, link, mounts);
  }
}

/** One of several clusters is listed as `unreachable`, and has its own kind of incident. */
function unwatchedLinks([first]: readonly ReadMount[]): readonly BrokenLink[] {
  if (first === undefined || first.health.length > 0) return [];
  const {
    problems: [why],
    unreachable = [],
  } = first.cluster.health();
  if (why === undefined || unreachable.length > 0) return [];
  return [{ part: 'caches', problem: { code: 'unwatched', why: why.slice(0, 300) }, total: 0, names: [] }];
}

function outagesOf({ health }: ReadMount): readonly SyncOutage[] {
  return health.flatMap(({ outages }) => outages);
}

function healthIn(mounts: readonly ReadMount[], cluster: ClusterName | undefined): readonly SyncHealth[] {
  return mounts.flatMap(({ health }) => health).filter((each) => each.cluster === cluster);
}

function isFullyCurrent({ cluster, health }: ReadMount): boolean {
  return health.length > 0 && (cluster.health().unreachable ?? []).length === 0;
}

function isControllerDown(health: readonly SyncHealth[]): boolean {
  return health.some(({ outages }) => outages.some(({ problem }) => problem.code === 'controller-down'));
}

/** A Vault that is down fails the stores, and one that hangs holds up the refreshes. */
function isReportedElsewhere({ vault, failures }: SyncMount, problem: SyncProblem, isOpen: boolean): boolean {
  const outage = vault.outage();
  if (problem.code !== 'store-not-ready') return problem.code === 'overdue' && outage === 'everything';
  if (outage === 'everything' || (outage === 'login' && problem.login.method === 'kubernetes')) return true;
  return !isOpen && failures.reportsGroup(storeGroupOf(problem.store), problem.cluster);
}

/** A pod can be available and do nothing, so only a refresh counts, unless none is expected. */
function judgeController(
  health: readonly SyncHealth[],
  { problem, lastRefresh: before = 0 }: BrokenLink,
  mounts: readonly ReadMount[],
): LinkVerdict {
  if (problem.code === 'overdue' && health.some(({ isBehind }) => isBehind)) return 'unknown';
  if (health.some(({ lastRefresh }) => lastRefresh > before)) return 'working';
  if (mounts.some(({ vault }) => vault.outage() === 'everything')) return 'unknown';
  return health.some(({ expectsRefresh, hasController }) => expectsRefresh || !hasController)
    ? 'unproven'
    : 'working';
}

function judgeStore(problem: StoreProblem, mounts: readonly ReadMount[], isLate: boolean): LinkVerdict {
  const group = storeGroupOf(problem.store);
  const store = mounts
    .filter(({ health }) => health.length > 0)
    .flatMap(({ secretSync }) => secretSync.stores())
    .find((each) => isSameStore(each, problem));
  // A store that is still not Ready is no outage once nothing uses it.
  if (store === undefined || store.ready.status === 'False') return 'removed';
  if (store.ready.status !== 'True') return 'unknown';
  return !isLate && mounts.some(({ failures }) => failures.hasGroup(group, problem.cluster))
    ? 'unproven'
    : 'working';
}

function isSameStore(
  { kind, name, namespace, cluster }: StoreName,
  { store, cluster: wanted }: StoreProblem,
): boolean {
  const place = namespace === undefined ? { cluster, namespace } : locate(noFocus, { namespace });
  return (
    kind === store.kind &&
    name === store.name &&
    place.namespace === store.namespace &&
    place.cluster === wanted
  );
}

/** The SecretStores of many namespaces fail together, so those that log in the same way share an incident. */
function incidentPartOf(problem: SyncProblem): string {
  return problem.code === 'store-not-ready' && problem.store.kind === 'SecretStore'
    ? `${problem.cluster ?? ''} SecretStores ${problem.login.method}`
    : brokenPartOf(problem);
}

/** The alert describes the outage with the most ExternalSecrets. `outages` isn't empty. */
async function linkOf(
  part: string,
  outages: readonly SyncOutage[],
  mounts: readonly ReadMount[],
  call: Call,
): Promise<BrokenLink> {
  const [{ problem }] = outages.toSorted((a, b) => b.secrets.length - a.secrets.length) as [SyncOutage];
  const names = [...new Set(outages.flatMap(({ secrets }) => secrets.map(formatObjectName)))];
  const link = {
    part,
    problem,
    total: names.length,
    names: names.toSorted().slice(0, 5),
    ...(outages.length > 1 && { otherStores: outages.length - 1 }),
  };
  const { cluster } = problem;
  if (isAboutWebhook(problem)) return link;
  if (problem.code !== 'store-not-ready')
    return { ...link, lastRefresh: Math.max(...healthIn(mounts, cluster).map((each) => each.lastRefresh)) };
  const owner = mounts.find(({ health }) => health.some((each) => each.cluster === cluster));
  const cause = await owner?.secretSync.storeCause({ ...problem.store, cluster }, call);
  return { ...link, problem: { ...problem, ...(cause && { cause }) } };
}
