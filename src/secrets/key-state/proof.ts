/** Finds the old versions that only a person may delete, because nothing has shown that a key can do without them. */

import type { KeyName } from '../../core/names/names.ts';
import { readChanges } from '../metadata/changes.ts';
import type { Dated } from '../metadata/dates.ts';
import { readLocations } from '../metadata/locations.ts';
import { valueLineageOf } from '../metadata/values/lineage.ts';
import { hasOutsideWrites } from '../metadata/values/records.ts';
import type { KeyFacts } from './facts.ts';
import { readKeyFacts } from './read.ts';
import type { PathSetup } from './read-evidence.ts';
import { findReadable } from './read-values.ts';

export interface MissingProof {
  readonly version: number;
  readonly key: KeyName;
  /** `protects-data`: no proof is possible, because old data needs the old key. */
  readonly code: 'untested' | 'protects-data';
}

/** What the cluster shows about a key, and its metadata doesn't. */
export interface UseInCluster {
  /** Whether an operator or the app itself sets each new value in its database. */
  readonly isSetInDatabase?: boolean;
  readonly isSuspectedEncryptionKey?: boolean;
}

/** Names each value by its newest readable version, which is the one that `undo` restores. */
export function findMissingProofs(
  setup: PathSetup,
  metadata: Dated,
  key: KeyName,
  use: UseInCluster = {},
): readonly MissingProof[] {
  const location = readLocations(metadata, [key]).get(key);
  if (location === 'not-secret') return [];
  const lineage = valueLineageOf(metadata, key);
  const changes = metadata.versions
    .map(({ version }) => version)
    .filter((version) => version > 1 && lineage(version) !== lineage(version - 1))
    .toReversed();
  const facts = readKeyFacts(setup, metadata, key);
  const protectsData = location === 'encryption-key' || use.isSuspectedEncryptionKey === true;
  const isRevoked = (value: number): boolean =>
    facts.values.some(({ last, revoked }) => revoked !== undefined && lineage(last) === value);
  const replaced = (protectsData ? changes : findUnproven(metadata, facts, changes, use))
    .map((version) => lineage(version - 1))
    .filter((value) => value !== lineage(metadata.currentVersion) && (protectsData || !isRevoked(value)));
  return [...new Set(replaced)].flatMap((value) => {
    const version = findReadable(metadata, (each) => lineage(each) === value);
    return version === undefined ? [] : { version, key, code: protectsData ? 'protects-data' : 'untested' };
  });
}

/** Returns the changes since the last one that is proven. Both lists are newest first. */
function findUnproven(
  metadata: Dated,
  { key, hasCheck, test, issuer, deliveredVersion, values }: KeyFacts,
  changes: readonly number[],
  { isSetInDatabase = false }: UseInCluster,
): readonly number[] {
  // The logins of a key with a check decide which versions it needs. Without one, a test is its issuer's.
  if (hasCheck || test?.answer === 'accepted') return [];
  const location = readLocations(metadata, [key]).get(key);
  const isOnlyInVault = location === 'vault-only';
  const actions = readChanges(metadata);
  const revokedIn = values.findLast(({ revoked }) => revoked !== undefined)?.last ?? 0;
  // A write whose response was lost may have changed any key, but the bot only generated those that it names.
  const isWrittenIn = (version: number): boolean => {
    const { keys = [], keyCount } = actions.get(version) ?? {};
    return keys.length !== keyCount || keys.some((each) => key === each || key.startsWith(`${each}.`));
  };
  const isProven = (version: number): boolean => {
    const isGenerated = actions.get(version)?.action === 'rotate' && isWrittenIn(version);
    const isApplied = isSetInDatabase && location !== 'external';
    return (
      version <= deliveredVersion && (isApplied || (isGenerated && (isOnlyInVault || issuer !== undefined)))
    );
  };
  const needsProof = (version: number): boolean => {
    if (actions.get(version)?.restores !== undefined) return !isOnlyInVault;
    // Someone else's write may have changed any key. A person's word is about the value before the bot's
    // own change, however many such versions led to it.
    const isOwn = !hasOutsideWrites(metadata, version - 1, version) && isWrittenIn(version);
    return isOwn || (version > revokedIn && !isOnlyInVault);
  };
  const proven = changes.find(isProven) ?? 0;
  return changes.filter((version) => version > proven && needsProof(version));
}
