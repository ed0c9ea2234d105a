/** Keeps a leak on the to-do list after the last ExternalSecret has stopped reading its path, or the path was deleted. */

import type { Call } from '../../core/async/call.ts';
import { attempt, fallBackTo } from '../../core/async/interruption.ts';
import { isNameOf } from '../../core/names/locate.ts';
import { formatObjectName, VaultPath } from '../../core/names/names.ts';
import type { SecretSync } from '../../core/ports/secret-sync.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { openLeaksIn } from '../../keys/leaks/leak-memory.ts';
import { LeakedObjects, type LeakedPathRecord } from '../../keys/leaks/leaked-objects.ts';
import type { LeakedPaths, OrphanedPath, TrackingContext } from '../../keys/leaks/leaked-paths.ts';
import type { LocatedFinding } from './item.ts';
import type { WorkItem } from './items.ts';
import type { ObjectWork } from './leaked-objects.ts';

interface OrphanedWork extends Pick<ObjectWork, 'gaps'> {
  readonly items: readonly WorkItem[];
  readonly dismissed: readonly WorkItem[];
}

/** Lists the leaks of one mount. One whose path can't be read stays listed. */
export async function readOrphanedWork(
  leakedPaths: LeakedPaths,
  records: readonly LeakedPathRecord[],
  secretSync: Pick<SecretSync, 'externalSecrets'>,
  call: Call,
): Promise<OrphanedWork> {
  if (records.length === 0) return { items: [], dismissed: [], gaps: [] };
  return attempt(call, async () => {
    const orphaned = await leakedPaths.findOrphaned(records, secretSync, call);
    const problem = orphaned.find((each) => each.problem !== undefined)?.problem;
    const all = orphaned.flatMap((each) => [...itemsOf(each), ...itemsOfCopies(each)]);
    const { items = [], dismissed = [] } = Object.groupBy(all, (each) =>
      each.dismissal ? 'dismissed' : 'items',
    );
    return { items, dismissed, gaps: gapsOf(problem) };
  }).recover((error) => ({ items: [], dismissed: [], gaps: gapsOf(error.problem) }));
}

function gapsOf(problem: string | undefined): readonly string[] {
  return problem === undefined ? [] : [`Couldn’t check the leaks of removed secrets: ${problem}.`];
}

function itemsOf({
  record: { target, path, reportedAt },
  leaks,
  untraced,
}: OrphanedPath): readonly WorkItem[] {
  const all: OrphanedPath['leaks'] = [...leaks, ...untraced.map((key) => ({ key }))];
  return all.map(({ key, version, date = reportedAt }) => ({
    kind: 'leaked',
    target,
    path,
    key,
    version,
    date,
    occurrence: date,
    readers: [],
    next: untraced.includes(key) ? 'confirm' : 'revoke',
    isOrphaned: true,
    showsPath: path !== target,
  }));
}

function itemsOfCopies({ record, copies }: OrphanedPath): readonly WorkItem[] {
  return copies.flatMap(({ isCovered, ...copy }): WorkItem | readonly [] => {
    const names = copy.readers.map(formatObjectName);
    const target = names.find((each) => isNameOf(record.target, each)) ? record.target : names[0];
    if (isCovered || target === undefined) return [];
    return { ...copy, kind: 'leaked', target, date: record.reportedAt, isCopy: true };
  });
}

const bot = { id: 'chatelaine', name: 'chatelaine', surface: 'slack' } as const;

/** Removes the records of closed leaks, and adds those that are missing. */
export async function updateLeakedPaths(
  { leakedPaths, records }: { readonly leakedPaths: LeakedPaths; readonly records: RecordStore },
  open: readonly (LocatedFinding & { readonly kind: string })[],
  context: TrackingContext,
): Promise<void> {
  const { call } = context;
  const { paths } = await new LeakedObjects(records).list(call).catch(fallBackTo({ paths: [] }, call));
  const leaked = open.flatMap(({ kind, role, target, ...item }) => {
    const path = VaultPath.safeParse(item.path).data;
    return kind === 'leaked' && role === undefined && path !== undefined ? { path, target } : [];
  });
  const memory = await leakedPaths.readMemory(call);
  // Only the memory knows of a leak that has lost both its metadata and its record.
  const marked = [...(memory?.values() ?? [])].flatMap(({ path, target }) =>
    target !== undefined && openLeaksIn(memory, path).length > 0 ? { path, target } : [],
  );
  const all = uniqueBy([...leaked, ...leakedPaths.among(paths), ...marked], ({ path }) => path);
  await leakedPaths.tidy(
    all.map(({ path, target }) => ({ path, target, by: bot })),
    context,
  );
}
