/** Reads whether Vault and External Secrets work, for the views of secrets. */

import type { Call } from '../../core/async/call.ts';
import { waitAtMost } from '../../core/async/promises.ts';
import type { Clock } from '../../core/clock.ts';
import type { ObjectName } from '../../core/names/names.ts';
import { otherVaultName, shownVaultName } from '../../core/ports/fleet.ts';
import {
  isAboutWebhook,
  joinOutages,
  outagesAmong,
  type SyncHealth,
  type SyncOutage,
} from '../../core/ports/sync-health.ts';
import type { ExpiringCertificate, Replica, VaultFault } from '../../core/ports/vault.ts';
import { isLoginFault } from '../../core/ports/vault-health.ts';
import { outageCodes } from '../../core/result/schema.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import type { View } from '../../engine/operation.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { describeProblem } from '../health/wording.ts';
import { type OpenLoss, readKnownLosses } from '../lost-data/open-losses.ts';

/** `vault` is its name, if several are configured. */
export type VaultOutage = { readonly vault: string | undefined } & (
  | { readonly code: 'data-lost'; readonly loss: OpenLoss['incident']['loss'] }
  | {
      /** Only with `vault-down` is there no active node, and so no metadata. */
      readonly code: 'vault-down' | 'vault-failing' | 'login-failing' | 'policy-denied' | 'nodes-down';
      readonly replicas: readonly Replica[];
      readonly fault: VaultFault | undefined;
    }
  | { readonly code: 'certificate-expiring'; readonly certificate: ExpiringCertificate }
);

export type Outage = VaultOutage | (SyncOutage & { readonly code: 'sync-down' });

/** The state of one mount. */
export interface Health {
  /** A loss of data comes first, and then the most severe. */
  readonly vault: readonly VaultOutage[];
  /** Names secrets that the user may not see, so show only what `findOutages` returns. */
  readonly sync: readonly SyncHealth[];
}

export interface HealthReads {
  readonly replicas: () => Promise<readonly Replica[]>;
  readonly fault: () => Promise<VaultFault | undefined>;
  readonly losses: () => Promise<readonly OpenLoss[]>;
}

export interface HealthSource extends Pick<View, 'vault' | 'secretSync' | 'fleet' | 'view'> {
  readonly records: RecordStore;
  readonly clock: Clock;
  readonly call: Call;
  readonly noSigningKey?: unknown;
  /** Set to share the reads among several requests. */
  readonly healthReads?: HealthReads;
}

/** The views come from caches, so they don't wait for a hanging Vault. The check continues, and the next view has its result. */
const faultWaitMs = 1_000;

/**
 * Asks Vault directly, because External Secrets only notices a seal at its next refresh, up to an hour later. Set
 * `waitsForCheck` to call Vault healthy if nothing is found.
 */
export async function readHealth(source: HealthSource, { waitsForCheck = false } = {}): Promise<Health> {
  const { fleet, view, clock, healthReads: reads = ownReads(source) } = source;
  const vault = shownVaultName(fleet, view.vault);
  const [replicas, losses] = await Promise.all([reads.replicas(), reads.losses()]);
  const lost = losses
    .filter(({ instance }) => instance === otherVaultName(fleet, view))
    .map(({ incident }): VaultOutage => ({ code: 'data-lost', vault, loss: incident.loss }));
  const check = (): Promise<VaultFault | undefined> =>
    waitsForCheck && lost.length === 0 ? reads.fault() : waitAtMost(clock, faultWaitMs, reads.fault());
  const fault = hasLeader(replicas) ? await check() : undefined;
  const code = classify(replicas, fault);
  const certificate = source.vault.expiringCertificate();
  return {
    vault: [
      ...lost,
      ...(code === undefined ? [] : [{ code, vault, replicas, fault }]),
      ...(certificate === undefined ? [] : [{ code: 'certificate-expiring', vault, certificate } as const]),
    ],
    sync: source.secretSync.syncHealth(),
  };
}

function ownReads({ vault, records, call, noSigningKey }: HealthSource): HealthReads {
  return {
    replicas: () => vault.replicas(call),
    fault: () => vault.fault(call),
    losses: () => readKnownLosses({ records, call, noSigningKey }),
  };
}

export function hasLeader(replicas: readonly Replica[]): boolean {
  return replicas.some(({ state }) => state === 'active');
}

function classify(
  replicas: readonly Replica[],
  fault: VaultFault | undefined,
): Extract<VaultOutage, { replicas: unknown }>['code'] | undefined {
  // The CLI knows no nodes if it has no address for Vault.
  if (replicas.length === 0) return undefined;
  if (!hasLeader(replicas)) return 'vault-down';
  if (fault?.cause === 'policy-denied') return fault.cause;
  if (fault !== undefined) return isLoginFault(fault) ? 'login-failing' : 'vault-failing';
  return describeProblem({ replicas }) === '' ? undefined : 'nodes-down';
}

/** Whether a secret that is Ready may get no new value. The bot's token outlives a failing login. */
export function blocksNewValues(outage: Outage): boolean {
  if (outage.code === 'sync-down') return !isAboutWebhook(outage.problem);
  return ['vault-down', 'data-lost', 'vault-failing', 'policy-denied'].includes(outage.code);
}

export function isVaultDown(health: Health | undefined): boolean {
  return health?.vault.some(({ code }) => code === 'vault-down') === true;
}

/** Joins what several mounts report, the most severe first. Of External Secrets, it only has what affects `secrets`. */
export function findOutages(
  mounts: readonly { readonly health?: Health | undefined }[],
  secrets: readonly ObjectName[],
): readonly Outage[] {
  const all = mounts.flatMap(({ health }) => health ?? []);
  const ofVaults = uniqueBy(
    all.flatMap(({ vault }) => vault),
    ({ code, vault }) => `${code} ${vault}`,
  );
  const ofSyncs = outagesAmong(joinOutages(all.flatMap(({ sync }) => sync)), secrets);
  return [...ofVaults, ...ofSyncs.map((each) => ({ ...each, code: 'sync-down' as const }))].toSorted(
    (a, b) => outageCodes.indexOf(a.code) - outageCodes.indexOf(b.code),
  );
}
