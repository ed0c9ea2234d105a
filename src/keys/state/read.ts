/** Gathers the facts about a key from its path's metadata and the configuration. */

import { KeyName, VaultPath } from '../../core/names/names.ts';
import type { SecretMetadata } from '../../core/ports/vault.ts';
import { readChanges } from '../metadata/changes.ts';
import { readCredentialRecords, wasRotatedAtIssuer } from '../metadata/credentials.ts';
import { createdTimeOf, type Dated } from '../metadata/dates.ts';
import { readDeliveredVersion } from '../metadata/delivered-keys.ts';
import { readIndependentKeys } from '../metadata/independent-keys.ts';
import { readLeakHold, type StoredLeakHold } from '../metadata/leak-holds.ts';
import { readLocations } from '../metadata/locations.ts';
import { checkOfIssuer, type LoginTest, readLoginTest } from '../metadata/login-tests.ts';
import { readLastRestore } from '../metadata/restores.ts';
import { findPendingKeys, findUnverifiedWrites } from '../metadata/unverified-writes.ts';
import { keysWithEvidence } from '../metadata/values/evidence.ts';
import { readFirstVersions } from '../metadata/values/first-versions.ts';
import { findLeakedVersions, hasLeaked } from '../metadata/values/hazards.ts';
import { hasOutsideWrites, readValueRecords, versionsThatWrote } from '../metadata/values/records.ts';
import { isIssued } from '../metadata/values/revocation.ts';
import { readVersionRecords } from '../metadata/versions.ts';
import { issuerEntriesAt, keysOfEntry, type WorkerPort } from '../selection/issuer-entries.ts';
import { loginChecksAt } from '../selection/login-checks.ts';
import { assess, type KeyState } from './assess.ts';
import { type KeyFacts, mayBeOnServer } from './facts.ts';
import { lastWriteOf } from './last-writes.ts';
import { type KeyEvidence, type PathSetup, readKeyEvidence } from './read-evidence.ts';
import { readReplacements } from './read-replacements.ts';
import { findReadable, readValues } from './read-values.ts';

export function setupOf(ports: WorkerPort, path: VaultPath): PathSetup {
  return { loginChecks: loginChecksAt(ports, path), issuers: issuerEntriesAt(ports, path) };
}

export function keyStateOf(setup: PathSetup, metadata: Dated, key: KeyName): KeyState {
  return assess(readKeyFacts(setup, metadata, key));
}

/** Leaves out the keys about which nothing is known. Such a key has no open work, and needs no old version. */
export function keyStatesOf(setup: PathSetup, metadata: Dated): readonly KeyState[] {
  const keys = [
    ...readValueRecords(metadata),
    ...readCredentialRecords(metadata),
    ...(setup.loginChecks ?? []),
  ].map(({ key }) => key);
  const issued = (setup.issuers ?? []).map(({ secretKey }) => secretKey);
  return [...new Set([...keys, ...issued, ...keysWithEvidence(metadata)])].map((key) =>
    keyStateOf(setup, metadata, key),
  );
}

export function readKeyFacts(setup: PathSetup, metadata: Dated, key: KeyName): KeyFacts {
  const known = readKeyEvidence(setup, metadata, key);
  const { check, isVendor } = known;
  const { currentVersion } = metadata;
  const issuer = setup.issuers?.find((each) => keysOfEntry(each).includes(key))?.method;
  const firstVersionOf = issuer === undefined ? known.firstVersionOf : readFirstVersions(metadata, key);
  const currentSince = firstVersionOf(currentVersion);
  const deliveredVersion = readDeliveredVersion(metadata, key);
  const values = readValues(metadata, known, key);
  return {
    key,
    hasCheck: check !== undefined,
    isVendor,
    issuer,
    location: readLocations(metadata, [key]).get(key),
    wasRotatedAtIssuer: wasRotatedAtIssuer(metadata, key),
    isIssued: isIssued(metadata, key),
    currentVersion,
    liveVersions: metadata.versions.filter(({ state }) => state === 'live').map(({ version }) => version),
    currentSince,
    previousVersion: findReadable(metadata, (version) => firstVersionOf(version) !== currentSince),
    isFromOutside: isCarriedFromOutside(metadata, key, currentSince),
    hasLeakedVersions: findLeakedVersions(metadata).length > 0,
    hasLeakedIn: (version) => hasLeaked(metadata, version, key),
    beforeOutsideWrite: findVersionBeforeOutsideWrite(setup, metadata, key),
    deliveredVersion,
    isWrittenSince: findUnverifiedWrites(metadata) && findPendingKeys(metadata).includes(key),
    hold: findOpenHold(metadata, key),
    values,
    replacements: readReplacements(metadata, { key, values, deliveredVersion }),
    ...lastTestOf(metadata, check ? known : lastIssuerTest(setup, metadata, key)),
    credentials: readCredentialRecords(metadata, key),
  };
}

