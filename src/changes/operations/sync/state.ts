/** The journal state of a sync. */

import { z } from 'zod';
import { KeyName, RoleName, VaultMount, VaultPath } from '../../../core/names/names.ts';
import type { WorkloadName } from '../../../core/ports/workloads.ts';
import { ConsumerProgress, deliveryFields, OtherHolder } from '../../delivery/state.ts';

export const SyncState = z.strictObject({
  target: z.string(),
  ...deliveryFields,
  /** The versions to record as verified once every workload has them. */
  versions: z.array(
    z.strictObject({
      path: VaultPath,
      version: z.int(),
      /** When the path's Secrets had last synced before this operation, in milliseconds. */
      syncedAt: z.number().optional(),
      /** The keys whose last write hasn't reached all their holders. */
      undelivered: z.array(KeyName).optional(),
      /** The keys that were delivered while nothing used them. */
      unused: z.array(KeyName).optional(),
      confirms: z.array(KeyName).optional(),
      /** The keys that a person entered, and that their issuer may have refused. */
      entered: z.array(KeyName).optional(),
      /** Set if the version replaces a leaked value that pods may still have. */
      isLeak: z.literal(true).optional(),
    }),
  ),
  /** For a user pair, the login to record as verified at the same time. */
  login: z
    .strictObject({
      path: VaultPath,
      key: z.string(),
      role: z.strictObject({ mount: VaultMount, name: RoleName }),
      operation: z.string().optional(),
    })
    .optional(),
  /** Workloads for which the bot can't tell which version they run. Read them with `unknownWorkloadsOf`. */
  unknown: z.array(z.string()),
  /** The workloads that need no restart. One that turns out not to work gets a reason. */
  kept: z.array(ConsumerProgress.pick({ kind: true, namespace: true, name: true, reason: true })).optional(),
  /** The paths that the bot can't name. They aren't in `others`, so that the versions of the other paths are recorded. */
  unsupported: z.array(OtherHolder).optional(),
  /** Set if it delivers a copy of a value whose leak is open. It only colours the result. */
  hasCopiedLeak: z.literal(true).optional(),
  /** After a move to Vault: the old and the new Secret, and whether the app already refers to the new one. */
  copiedSecrets: z
    .array(z.strictObject({ from: z.string(), to: z.string(), hasSwitched: z.boolean() }))
    .optional(),
  /** Whether the bot can restart some of the `unknown` workloads, and the actor has permission to restart those. */
  mayRestart: z.boolean(),
});

export type SyncState = z.infer<typeof SyncState>;

/** A journal stores each of these workloads as one string: `Deployment media/jellyfin`. */
export function unknownWorkloadsOf({ unknown }: SyncState): readonly WorkloadName[] {
  return unknown.map((stored) => {
    const [kind, namespace, name] = stored.split(/[ /]/);
    return { kind, namespace, name } as WorkloadName;
  });
}

/**
 * Ends the restart annotation of a workload that is restarted only because of an earlier stale read. It is always the
 * same, so that further syncs don't restart the workload again.
 */
export const resyncedSuffix = '~resynced';
