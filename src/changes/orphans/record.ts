/**
 * Remembers each Secret that lost its ExternalSecret while a workload used it. The bot can't read Secrets, so nothing
 * else tells such a Secret from one that was never synced from Vault.
 */

import { hash } from 'node:crypto';
import { z } from 'zod';
import {
  formatObjectName,
  QualifiedNamespace,
  ResourceName,
  RoleName,
  StoredActor,
  VaultMount,
  VaultPath,
} from '../../core/names/names.ts';
import type { RecordKind } from '../../engine/records/records.ts';
import { isFromTerminal } from '../../engine/records/signature.ts';

const OrphanedSecret = z.strictObject({
  /** The identity of the mount. */
  vault: z.string(),
  namespace: QualifiedNamespace,
  name: ResourceName,
  /** The ExternalSecret that made it. */
  reader: ResourceName,
  paths: z.array(VaultPath),
  roles: z.array(z.strictObject({ mount: VaultMount, name: RoleName })),
  /** Whether the creation policy leaves the Secret in place. Otherwise Kubernetes deletes it with its owner. */
  isKept: z.boolean(),
  /** When the bot first missed the ExternalSecret, in milliseconds. */
  since: z.number(),
  /** A person's statement that the kept Secret has no value from Vault any more. `at` is in milliseconds. */
  dismissal: z.strictObject({ at: z.number(), by: z.string(), reason: z.string() }).optional(),
  /** Who last made or withdrew that statement. */
  changedBy: StoredActor.optional(),
});

export type OrphanedSecret = z.infer<typeof OrphanedSecret>;

export const orphanedSecrets: RecordKind<OrphanedSecret> = {
  name: 'optional-orphaned-secret',
  schema: OrphanedSecret,
  id: idOfOrphan,
  replacesUnsigned: true,
  terminalMaySign: ({ changedBy: actor }, signer) =>
    signer === 'terminal' && actor !== undefined && isFromTerminal({ actor }, signer),
};

export function idOfOrphan(secret: OrphanedSecret): string {
  return hash('sha256', `${secret.vault} ${formatObjectName(secret)}`).slice(0, 32);
}
