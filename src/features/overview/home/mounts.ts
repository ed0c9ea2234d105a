/** Reads the state of one Vault mount for the home pages, and builds the cards about Vaults and clusters. */

import { LRUCache } from 'lru-cache';
import type { HealthLimits } from '../../../changes/delivery/observe-pods.ts';
import { type Call, within } from '../../../core/async/call.ts';
import type { Card } from '../../../core/cards/card.ts';
import type { Clock } from '../../../core/clock.ts';
import type { Actor } from '../../../core/names/names.ts';
import { shownVaultName } from '../../../core/ports/fleet.ts';
import type { Pod } from '../../../core/ports/pods.ts';
import type { SyncFailure } from '../../../core/ports/secret-sync.ts';
import { describeSyncImpact } from '../../../core/ports/sync-health.ts';
import { isAccessFault } from '../../../core/ports/vault-health.ts';
import type { Workloads } from '../../../core/ports/workloads.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { View } from '../../../engine/operation.ts';
import { secretsIn } from '../../../engine/permissions/visible-secrets.ts';
import type { RecordStore } from '../../../engine/records/records.ts';
import { mountViews } from '../../../engine/views.ts';
import type { MetadataCache } from '../../../keys/catalog/metadata-cache.ts';
import { describeUnwatched } from '../../../workflows/health/clusters.ts';
import { aboutVault } from '../../../workflows/health/named-vault.ts';
import { describeImpact, expiryLine } from '../../../workflows/health/wording.ts';
import { readKnownLosses } from '../../../workflows/lost-data/open-losses.ts';
import type { ProposalServices } from '../../../workflows/proposals/services.ts';
import type { SharedRead } from '../../../workflows/review/home.ts';
import {
  findOutages,
  type Health,
  type HealthReads,
  type HealthSource,
  readHealth,
  type VaultOutage,
} from '../../../workflows/todo/health.ts';
import { describeVaultOutage, outageTitle, showVaultStatus } from '../../../workflows/todo/outages.ts';
import { readUnexpectedFailures } from '../../../workflows/todo/read.ts';

export interface HomeMountOptions extends View {
  readonly gitops?: ProposalServices;
  readonly records: RecordStore;
  readonly clock: Clock;
  readonly settings: HealthLimits;
  readonly metadataCacheOf: (view: View) => MetadataCache;
}

export interface HomeMount {
  readonly view: View;
  /** Undefined if only one Vault is configured. */
  readonly vaultName: string | undefined;
  readonly rotations: MetadataCache;
  readonly healthReads: HealthReads;
  readonly failures: SharedRead<readonly SyncFailure[]>;
  readonly pods: Workloads['pods'];
}

export function homeMounts(options: HomeMountOptions): readonly HomeMount[] {
  const { fleet, gitops, clock, records } = options;
  const losses = shareRead(clock, (call) => readKnownLosses({ records, call }));
  return mountViews(fleet).map((view) => ({
    view,
    vaultName: shownVaultName(fleet, view.view.vault),
    rotations: options.metadataCacheOf(view),
    healthReads: {
      replicas: shareRead(clock, (call) => view.vault.replicas(call)),
      fault: shareRead(clock, (call) => view.vault.fault(call)),
      losses,
    },
    pods: sharePods(clock, view.workloads),
    failures: shareRead(clock, (call) => readUnexpectedFailures(view.secretSync, gitops, call)),
  }));
}

/** The same reads as in the overviews, so that these cards remain if an overview fails. */
export function readMountHealth(
  source: Pick<HealthSource, 'records' | 'clock' | 'call'>,
  { view, healthReads }: HomeMount,
): Promise<Health> {
  return readHealth({ ...source, ...view, healthReads }, { waitsForCheck: true });
}

type HealthOf = (mount: HomeMount) => Promise<Health>;

/** One card for each Vault, or one for all of them if they are all healthy. */
export async function vaultCards(mounts: readonly HomeMount[], healthOf: HealthOf): Promise<readonly Card[]> {
  const vaults = uniqueBy(mounts, (mount) => mount.vaultName);
  const cards = await Promise.all(
    vaults.map(async (mount) => aboutVault(mount.vaultName, vaultCard(await healthOf(mount)))),
  );
  if (cards.length < 2 || cards.some(({ state }) => state !== 'success')) return cards;
  return [{ state: 'success', title: 'All Vault servers are healthy', actions }];
}

