/** Stores which entered values a HelmRelease would change, because the bot can't read them again. */

import { KeyName } from '../../core/names/names.ts';
import type { MetadataPatch, SecretMetadata } from '../../core/ports/vault.ts';
import { listPatch, readEntries, readList, type StoredEntries, splitEntry } from './lists.ts';
import { hasOutsideWrites, versionsThatWrote } from './values/records.ts';

/** Has one `KEY=VERSION` item for each value. */
const listKey = 'chatelaine-parsed';

/** Leaves out a key that may have got another value since. */
export function readParsedKeys(metadata: SecretMetadata): readonly KeyName[] {
  return [...readEntries(metadata.custom, listKey)].flatMap(([name, text]) => {
    const key = KeyName.safeParse(name).data;
    const version = Number(text);
    const isCurrent =
      key !== undefined &&
      versionsThatWrote(metadata, key).at(-1) === version &&
      !hasOutsideWrites(metadata, version, metadata.currentVersion);
    return isCurrent ? key : [];
  });
}

/** `written` are the keys that the version changes, and `parsed` those of them to store. */
export function parsedValuesPatch(
  { custom }: StoredEntries,
  version: number,
  { written, parsed }: Readonly<Record<'written' | 'parsed', readonly string[]>>,
): MetadataPatch {
  const kept = readList(custom, listKey).filter((item) => !written.includes(splitEntry(item)[0]));
  return listPatch(custom, listKey, [...kept, ...[...new Set(parsed)].map((key) => `${key}=${version}`)]);
}
