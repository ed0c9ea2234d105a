/** Decides whether anything has shown that a key's values work, and which old versions are kept until then. */

import type { KeyName } from '../../core/names/names.ts';
import type { KeyFacts, Replacement } from './facts.ts';

/** A value is written, then delivered to every holder, then proven to work. */
export type ProofStage = 'written' | 'delivered' | 'proven';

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

/** The stage of the current value. It also counts as proven once a person marks the old values as revoked. */
export function stageOf(facts: KeyFacts): ProofStage {
  const { test, deliveredVersion, replacements } = facts;
  if (deliveredVersion < (replacements[0]?.version ?? 1)) return 'written';
  if (test?.answer === 'refused') return 'delivered';
  return test?.answer === 'accepted' || isProvenWithoutTest(facts) ? 'proven' : 'delivered';
}

function isProvenWithoutTest(facts: KeyFacts): boolean {
  const { hasCheck, values, currentVersion, replacements } = facts;
  const [last] = replacements;
  if (last?.isOldRevoked && !values.some((each) => each.awaitsRevocation)) return true;
  if (hasCheck) return values.some((each) => each.last === currentVersion && each.login === 'accepted');
  return last !== undefined && isProvenByUse(facts, last);
}

/** Whether the issuer, an operator, or a pod with a generated value has shown that a new value works. */
export function isProvenByUse(
  { issuer, location }: Pick<KeyFacts, 'issuer' | 'location'>,
  { isDelivered, isGenerated, isUnused }: Pick<Replacement, 'isDelivered' | 'isGenerated' | 'isUnused'>,
  { isSetInDatabase = false }: UseInCluster = {},
): boolean {
  if (!isDelivered) return false;
  if (isGenerated && issuer !== undefined) return true;
  const isApplied = isSetInDatabase && location !== 'external';
  return !isUnused && (isApplied || (isGenerated && location === 'vault-only'));
}

/** Finds the versions that only a person may delete. Each is its value's newest readable one, which `undo` restores. */
export function findMissingProofs(facts: KeyFacts, use: UseInCluster = {}): readonly MissingProof[] {
  const { key, location, replacements } = facts;
  if (location === 'not-secret') return [];
  const protectsData = location === 'encryption-key' || use.isSuspectedEncryptionKey === true;
  const open = protectsData ? replacements : findUnproven(facts, use).filter((each) => !each.isOldRevoked);
  const versions = new Set(open.flatMap(({ oldVersion }) => oldVersion ?? []));
  return [...versions].map((version) => ({
    version,
    key,
    code: protectsData ? 'protects-data' : 'untested',
  }));
}

/** Returns the replacements since the last one that is proven. */
function findUnproven(facts: KeyFacts, use: UseInCluster): readonly Replacement[] {
  const { hasCheck, test, location, values, replacements } = facts;
  // The logins of a key with a check decide which versions it needs. Without one, a test is its issuer's.
  if (hasCheck || test?.answer === 'accepted') return [];
  const revokedIn = values.findLast(({ revoked }) => revoked !== undefined)?.last ?? 0;
  const proven = replacements.find((each) => isProvenByUse(facts, each, use))?.version ?? 0;
  // Someone else's write may have changed any key, but it needs no proof if a later value was called revoked.
  const needsProof = ({ by, version }: Replacement): boolean =>
    by === 'bot' || (location !== 'vault-only' && (by === 'restore' || version > revokedIn));
  return replacements.filter((each) => each.version > proven && needsProof(each));
}
