/** Stores in custom_metadata why the bot wrote each version, and how that ended. */

import { z } from 'zod';
import { KeyName } from '../../core/names/names.ts';
import type { MetadataPatch, SecretMetadata } from '../../core/ports/vault.ts';
import { decodedOnce } from './decoded-once.ts';
import {
  type CustomMetadata,
  entriesPatch,
  maxEntryBytes,
  readEntries,
  roomForList,
  type StoredEntries,
} from './lists.ts';
import { upgradeMetadata } from './upgrade.ts';
import { readPreviousVerifiedVersion, readVerifiedVersion } from './versions.ts';

const ActorId = z
  .string()
  .regex(/^[\w-]{1,40}$/)
  .optional()
  .catch(undefined);

const VersionChange = z.object({
  /** A person asks for an `undo`. The bot starts a `rollback` automatically. */
  action: z.enum(['create', 'rotate', 'set', 'undo', 'rollback']),
  outcome: z.enum(['verified', 'unverified', 'failing']).catch('unverified'),
  /** Leaves out the names that didn't fit. */
  keys: z.array(KeyName).readonly(),
  keyCount: z.coerce.number().int().nonnegative(),
  /** The version of which this one is a copy. */
  restores: z.coerce.number().int().positive().optional(),
  isAfterLeak: z.stringbool().optional(),
  /** Set if a person entered a key that had leaked and was then removed. */
  isEnteredAgain: z.stringbool().optional(),
  /** Set if a person wrote the version, and its receipt or their answer showed that it is the requested one. */
  isConfirmed: z.stringbool().optional(),
  /** Set by `--no-restart`. */
  skipsRestart: z.stringbool().optional(),
  /** The keys that were delivered while no pod ran with them, and no operator applied them. */
  unused: z
    .union([z.literal('all'), z.array(KeyName).readonly()])
    .optional()
    .catch('all'),
  /** Who asked for the change, if the bot can't confirm who wrote the version. */
  requestedBy: ActorId,
  /** Who wrote the version, if Vault refused its full record. Only for display. */
  writtenBy: ActorId,
  reason: z.string().optional(),
});

export type VersionChange = z.infer<typeof VersionChange>;

/** Each entry is a version and a query string: `v8=action=rotate&keys=api-key&keyCount=1&reason=laptop+lost`. */
const changesKey = 'chatelaine-changes';

/** The entry that names the newest version whose change was dropped for lack of room. */
const droppedName = 'dropped';

const maxMetadataKeys = 6;

/** History must not take the room that policies and locations need. */
const reservedMetadataKeys = 12;

/** Leaves room for the version, the outcome and an empty `unused`. */
const maxEntryLength = maxEntryBytes - 40;

const maxKeysLength = 140;

/** The changes by version. An entry that can't be parsed is left out, so its version has no known action. */
export function readChanges({ custom }: StoredEntries): ReadonlyMap<number, VersionChange> {
  return decodeChanges(custom);
}

const decodeChanges = decodedOnce((custom): ReadonlyMap<number, VersionChange> => {
  const changes = new Map<number, VersionChange>();
  for (const [name, text] of entriesWithVerified(upgradeMetadata(custom))) {
    const fields = new URLSearchParams(text);
    const change = VersionChange.safeParse({
      ...Object.fromEntries(fields),
      keys: fields.getAll('keys'),
      ...(fields.has('unused') && { unused: fields.get('unused') === '' ? 'all' : fields.getAll('unused') }),
    }).data;
    if (change !== undefined) changes.set(versionOf(name), change);
  }
  return changes;
});

/** The versions whose change gave the key a new value. A pasted command has no confirmed author, so only this shows it. */
export function versionsThatChanged(entries: StoredEntries, key: KeyName): readonly number[] {
  return [...readChanges(entries)].flatMap(([version, { keys, restores }]) =>
    restores === undefined && keys.includes(key) ? version : [],
  );
}

/** Those among them that a person has confirmed. A write whose response was lost may be someone else's. */
export function confirmedChangesOf(entries: StoredEntries, key: KeyName): readonly number[] {
  return versionsThatChanged(entries, key).filter(
    (version) => readChanges(entries).get(version)?.isConfirmed,
  );
}

