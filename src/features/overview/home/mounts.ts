/** Reads the state of one Vault mount for the home pages, and builds the cards about Vaults and clusters. */

import { LRUCache } from 'lru-cache';
import type { HealthLimits } from '../../../changes/delivery/observe-pods.ts';
import { type Call, within } from '../../../core/async/call.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import { type Card, capitalise } from '../../../core/cards/card.ts';
import type { Clock } from '../../../core/clock.ts';
import type { Actor } from '../../../core/names/names.ts';
import { otherVaultName, shownVaultName } from '../../../core/ports/fleet.ts';
import type { Pod } from '../../../core/ports/pods.ts';
import type { SyncFailure } from '../../../core/ports/secret-sync.ts';
import {
  describeSyncImpact,
  describeSyncProblem,
  joinOutages,
  outagesAmong,
} from '../../../core/ports/sync-health.ts';
import type { Replica, VaultFault } from '../../../core/ports/vault.ts';
import { isLoginFault } from '../../../core/ports/vault-health.ts';
import type { Workloads } from '../../../core/ports/workloads.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import type { View } from '../../../engine/operation.ts';
import { secretsIn } from '../../../engine/permissions/visible-secrets.ts';
import { mountViews } from '../../../engine/views.ts';
import type { MetadataCache } from '../../../keys/catalog/metadata-cache.ts';
import { unavailableClusters } from '../../../workflows/health/clusters.ts';
import { aboutVault } from '../../../workflows/health/named-vault.ts';
import {
  describeImpact,
  describeOutage,
  describeProblem,
  expiryLine,
} from '../../../workflows/health/wording.ts';
import { lossTitles } from '../../../workflows/lost-data/cards.ts';
import type { OpenLoss } from '../../../workflows/lost-data/open-losses.ts';
import type { ProposalServices } from '../../../workflows/proposals/services.ts';
import type { SharedRead } from '../../../workflows/review/home.ts';
import { readUnexpectedFailures } from '../../../workflows/todo/read.ts';

export interface HomeMountOptions extends View {
  readonly gitops?: ProposalServices;
  readonly clock: Clock;
  readonly settings: HealthLimits;
  readonly metadataCacheOf: (view: View) => MetadataCache;
}

export interface HomeMount {
  readonly view: View;
  /** Undefined if only one Vault is configured. */
  readonly vaultName: string | undefined;
  readonly rotations: MetadataCache;
  readonly replicas: SharedRead<readonly Replica[]>;
  readonly fault: SharedRead<VaultFault | undefined>;
  readonly failures: SharedRead<readonly SyncFailure[]>;
  readonly pods: Workloads['pods'];
}

export function homeMounts(options: HomeMountOptions): readonly HomeMount[] {
  const { fleet, gitops, clock } = options;
  return mountViews(fleet).map((view) => ({
    view,
    vaultName: shownVaultName(fleet, view.view.vault),
    rotations: options.metadataCacheOf(view),
    replicas: shareRead(clock, (call) => view.vault.replicas(call)),
    fault: shareRead(clock, (call) => view.vault.fault(call)),
    pods: sharePods(clock, view.workloads),
    failures: shareRead(clock, (call) => readUnexpectedFailures(view.secretSync, gitops, call)),
  }));
}

/** One card for each Vault, or one for all of them if they are all healthy. */
export async function vaultCards(
  mounts: readonly HomeMount[],
  losses: readonly OpenLoss[],
): Promise<readonly Card[]> {
  const vaults = uniqueBy(mounts, (mount) => mount.vaultName);
  const cards = await Promise.all(
    vaults.map(async (mount) =>
      aboutVault(mount.vaultName, dataLossCard(mount, losses) ?? (await vaultCard(mount))),
    ),
  );
  if (cards.length < 2 || cards.some(({ state }) => state !== 'success')) return cards;
  return [{ state: 'success', title: 'All Vault servers are healthy', actions }];
}

const actions = [{ label: 'Vault status', command: botCommand('vault status') }];

function dataLossCard({ view: { fleet, view } }: HomeMount, losses: readonly OpenLoss[]): Card | undefined {
  const { incident } = losses.find(({ instance }) => instance === otherVaultName(fleet, view)) ?? {};
  const lines = [
    'The Kubernetes Secrets may have the only copies. Automatic syncs and rotations are on hold.',
  ];
  return incident && { state: 'failure', title: lossTitles[incident.loss.code], lines, actions };
}

/** Returns why Vault doesn't work, as the alert says it. */
async function readOutage(
  mount: HomeMount,
): Promise<{ readonly title?: string; readonly fault?: VaultFault }> {
  const replicas = await mount.replicas();
  const fault = replicas.some(({ state }) => state === 'active') ? await mount.fault() : undefined;
  return { title: describeOutage(replicas, fault), fault };
}

async function vaultCard(mount: HomeMount): Promise<Card> {
  const [replicas, { title, fault }] = await Promise.all([mount.replicas(), readOutage(mount)]);
  if (title !== undefined) {
    const state = isLoginFault(fault) ? 'warning' : 'failure';
    return { state, isLoud: true, title, lines: [describeImpact(replicas, fault)], actions };
  }
  const problem = describeProblem({ replicas });
  if (problem !== '')
    return { state: 'warning', title: problem, lines: ['Vault is still serving secrets.'], actions };
  const expiring = mount.view.vault.expiringCertificate();
  return expiring === undefined
    ? { state: 'success', title: 'Vault is healthy', actions }
    : {
        state: 'warning',
        title: 'Vault’s TLS certificate expires soon',
        lines: [expiryLine(expiring)],
        actions,
      };
}

const maxSyncCards = 3;

/** One card for each part of External Secrets that keeps values from the user's secrets, unless Vault is the cause. */
export async function syncCards(actor: Actor, mounts: readonly HomeMount[]): Promise<readonly Card[]> {
  const found = await Promise.all(
    mounts.map(async (mount) => {
      const health = mount.view.secretSync.syncHealth().filter(({ outages }) => outages.length > 0);
      if (health.length === 0) return [];
      const isVaultDown = (await readOutage(mount)).title !== undefined;
      const visible = secretsIn(mount.view, actor).all();
      return health.map((each) => ({
        ...each,
        outages: outagesAmong(each.outages, visible).filter(
          ({ problem }) => !isVaultDown || problem.code === 'controller-down',
        ),
      }));
    }),
  );
  return joinOutages(found.flat())
    .slice(0, maxSyncCards)
    .map(({ problem, secrets }) => ({
      state: 'warning',
      title: capitalise(describeSyncProblem(problem)),
      lines: [describeSyncImpact(problem, secrets.length)],
      actions,
    }));
}

/**
 * Returns a warning for each unavailable cluster. It omits the reason, which can differ with every attempt to
 * reconnect and would make the page change constantly.
 */
export function unavailableClusterCards(mounts: readonly HomeMount[]): readonly Card[] {
  return [...unavailableClusters(mounts.map(({ view }) => view.cluster)).keys()].map((name) => ({
    state: 'warning',
    title: `Cluster ${name} is unavailable`,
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