const actions = [showVaultStatus];

function vaultCard({ vault: [outage] }: Health): Card {
  return outage === undefined
    ? { state: 'success', title: 'Vault is healthy', actions }
    : { ...impactOf(outage), title: describeVaultOutage(outage), actions };
}

function impactOf(outage: VaultOutage): Pick<Card, 'state' | 'isLoud' | 'lines'> {
  if (outage.code === 'data-lost')
    return {
      state: 'failure',
      lines: ['The Kubernetes Secrets may have the only copies. Automatic syncs and rotations are on hold.'],
    };
  if (outage.code === 'certificate-expiring')
    return { state: 'warning', lines: [expiryLine(outage.certificate)] };
  if (outage.code === 'nodes-down') return { state: 'warning', lines: ['Vault is still serving secrets.'] };
  const state = isAccessFault(outage.fault) ? 'warning' : 'failure';
  return { state, isLoud: true, lines: [describeImpact(outage.replicas, outage.fault)] };
}

const maxSyncCards = 3;

const explainsSyncs: readonly VaultOutage['code'][] = ['vault-down', 'vault-failing', 'login-failing'];

/** One card for each part of External Secrets that keeps values from the user's secrets, unless Vault is the cause. */
export async function syncCards(
  actor: Actor,
  mounts: readonly HomeMount[],
  healthOf: HealthOf,
): Promise<readonly Card[]> {
  const affected = mounts.filter(({ view }) =>
    view.secretSync.syncHealth().some(({ outages }) => outages.length > 0),
  );
  const found = await Promise.all(
    affected.map(async (mount) => ({ health: withoutEffects(await healthOf(mount)) })),
  );
  const visible = affected.flatMap(({ view }) => secretsIn(view, actor).all());
  return findOutages(found, visible)
    .filter((each) => each.code === 'sync-down')
    .slice(0, maxSyncCards)
    .map((each) => ({
      state: 'warning',
      title: outageTitle(each),
      lines: [describeSyncImpact(each.problem, each.secrets.length)],
      actions,
    }));
}

/** Vault can't stop the controller, but may cause any other outage of External Secrets. */
function withoutEffects({ vault, sync }: Health): Health {
  if (!vault.some(({ code }) => explainsSyncs.includes(code))) return { vault, sync };
  const ofController = sync.map((each) => ({
    ...each,
    outages: each.outages.filter(({ problem }) => problem.code === 'controller-down'),
  }));
  return { vault, sync: ofController };
}

/**
 * Returns a warning for each unavailable cluster. It omits the reason, which can differ with every attempt to
 * reconnect and would make the page change constantly.
 */
export function unavailableClusterCards(mounts: readonly HomeMount[]): readonly Card[] {
  return describeUnwatched(mounts.map(({ view }) => view.cluster)).map((title) => ({
    state: 'warning',
    title,
    lines: ['Information about its secrets on this page may be incomplete or out of date.'],
    actions,
  }));
}

/** A list of pods costs far more than the other reads. */
const podsSharedMs = 15_000;

function sharePods(clock: Clock, workloads: Workloads): Workloads['pods'] {
  const reads = new LRUCache<string, SharedRead<readonly Pod[]>>({
    max: 100,
    ttl: 4 * podsSharedMs,
    ttlAutopurge: true,
  });
  return (scope) => {
    const key = JSON.stringify(scope);
    const read = reads.get(key) ?? shareRead(clock, (call) => workloads.pods(scope, call), podsSharedMs);
    reads.set(key, read);
    return read();
  };
}

export const homeReadTimeoutMs = 5_000;

/** Caches a read, so that all pages built within `sharedMs` share one result. */
export function shareRead<T>(
  clock: Clock,
  read: (call: Call) => Promise<T>,
  sharedMs = 2_000,
): SharedRead<T> {
  let last: { readonly startedAt: number; readonly answer: Promise<T> } | undefined;
  return () => {
    if (last === undefined || clock.monotonic() - last.startedAt > sharedMs) {
      const call = { signal: new AbortController().signal, requestId: 'home' };
      last = {
        startedAt: clock.monotonic(),
        answer: within(call, homeReadTimeoutMs, 'loading the Home tab', read),
      };
    }
    return last.answer;
  };
}
