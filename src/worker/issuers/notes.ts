/**
 * Signed notes in a path's custom metadata, for an issuer whose keys have no names. The signing key is the admin
 * credential, so the bot can remove a note or put an old one back, but can't forge one or move it to another entry.
 * Without its note, a key counts as hand-made.
 */

import { createHmac, randomBytes } from 'node:crypto';
import { z } from 'zod';
import { SecretValue } from '../../core/secret-value.ts';
import { isSameSecret } from './credentials.ts';
import type { IssuerContext } from './issuer.ts';
import { entryTag } from './names.ts';

const Note = z.object({
  /** When the note was written, by the issuer's clock. */
  at: z.number(),
  /** Absent if the note records that the worker disabled the key. */
  name: z.string().optional(),
  /** Absent while the key is being created. */
  id: z.string().optional(),
  /** While the key is being created: the keys that already existed. */
  others: z.array(z.string()).optional(),
});

export type KeyNote = z.infer<typeof Note>;

export interface KeyNotes {
  read(): Promise<readonly KeyNote[]>;
  /** Removes the matching notes and any with a wrong signature, and adds one, in a single write. */
  replace(isObsolete: (note: KeyNote) => boolean, added?: KeyNote): Promise<void>;
}

export function openKeyNotes({ metadata, entry }: IssuerContext, signingKey: SecretValue): KeyNotes {
  const prefix = `chatelaine-issuer-${entryTag(entry)}-`;
  const sign = (json: string): string =>
    `${createHmac('sha256', signingKey.open())
      .update(prefix + json)
      .digest('base64url')} ${json}`;
  const parse = (text: string): KeyNote | undefined => {
    const json = text.slice(text.indexOf(' ') + 1);
    const isSigned = isSameSecret(new SecretValue(sign(json)), new SecretValue(text));
    return isSigned ? Note.safeParse(JSON.parse(json)).data : undefined;
  };
  const readAll = async (): Promise<readonly { key: string; note: KeyNote | undefined }[]> =>
    Object.entries(await metadata.read())
      .filter(([key]) => key.startsWith(prefix))
      .map(([key, text]) => ({ key, note: parse(text) }));
  return {
    read: async () => (await readAll()).flatMap(({ note }) => note ?? []),
    async replace(isObsolete, added) {
      const removed = (await readAll()).filter(({ note }) => note === undefined || isObsolete(note));
      // Each note has its own metadata key, so that two workers can't overwrite each other's.
      const changes = {
        ...Object.fromEntries(removed.map(({ key }) => [key, null])),
        ...(added && { [prefix + randomBytes(4).toString('hex')]: sign(JSON.stringify(added)) }),
      };
      if (Object.keys(changes).length > 0) await metadata.patch(changes);
    },
  };
}
