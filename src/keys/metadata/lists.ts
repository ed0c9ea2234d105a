/** Stores lists in a secret's custom_metadata. */

import type { MetadataPatch, SecretMetadata } from '../../core/ports/vault.ts';
import { decodedOnce } from './decoded-once.ts';

export type CustomMetadata = SecretMetadata['custom'];

/** The part of a path's metadata that this directory decodes. Other code passes it on without looking inside. */
export type StoredEntries = Pick<SecretMetadata, 'custom'>;

export const noEntries: StoredEntries = { custom: {} };

/**
 * Lists are stored in a secret's custom_metadata as `name=text,name=text`. KV v2 allows 64 keys of 512 bytes
 * each, so a longer list continues in `<key>-2`, `<key>-3` …
 */
export const maxEntryBytes = 512;

const maxKeys = 64;

/** How many metadata keys a list could use, including those that it has. */
export function roomForList(custom: CustomMetadata, key: string): number {
  return maxKeys - Object.keys(custom).length + partsOf(custom, key).length;
}

/**
 * Returns every item of a list. Malformed items are included, which can exist because people edit custom_metadata
 * too.
 */
export function readList(custom: CustomMetadata, key: string): readonly string[] {
  // Most paths lack most lists, and `secret list` asks for ten thousand of them.
  return hasList(custom, key) ? decodeList(custom, key) : [];
}

const decodeList = decodedOnce((custom, key: string): readonly string[] =>
  partsOf(custom, key)
    .flatMap((part) => (custom[partKey(key, part)] ?? '').split(','))
    .map((item) => item.trim())
    .filter((item) => item !== ''),
);

function hasList(custom: CustomMetadata, key: string): boolean {
  for (const name in custom) if (name.startsWith(key)) return true;
  return false;
}

/**
 * Returns the numbers of the metadata keys that hold the list: 1 for `<key>`, 2 for `<key>-2`, and so on. There may
 * be gaps.
 */
function partsOf(custom: CustomMetadata, key: string): readonly number[] {
  return Object.keys(custom)
    .flatMap((each) => {
      const part = each === key ? 1 : Number(each.slice(key.length + 1));
      return Number.isInteger(part) && part >= 1 && partKey(key, part) === each ? part : [];
    })
    .toSorted((a, b) => a - b);
}

/** Splits an item into name and text. An item that isn't `name=text` is returned whole, as the name. */
export function splitEntry(item: string): readonly [name: string, text?: string] {
  const at = item.indexOf('=');
  return at > 0 ? [item.slice(0, at).trim(), item.slice(at + 1).trim()] : [item];
}

/** The items that have the form `name=text`. */
export function readEntries(custom: CustomMetadata, key: string): ReadonlyMap<string, string> {
  return hasList(custom, key) ? decodeEntries(custom, key) : noItems;
}

const noItems: ReadonlyMap<string, string> = new Map();

const decodeEntries = decodedOnce((custom, key: string): ReadonlyMap<string, string> => {
  const entries = new Map<string, string>();
  for (const [name, text] of readList(custom, key).map(splitEntry))
    if (text !== undefined) entries.set(name, text);
  return entries;
});

function malformedItems(custom: CustomMetadata, key: string): readonly string[] {
  return readList(custom, key).filter((item) => splitEntry(item)[1] === undefined);
}

/** Replaces the list's entries with these, none of which may contain a comma. Malformed items are kept. */
export function entriesPatch(
  custom: CustomMetadata,
  key: string,
  entries: ReadonlyMap<string, string>,
): MetadataPatch {
  const items = [...entries].map(([name, text]) => `${name}=${text}`);
  return listPatch(custom, key, [...items, ...malformedItems(custom, key)]);
}

/** Replaces the whole list with these items. */
export function listPatch(custom: CustomMetadata, key: string, items: readonly string[]): MetadataPatch {
  const parts: string[] = [];
  for (const item of items) {
    const last = parts.at(-1);
    if (last !== undefined && Buffer.byteLength(`${last},${item}`) <= maxEntryBytes)
      parts[parts.length - 1] = `${last},${item}`;
    else parts.push(item);
  }
  const patch: MetadataPatch = {};
  for (const part of partsOf(custom, key)) patch[partKey(key, part)] = null;
  for (const [index, part] of parts.entries()) patch[partKey(key, index + 1)] = part;
  return patch;
}

function partKey(key: string, part: number): string {
  return part === 1 ? key : `${key}-${part}`;
}

/** Returns the metadata as it would be after the patch. */
export function withPatch(custom: CustomMetadata, patch: MetadataPatch): CustomMetadata {
  return Object.fromEntries(
    Object.entries({ ...custom, ...patch }).filter((entry): entry is [string, string] => entry[1] !== null),
  );
}
