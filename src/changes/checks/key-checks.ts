/** The checks that KV keys may be replaced with generated values. */

import type { KeyName } from '../../core/names/names.ts';
import { quoteIfWord } from '../../core/text.ts';
import { findObstruction, type KeyAnswer } from '../../keys/answer/answer.ts';
import { isAppliedToDatabase } from '../../keys/answer/facts.ts';
import { isSetInAnyDatabase, isSetInDatabase } from '../../keys/answer/password-usage.ts';
import { type AnswerPorts, answersAt } from '../../keys/answer/read.ts';
import { isStricter, readLocations } from '../../keys/metadata/locations.ts';
import { hasDatabaseOnRecord } from '../../keys/metadata/seen-secrets.ts';
import { readConfirmedClusters } from '../../keys/metadata/shared-databases.ts';
import type { Refusal } from '../../keys/refusals/refusal.ts';
import { findClustersThatOnlyRead } from '../delivery/plan/cluster-databases.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import type { KvWrite, PlannedChange } from './change.ts';

type KeyRotation = PlannedChange<KvWrite>;

/** Asks about the keys of a rotation, with everything that its plan has found. Other writes generate nothing. */
export function answersForWrite(context: AnswerPorts, target: string, source: KvWrite): KeyAnswer[] {
  if (source.action !== 'rotate') return [];
  return answersAt(context, { ...source, target, given: source.location }, source.keys);
}

export async function checkKeys(change: KeyRotation, context: PlanContext): Promise<Refusal | undefined> {
  const { target, source } = change;
  const found = findObstruction(answersForWrite(context, target, source), source.attendance ?? 'command');
  const { refusal, protection } = found ?? {};
  // An issuer settles where else a value is stored.
  if (source.issuers !== undefined) return refusal;
  // Nobody can say where a value is stored while a cluster that may have its database is missing.
  const isAboutLocation = protection === 'elsewhere' || protection === 'no-location';
  if (refusal !== undefined && !isAboutLocation) return refusal;
  return (await checkRequest(change, context)) ?? refusal;
}

async function checkRequest(change: KeyRotation, context: PlanContext): Promise<Refusal | undefined> {
  return (
    checkLocationFlag(change, context) ??
    checkDatabasesWereSearched(change, context) ??
    checkSetInEveryCluster(change, context)
  );
}

/** Returns the keys that aren't known to get set in the apps' database. */
function keysNeedingLocation({ keys, metadata, location: given, databases }: KvWrite): readonly KeyName[] {
  const recorded = readLocations(metadata, keys);
  return keys.filter(
    (key) =>
      !isAppliedToDatabase({
        recorded: recorded.get(key),
        given,
        isSetInDatabase: isSetInDatabase(key, databases),
      }),
  );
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
    if (!isAppliedToDatabase({ given: location, isSetInDatabase: isSetInDatabase(key, databases) }))
      return { code: 'location-differs', target, key, stored, given: location };
    addNote?.('location-recorded', quoteIfWord(key));
  }
  return undefined;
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
  // The answer for a key refuses those with any other location.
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
    // A confirmation may have outlasted a change of the location.
    const confirmed = saved.get(key) === 'vault-only' ? readConfirmedClusters(metadata, key) : [];
    const clusters = await findClustersThatOnlyRead(context, source, key);
    const [cluster, ...others] = clusters.filter((name) => !confirmed.includes(name));
    if (cluster !== undefined) return { code: 'password-not-set-in-cluster', target, key, cluster, others };
  }
  return undefined;
}
