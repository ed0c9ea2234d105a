/** Finds the workloads of many secrets that still have an older value, by the rule that `status` applies to one. */

import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { isRereadingUnknown } from '../../core/ports/workloads.ts';
import { type Consumer, pathsOf } from '../../engine/permissions/visible-secrets.ts';
import type { Catalog } from '../../keys/catalog/catalog.ts';
import type { ObservedConsumer } from '../delivery/observe-pods.ts';
import {
  type NewestValue,
  newestDynamicCredentials,
  newestPassword,
  newestVersion,
} from '../holders/newest-value.ts';
import { isOutdated } from '../holders/workload-values.ts';
import { withReading } from '../reading/reading.ts';
import type { ReadingContext } from '../reading/servers.ts';

/**
 * Leaves out a version that the bot wrote and hasn't verified, which is a to-do item, and a pair of database users,
 * whose active one the catalog doesn't know.
 */
export async function findOutdated(
  context: ReadingContext,
  consumers: readonly ObservedConsumer[],
  { paths, roles }: Pick<Catalog, 'paths' | 'roles'>,
): Promise<readonly Consumer[]> {
  const used = new Set(consumers.map(({ reader }) => reader));
  const isUsed = ({ readers }: { readonly readers: readonly SyncedSecret[] }): boolean =>
    readers.some((each) => used.has(each));
  const versions = paths
    .filter(isUsed)
    .map(({ path, facts: { metadata } }) => ({ ...newestVersion(path, metadata), metadata }))
    .filter(({ unverified }) => unverified === undefined);
  const byPath = Map.groupBy(versions, ({ path }) => path);
  const passwords = roles.filter(isUsed).map(({ role, status }) => newestPassword(role, status));
  const newestOf = ({ reader, workload }: Consumer): readonly NewestValue[] => {
    // As in `status`, a path that it only finds doesn't count.
    const stored = pathsOf(reader).flatMap((path) => byPath.get(path) ?? []);
    // Each refresh gives new dynamic credentials, and the old ones still work. An app that mounts them would always be listed.
    const hasDynamic = reader.dynamicRoles !== undefined && !isRereadingUnknown(workload);
    return [
      ...stored,
      ...(reader.userPair ? [] : passwords),
      ...(hasDynamic ? [newestDynamicCredentials(reader)] : []),
    ];
  };
  return (await withReading(context, versions, consumers)).filter((each) => isOutdated(each, newestOf(each)));
}