/** Whether a version that Vault still lists has lost its change for lack of room, or the next one will. */
export function isHistoryFull({ custom, versions }: Pick<SecretMetadata, 'custom' | 'versions'>): boolean {
  const dropped = versionOf(readEntries(custom, changesKey).get(droppedName) ?? '');
  return room(custom) <= 0 || versions.some(({ version }) => version <= dropped);
}

/** Adds a version's change, unless it has one. The oldest changes make room for it. */
export function changePatch(
  { custom, versions }: Pick<SecretMetadata, 'custom' | 'versions'>,
  version: number,
  change: Omit<VersionChange, 'outcome' | 'keyCount'>,
): MetadataPatch {
  const entries = entriesWithVerified(custom);
  const known = entries.get(`v${version}`);
  if (known !== undefined && known !== onlyStale && known !== onlyFailing) return {};
  const oldest = Math.min(...versions.map((each) => each.version));
  for (const name of entries.keys()) if (versionOf(name) < oldest) entries.delete(name);
  entries.set(`v${version}`, formatChange(change));
  if (known === onlyStale) setOutcome(entries, version, 'stale');
  return fittingPatch(custom, entries);
}

/** Records that a workload failed with this version. Safe to repeat. */
export function failedChangePatch({ custom }: StoredEntries, version: number): MetadataPatch {
  const entries = new Map(readEntries(custom, changesKey));
  return setOutcome(entries, version, 'failing') ? fittingPatch(custom, entries) : {};
}

/** Records which of the `checked` keys of a change are `unused`. An empty field stands for all keys. Safe to repeat. */
export function unusedKeysPatch(
  { custom }: StoredEntries,
  version: number,
  { checked, unused }: { readonly checked: readonly KeyName[]; readonly unused: readonly KeyName[] },
): MetadataPatch {
  const change = readChanges({ custom }).get(version);
  if (change === undefined) return {};
  const before = change.unused === 'all' ? change.keys : (change.unused ?? []);
  // The keys whose names didn't fit can't be checked.
  if (change.unused === 'all' && change.keys.length < change.keyCount) return {};
  const keys = [
    ...before.filter((key) => !checked.includes(key)),
    ...checked.filter((key) => unused.includes(key)),
  ];
  if (keys.length + before.length === 0) return {};
  const entries = new Map(readEntries(custom, changesKey));
  const fields = new URLSearchParams(entries.get(`v${version}`));
  fields.delete('unused');
  for (const key of keys) fields.append('unused', key);
  if (keys.length > 0 && fields.toString().length > maxEntryLength) fields.set('unused', '');
  return fittingPatch(custom, entries.set(`v${version}`, fields.toString()));
}

/** Marks a version as unverified, without blaming its values. Safe to repeat. */
export function unverifiedChangePatch({ custom }: StoredEntries, version: number): MetadataPatch {
  const entries = new Map(readEntries(custom, changesKey));
  if (new URLSearchParams(entries.get(`v${version}`)).get('outcome') !== 'verified') return {};
  setOutcome(entries, version, 'unverified');
  return fittingPatch(custom, entries);
}

/** The entry of a version that has no known change. `readChanges` leaves it out. */
const onlyStale = 'outcome=stale';

/**
 * Records that a standby may have served an older version to a sync. `readChanges` reports that as unverified. A version
 * from outside the bot may have been delivered long ago, so it is only marked if `isNeeded` by a workload.
 */
export function staleReadPatch({ custom }: StoredEntries, version: number, isNeeded: boolean): MetadataPatch {
  const entries = new Map(readEntries(custom, changesKey));
  if (isNeeded && (entries.get(`v${version}`) ?? onlyFailing) === onlyFailing)
    return fittingPatch(custom, entries.set(`v${version}`, onlyStale));
  if (readChanges({ custom }).get(version)?.outcome !== 'unverified') return {};
  setOutcome(entries, version, 'stale');
  return fittingPatch(custom, entries);
}

/** Like `onlyStale`, for a version with which an app has failed. */
const onlyFailing = 'outcome=failing';

/** Records that an app failed with someone else's version, unless it may have got an older one. Safe to repeat. */
export function failedOutsideWritePatch({ custom }: StoredEntries, version: number): MetadataPatch {
  if (hadStaleRead({ custom }, version) || readChanges({ custom }).has(version)) return {};
  return fittingPatch(custom, new Map(readEntries(custom, changesKey)).set(`v${version}`, onlyFailing));
}

