/** The checks that KV keys may be replaced with generated values. */

import type { KeyName } from '../../core/names/names.ts';
import { quoteIfWord } from '../../core/text.ts';
import { findClustersThatOnlyRead } from '../../delivery/plan/cluster-databases.ts';
import type { PlanContext } from '../../delivery/plan/context.ts';
import {
  type DatabaseUsage,
  isSetInAnyDatabase,
  isSetInDatabase,
} from '../../delivery/plan/database-usage.ts';
import { hasOnePassword } from '../../ports/issuers.ts';
import type { ValueOrigin } from '../../products/replacement.ts';
import type { Refusal } from '../../refusals/refusal.ts';
import { findOrigin } from '../keys/identity.ts';
import { findProtections } from '../keys/protected.ts';
import { checkNotParsed } from '../keys/template-uses.ts';
import { isStricter, knownLocations, readLocations, type StoredLocation } from '../metadata/locations.ts';
import { findKeyPair } from '../metadata/recipes.ts';
import { hasDatabaseOnRecord } from '../metadata/seen-secrets.ts';
import { readConfirmedClusters } from '../metadata/shared-databases.ts';
import type { ChangeCheck, KvWrite, PlannedChange } from './change.ts';

type KeyRotation = PlannedChange<KvWrite>;

export const keyChecks: readonly ChangeCheck<KvWrite>[] = [
  checkNotTls,
  checkUnprotected,
  checkNotParsedByTemplate,
  checkLocationFlag,
  checkOperatorsFollow,
  checkNotLockedOut,
  checkDatabasesWereSearched,
  checkSetInEveryCluster,
  checkLocations,
  checkNotInKeyPair,
];

/**
 * Whether a new value for this key also gets set in its database. Always false for a key that is declared as issued
 * by a third party (location `external`), because only the issuer may change it.
 */
export function isAppliedToDatabase(
  key: KeyName,
  locations: ReadonlyMap<string, StoredLocation>,
  databases: DatabaseUsage,
): boolean {
  return locations.get(key) !== 'external' && isSetInDatabase(key, databases);
}

/** Returns the keys that aren't known to get set in the apps' database. */
function keysNeedingLocation({ keys, metadata, location, databases }: KvWrite): readonly KeyName[] {
  const locations = knownLocations(metadata, keys, location);
  return keys.filter((key) => !isAppliedToDatabase(key, locations, databases));
}

function checkUnprotected({ target, source }: KeyRotation, context: PlanContext): Refusal | undefined {
  const { path, metadata, keys, existing, hasFormat } = source;
  const query = { target, path, metadata, keys, existing, hasFormat };
  const [first] = findProtections(context, query).values();
  return first;
}

/** Such a key also looks like an encryption key, but no answer to that question could lift this refusal. */
function checkNotTls(change: KeyRotation, context: PlanContext): Refusal | undefined {
  const refusal = checkNotParsedByTemplate(change, context);
  return refusal?.code === 'value-in-tls-secret' ? refusal : undefined;
}

function checkNotParsedByTemplate(
  { target, source: { path, tree, keys } }: KeyRotation,
  { secretSync }: PlanContext,
): Refusal | undefined {
  const structure = { target, path, tree, readers: secretSync.readersOf(path) };
  return keys.map((key) => checkNotParsed(structure, key)).find((refusal) => refusal !== undefined);
}

/**
 * A recorded location takes precedence over `--location`. If the flag alone would forbid the rotation, the user knows
 * of a risk that the record doesn't, and must be stopped.
 */
function checkLocationFlag(
  { target, source: { keys, metadata, location, databases } }: KeyRotation,
  { addNote }: PlanContext,
): Refusal | undefined {
  if (location === undefined) return undefined;
  const recorded = readLocations(metadata, keys);
  for (const key of keys) {
    const stored = recorded.get(key);
    if (stored === undefined || !isStricter(location, stored)) continue;
    if (!isAppliedToDatabase(key, new Map([[key, location]]), databases))
      return { code: 'location-differs', target, key, stored, given: location };
    addNote?.('location-recorded', quoteIfWord(key));
  }
  return undefined;
}

/** Refuses an operator's username, and a password that it would never set, which would block the restarts. */
function checkOperatorsFollow({ target, source: { databases } }: KeyRotation): Refusal | undefined {
  const { users } = databases;
  const named = users.find(({ username }) => username.length > 0);
  if (named !== undefined) return { code: 'key-is-username', user: named };
  const user = users.find(({ updateBlocker }) => updateBlocker !== undefined);
  return user?.updateBlocker && { code: 'operator-blocked', target, user, blocker: user.updateBlocker };
}

/** Refuses a value that would lock apps out of their database (see `locksOut`). */
function checkNotLockedOut({ target, source: { databases, existing } }: KeyRotation): Refusal | undefined {
  const { atStart } = databases;
  const [superuser] = atStart.superuser;
  if (superuser !== undefined) return { code: 'superuser-password', target, key: superuser };
  // Some passwords are read only when the database is first initialized. Generating their first value is allowed,
  // because the new database is waiting for it. Replacing an existing one is refused, because the database would keep
  // the old password. For the root password, that would lock out mariadb-operator as well as the apps.
  const key = atStart.readOnce.find((each) => existing.includes(each));
  if (key !== undefined) return { code: 'password-read-once', target, key };
  const unchecked = atStart.mayBeReadOnce?.find((each) => existing.includes(each));
  return unchecked && { code: 'password-may-be-read-once', target, key: unchecked };
}

