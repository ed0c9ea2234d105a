/** The stored record of a soft-deleted Vault path. */

import { z } from 'zod';
import { StoredActor, VaultPath } from '../core/names.ts';
import { isFromTerminal } from '../engine/record-signature.ts';
import type { RecordKind, RecordStore, Records } from '../engine/records.ts';
import { KeptPlace } from '../engine/records.ts';

/**
 * A path in Vault whose secret was removed: its versions are deleted, and can be restored until a person destroys them.
 * Parsed with this schema when it is read back. Threat: whoever has a signing key can forge one. All that comes of it
 * is a reminder, and Vault is asked about the path first.
 */
export const DeletedPath = z.strictObject({
  /** The operation that removed it. */
  id: z.string().regex(/^[0-9a-z]{8,33}$/),
  requestId: z.string().max(64),
  actor: StoredActor,
  replyTo: KeptPlace,
  target: z.string().max(320),
  path: VaultPath,
  /** The newest version that was deleted. */
  version: z.int(),
  at: z.iso.datetime(),
  /** When somebody is reminded to destroy it. */
  until: z.iso.datetime(),
});

export type DeletedPath = z.infer<typeof DeletedPath>;

export type DeletedPaths = Records<DeletedPath>;

export const deletedPathKind: RecordKind<DeletedPath> = {
  role: 'deleted-path',
  schema: DeletedPath,
  id: ({ id }) => id,
  terminalMaySign: isFromTerminal,
};

export function deletedPathRecords(records: RecordStore): DeletedPaths {
  return records.of(deletedPathKind);
}
