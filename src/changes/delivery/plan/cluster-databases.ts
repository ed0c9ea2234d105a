/** Finds the clusters in which a new password may not reach the database. */

import { locate } from '../../../core/names/locate.ts';
import type { ClusterName, KeyName, VaultPath } from '../../../core/names/names.ts';
import type { KeyTree } from '../../../core/ports/vault.ts';
import { isSetInAnyDatabase, isSetInDatabase } from '../../../keys/answer/password-usage.ts';
import type { PlanContext } from './context.ts';
import { findDatabaseUsage } from './database-usage.ts';
import { predictRecipients, type Recipients } from './recipients.ts';

/**
 * Returns the clusters that read the value, or may read it, and that a search for databases would skip right now
 * because the bot can't see them.
 */
export function findUncheckedClusters(
  context: PlanContext,
  { readers, unloaded = [] }: Recipients,
): readonly ClusterName[] {
  const { unreachable = [] } = context.cluster.health();
  const reading = unreachable.filter((name) =>
    readers.some((each) => locate(context.view, each).cluster === name),
  );
  return [...new Set([...reading, ...unloaded.map(({ name }) => name)])];
}

interface PasswordChange {
  readonly path: VaultPath;
  readonly tree: KeyTree;
}

/**
 * Returns the clusters for which a user can confirm a shared database: those that read a database password without
 * setting it. A cluster that the bot can't search is left out, because it may have a database of its own.
 */
export async function findConfirmableClusters(
  context: PlanContext,
  { path, tree }: PasswordChange,
  key: KeyName,
): Promise<readonly ClusterName[]> {
  const clusters = await findClustersThatOnlyRead(context, { path, tree }, key);
  if (clusters.length === 0) return [];
  const recipients = await predictRecipients(context, { path, keys: [key], tree });
  const unchecked = findUncheckedClusters(context, recipients);
  const change = { readers: recipients.readers, path, keys: [key] };
  if (!isSetInAnyDatabase(key, await findDatabaseUsage(context, change, context.call))) return [];
  return clusters.filter((name) => !unchecked.includes(name));
}

/** Returns the clusters that read a key, but in which nothing sets it in a database. */
export async function findClustersThatOnlyRead(
  context: PlanContext,
  { path, tree }: PasswordChange,
  key: KeyName,
): Promise<readonly ClusterName[]> {
  const recipients = await predictRecipients(context, { path, keys: [key], tree });
  const byCluster = Map.groupBy(recipients.readers, (each) => locate(context.view, each).cluster);
  if (byCluster.size < 2) return [];
  const usages = await Promise.all(
    [...byCluster].map(async ([cluster, readers]) => ({
      cluster,
      usage: await findDatabaseUsage(context, { readers, path, keys: [key] }, context.call),
    })),
  );
  // An untrusted database doesn't speak for its cluster, unless there is no other.
  const isSet = usages.some(({ usage }) => isSetInDatabase(key, usage))
    ? isSetInDatabase
    : isSetInAnyDatabase;
  return usages.flatMap(({ cluster, usage }) => (cluster === undefined || isSet(key, usage) ? [] : cluster));
}
