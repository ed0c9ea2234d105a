/** Reads the to-do list of one Vault mount. */

import type { Call } from '../../core/async/call.ts';
import type { Clock } from '../../core/clock.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { SecretSync, SyncedSecret, SyncFailure } from '../../core/ports/secret-sync.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import type { PathSurroundings } from '../../keys/answer/read.ts';
import { type Catalog, gapLines } from '../../keys/catalog/catalog.ts';
import type { MetadataCache } from '../../keys/catalog/metadata-cache.ts';
import type { Freshness } from '../../keys/catalog/read-cache.ts';
import { readUnrecordedWrites } from '../../keys/catalog/unrecorded-writes.ts';
import { type FailingSecret, findWork, type TodoSource, type WorkItem } from './items.ts';
import { readObjectWork } from './leaked-objects.ts';
import { byUrgency } from './order.ts';
import { readOrphanedWork } from './orphaned-leaks.ts';

export interface WorkSource {
  readonly todoSources: readonly TodoSource[];
  readonly metadataCache: MetadataCache;
  readonly secretSync: Pick<SecretSync, 'failures' | 'secretContents'>;
  readonly workloads: PathSurroundings['workloads'];
  /** Names the new secrets that wait for their first value. Their syncs are expected to fail. */
  readonly awaitingValues?: (call: Call) => Promise<ReadonlySet<string>>;
  readonly records: RecordStore;
  readonly clock: Clock;
}

export interface WorkList {
  readonly open: readonly WorkItem[];
  readonly dismissed: readonly WorkItem[];
  /** Also says which paths couldn't be read. */
  readonly catalog: Catalog;
}

/** Lists only the work on `secrets`, which is how callers apply a user's grants. `gaps` add to the catalog's. */
export async function readWork(
  source: WorkSource,
  secrets: readonly SyncedSecret[],
  call: Call,
  freshness?: Freshness,
): Promise<WorkList & { readonly gaps: readonly string[] }> {
  const [catalog, failures] = await Promise.all([
    source.metadataCache.catalogWithLeaks(secrets, call, freshness),
    readUnexpectedFailures(source, call),
  ]);
  const { unrecorded, gaps } = await readUnrecordedWrites(source.records, catalog, call);
  const all = findWork(
    {
      ...catalog,
      unrecorded,
      todoSources: source.todoSources,
      workloads: source.workloads,
      secretSync: source.secretSync,
    },
    source.clock.now(),
    failingAmong(secrets, failures),
  );
  const { open = [], dismissed = [] } = Object.groupBy(all, ({ dismissal }) =>
    dismissal ? 'dismissed' : 'open',
  );
  return { open, dismissed, catalog, gaps };
}

/** Lists all work of a mount. The leaked objects belong to no mount, so the main one (`instance` is unset) has them. */
export async function readAllWork(
  source: WorkSource & {
    readonly secretSync: Pick<SecretSync, 'externalSecrets'>;
    readonly instance?: string | undefined;
  },
  call: Call,
  freshness?: Freshness,
): Promise<WorkList & { readonly gaps: readonly string[] }> {
  const [work, objects] = await Promise.all([
    readWork(source, source.secretSync.externalSecrets(), call, freshness),
    readObjectWork(source.records, () => true, call),
  ]);
  const { metadataCache, secretSync, instance } = source;
  const orphaned = await readOrphanedWork(metadataCache.leakedPaths, objects.paths, secretSync, call);
  return {
    ...work,
    gaps: [...gapLines(work.catalog), ...work.gaps, ...objects.gaps, ...orphaned.gaps],
    open: joinWork([work.open, orphaned.items, instance === undefined ? objects.items : []]),
  };
}

export async function readUnexpectedFailures(
  { secretSync, awaitingValues }: Pick<WorkSource, 'secretSync' | 'awaitingValues'>,
  call: Call,
): Promise<readonly SyncFailure[]> {
  const failures = await secretSync.failures(call);
  const expected = failures.length === 0 ? undefined : await awaitingValues?.(call);
  return failures.filter((each) => expected?.has(formatObjectName(each)) !== true);
}

export function failingAmong(
  secrets: readonly SyncedSecret[],
  failures: readonly SyncFailure[],
): readonly FailingSecret[] {
  if (failures.length === 0) return [];
  const byName = new Map(failures.map((each) => [formatObjectName(each), each]));
  return secrets.flatMap((secret) => {
    const failure = byName.get(formatObjectName(secret));
    return failure === undefined ? [] : { secret, failure };
  });
}

/** Merges the lists of several mounts. More than one of them can see the same failing ExternalSecret or role. */
export function joinWork<Item extends WorkItem>(lists: readonly (readonly Item[])[]): readonly Item[] {
  const identityOf = (item: Item): unknown =>
    (item.failure ?? item.role) === undefined ? item : `${item.kind} ${item.target} ${item.key}`;
  return uniqueBy(lists.flat(), identityOf).toSorted(byUrgency);
}
