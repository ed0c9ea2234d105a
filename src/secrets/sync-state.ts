/** The journal state of a sync. */

import { z } from 'zod';
import { RoleName, VaultMount, VaultPath } from '../core/names.ts';
import { deliveryFields } from '../delivery/state.ts';

export const SyncState = z.strictObject({
  target: z.string(),
  ...deliveryFields,
  /** The versions that count as proven once they run everywhere. */
  versions: z.array(z.strictObject({ path: VaultPath, version: z.int() })),
  /** Of two that take turns, the one that counts as proven then. */
  login: z
    .strictObject({
      path: VaultPath,
      key: z.string(),
      role: z.strictObject({ mount: VaultMount, name: RoleName }),
      operation: z.string().optional(),
    })
    .optional(),
  /** Workloads whose version nobody knows. */
  unknown: z.array(z.string()),
  /** Whether the bot can restart any of these, and the actor may have it do so. */
  mayRestart: z.boolean(),
});

export type SyncState = z.infer<typeof SyncState>;
