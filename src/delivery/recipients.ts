/** Finds the ExternalSecrets and workloads that a changed value reaches. */

import type { VaultPath } from '../core/names.ts';
import { PropertyName } from '../core/names.ts';
import type { Consumer } from '../permissions/visible-secrets.ts';
import type { SecretRead, SyncedSecret, UpdateBlocker } from '../ports/secret-sync.ts';
import { extractedAs } from '../ports/secret-sync.ts';
import { affectedWorkloads } from './affected-workloads.ts';
import type { DatabaseUsage } from './database-usage.ts';
import type { PlanContext } from './plan-context.ts';
import type { OtherHolder } from './state.ts';

/** Everything that must receive a new value. */
export interface Recipients {
  readonly readers: readonly SyncedSecret[];
  readonly consumers: readonly Consumer[];
  readonly others?: readonly OtherHolder[];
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
  context: PlanContext,
  { path, properties, databases }: KeyChange,
): Recipients {
  const readers = context.secretSync.readersOf(path).filter((each) => isAffected(each, path, properties));
  return {
    readers,
    ...affectedWorkloads(
      context,
      readers.map((reader) => ({ reader, keys: changedKeys(reader, path, properties) })),
    ),
    databases,
    updateBlockerOf: (reader) => reasonForNoUpdates(reader, path, properties),
  };
}

/** The recipients of new credentials from Vault's database engine, given the ExternalSecrets that read them. */
export function recipientsOfCredentials(context: PlanContext, readers: readonly SyncedSecret[]): Recipients {
  return {
    readers,
    ...affectedWorkloads(
      context,
      readers.map((reader) => ({ reader, keys: undefined })),
    ),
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

/** Returns the Secret keys that these Vault keys end up in, or undefined if they may end up in any. */
function changedKeys(
  reader: SyncedSecret,
  path: VaultPath,
  properties: readonly PropertyName[],
): readonly string[] | undefined {
  if (reader.isPlain !== true || reader.generated !== undefined) return undefined;
  const keys = readsOf(reader, path, properties).flatMap((read) =>
    read.how === 'extract' ? properties.flatMap((property) => extractedAs(read, property)) : [read.secretKey],
  );
  return keys.every((key) => key !== undefined) ? keys : undefined;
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
