/** Records the paths from which a path's values were copied, so that a leak can be followed back to them. */

import { z } from 'zod';
import { KeyName, VaultPath } from '../../core/names/names.ts';
import type { MetadataPatch } from '../../core/ports/vault.ts';
import { listPatch, maxEntryBytes, readList, roomForList, type StoredEntries } from './lists.ts';
import type { Versioned } from './values/records.ts';

/** Each item is `VERSION|SOURCE-VERSION|SOURCE|KEY|KEY…`. Without keys, any key may have been copied. */
const listKey = 'chatelaine-copied-from';

const maxSources = 3;

/** Leaks and locations need the room more. */
const reservedMetadataKeys = 8;

const CopyOrigin = z.object({
  version: z.coerce.number().int().positive(),
  sourceVersion: z.coerce.number().int().positive(),
  path: VaultPath,
  keys: z.array(KeyName),
});

export type CopyOrigin = z.infer<typeof CopyOrigin>;

/** Whoever can write the metadata can forge these, so they must never grant anything. */
export function readCopySources({ custom }: StoredEntries): readonly CopyOrigin[] {
  return readList(custom, listKey)
    .slice(-maxSources)
    .flatMap((item) => {
      const [version, sourceVersion, path, ...keys] = item.split('|');
      return CopyOrigin.safeParse({ version, sourceVersion, path, keys }).data ?? [];
    });
}

/** Says that the current version is a copy. Safe to repeat. */
export function copySourcePatch(
  { custom, currentVersion }: Versioned,
  { sourceVersion, path, keys }: Omit<CopyOrigin, 'version'>,
): MetadataPatch {
  const start = `${currentVersion}|${sourceVersion}|${path}`;
  const item = [[start, ...keys].join('|'), start].find((each) => Buffer.byteLength(each) <= maxEntryBytes);
  if (item === undefined || roomForList(custom, listKey) < reservedMetadataKeys) return {};
  const earlier = readList(custom, listKey).filter((each) => !each.startsWith(`${currentVersion}|`));
  return listPatch(custom, listKey, [...earlier, item].slice(-maxSources));
}
