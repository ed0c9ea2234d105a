/** Decides which KV keys may be replaced with a generated value. */

import { ChatelaineError } from '../core/errors.ts';
import type { Wording } from '../core/message.ts';
import { say, suggest } from '../core/message.ts';
import type { PropertyName, VaultPath } from '../core/names.ts';
import type { DatabaseUsage } from '../delivery/database-usage.ts';
import { findDatabaseUsage, isSetInDatabase, locksOut } from '../delivery/database-usage.ts';
import type { KeyTree, SecretMetadata } from '../ports/vault.ts';
import type { Location, StoredLocation } from '../secrets/locations.ts';
import { readLocations } from '../secrets/locations.ts';
import { findStructuredKeys, isNestedKey, unansweredNestedKey } from '../secrets/nested-keys.ts';
import type { VersionContext } from '../secrets/plan-write.ts';
import type { Protection } from '../secrets/protected-keys.ts';
import { findProtections } from '../secrets/protected-keys.ts';
import { findKeyPair } from '../secrets/recipe-metadata.ts';

/**
 * Whether a new value for this key also gets set in its database. Always false for a key that is declared as issued
 * by a third party (location `external`), because only the issuer may change it.
 */
export function isAppliedToDatabase(
  name: PropertyName,
  {
    locations,
    databases,
  }: { readonly locations: ReadonlyMap<string, StoredLocation>; readonly databases: DatabaseUsage },
): boolean {
  return locations.get(name) !== 'external' && isSetInDatabase(name, databases);
}

interface RotationCheck {
  readonly target: string;
  readonly properties: readonly PropertyName[];
  /** The keys that already have a value in Vault. The first value of any other key can't lock an app out. */
  readonly existing: readonly PropertyName[];
  readonly locations: ReadonlyMap<string, StoredLocation>;
}

/**
 * Checks that the keys are used nowhere else, because only then is it safe to change them in Vault alone. Throws
 * not-rotatable with advice, or location-unknown (with the keys as candidates) if the user must first declare their
 * location.
 */
export function assertRotatable({ target, properties, existing, locations }: RotationCheck): void {
  const findByLocation = (location: Location): PropertyName | undefined =>
    properties.find((name) => locations.get(name) === location);
  const shared = findByLocation('shared');
  if (shared !== undefined) {
    throw notRotatable(target, shared, {
      reason:
        'Another system, such as a database, also stores this value. Changing it only in Vault would lock the app out.',
      next: say`Change it in the other system first, then enter the new value: ${suggest(`/secret set ${target} ${shared}`)}.`,
    });
  }
  const external = findByLocation('external');
  if (external !== undefined) {
    throw notRotatable(target, external, {
      reason: 'It was issued by a third party, which would not accept a generated value.',
      next: say`Get a new value from the issuer, then enter it: ${suggest(`/secret set ${target} ${external}`)}.`,
    });
  }
  const unclassified = properties.filter((name) => existing.includes(name) && !locations.has(name));
  if (unclassified.length === 0) return;
  throw new ChatelaineError({
    code: 'location-unknown',
    doing: `rotating ${target}`,
    wrong: `\`${unclassified.join(', ')}\` might also be stored outside Vault, so it may not be safe to rotate`,
    state: 'Nothing was changed.',
    next: 'Confirm where the value is stored. The answer is saved with the secret, so you only need to do this once.',
    candidates: unclassified,
  });
}

function notRotatable(
  target: string,
  property: PropertyName,
  { reason, next }: { readonly reason: string; readonly next: Wording },
): ChatelaineError {
  return new ChatelaineError({
    code: 'not-rotatable',
    doing: `rotating ${target}`,
    wrong: `\`${property}\` can’t be rotated automatically`,
    state: `${reason} Nothing was changed.`,
    next: say`${next} If you are sure that no other system checks this value, run ${suggest(`/secret policy ${target} ${property} --location vault-only`)}, then try again.`,
  });
}

export interface Replaceable {
  /** The keys that can be replaced with a generated value, without any manual step. */
  readonly replaceable: readonly PropertyName[];
  /** The keys whose database would keep the old value, even if a user declared that they are stored only in Vault. */
  readonly lockedOut: readonly PropertyName[];
  /**
   * The keys that are not rotated even if the request says that they are stored only in Vault, each with the reason.
   */
  readonly protections: ReadonlyMap<PropertyName, Protection>;
}

export async function findReplaceable(
  context: Pick<VersionContext, 'secretSync' | 'deployer' | 'workloads' | 'databases' | 'call'>,
  {
    target,
    path,
    custom,
    tree,
    properties,
    location,
  }: {
    readonly target: string;
    readonly path: VaultPath;
    readonly custom: SecretMetadata['custom'];
    readonly tree: KeyTree;
    readonly properties: readonly PropertyName[];
    /** The location to assume for keys that don't have one yet. */
    readonly location?: Location | undefined;
  },
): Promise<Replaceable> {
  const change = { readers: context.secretSync.readersOf(path), path, properties };
  const databases = await findDatabaseUsage(context, change, context.call);
  const locations = knownLocations(custom, properties, location);
  const lockedOut = properties.filter((name) => locksOut(name, databases));
  const stored = readLocations(custom, properties);
  const unanswered = properties.filter(
    (name) => isNestedKey(tree, name) && !stored.has(name) && !isSetInDatabase(name, databases),
  );
  const protections = new Map([
    ...unanswered.map((name) => [name, unansweredNestedKey(target, name)] as const),
    ...findProtections(context, { target, path, custom, properties }),
    ...findStructuredKeys({ target, path, tree, readers: change.readers }, properties, 'rotate'),
  ]);
  const replaceable = properties.filter(
    (name) =>
      findKeyPair(custom, name) === undefined &&
      !protections.has(name) &&
      !lockedOut.includes(name) &&
      (locations.get(name) === 'vault-only' || isAppliedToDatabase(name, { locations, databases })),
  );
  return { replaceable, lockedOut, protections };
}

export function knownLocations(
  custom: SecretMetadata['custom'],
  properties: readonly PropertyName[],
  fallback: Location | undefined,
): ReadonlyMap<string, StoredLocation> {
  const stored = readLocations(custom, properties);
  if (fallback === undefined) return stored;
  return new Map([...properties.map((name): [string, StoredLocation] => [name, fallback]), ...stored]);
}

/**
 * Throws not-rotatable if one of the keys is half of a key pair, because a new value would no longer match the other
 * half.
 */
export function assertNotInKeyPair(
  target: string,
  properties: readonly PropertyName[],
  custom: SecretMetadata['custom'],
): void {
  for (const property of properties) {
    const pair = findKeyPair(custom, property);
    if (pair === undefined) continue;
    throw new ChatelaineError({
      code: 'not-rotatable',
      doing: `rotating ${target}`,
      wrong: `\`${property}\` is half of a key pair${pair.properties.length > 1 ? ` (${pair.properties.join(' and ')})` : ''}`,
      state: 'The keys would no longer match if only one were replaced. Nothing was changed.',
      next: 'Create a new pair under a different name, update everything that uses either key, then remove the old pair.',
    });
  }
}