/**
 * Refuses to replace a value if the bot couldn't search a cluster for databases. Declaring that a key is stored only in
 * Vault isn't enough, because a database may have started to use it since. For such a key, the user can accept that
 * risk by naming a cluster that was searched, so that an outage doesn't block an urgent rotation.
 *
 * The request's `--location` doesn't count, because a batch applies it to many keys at once. Rotations also save that
 * location, so `vault-only` alone is never trusted for a key that may be a database password.
 */
function checkDatabasesWereSearched({ source }: KeyRotation, { view }: PlanContext): Refusal | undefined {
  const { keys, existing, metadata, unchecked } = source;
  const saved = readLocations(metadata, keys);
  // `checkLocations` refuses the keys with any other location.
  const plain = keysNeedingLocation(source).filter(
    (key) => existing.includes(key) && (saved.get(key) ?? 'vault-only') === 'vault-only',
  );
  if (plain.length === 0) return undefined;
  // A password looks like a plain key while the cluster that has its database is unreachable.
  const mayBePassword = (key: KeyName): boolean =>
    hasDatabaseOnRecord(metadata) || readConfirmedClusters(metadata, key).length > 0;
  const isDeclared = plain.every((key) => saved.has(key) && !mayBePassword(key));
  const only = view.only;
  const cluster = unchecked.find((name) => !isDeclared || only === undefined || only === name);
  return cluster && { code: 'databases-unchecked', cluster, isDeclared };
}

/**
 * Refuses a password that a cluster reads, although nothing there sets it in a database. Its apps may use a database of
 * their own, which would keep the old password.
 */
async function checkSetInEveryCluster(
  { target, source }: KeyRotation,
  context: PlanContext,
): Promise<Refusal | undefined> {
  const { keys, existing, metadata } = source;
  const saved = readLocations(metadata, keys);
  const passwords = keys.filter(
    (key) => saved.get(key) !== 'external' && isSetInAnyDatabase(key, source.databases),
  );
  for (const key of passwords.filter((each) => existing.includes(each))) {
    // Older releases change a location without withdrawing the confirmation.
    const confirmed = saved.get(key) === 'vault-only' ? readConfirmedClusters(metadata, key) : [];
    const clusters = await findClustersThatOnlyRead(context, source, key);
    const [cluster, ...others] = clusters.filter((name) => !confirmed.includes(name));
    if (cluster !== undefined) return { code: 'password-not-set-in-cluster', target, key, cluster, others };
  }
  return undefined;
}

/** Only a key that is used nowhere else is safe to change in Vault alone. A first value can't lock an app out. */
function checkLocations({ target, source }: KeyRotation, context: PlanContext): Refusal | undefined {
  const locations = knownLocations(source.metadata, source.keys, source.location);
  const others = keysNeedingLocation(source);
  const originOf = (key: KeyName): ValueOrigin | undefined =>
    findOrigin(context, { ...source, key, isExternal: locations.get(key) === 'external' });
  const shared = others.find((key) => locations.get(key) === 'shared');
  if (shared !== undefined && originOf(shared)?.issuer === undefined)
    return { code: 'stored-elsewhere', target, key: shared };
  const issued = shared ?? others.find((key) => locations.get(key) === 'external');
  if (issued !== undefined)
    return { code: 'issued-elsewhere', target, key: issued, origin: originOf(issued) };
  const keys = others.filter((key) => source.existing.includes(key) && !locations.has(key));
  const [key, another] = keys;
  if (key === undefined) return undefined;
  const origin = another === undefined ? originOf(key) : undefined;
  return origin === undefined
    ? { code: 'location-unknown', keys }
    : { code: 'issued-elsewhere', target, key, origin, isUnconfirmed: true };
}

/** A new value for half of a key pair would no longer match the other half. */
export function checkNotInKeyPair({
  target,
  source: { keys, metadata },
}: {
  readonly target: string;
  readonly source: Pick<KvWrite, 'keys' | 'metadata'>;
}): Refusal | undefined {
  for (const key of keys) {
    const pair = findKeyPair(metadata, key);
    if (pair !== undefined) return { code: 'half-of-key-pair', target, key, pair: pair.keys };
  }
  return undefined;
}

/** An issuer settles where else a value is stored, but not whether data or an operator depends on it. */
export function checkIssuerMayReplace(change: KeyRotation, context: PlanContext): Refusal | undefined {
  const { metadata, keys, issuers = [] } = change.source;
  const locations = readLocations(metadata, keys);
  const marked = keys.filter((key) => ['encryption-key', 'unreadable'].includes(locations.get(key) ?? ''));
  if (marked.length > 0)
    return checkUnprotected({ ...change, source: { ...change.source, keys: marked } }, context);
  const isGenerated = issuers.some(hasOnePassword);
  return (
    checkOperatorsFollow(change) ?? (isGenerated ? checkNotParsedByTemplate(change, context) : undefined)
  );
}
