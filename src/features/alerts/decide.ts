/**
 * Decides the incidents that depend on other kinds of incidents. It does no I/O.
 *
 * A value travels along a chain: Vault, External Secrets, a store, an ExternalSecret. A broken link also fails those
 * after it, so only the first gets an alert.
 */

import { locateName, noFocus } from '../../core/names/locate.ts';
import type { ClusterName } from '../../core/names/names.ts';
import type { SyncFailure } from '../../core/ports/secret-sync.ts';
import { isStopped, type SyncProblem, storeGroupOf } from '../../core/ports/sync-health.ts';
import { concernsOnlyBot, isLoginFault } from '../../core/ports/vault-health.ts';
import type { IncidentRules } from '../../workflows/health/incident.ts';
import { findOpenIncident, isResyncOutstanding, type SealState } from '../../workflows/health/seal-state.ts';
import { clusterOfFailure, withQualifiedMembers, withUnreachableFailures } from './failure/clusters.ts';
import { type FailureState, updateFailures } from './failure/incidents.ts';
import type { ObservedFailures } from './failure/observe.ts';
import { describeLink } from './link/cards.ts';
import { judgeCertificates, type ObservedCertificate } from './link/certificates.ts';
import {
  addSightings,
  type LinkIncidents,
  type LinkObservation,
  type Sightings,
  unresolvedLinks,
  updateLinks,
} from './link/incidents.ts';
import { incidentPartOf, type ObservedSync } from './link/observe.ts';
import { judgeSync } from './link/sync.ts';
import type { Decision, Sample } from './monitor.ts';

/** The latest that is known about each link. */
export interface Chain {
  /** By the Vault's name. A Vault is absent until this pod has polled it as the leader. */
  readonly vaults: ReadonlyMap<string, { readonly state: SealState; readonly isFailing: boolean }>;
  /** Whether the API server of the bot's own cluster fails, which has its own alert. */
  readonly isApiServerDown: boolean;
  /** Whether a Vault may have lost data. Its alert then asks people to stop External Secrets. */
  readonly hasDataLoss: boolean;
  readonly sync: LinkIncidents;
  /** By the mount's ID. */
  readonly mounts: ReadonlyMap<string, KnownFailures>;
}

/** `failing` and `seen` are undefined while they are unknown. */
interface KnownFailures {
  readonly state: FailureState;
  readonly failing: ObservedFailures['failures'] | undefined;
  readonly seen: ObservedFailures | undefined;
}

type LinkSample<Seen> = Sample<LinkIncidents, Seen, Sightings>;

type LinkDecision = Decision<LinkIncidents, Sightings>;

/**
 * Returns the extent of a known or possible Vault outage. Returns undefined once Vault works and the resync has ended,
 * even if a node is still down.
 */
function vaultOutage({ vaults }: Chain, name: string): 'login' | 'everything' | undefined {
  const vault = vaults.get(name);
  if (vault === undefined) return 'everything';
  const { state, isFailing } = vault;
  const { fault } = state;
  if (fault?.cause === 'login-refused') return 'login';
  const isDown = fault === undefined ? isFailing || lacksLeader(state) : !concernsOnlyBot(fault);
  return isDown || isResyncing(state) ? 'everything' : undefined;
}

function lacksLeader(state: SealState): boolean {
  return findOpenIncident(state)?.severity === 'emergency' || state.leaderlessSince !== undefined;
}

/** A resync waits for the comparison of Vault's data, which needs a token. */
function isResyncing(state: SealState): boolean {
  if (isLoginFault(state.fault)) return false;
  return findOpenIncident(state)?.resync !== undefined && isResyncOutstanding(state);
}

export function decideSync(
  sample: LinkSample<readonly ObservedSync[]>,
  rules: IncidentRules,
  chain: Chain,
): LinkDecision {
  if (chain.isApiServerDown) return { state: sample.state };
  const open = new Set(unresolvedLinks(sample.state).map(({ link }) => link.part));
  const mounts = sample.seen.map((mount) => {
    const outage = vaultOutage(chain, mount.vault);
    // Until Vault has a leader, nobody knows which data it will have.
    const hasNoLeader = chain.vaults.get(mount.vault)?.state.leaderlessSince !== undefined;
    const { state, failing } = chain.mounts.get(mount.id) ?? {};
    const hasOtherAlert = (problem: SyncProblem): boolean => {
      // Repairing External Secrets or a store would let a sync overwrite the only copies.
      if (chain.hasDataLoss || (hasNoLeader && isStopped(problem))) return true;
      // A Vault that hangs holds up the refreshes, and one that is down fails the stores.
      if (problem.code !== 'store-not-ready') return problem.code === 'overdue' && outage === 'everything';
      if (outage === 'everything' || (outage === 'login' && problem.login.method === 'kubernetes'))
        return true;
      // If a store's ExternalSecrets were reported first, their alert stays the only one.
      return (
        !open.has(incidentPartOf(problem)) && isReported(state, storeGroupOf(problem.store), problem.cluster)
      );
    };
    return { ...mount, failing, hasOtherAlert, isVaultDown: outage === 'everything' };
  });
  return decideLinks(sample, rules, judgeSync(mounts, sample.at));
}

