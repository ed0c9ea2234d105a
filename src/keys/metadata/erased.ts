/** Finds the records that something other than the bot has removed from a path's custom_metadata. */

import { createdTimeOf, type Dated } from './dates.ts';

const entries = {
  policies: 'chatelaine-every',
  locations: 'chatelaine-locations',
  'encryption-keys': 'chatelaine-encryption-keys',
  values: 'chatelaine-values',
  history: 'chatelaine-versions',
} as const;

export type ErasedRecords = keyof typeof entries;

/** The bot never removes these entries. It writes the last one together with a policy. */
const lasting = [entries.locations, entries.history, 'chatelaine-rotated'];

/** Finds nothing if Vault has lost the version too, because that has its own alert. */
export function findErasedRecords(before: Dated, after: Dated): readonly ErasedRecords[] {
  const isGone = (name: string): boolean => name in before.custom && !(name in after.custom);
  const version = before.currentVersion;
  if (!lasting.some(isGone) || createdTimeOf(before, version) !== createdTimeOf(after, version)) return [];
  return (Object.keys(entries) as ErasedRecords[]).filter((kind) => isGone(entries[kind]));
}
