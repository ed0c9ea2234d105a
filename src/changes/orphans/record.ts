/**
 * Remembers each Secret that lost its ExternalSecret while a workload used it. The bot can't read Secrets, so nothing
 * else tells such a Secret from one that was never synced from Vault.
 */

import { hash } from 'node:crypto';
import { z } from 'zod';
import { formatObjectName, QualifiedNamespace, ResourceName, VaultPath } from '../../core/names/names.ts';
import type { RecordKind } from '../../engine/records/records.ts';

const OrphanedSecret = z.strictObject({
  /** The identity of the mount. */
  vault: z.string(),
  namespace: QualifiedNamespace,
  name: ResourceName,
  /** The ExternalSecret that made it. */
  reader: ResourceName,
  paths: z.array(VaultPath),
  roles: z.array(z.strictObject({ mount: z.string(), name: z.string() })),
  /** Whether the creation policy leaves the Secret in place. Otherwise Kubernetes deletes it with its owner. */
  isKept: z.boolean(),
  /** When the bot first missed the ExternalSecret, in milliseconds. */
  since: z.number(),
});

export type OrphanedSecret = z.infer<typeof OrphanedSecret>;

export const orphanedSecrets: RecordKind<OrphanedSecret> = {
  name: 'optional-orphaned-secret',
  schema: OrphanedSecret,
  id: (secret) => hash('sha256', `${secret.vault} ${formatObjectName(secret)}`).slice(0, 32),
  replacesUnsigned: true,
};