/** The newest such version that hasn't been verified since. */
export function readFailedOutsideWrite({ custom }: StoredEntries): number | undefined {
  return decodeFailedOutsideWrite(custom).at(-1);
}

const decodeFailedOutsideWrite = decodedOnce((custom): readonly number[] =>
  [...entriesWithVerified(custom)]
    .flatMap(([name, text]) => (text === onlyFailing ? versionOf(name) : []))
    .toSorted((a, b) => a - b),
);

export function clearedStaleReadPatch({ custom }: StoredEntries, version: number): MetadataPatch {
  if (!hadStaleRead({ custom }, version)) return {};
  const entries = new Map(readEntries(custom, changesKey));
  if (entries.get(`v${version}`) === onlyStale) entries.delete(`v${version}`);
  else setOutcome(entries, version, 'unverified');
  return fittingPatch(custom, entries);
}

export function hadStaleRead({ custom }: StoredEntries, version: number): boolean {
  return new URLSearchParams(entriesWithVerified(custom).get(`v${version}`)).get('outcome') === 'stale';
}

/** Verifying a version only moves the path's mark, which needs no read. The next write copies the mark into this list. */
function entriesWithVerified(custom: CustomMetadata): Map<string, string> {
  const entries = new Map(readEntries(custom, changesKey));
  for (const version of [readVerifiedVersion({ custom }), readPreviousVerifiedVersion({ custom })])
    if (version !== undefined) setOutcome(entries, version, 'verified');
  return entries;
}

/** Returns whether the version has an entry. Fields that this release doesn't know are kept. */
function setOutcome(
  entries: Map<string, string>,
  version: number,
  outcome: VersionChange['outcome'] | 'stale',
): boolean {
  const text = entries.get(`v${version}`);
  if (text === undefined) return false;
  const fields = new URLSearchParams(text);
  fields.set('outcome', outcome);
  entries.set(`v${version}`, fields.toString());
  return true;
}

function fittingPatch(custom: CustomMetadata, entries: Map<string, string>): MetadataPatch {
  const oldestFirst = [...entries.keys()]
    .filter((name) => versionOf(name) > 0)
    .toSorted((a, b) => versionOf(a) - versionOf(b));
  for (const name of oldestFirst) {
    const patch = entriesPatch(custom, changesKey, entries);
    const values = Object.values(patch).filter((value) => value !== null);
    if (values.length <= room(custom) && values.every((value) => Buffer.byteLength(value) <= maxEntryBytes))
      return patch;
    entries.delete(name);
    entries.set(droppedName, name);
  }
  return entriesPatch(custom, changesKey, room(custom) > 0 ? entries : new Map());
}

function room(custom: CustomMetadata): number {
  return Math.min(maxMetadataKeys, roomForList(custom, changesKey) - reservedMetadataKeys);
}

function formatChange(change: Omit<VersionChange, 'outcome' | 'keyCount'>): string {
  const { action, keys, restores, requestedBy, writtenBy, reason } = change;
  const fields = new URLSearchParams({ action, keyCount: String(keys.length) });
  if (restores !== undefined) fields.set('restores', String(restores));
  for (const flag of ['isAfterLeak', 'isEnteredAgain', 'isConfirmed', 'skipsRestart'] as const)
    if (change[flag] === true) fields.set(flag, '1');
  if (requestedBy !== undefined) fields.set('requestedBy', requestedBy.slice(0, 40));
  if (writtenBy !== undefined) fields.set('writtenBy', writtenBy.slice(0, 40));
  for (const key of keys) {
    fields.append('keys', key);
    if (fields.toString().length > maxKeysLength) fields.delete('keys', key);
  }
  if (reason === undefined) return fields.toString();
  fields.set('reason', reason);
  const characters = Array.from(reason);
  while (fields.toString().length > maxEntryLength) {
    characters.pop();
    fields.set('reason', `${characters.join('')}…`);
  }
  return fields.toString();
}

/** NaN for any other name. */
function versionOf(name: string): number {
  return Number(/^v(\d{1,9})$/.exec(name)?.[1]);
}
