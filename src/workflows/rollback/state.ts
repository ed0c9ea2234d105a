/** The journal state of an automatic rollback. */

import { z } from 'zod';
import type { DeliveringOperation } from '../../changes/delivery/deliveries.ts';
import { isVerifiedEverywhere } from '../../changes/delivery/inventory.ts';
import { isRefusedEntry } from '../../changes/delivery/logins/holders.ts';
import { LoginCheckProgress } from '../../changes/delivery/logins/state.ts';
import { ConsumerProgress, isBroken } from '../../changes/delivery/state.ts';
import { RestoreState } from '../../changes/operations/restore/state.ts';
import { KeyName, QualifiedNamespace, ResourceName, VaultPath } from '../../core/names/names.ts';
import { ViewName } from '../../core/ports/fleet.ts';
import { parseStored, safeParseStored } from '../../engine/records/unknown-fields.ts';
import { StoredError } from '../../engine/stored-error.ts';
import { Obstacle } from './conditions.ts';

/** The rollback of one version. Times are in milliseconds since 1970. */
export const RollbackItem = z.strictObject({
  /** The position of the version's delivery in the origin. */
  index: z.int().min(0),
  target: z.string(),
  view: ViewName.optional(),
  mount: z.string(),
  path: VaultPath,
  keys: z.array(KeyName),
  /** The version that broke an app. */
  version: z.int(),
  /** The workloads, as that version's delivery left them. */
  consumers: z.array(ConsumerProgress),
  /** The checks that refused that version. */
  loginChecks: z.array(LoginCheckProgress).optional(),
  /** The ExternalSecrets that may have picked up a version which the bot didn't deliver. */
  syncedMeanwhile: z.array(z.strictObject({ namespace: QualifiedNamespace, name: ResourceName })).optional(),
  noticedAt: z.number(),
  failedAt: z.number().optional(),
  recoveredAt: z.number().optional(),
  /** Absent until the conditions have been checked. */
  restore: RestoreState.optional(),
  /** The index of the restore's next step. */
  step: z.int().min(0),
  /** These two are those of a `DeliveredVersion`. */
  hasIssuer: z.literal(true).optional(),
  lockedOutAt: z.number().optional(),
  obstacle: Obstacle.optional(),
  fault: StoredError.optional(),
  hasEnded: z.literal(true).optional(),
});

export type RollbackItem = z.infer<typeof RollbackItem>;

const StoredOrigin = z.strictObject({
  kind: z.string(),
  state: z.record(z.string(), z.unknown()),
  fault: StoredError.optional(),
});

const RollbackState = z.strictObject({
  /** The operation that wrote the versions, as it ended. */
  origin: StoredOrigin,
  /** Each delivery of the origin is listed at most once, so nothing is rolled back twice. */
  items: z.array(RollbackItem).min(1),
});

export type RollbackState = z.infer<typeof RollbackState>;

/** The operations that a rollback can follow. */
export type Origins = readonly DeliveringOperation[];

/** Returns the schema that also checks the origin's state. */
export function rollbackSchema(origins: Origins): typeof RollbackState {
  const origin = StoredOrigin.refine(({ kind, state }) =>
    origins.some((each) => each.kind === kind && safeParseStored(each.state, state).success),
  );
  return RollbackState.extend({ origin });
}

export function openOrigin(
  { origin: stored }: RollbackState,
  origins: Origins,
): {
  readonly origin: DeliveringOperation;
  readonly state: Record<string, unknown>;
} {
  const origin = origins.find(({ kind }) => kind === stored.kind);
  if (origin === undefined) throw new Error(`${stored.kind} can't be rolled back`);
  return { origin, state: parseStored(origin.state, stored.state) };
}

/** Whether the old version was written, or may have been. */
export function mayBeRestored({ restore }: RollbackItem): boolean {
  return restore !== undefined && restore.write.state !== 'waiting';
}

export function resultOfRollback(
  item: RollbackItem,
): 'recovered' | 'still-failing' | 'unverified' | 'not-restored' {
  const { restore } = item;
  if (restore === undefined || !mayBeRestored(item)) return 'not-restored';
  if (isBroken(restore)) return 'still-failing';
  // Only a look at the broken workloads themselves sets `recoveredAt`.
  const isRecovered = restore.write.state === 'written' && item.recoveredAt !== undefined;
  return isRecovered && isVerifiedEverywhere(restore) ? 'recovered' : 'unverified';
}

export function failedForMs({ failedAt, noticedAt, recoveredAt }: RollbackItem): number | undefined {
  return recoveredAt === undefined ? undefined : Math.max(0, recoveredAt - (failedAt ?? noticedAt));
}

/** A rollback is part of the change that it undoes, so it needs the same permission. */
export function permissionOf(item: RollbackItem): 'rotate' | 'set' {
  return isRefusedEntry(item) ? 'set' : 'rotate';
}

/** The version that the rollback restores, or the previous one if it has no plan. */
export function restoredVersionOf({ restore, version }: RollbackItem): number {
  return restore?.restores ?? version - 1;
}
