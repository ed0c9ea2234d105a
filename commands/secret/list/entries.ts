/** Joins the secrets of `secret list` with what the catalog says about their keys. */

import { formatObjectName, KeyName } from '../../../src/core/names/names.ts';
import type { SyncedSecret } from '../../../src/core/ports/secret-sync.ts';
import { credentialsPath } from '../../../src/core/ports/vault.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { type CatalogPath, fetchesKey, type KeyRow, keyRows } from '../../../src/keys/catalog/catalog.ts';
import type { Coverage } from '../../../src/keys/catalog/read-cache.ts';
import type { Value } from '../../../src/keys/metadata/history.ts';
import { needsRotation } from '../../../src/keys/metadata/locations.ts';
import type { WorkItem } from '../../../src/workflows/todo/items.ts';
import type { WorkKind } from '../../../src/workflows/todo/kinds.ts';
import type { Overview } from '../../../src/workflows/todo/overview.ts';
import { joinWork } from '../../../src/workflows/todo/read.ts';
import type { ListGap } from './others.ts';
import type { MountSecrets } from './sources.ts';

export interface MountCatalog extends Overview, Pick<MountSecrets, 'context' | 'secrets'> {
  readonly coverage: Coverage;
  readonly eventGaps: readonly ListGap[];
}

/** A key's value, or the row of a static role's password. */
export type ListedKey = Value | KeyRow;

/** One secret, with its keys and its open work in all mounts. */
export interface Entry {
  readonly name: string;
  readonly secret: SyncedSecret;
  readonly context: CommandContext;
  keys: readonly ListedKey[];
  work: readonly WorkItem[];
  /** Set if it may have more keys: a path couldn't be read, or it searches for its paths. */
  isIncomplete: boolean;
}

export interface KeyFilters {
  readonly overdue?: boolean | undefined;
  readonly expiring?: boolean | undefined;
  readonly unmanaged?: boolean | undefined;
}

export function entriesOf(mounts: readonly MountCatalog[]): readonly Entry[] {
  const byName = new Map<string, Entry>();
  for (const mount of mounts) {
    const { context, secrets, coverage } = mount;
    const entries = new Map<SyncedSecret, Entry>();
    for (const secret of secrets) {
      const name = formatObjectName(secret);
      const entry = byName.get(name) ?? { name, secret, context, keys: [], work: [], isIncomplete: false };
      entry.isIncomplete ||= unlistedPaths(secret, coverage).length > 0;
      byName.set(name, entry);
      entries.set(secret, entry);
    }
    addCatalog(entries, mount);
  }
  return [...byName.values()];
}

/** Returns the row of each of the entries' keys, with the last entry that has it. */
export function rowsOf(
  entries: readonly Entry[],
  mounts: readonly MountCatalog[],
): readonly (readonly [KeyRow, Entry])[] {
  const places = new Map(
    mounts.flatMap(({ catalog }) =>
      catalog.paths.flatMap(({ path, readers, facts }) =>
        facts.keys.map((key) => [key, { path, readers }] as const),
      ),
    ),
  );
  const owners = new Map(entries.flatMap((entry) => entry.keys.map((key) => [key, entry] as const)));
  return [...owners].flatMap(([key, entry]) => {
    const place = 'path' in key ? key : places.get(key);
    return place === undefined ? [] : [[{ ...place, ...key }, entry] as const];
  });
}

/** The paths of a secret whose keys are unknown. For a search, that is the path under which it searches. */
export function unlistedPaths(
  { reads, staticRoles = [] }: SyncedSecret,
  { unread }: Coverage,
): readonly string[] {
  return [
    ...reads.filter(({ how, path }) => how === 'find' || unread.has(path)).map(({ path }) => path),
    ...staticRoles.map(credentialsPath).filter((path) => unread.has(path)),
  ];
}

