/** Reads the part of the to-do list that only records hold, because no ExternalSecret leads to it. */

import type { Call } from '../../core/async/call.ts';
import type { SecretSync } from '../../core/ports/secret-sync.ts';
import type { Fleet } from '../../engine/operation.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import type { LeakedPaths } from '../../keys/leaks/leaked-paths.ts';
import type { FileSource } from '../bootstrap/leak-progress.ts';
import { findOrphanedRoles } from '../rotation/leaks/orphaned-roles.ts';
import type { isObjectInScope } from '../rotation/leaks/scope.ts';
import type { WorkItem } from './items.ts';
import { itemOfObject, readObjectWork } from './leaked-objects.ts';
import { readOrphanedWork } from './orphaned-leaks.ts';
import { readUnapprovedMerges } from './unapproved-merges.ts';

export interface RecordSource extends FileSource {
  readonly records: RecordStore;
  readonly fleet: Fleet;
}

interface RecordMount {
  readonly leakedPaths: LeakedPaths;
  readonly secretSync: Pick<SecretSync, 'externalSecrets'>;
}

export type RecordFilter = (
  record: Parameters<typeof isObjectInScope>[0] & { readonly path?: string | undefined },
) => boolean;

interface RecordedWork {
  /** Leaked certificates, files and passwords, and unapproved merges. They belong to no mount. */
  readonly open: readonly WorkItem[];
  readonly dismissed: readonly WorkItem[];
  /** For each of the given mounts, the leaks of its removed secrets. */
  readonly inMounts: readonly (readonly WorkItem[])[];
  readonly dismissedInMounts: readonly WorkItem[];
  readonly gaps: readonly string[];
}

/** With `readWork`, this is the whole list. A view only filters the two. */
export async function readRecordedWork(
  source: RecordSource,
  mounts: readonly RecordMount[],
  call: Call,
  isWanted: RecordFilter = () => true,
): Promise<RecordedWork> {
  const [objects, merges] = await Promise.all([
    readObjectWork(source.records, isWanted, call, source),
    readUnapprovedMerges(source.records, call),
  ]);
  const [roles, ...orphaned] = await Promise.all([
    findOrphanedRoles(source.fleet, objects.roles, call),
    ...mounts.map((each) => readOrphanedWork(each.leakedPaths, objects.paths, each.secretSync, call)),
  ]);
  const isInScope = ({ target }: WorkItem): boolean => isWanted({ target, scopes: [] });
  return {
    open: [...objects.items, ...roles.map(itemOfObject), ...merges.open.filter(isInScope)],
    dismissed: merges.dismissed.filter(isInScope),
    inMounts: orphaned.map(({ items }) => items),
    dismissedInMounts: orphaned.flatMap(({ dismissed }) => dismissed),
    gaps: [objects, merges, ...orphaned].flatMap(({ gaps }) => gaps),
  };
}
