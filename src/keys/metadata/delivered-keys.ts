/** Records the keys that have reached all their holders while another key of the path hasn't. */

import type { KeyName } from '../../core/names/names.ts';
import type { MetadataPatch } from '../../core/ports/vault.ts';
import { boundedListPatch } from './bounded-lists.ts';
import { type CustomMetadata, listPatch, readEntries, type StoredEntries, withPatch } from './lists.ts';
import { readVerifiedVersion } from './versions.ts';

/** Each item has the form `token=8`. The path's verified version stands for all keys, and replaces these items. */
const list = { key: 'chatelaine-delivered', maxParts: 4 };

/** The newest version whose value of this key every holder was seen to have, or 0. */
export function readDeliveredVersion(entries: StoredEntries, key: KeyName): number {
  return Math.max(readVerifiedVersion(entries) ?? 0, readVersions(entries).get(key) ?? 0);
}

export function hasDeliveredKeys({ custom }: StoredEntries): boolean {
  return readEntries(custom, list.key).size > 0;
}

/** Safe to repeat. Throws limit-reached. */
export function deliveredKeysPatch(
  entries: StoredEntries,
  version: number,
  keys: readonly KeyName[],
): MetadataPatch {
  const versions = readVersions(entries);
  for (const key of keys) versions.set(key, Math.max(version, versions.get(key) ?? 0));
  const verified = readVerifiedVersion(entries) ?? 0;
  return patchOf(entries, versions, (each) => each > verified);
}

/** Takes back the deliveries of a version whose app has failed since. Safe to repeat. */
export function retractedKeysPatch(entries: StoredEntries, version: number): MetadataPatch {
  return patchOf(entries, readVersions(entries), (each) => each !== version);
}

export function withoutDeliveredKeys(custom: CustomMetadata): CustomMetadata {
  return withPatch(custom, listPatch(custom, list.key, []));
}

function readVersions({ custom }: StoredEntries): Map<string, number> {
  const entries = [...readEntries(custom, list.key)].filter(([, text]) => /^\d{1,9}$/.test(text));
  return new Map(entries.map(([key, text]) => [key, Number(text)]));
}

function patchOf(
  { custom }: StoredEntries,
  versions: ReadonlyMap<string, number>,
  isKept: (version: number) => boolean,
): MetadataPatch {
  const items = [...versions].flatMap(([key, version]) => (isKept(version) ? `${key}=${version}` : []));
  return boundedListPatch(custom, list, items);
}
