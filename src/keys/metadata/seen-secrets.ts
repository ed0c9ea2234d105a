/** Stores what each database operator had seen before its password was last written. */

import { createHash } from 'node:crypto';
import type { DatabaseUserName } from '../../core/ports/databases.ts';
import type { MetadataPatch } from '../../core/ports/vault.ts';
import { entriesPatch, readEntries, readList, type StoredEntries } from './lists.ts';
import type { Versioned } from './values/records.ts';
import { readVerifiedVersion, readVersionRecords } from './versions.ts';

/**
 * Lists, for each database user, the version that its Kubernetes Secret had before the last write to Vault. A later
 * sync compares this with the version that the operator reports, to tell whether the database has the new password.
 */
const databasesKey = 'chatelaine-databases';

/** Whether the bot has ever written a database user's password to this path. The record doesn't say to which key. */
export function hasDatabaseOnRecord({ custom }: StoredEntries): boolean {
  return readList(custom, databasesKey).length > 0;
}

/** The name of a database user's entry. It is a short hash, because custom_metadata has little room. */
export function databaseUserKey({ kind, namespace, name, user }: DatabaseUserName): string {
  const text = JSON.stringify([kind, namespace, name, user]);
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}

/** The recorded Secret versions, by `databaseUserKey`, of the passwords that the newest version still has. */
export function readSeenSecrets(metadata: Versioned): ReadonlyMap<string, string> {
  return withoutVersions(entriesInEffect(metadata));
}

/** Also covers the bot's writes that someone else's has followed, so it says nothing about that person's password. */
export function readAllSeenSecrets({ custom }: StoredEntries): ReadonlyMap<string, string> {
  return withoutVersions(readEntries(custom, databasesKey));
}

function withoutVersions(entries: ReadonlyMap<string, string>): ReadonlyMap<string, string> {
  return new Map([...entries].map(([key, text]) => [key, text.slice(text.indexOf('|') + 1)]));
}

/** Must be stored together with the author of `version`. Keeps the entries of other users. */
export function seenSecretsPatch(
  { custom }: StoredEntries,
  version: number,
  users: readonly (DatabaseUserName & { readonly before?: string | undefined })[],
): MetadataPatch {
  const entries = users.flatMap((each): readonly [string, string][] =>
    each.before === undefined ? [] : [[databaseUserKey(each), `v${version}|${each.before}`]],
  );
  if (entries.length === 0) return {};
  const verified = readVerifiedVersion({ custom }) ?? 0;
  const earlier = [...readEntries(custom, databasesKey)].filter(([, text]) => versionOf(text) > verified);
  return entriesPatch(custom, databasesKey, new Map([...earlier, ...entries]));
}

/** The bot's write of another key leaves an entry in effect. A verification or someone else's write ends it. */
function entriesInEffect({ custom, currentVersion }: Versioned): Map<string, string> {
  const own = new Set(readVersionRecords({ custom }).map(({ version }) => version));
  const verified = readVerifiedVersion({ custom });
  let base = currentVersion;
  while (own.has(base) && base !== verified) base -= 1;
  const entries = [...readEntries(custom, databasesKey)].filter(([, text]) => {
    const version = versionOf(text);
    return base < version && version <= currentVersion;
  });
  return new Map(entries);
}

function versionOf(text: string): number {
  return Number(/^v(\d{1,9})\|/.exec(text)?.[1]);
}
