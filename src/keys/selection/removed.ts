/** Compares the key names of a path's versions since its last delivery. */

import type { KeyName, VaultPath } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import type { SecretVersion } from '../../core/ports/vault.ts';
import type { Dated } from '../metadata/dates.ts';
import { markedEncryptionKeys } from '../metadata/locations.ts';
import { hasOutsideWrites } from '../metadata/values/records.ts';
import { pathStateOf } from '../state/path.ts';
import { includesKey, inputsAt, isFailingSecret } from './missing.ts';
import { dottedNames, readKeysOfVersions } from './versions.ts';

/** A key that the newest version lacks. */
export interface FormerKey {
  readonly key: KeyName;
  /** The newest readable version that has it, if any. */
  readonly version: number | undefined;
}

/** Whether the ExternalSecret would extract the key under one of these names. */
export function isExtractedAs({ reads }: SyncedSecret, key: KeyName, names: readonly string[]): boolean {
  return reads.some(({ prefix = '' }) => names.includes(prefix + key));
}

/**
 * Keeps the keys that get no first value after a removal. An extract syncs without such a key, so no failing sync
 * protects the old value, which the running pods may need.
 */
export function unprotectedKeys(secret: SyncedSecret, path: VaultPath, keys: readonly KeyName[]): KeyName[] {
  const ofSpec = [...secret.reads.map(({ property }) => property), ...inputsAt(secret, path)];
  return isFailingSecret(secret) ? [] : keys.filter((key) => !ofSpec.includes(key));
}

/** Whether the ExternalSecret takes every key of the path's newest version, and so syncs without a removed one. */
export function takesWhole({ reads }: SyncedSecret, path: VaultPath): boolean {
  return reads.some(
    (read) => read.path === path && read.property === undefined && read.version === undefined,
  );
}

/** Whether the ExternalSecret names the key in the path's newest version, or takes it with the others and uses it. */
export function takesKey(reader: SyncedSecret, path: VaultPath, key: KeyName): boolean {
  const named = reader.reads.flatMap((read) =>
    read.path === path && read.version === undefined ? (read.property ?? []) : [],
  );
  return includesKey(named, key) || takesWithPath(reader, path, key);
}

/** Whether the ExternalSecret would deliver the key, and still sync without it. */
export function takesWithPath(reader: SyncedSecret, path: VaultPath, key: KeyName): boolean {
  return takesWhole(reader, path) && (!reader.template || includesKey(reader.template.takes, key));
}

const maxVersionsCompared = 10;

/** Everything that the former keys depend on, because the keys of a version never change. */
interface Comparison {
  readonly currentVersion: number;
  readonly delivered: number;
  readonly versions: readonly SecretVersion[];
  readonly markedKeys: readonly KeyName[];
}

function comparisonOf(metadata: Dated): Comparison | undefined {
  const { currentVersion } = metadata;
  const delivered = pathStateOf(metadata).delivered ?? 1;
  if (!hasOutsideWrites(metadata, delivered, currentVersion)) return undefined;
  const versions = metadata.versions.filter(
    ({ version }) =>
      version === delivered || version > Math.max(delivered, currentVersion - maxVersionsCompared),
  );
  return { currentVersion, delivered, versions, markedKeys: markedEncryptionKeys(metadata) };
}

/** Whether `readFormerKeys` has the same answer for two readings of a path's metadata. */
export function comparesAlike(one: Dated, other: Dated): boolean {
  const identify = (metadata: Dated): string => {
    const { versions = [], ...rest } = comparisonOf(metadata) ?? {};
    return JSON.stringify([rest, versions.map((each) => [each.version, each.createdTime, each.state])]);
  };
  return identify(one) === identify(other);
}

/** Makes no request unless someone else has written since the last delivery. Throws like `readKeysOfVersions`. */
export async function readFormerKeys(
  access: Parameters<typeof readKeysOfVersions>[0],
  { path, metadata }: { readonly path: VaultPath; readonly metadata: Dated },
  onRefused?: Parameters<typeof readKeysOfVersions>[3],
): Promise<readonly FormerKey[]> {
  const comparison = comparisonOf(metadata);
  if (comparison === undefined) return [];
  const { currentVersion, delivered, versions, markedKeys } = comparison;
  const keysIn = await readKeysOfVersions(access, path, versions, onRefused);
  // A sync fails if the newest version is deleted, so the Secret keeps its keys.
  if (!keysIn.has(currentVersion)) return [];
  const namesIn = (version: number): readonly KeyName[] => dottedNames(keysIn.get(version));
  // If the delivered version is gone, the pods may have any marked key.
  const marked = keysIn.has(delivered) ? [] : markedKeys;
  return [...new Set([...[...keysIn.keys()].flatMap(namesIn), ...marked])]
    .filter((key) => !includesKey(namesIn(currentVersion), key))
    .map((key) => ({ key, version: [...keysIn.keys()].findLast((each) => namesIn(each).includes(key)) }));
}
