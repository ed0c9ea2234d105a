/** Finds the ExternalSecrets and workloads that a changed value reaches. */

import type { VaultPath } from '../core/names.ts';
import { PropertyName } from '../core/names.ts';
import type { Consumer } from '../permissions/visible-secrets.ts';
import type { SecretRead, SyncedSecret, UpdateBlocker } from '../ports/secret-sync.ts';
import { extractedAs } from '../ports/secret-sync.ts';
import type { DatabaseUsage } from './database-usage.ts';
import type { PlanContext } from './plan-context.ts';

/** Everything that must receive a new value. */
export interface Recipients {
  readonly readers: readonly SyncedSecret[];
  readonly consumers: readonly Consumer[];
  /** The databases whose operators set the value as a password. */
  readonly databases?: DatabaseUsage;
  /** Returns why an ExternalSecret will never sync the new value, or undefined if it will. */
  readonly updateBlockerOf?: (reader: SyncedSecret) => UpdateBlocker | undefined;
}

interface KeyChange {
  readonly path: VaultPath;
  readonly properties: readonly PropertyName[];
  readonly databases: DatabaseUsage;
}

/** Finds the recipients of new values for some keys of a KV path. */
export function recipientsOfKeys(
  { secretSync, secrets }: Pick<PlanContext, 'secretSync' | 'secrets'>,
  { path, properties, databases }: KeyChange,
): Recipients {
  const readers = secretSync.readersOf(path).filter((each) => isAffected(each, path, properties));
  return {
    readers,
    consumers: secrets.consumersOf(readers).filter((each) => mayConsume(each, path, properties)),
    databases,
    updateBlockerOf: (reader) => reasonForNoUpdates(reader, path, properties),
  };
}

/** The recipients of new credentials from Vault's database engine, given the ExternalSecrets that read them. */
export function recipientsOfCredentials(
  { secrets }: Pick<PlanContext, 'secrets'>,
  readers: readonly SyncedSecret[],
): Recipients {
  return {
    readers,
    consumers: secrets.consumersOf(readers),
    updateBlockerOf: (reader) => reader.updateBlocker,
  };
}

/** Whether an ExternalSecret reads one of these keys. */
export function isAffected(
  reader: SyncedSecret,
  path: VaultPath,
  properties: readonly PropertyName[],
): boolean {
  return readsOf(reader, path, properties).length > 0;
}

function readsOf(
  { reads }: SyncedSecret,
  path: VaultPath,
  properties: readonly PropertyName[],
): readonly SecretRead[] {
  return reads.filter((read) => {
    if (read.how === 'find') return path === read.path || path.startsWith(`${read.path}/`);
    if (read.path !== path) return false;
    const { property } = read;
    if (property === undefined) return true;
    return properties.some(
      (each) => property === each || property.startsWith(`${each}.`) || each.startsWith(`${property}.`),
    );
  });
}

/** Whether one of these Vault keys can end up in the Secret keys that a workload uses. */
function mayConsume(
  { workload: { keys }, reader }: Consumer,
  path: VaultPath,
  properties: readonly PropertyName[],
): boolean {
  if (keys === undefined || reader.isPlain !== true || reader.generated !== undefined) return true;
  return readsOf(reader, path, properties).some((read) => {
    const { how, secretKey } = read;
    if (how === 'data') return secretKey === undefined || keys.includes(secretKey);
    return (
      how === 'find' ||
      properties.flatMap((property) => extractedAs(read, property)).some((key) => keys.includes(key))
    );
  });
}

/**
 * Returns why an ExternalSecret will never sync new values of these keys, and how to fix that in Git. Returns
 * undefined if it will sync them.
 */
export function reasonForNoUpdates(
  reader: SyncedSecret,
  path: VaultPath,
  properties: readonly PropertyName[],
): UpdateBlocker | undefined {
  const versions = readsOf(reader, path, properties).map(({ version }) => version);
  if (reader.updateBlocker !== undefined || versions.includes(undefined)) return reader.updateBlocker;
  return {
    why: `it pins version ${[...new Set(versions)].join(', ')}`,
    fix: 'take out remoteRef.version',
  };
}