export function decideFailures(
  { state, seen, at }: Sample<FailureState, ObservedFailures>,
  rules: IncidentRules,
  chain: Chain,
): Decision<FailureState> {
  const outage = vaultOutage(chain, seen.vault);
  // The status of an ExternalSecret can show the outage for a moment after the resync has retried it.
  const hasSealIncident = outage !== undefined || at - resyncEndOf(chain, seen.vault) < rules.graceMs / 4;
  const failures = seen.failures.map((each) =>
    outage === 'login' && hasWorkingLogin(each, at) ? { ...each, bySeal: false } : each,
  );
  // A store that has, or is about to get, an alert covers those of its failures that weren't reported first.
  const stores = new Set(
    [...unresolvedLinks(chain.sync).map(({ link }) => link.problem), ...seen.syncProblems].flatMap((each) =>
      each.code === 'store-not-ready' ? `${each.cluster} ${storeGroupOf(each.store)}` : [],
    ),
  );
  // Without the controller, nothing retries what an outage of Vault has left failing.
  const stopped = seen.syncProblems.flatMap((each) =>
    each.code === 'controller-down' ? [each.cluster] : [],
  );
  const { own = [], covered = [] } = Object.groupBy(failures, (each) => {
    const cluster = clusterOfFailure(each);
    const isExplained = stores.has(`${cluster} ${each.group}`) || (each.bySeal && stopped.includes(cluster));
    return isExplained && !isReported(state, each.group, cluster) ? 'covered' : 'own';
  });
  const expected = [...seen.expected, ...covered];
  const found = {
    at,
    failures: own,
    expected,
    missing: seen.missing,
    fromGit: seen.fromGit,
    waysBack: seen.waysBack,
    hasSealIncident,
  };
  const before = withQualifiedMembers(state, seen.home);
  return { state: updateFailures(before, withUnreachableFailures(found, before, seen.unreachable), rules) };
}

/** In milliseconds since 1970, or 0 unless the open incident's resync has ended. */
function resyncEndOf({ vaults }: Chain, name: string): number {
  const state = vaults.get(name)?.state;
  return Date.parse((state && findOpenIncident(state))?.resync?.endedAt ?? '') || 0;
}

/** External Secrets 0.20 validates a store every five minutes by default, with a login. */
const storeValidationMs = 6 * 60_000;

/** Whether the store has stayed Ready for so long that it can log in, although the bot can't. */
function hasWorkingLogin({ hasReadyStore, since = '' }: SyncFailure, at: number): boolean {
  return hasReadyStore === true && at - Date.parse(since) > storeValidationMs;
}

/** Whether an open incident reports failures for this reason in this cluster. */
function isReported(
  state: FailureState | undefined,
  group: string,
  cluster: ClusterName | undefined,
): boolean {
  return (state?.incidents ?? []).some(
    (each) =>
      each.group === group &&
      each.calmSince === undefined &&
      each.members.some(({ name }) => locateName(noFocus, name).cluster === cluster),
  );
}

export function decideCertificates(
  sample: LinkSample<readonly ObservedCertificate[]>,
  rules: IncidentRules,
  chain: Chain,
): LinkDecision {
  const vaults = sample.seen.map((each) => ({
    ...each,
    isReachable: vaultOutage(chain, each.name) !== 'everything',
    replicas: chain.vaults.get(each.name)?.state.replicas ?? [],
  }));
  return decideLinks(sample, rules, judgeCertificates(vaults));
}

function decideLinks(
  { state, memory, at }: LinkSample<unknown>,
  rules: IncidentRules,
  links: LinkObservation,
): LinkDecision {
  const sightings = addSightings(memory, { ...links, at }, rules);
  return {
    memory: sightings,
    state: updateLinks(state, { ...links, at, sightings }, { ...rules, describe: describeLink }),
  };
}