/** A possible copy stops holding a leak once it is written, or a person says that it contains nothing. */
function findOpenHold(metadata: Dated, key: KeyName): StoredLeakHold | undefined {
  const hold = readLeakHold(metadata, key);
  // A restore of Vault may have taken that version away.
  if (hold === undefined || hold.version > metadata.currentVersion) return undefined;
  if (hold.waitsFor !== 'copy') return hold;
  const { copy, version } = hold;
  const isSettled =
    lastWriteOf(metadata, copy) > version ||
    readIndependentKeys(metadata).includes(copy) ||
    readLocations(metadata, [copy]).get(copy) === 'not-secret';
  return isSettled ? undefined : hold;
}

/**
 * Someone else's write doesn't revoke the bot's last access key, so the next write has to. Returns its version, unless
 * that write drops it.
 */
export function findOverwrittenKey(
  setup: PathSetup,
  metadata: Dated & Pick<SecretMetadata, 'maxVersions' | 'maxVersionsIs'>,
  key: KeyName,
): readonly number[] {
  if (!setup.issuers?.some(({ method, secretKey }) => method === 'issue' && secretKey === key)) return [];
  const version = findVersionBeforeOutsideWrite(setup, metadata, key);
  const { currentVersion, maxVersions, maxVersionsIs } = metadata;
  const dropsUpTo = maxVersionsIs === 'exact' ? currentVersion + 1 - maxVersions : 0;
  return version !== undefined && version > dropsUpTo ? [version] : [];
}

function findVersionBeforeOutsideWrite(
  { loginChecks, issuers }: PathSetup,
  metadata: Dated,
  key: KeyName,
): number | undefined {
  const hasServer =
    loginChecks?.some((each) => each.key === key) || issuers?.some(({ secretKey }) => secretKey === key);
  if (!hasServer) return undefined;
  const written = versionsThatWrote(metadata, key).at(-1);
  if (written === undefined || !hasOutsideWrites(metadata, written, metadata.currentVersion))
    return undefined;
  const firstVersionOf = readFirstVersions(metadata, key);
  if (firstVersionOf(written) === firstVersionOf(metadata.currentVersion)) return undefined;
  return findReadable(metadata, (version) => firstVersionOf(version) === firstVersionOf(written));
}

/** A write of another key verifies the whole version, without testing this one. */
function isCarriedFromOutside(metadata: Dated, key: KeyName, since: number): boolean {
  const isOwn = [1, ...versionsThatWrote(metadata, key)].includes(since);
  return !isOwn && readVersionRecords(metadata).some(({ version }) => version >= since);
}

type LastTest = Pick<KeyEvidence, 'test' | 'firstVersionOf' | 'refusals'>;

function lastIssuerTest({ issuers }: PathSetup, metadata: Dated, key: KeyName): LastTest {
  const entry = issuers?.find(({ secretKey }) => secretKey === key);
  const test = entry && readLoginTest(metadata, checkOfIssuer(entry))?.test;
  return { test, firstVersionOf: test ? readFirstVersions(metadata, key) : (version) => version };
}

function lastTestOf(
  metadata: Dated,
  { test, firstVersionOf, refusals = 0 }: LastTest,
): Pick<KeyFacts, 'test' | 'refusals'> {
  if (test === undefined) return { test, refusals: undefined };
  const isCurrent =
    firstVersionOf(test.version) === firstVersionOf(metadata.currentVersion) &&
    !isRestoredSince(metadata, test);
  return { test: isCurrent ? test : undefined, refusals: { count: refusals, at: test.at } };
}

/** The server may have had another value in between. */
function isRestoredSince(metadata: Dated, { version }: LoginTest): boolean {
  return (readLastRestore(metadata)?.version ?? 0) > version;
}

/** Whether an app that only reads the key at its first start may have another value than the one in `version`. */
export function mayDifferFrom(setup: PathSetup, metadata: Dated, key: KeyName, version: number): boolean {
  const firstVersionOf = readFirstVersions(metadata, key);
  if (firstVersionOf(version) === firstVersionOf(metadata.currentVersion)) return false;
  const facts = readKeyFacts(setup, metadata, key);
  const onServer = facts.values.find(mayBeOnServer);
  // Whoever entered a value may have set it in the app too.
  const wasEntered = [...readChanges(metadata)].some(
    ([each, { action, keys }]) => each > version && action === 'set' && keys.includes(key),
  );
  // If every write is confirmed, the app has the current value.
  return (
    wasEntered ||
    (onServer ? firstVersionOf(onServer.last) !== firstVersionOf(version) : assess(facts).isFollowed)
  );
}

/** The version since which the key has had its current value without a break. */
export function firstVersionOfValue(metadata: Dated, key: KeyName): number {
  const firstVersionOf = readFirstVersions(metadata, key);
  let version = metadata.currentVersion;
  while (
    createdTimeOf(metadata, version - 1) !== undefined &&
    firstVersionOf(version - 1) === firstVersionOf(version)
  )
    version -= 1;
  return version;
}
