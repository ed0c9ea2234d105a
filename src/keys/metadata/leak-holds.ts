/** Stores what a person has to do before a replaced leak can close. Only a delivery can see that in the cluster. */

import { KeyName } from '../../core/names/names.ts';
import type { MetadataPatch } from '../../core/ports/vault.ts';
import { boundedListPatch } from './bounded-lists.ts';
import { readEntries, type StoredEntries } from './lists.ts';

/**
 * - copy: the key `copy` may contain the leaked value.
 * - manifest: a pod has it, and couldn't start again because its Secret lacks a key.
 * - pod: a pod that the bot can't restart has it.
 * - confirmation: every holder that the bot can see has the replacement, but it can't see what uses the value.
 */
export type LeakHold =
  | { readonly waitsFor: 'copy'; readonly copy: KeyName }
  | { readonly waitsFor: 'manifest' | 'pod' | 'confirmation' };

/** `version` is the one whose delivery found it. */
export type StoredLeakHold = LeakHold & { readonly version: number };

/** Each item has the form `token=8|pod` or `password=8|copy|url`. */
const list = { key: 'chatelaine-leak-holds', maxParts: 4 };

/** An item that can't be parsed is no hold, which leaves a sync as the leak's next step. */
export function readLeakHold({ custom }: StoredEntries, key: KeyName): StoredLeakHold | undefined {
  const [, digits, waitsFor, name] =
    /^(\d{1,9})\|(\w+)(?:\|(.+))?$/.exec(readEntries(custom, list.key).get(key) ?? '') ?? [];
  const version = Number(digits);
  if (waitsFor === 'manifest' || waitsFor === 'pod' || waitsFor === 'confirmation')
    return { version, waitsFor };
  const copy = KeyName.safeParse(name).data;
  return waitsFor === 'copy' && copy !== undefined ? { version, waitsFor, copy } : undefined;
}

/** Removes the hold of each key that maps to undefined. Safe to repeat. Throws limit-reached. */
export function leakHoldsPatch(
  { custom }: StoredEntries,
  holds: ReadonlyMap<KeyName, StoredLeakHold | undefined>,
): MetadataPatch {
  const entries = new Map(readEntries(custom, list.key));
  for (const [key, hold] of holds) {
    if (hold === undefined) entries.delete(key);
    else entries.set(key, [hold.version, hold.waitsFor, ...('copy' in hold ? [hold.copy] : [])].join('|'));
  }
  return boundedListPatch(
    custom,
    list,
    [...entries].map(([key, text]) => `${key}=${text}`),
  );
}