function addCatalog(entries: ReadonlyMap<SyncedSecret, Entry>, { catalog, open }: MountCatalog): void {
  function add(reader: SyncedSecret, keys: readonly ListedKey[]): void {
    const entry = entries.get(reader);
    if (entry !== undefined) entry.keys = entry.keys.length === 0 ? keys : entry.keys.concat(keys);
  }
  for (const each of catalog.paths) for (const [reader, keys] of keysByOwner(each)) add(reader, keys);
  for (const row of keyRows({ paths: [], roles: catalog.roles }))
    for (const reader of ownersOf(row)) add(reader, [row]);
  for (const item of open)
    for (const reader of ownersOf(item)) {
      const entry = entries.get(reader);
      // `push` would reserve room for 17 items in each of thousands of entries.
      if (entry !== undefined) entry.work = entry.work.concat(item);
    }
}

/** Most paths have one reader, which shares the cached keys, so that a long list needn't copy them. */
function keysByOwner({
  path,
  readers,
  facts,
}: CatalogPath): readonly (readonly [SyncedSecret, readonly Value[]])[] {
  if (readers.length === 1) return readers.map((reader) => [reader, facts.keys]);
  return facts.keys.flatMap((value) =>
    ownersOf({ path, readers, key: value.key }).map((reader) => [reader, [value]] as const),
  );
}

/** A key that no secret fetches counts for all those that read its path, so that it isn't overlooked. */
function ownersOf({
  path = '',
  key,
  role,
  readers,
}: Pick<WorkItem, 'path' | 'key' | 'role' | 'readers'>): readonly SyncedSecret[] {
  if (readers.length < 2) return readers;
  const name = KeyName.safeParse(key).data;
  const fetching = readers.filter((reader) => name && fetchesKey(reader, { path, key: name, role }));
  return fetching.length === 0 ? readers : fetching;
}

/** Whether nothing will ever remind anyone to replace the key. */
export function isUnmanaged({ location, policy, expires }: ListedKey): boolean {
  return needsRotation(location) && policy === undefined && expires === undefined;
}

const kindsByFilter: Readonly<Record<'overdue' | 'expiring', readonly WorkKind[]>> = {
  overdue: ['overdue'],
  expiring: ['expiring', 'expired'],
};

export function activeFilters(filters: KeyFilters): readonly (keyof KeyFilters)[] {
  return (['overdue', 'expiring', 'unmanaged'] as const).filter((name) => filters[name] === true);
}

export function matches(
  { keys, work }: { readonly keys: readonly ListedKey[]; readonly work: readonly WorkItem[] },
  filter: keyof KeyFilters,
): boolean {
  return filter === 'unmanaged'
    ? keys.some(isUnmanaged)
    : work.some(({ kind }) => kindsByFilter[filter].includes(kind));
}

/** The secret key that has gone unchanged the longest. */
export function oldestKey({ keys }: Entry): ListedKey | undefined {
  return earliest(keys, ({ changedAt }) => changedAt);
}

/** The key that is due or expires first. */
export function nextKey({ keys }: Entry): ListedKey | undefined {
  return earliest(keys, deadlineOf);
}

export function deadlineOf({ policy, expires }: ListedKey): string | undefined {
  return policy === undefined || (expires !== undefined && expires <= policy.due) ? expires : policy.due;
}

function earliest(
  keys: readonly ListedKey[],
  dateOf: (key: ListedKey) => string | undefined,
): ListedKey | undefined {
  let first: ListedKey | undefined;
  for (const key of keys) {
    const date = key.location === 'not-secret' ? undefined : dateOf(key);
    if (date !== undefined && (first === undefined || date < (dateOf(first) ?? date))) first = key;
  }
  return first;
}

/** Sorts by a text, such as an ISO date. Items without one come last. */
export function sortBy<Item>(
  items: readonly Item[],
  textOf: (item: Item) => string | undefined,
): readonly Item[] {
  return items
    .map((item) => ({ item, text: textOf(item) ?? '~' }))
    .toSorted((a, b) => Number(a.text > b.text) - Number(a.text < b.text))
    .map(({ item }) => item);
}

/** The open work of these secrets, most urgent first. */
export function workOf(entries: readonly Entry[]): readonly WorkItem[] {
  return joinWork([[...new Set(entries.flatMap(({ work }) => work))]]);
}
