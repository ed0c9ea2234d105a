/** The stored record of a soft-deleted Vault path. */

import { z } from 'zod';
import { StoredActor, VaultPath } from '../../core/names/names.ts';
import { ViewName } from '../../core/ports/fleet.ts';
import { KeptPlace, type RecordKind, type RecordStore, type Records } from '../../engine/records/records.ts';
import { isFromTerminal } from '../../engine/records/signature.ts';
import { viewFormats } from '../../engine/view-formats.ts';

/**
 * Records the soft-deleted Vault path of a removed secret. Its versions can be restored until a person destroys them.
 *
 * Threat: anyone with a signing key can forge this record. A forged record can only cause a reminder to destroy the
 * path, and the bot checks the path in Vault before it sends one.
 */
export const DeletedPath = z.strictObject({
  /** The ID of the operation that deleted the path. */
  id: z.string().regex(/^[0-9a-z]{8,33}$/),
  requestId: z.string().max(64),
  actor: StoredActor,
  replyTo: KeptPlace,
  /** The cluster and the mount of the removed secret. Absent means the bot's own cluster and the main mount. */
  view: ViewName.optional(),
  target: z.string().max(360),
  path: VaultPath,
  /** The newest version that was deleted. */
  version: z.int(),
  at: z.iso.datetime(),
  /** When the grace period ends and the reminder is sent. */
  until: z.iso.datetime(),
});

export type DeletedPath = z.infer<typeof DeletedPath>;

export type DeletedPaths = Records<DeletedPath>;

export const deletedPathKind: RecordKind<DeletedPath> = {
  name: 'deleted-path',
  schema: DeletedPath,
  formats: viewFormats,
  id: ({ id }) => id,
  terminalMaySign: isFromTerminal,
};

export function deletedPathRecords(records: RecordStore): DeletedPaths {
  return records.of(deletedPathKind);
}
