/** Stores a user's confirmation that a cluster's apps log in to a database whose password another cluster sets. */

import type { ClusterName, KeyName } from '../../core/names/names.ts';
import type { MetadataPatch } from '../../core/ports/vault.ts';
import { listPatch, readList, type StoredEntries, splitEntry } from './lists.ts';

/**
 * Has one `KEY=CLUSTER` item for each confirmed cluster. Only `secret policy` writes it. The location `vault-only`
 * can't serve as the confirmation, because rotations save it too, and it may be older than the cluster or the database.
 */
const sharedDatabasesKey = 'chatelaine-shared-databases';

/** The clusters that have no database of their own for a password, by key. */
export type SharedDatabases = ReadonlyMap<KeyName, readonly ClusterName[]>;

export function readConfirmedClusters({ custom }: StoredEntries, key: KeyName): readonly string[] {
  return readList(custom, sharedDatabasesKey)
    .map(splitEntry)
    .flatMap(([name, cluster]) => (name === key ? (cluster ?? []) : []));
}

/** Adds the `confirmed` clusters, and removes all confirmations for the `withdrawn` keys. */
export function sharedDatabasesPatch(
  { custom }: StoredEntries,
  confirmed: SharedDatabases,
  withdrawn: readonly string[],
): MetadataPatch {
  const kept = readList(custom, sharedDatabasesKey).filter(
    (item) => !withdrawn.includes(splitEntry(item)[0]),
  );
  const added = [...confirmed].flatMap(([key, clusters]) => clusters.map((cluster) => `${key}=${cluster}`));
  return listPatch(custom, sharedDatabasesKey, [...new Set([...kept, ...added])]);
}
