/** The journal state of an automatic rollback. */

import { z } from 'zod';
import { KeyName, VaultPath } from '../../core/names/names.ts';
import { isFailingConsumer } from '../../delivery/cards/failures.ts';
import { isVerifiedEverywhere } from '../../delivery/inventory.ts';
import { ConsumerProgress } from '../../delivery/state.ts';
import { parseStored, safeParseStored } from '../../engine/records/unknown-fields.ts';
import { StoredError } from '../../engine/stored-error.ts';
import { ViewName } from '../../ports/fleet.ts';
import { RestoreState } from '../../secrets/restore/state.ts';
import { Obstacle } from './conditions.ts';
import { type Origin, originNamed } from './origins.ts';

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
  noticedAt: z.number(),
  failedAt: z.number().optional(),
  recoveredAt: z.number().optional(),
  /** Absent until the conditions have been checked. */
  restore: RestoreState.optional(),
  /** The index of the restore's next step. */
  step: z.int().min(0),
  /** Set if restoring the version in Vault isn't enough. */
  hasIssuer: z.literal(true).optional(),
  /** When a database got the new password, unless all apps were seen to work with it. */
  lockedOutAt: z.number().optional(),
  obstacle: Obstacle.optional(),
  fault: StoredError.optional(),
  hasEnded: z.literal(true).optional(),
});

export type RollbackItem = z.infer<typeof RollbackItem>;

export const RollbackState = z.strictObject({
  /** The operation that wrote the versions, as it ended. */
  origin: z
    .strictObject({
      kind: z.string(),
      state: z.record(z.string(), z.unknown()),
      fault: StoredError.optional(),
    })
    .refine(({ kind, state }) => {
      const schema = originNamed(kind)?.state;
      return schema !== undefined && safeParseStored(schema, state).success;
    }),
  /** Each delivery of the origin is listed at most once, so nothing is rolled back twice. */
  items: z.array(RollbackItem).min(1),
});

export type RollbackState = z.infer<typeof RollbackState>;

export function openOrigin({ origin: stored }: RollbackState): {
  readonly origin: Origin;
  readonly state: Record<string, unknown>;
} {
  const origin = originNamed(stored.kind);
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
  if (restore.consumers.some(isFailingConsumer)) return 'still-failing';
  // Only a look at the broken workloads themselves sets `recoveredAt`.
  const isRecovered = restore.write.state === 'written' && item.recoveredAt !== undefined;
  return isRecovered && isVerifiedEverywhere(restore) ? 'recovered' : 'unverified';
}

export function failedForMs({ failedAt, noticedAt, recoveredAt }: RollbackItem): number | undefined {
  return recoveredAt === undefined ? undefined : Math.max(0, recoveredAt - (failedAt ?? noticedAt));
}
