/** Reads how a key got each of its values. */

import type { KeyName } from '../../core/names/names.ts';
import { readChanges, type VersionChange } from '../metadata/changes.ts';
import { wasRotatedAtIssuer } from '../metadata/credentials.ts';
import type { Dated } from '../metadata/dates.ts';
import type { StoredEntries } from '../metadata/lists.ts';
import { readLocations } from '../metadata/locations.ts';
import { readEvidence } from '../metadata/values/evidence.ts';
import { readFirstVersions } from '../metadata/values/first-versions.ts';
import { hasOutsideWrites } from '../metadata/values/records.ts';
import { findValue } from './evidence.ts';
import type { KeyFacts, Replacement } from './facts.ts';
import { isProvenByUse } from './proof.ts';
import { findReadable } from './read-values.ts';

/** Newest first. */
export function readReplacements(
  metadata: Dated,
  { key, values, deliveredVersion }: Pick<KeyFacts, 'key' | 'values' | 'deliveredVersion'>,
): readonly Replacement[] {
  const firstVersionOf = readFirstVersions(metadata, key);
  const changes = readChanges(metadata);
  const versions = metadata.versions
    .map(({ version }) => version)
    .filter((version) => version > 1 && firstVersionOf(version) !== firstVersionOf(version - 1))
    .toReversed();
  const verified = [...changes].flatMap(([version, { outcome }]) => (outcome === 'verified' ? version : []));
  return versions.map((version, index) => {
    const change = changes.get(version);
    const [old, next = Number.POSITIVE_INFINITY] = [firstVersionOf(version - 1), versions[index - 1]];
    return {
      version,
      ...originOf(metadata, key, version, change),
      isDelivered: [deliveredVersion, ...verified].some((each) => version <= each && each < next),
      isUnused: isUnusedIn(change, key),
      oldVersion:
        old === firstVersionOf(metadata.currentVersion)
          ? undefined
          : findReadable(metadata, (each) => firstVersionOf(each) === old),
      isOldRevoked: values.some(({ last, revoked }) => revoked !== undefined && firstVersionOf(last) === old),
    };
  });
}

function originOf(
  metadata: Dated,
  key: KeyName,
  version: number,
  change: VersionChange | undefined,
): Pick<Replacement, 'by' | 'isGenerated'> {
  if (change?.restores !== undefined) return { by: 'restore', isGenerated: false };
  // A write whose response was lost may have changed any key, but the bot only generated those that it names.
  const isNamed =
    change === undefined || change.keys.length < change.keyCount || isWithinKeys(change.keys, key);
  const isOwn = isNamed && !hasOutsideWrites(metadata, version - 1, version);
  return { by: isOwn ? 'bot' : 'someone', isGenerated: isNamed && change?.action === 'rotate' };
}

/** Also true for a key inside one of them. Without `names`, any key counts. */
export function isWithinKeys(names: readonly string[] | undefined, key: KeyName): boolean {
  return names?.some((each) => key === each || key.startsWith(`${each}.`)) ?? true;
}

function isUnusedIn(change: VersionChange | undefined, key: KeyName): boolean {
  return change !== undefined && (change.unused === 'all' || isWithinKeys(change.unused ?? [], key));
}

/** Lists the keys whose current values were delivered while nothing used them. */
export function findKeysAwaitingUse(metadata: Dated): readonly KeyName[] {
  return [...readChanges(metadata)].flatMap(([version, { unused = [], keys }]) =>
    (unused === 'all' ? keys : unused).filter((key) => {
      const firstVersionOf = readFirstVersions(metadata, key);
      return firstVersionOf(version) === firstVersionOf(metadata.currentVersion);
    }),
  );
}

/** What shows that a delivered change works, from the least to the most. A login tests a value, and pods verify it. */
const changeEvidence = ['untested', 'unused', 'verified', 'tested'] as const;

export type ChangeEvidence = (typeof changeEvidence)[number];

/**
 * Returns the least evidence that any of its keys has. Also answers for old versions, and so goes by what was recorded
 * instead of today's checks and issuers.
 */
export function evidenceOfChange(metadata: StoredEntries, version: number): ChangeEvidence {
  const change = readChanges(metadata).get(version);
  if (change === undefined) return 'verified';
  const { action, keys, keyCount, restores } = change;
  const locations = readLocations(metadata, keys);
  const isGenerated = action === 'rotate' || restores !== undefined;
  const found = keys.flatMap((key): ChangeEvidence | [] => {
    const firstVersionOf = readFirstVersions(metadata, key);
    const location = locations.get(key);
    if (location === 'not-secret' || firstVersionOf(version) === firstVersionOf(version - 1)) return [];
    const isUnused = isUnusedIn(change, key);
    const missing = isUnused ? 'unused' : 'untested';
    const evidence = readEvidence(metadata, key);
    if (evidence !== undefined)
      return evidenceOfLogin(findValue(evidence, firstVersionOf, version)?.login, missing);
    const issuer = action === 'rotate' && wasRotatedAtIssuer(metadata, key) ? 'issue' : undefined;
    return isProvenByUse({ issuer, location }, { isDelivered: true, isGenerated, isUnused })
      ? 'verified'
      : missing;
  });
  // The record of a large change doesn't name all its keys.
  if (keys.length < keyCount) found.push('verified');
  return changeEvidence.find((each) => found.includes(each)) ?? 'verified';
}

/** A value leaves the evidence once it has been replaced and refused. */
function evidenceOfLogin(login: string | undefined, missing: ChangeEvidence): ChangeEvidence {
  if (login === undefined) return 'verified';
  return login === 'accepted' ? 'tested' : missing;
}
