/** The journal state of the operation that waits for an app's values to be copied into Vault. */

import { z } from 'zod';
import { EntryProgress } from '../../../changes/entry/progress.ts';
import { SyncState } from '../../../changes/operations/sync/state.ts';
import { ClusterName, KeyName, ResourceName, VaultPath } from '../../../core/names/names.ts';
import { StoredSettings } from '../../../engine/settings.ts';

export const MoveInState = z.strictObject({
  target: z.string(),
  /** The app's ExternalSecrets, and the Secrets to copy, with their namespace. */
  members: z.array(z.string()),
  secrets: z.array(z.string()),
  /** Which member gets the keys of which Secret. Without it, the line isn't renewed. */
  sources: z.array(z.strictObject({ member: z.string(), name: ResourceName })).optional(),
  /** How many lines a corrected manifest has superseded. */
  renewals: z.int().optional(),
  /** Every ExternalSecret that could read the paths when the command was shown. */
  readers: z.array(z.string()),
  /** Set for a copy within Vault, which reads none of `secrets`. Unless it `isOwn`, only the requester may see it. */
  from: z.strictObject({ path: VaultPath, isOwn: z.boolean() }).optional(),
  isOnlyInPods: z.boolean(),
  /** Whether a member has `creationPolicy: Orphan`. Absent if that isn't known. */
  hasOrphan: z.boolean().optional(),
  cluster: ClusterName.optional(),
  mount: z.string(),
  /** `keys` is empty if only the Secret names them. */
  paths: z.array(z.strictObject({ path: VaultPath, before: z.int(), keys: z.array(KeyName) })),
  /** Absent if the values have to be copied by hand. */
  command: z.string().optional(),
  until: z.iso.datetime(),
  settings: StoredSettings,
  entry: EntryProgress.optional(),
  /** After the copy, either what Vault still lacks, or the sync that takes over. */
  missing: z.array(z.string()).optional(),
  sync: SyncState.optional(),
});

export type MoveInState = z.infer<typeof MoveInState>;
