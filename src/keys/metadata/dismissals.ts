/** Stores in custom_metadata which items of the to-do list were dismissed, by whom and why. */

import { createHash } from 'node:crypto';
import type { MetadataPatch } from '../../core/ports/vault.ts';
import { boundedListPatch } from './bounded-lists.ts';
import { readEntries, type StoredEntries } from './lists.ts';

/** Each entry is `item ID=date|actor|reason`. */
const list = { key: 'chatelaine-dismissed', maxParts: 4 };

export const maxDismissalReason = 120;

export interface Dismissal {
  readonly on: string;
  readonly by: string;
  readonly reason: string;
}

/** Identifies an item among those of its path. It is short, because custom_metadata has little room. */
export function workId(item: {
  readonly kind: string;
  readonly key?: string | undefined;
  readonly occurrence: string;
}): string {
  return createHash('sha256').update(`${item.kind} ${item.key} ${item.occurrence}`).digest('hex').slice(0, 8);
}

/** An entry that can't be parsed dismisses nothing. */
export function readDismissals({ custom }: StoredEntries): ReadonlyMap<string, Dismissal> {
  return new Map(
    [...readEntries(custom, list.key)].flatMap(([id, text]): [string, Dismissal][] => {
      const [, on, by, reason] = /^(\d{4}-\d\d-\d\d)\|([\w-]{1,40})\|(.+)$/.exec(text) ?? [];
      return on && by && reason
        ? [[id, { on, by, reason: storedDismissalReason(reason.replaceAll('%2C', ',')) }]]
        : [];
    }),
  );
}

export function findDismissal(
  entries: StoredEntries,
  kind: string,
  { key, occurrence }: { readonly key?: string | undefined; readonly occurrence: string },
): Dismissal | undefined {
  const all = readDismissals(entries);
  return all.size === 0 ? undefined : all.get(workId({ kind, key, occurrence }));
}

/** Replaces all dismissals. Throws limit-reached. */
export function dismissalsPatch(
  { custom }: StoredEntries,
  all: ReadonlyMap<string, Dismissal>,
): MetadataPatch {
  const items = [...all].map(
    ([id, { on, by, reason }]) => `${id}=${on}|${by}|${storedDismissalReason(reason).replaceAll(',', '%2C')}`,
  );
  return boundedListPatch(custom, list, items);
}

/** Leaves room for the rest of an entry. Only a reason that consists mostly of emoji is longer. */
const maxReasonBytes = 3 * maxDismissalReason;

/**
 * Returns a reason as it is stored. Vault refuses unprintable characters. Threat: text between backticks poses as one
 * of the bot's commands.
 */
export function storedDismissalReason(text: string): string {
  const printable = text
    .replace(/[\p{C}\p{Z}]+/gu, ' ')
    .replaceAll('`', "'")
    .trim();
  const characters = Array.from(printable).slice(0, maxDismissalReason);
  const result = (): string => characters.join('') + (characters.join('') === printable ? '' : '…');
  while (Buffer.byteLength(result().replaceAll(',', '%2C')) > maxReasonBytes) characters.pop();
  return result();
}
