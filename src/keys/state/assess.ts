/** Decides the state of a key from its facts, and from nothing else. Commands, watchers and views all ask this. */

import { KeyName } from '../../core/names/names.ts';
import type { SecretMetadata } from '../../core/ports/vault.ts';
import { assessCredentials, type OldCredentials } from './credentials.ts';
import {
  credentialsIn,
  findLastConfirmed,
  inTestOrder,
  isCurrentRefused,
  isReplacedValue,
  isTestable,
  type KeyFacts,
  type KnownValue,
  mayBeOnServer,
  mayStillWork,
  stateOf,
} from './facts.ts';
import { findKeyWork, findOpenLeaks, isSetInApp, type KeyWork } from './open-work.ts';
import {
  findMissingProofs,
  type MissingProof,
  type ProofStage,
  stageOf,
  type UseInCluster,
} from './proof.ts';

/** Why a version must stay readable. */
export type KeepCause = 'last-working' | 'may-be-working' | 'leak-open' | 'not-revoked';

export interface KeyState
  extends Pick<
    KeyFacts,
    'key' | 'isVendor' | 'isIssued' | 'wasRotatedAtIssuer' | 'test' | 'refusals' | 'hasLeakedIn'
  > {
  /** The record of the newest value that isn't known to be replaced. */
  readonly inUse: Pick<KnownValue, 'revoked' | 'expires'> | undefined;
  /** How far the current value has come. Only a `proven` one may be called verified, or make the old one safe to revoke. */
  readonly stage: ProofStage;
  /** Whether every workload has the bot's last write of the key. */
  readonly isDelivered: boolean;
  /** Whether nothing shows that the key's server has switched to the current value. */
  readonly isUnconfirmed: boolean;
  readonly isRefused: boolean;
  /** Whether a sync should test the current value although the bot hasn't changed it. */
  readonly needsTest: boolean;
  /** Whether the bot keeps a list of the values that the key's server may accept. */
  readonly isFollowed: boolean;
  /** The newest readable version with the last value that worked, if the current one isn't known to. */
  readonly lastWorking: number | undefined;
  /** The version to log in with if the app refuses the newest one. Undefined means the one before it. */
  readonly fallback: number | undefined;
  /** The old versions that a test of the current value should see refused, most important first. */
  readonly toTest: readonly number[];
  /** The same for a test of the next value. */
  readonly toTestAfterWrite: readonly number[];
  /** The versions with the replaced values that are kept, or stay on the to-do list, until they are seen refused. */
  readonly awaitingRefusal: readonly number[];
  /** The versions with the values that `mark-revoked` can mark. */
  readonly awaitingMarkRevoked: readonly number[];
  /** Whether the value in use has leaked, and a person has to revoke it. */
  readonly needsRevoking: boolean;
  /** Whether its server has to be given a new value by a person. */
  readonly isSetInApp: boolean;
  /** Whether the check has shown that it can tell if the current value works. */
  readonly isRecognised: boolean;
  /** The versions whose credentials the worker has yet to revoke. */
  readonly unrevoked: readonly number[];
  readonly oldCredentials: OldCredentials;
  /** The last version whose password the server is known to have had, if Vault has a newer one. */
  readonly unapplied: number | undefined;
  readonly leaks: readonly KeyWork[];
  openWork(now: number): readonly KeyWork[];
  readonly reasonToKeep: (version: number) => KeepCause | undefined;
  /** The old versions that only a person may delete. */
  missingProofs(use?: UseInCluster): readonly MissingProof[];
  /** The version from which the check can test the value that was last in `version`. */
  versionToTest(version: number): number | undefined;
}

export function assess(facts: KeyFacts): KeyState {
  const { key, isVendor, test, refusals, values, currentVersion, deliveredVersion, isWrittenSince } = facts;
  const lastConfirmed = findLastConfirmed(facts);
  const login = findCurrent(facts)?.login;
  const awaitingMarkRevoked = [
    ...values.filter((each) => each.awaitsRevocation),
    ...findWorkingLeaks(facts),
    ...(lastConfirmed && !facts.hasCheck ? [lastConfirmed] : []),
  ];
  return {
    key,
    isVendor,
    test,
    refusals,
    isIssued: facts.isIssued,
    wasRotatedAtIssuer: facts.wasRotatedAtIssuer,
    hasLeakedIn: facts.hasLeakedIn,
    inUse: values.findLast((each) => each.hasRecord && !isReplacedValue(each)),
    oldCredentials: assessCredentials(facts),
    stage: stageOf(facts),
    isDelivered: isWrittenSince === undefined ? deliveredVersion === currentVersion : !isWrittenSince,
    needsTest: needsTest(facts),
    isUnconfirmed: lastConfirmed !== undefined,
    isRefused: isCurrentRefused(facts),
    isFollowed: values.some((each) => each.login !== undefined),
    lastWorking: findLastWorking(facts)?.readable,
    fallback: findFallback(facts),
    ...planTests(facts),
    awaitingMarkRevoked: [...new Set(awaitingMarkRevoked)].map(({ last }) => last),
    needsRevoking: values.some((each) => !isReplacedValue(each) && each.awaitsRevocation),
    isRecognised: isVendor || login === 'accepted' || login === 'refused',
    isSetInApp: isSetInApp(facts),
    unrevoked: credentialsIn(facts, 'valid', 'unknown').map(({ version }) => version),
    unapplied: findUnapplied(facts),
    leaks: findOpenLeaks(facts),
    openWork: (now) => findKeyWork(facts, now),
    versionToTest: (version) => versionsToTest(facts, [values.find(({ last }) => last === version)])[0],
    missingProofs: (use) => findMissingProofs(facts, use),
    reasonToKeep: (version) => findReasonToKeep(facts, version),
  };
}

function findReasonToKeep(facts: KeyFacts, version: number): KeepCause | undefined {
  const held = facts.values.filter(({ readable }) => readable === version);
  const unapplied = findUnapplied(facts) ?? Number.POSITIVE_INFINITY;
  if (findLastWorking(facts)?.readable === version || version >= unapplied) return 'last-working';
  if (credentialsIn(facts, 'valid', 'unknown').some((each) => each.version === version)) return 'not-revoked';
  if (facts.hasCheck && held.some((each) => stateOf(facts, each) === 'unrevoked')) return 'not-revoked';
  // If the bot deleted the version, nothing would show any more that someone may have restored the leaked value.
  if (held.some((each) => each.mayBeRestored || findWorkingLeaks(facts).includes(each))) return 'leak-open';
  return mayBeWorking(facts, held, version) ? 'may-be-working' : undefined;
}

function mayBeWorking(facts: KeyFacts, held: readonly KnownValue[], version: number): boolean {
  if (version === findBeforeOutsideWrite(facts)) return true;
  if (held.some((each) => each.isUncertain && mayBeOnServer(each))) return true;
  return version < facts.currentSince && !isCurrentAccepted(facts) && isNoOldValueKnownToWork(facts);
}

function findCurrent({ values, currentVersion }: KeyFacts): KnownValue | undefined {
  return values.find((each) => each.last === currentVersion && !isReplacedValue(each));
}

function isCurrentAccepted(facts: KeyFacts): boolean {
  return findCurrent(facts)?.login === 'accepted';
}

function findLastWorking(facts: KeyFacts): KnownValue | undefined {
  if (isCurrentAccepted(facts)) return undefined;
  return facts.values.findLast(wasWorking) ?? findLastConfirmed(facts);
}

/** Returns the readable old value that the server is most likely to accept. */
function findLikeliestToWork(facts: KeyFacts): KnownValue | undefined {
  const lastWorking = findLastWorking(facts);
  if (lastWorking?.readable !== undefined) return lastWorking;
  return facts.values.findLast(
    (each) => mayStillWork(facts, each) && isTestable(facts, each) && each.login !== 'refused',
  );
}

/** Returns the replaced values that have leaked and may still work, newest first. */
function findWorkingLeaks(facts: KeyFacts): readonly KnownValue[] {
  return facts.values.filter((each) => each.leaked !== undefined && mayStillWork(facts, each)).toReversed();
}

function findUnapplied(facts: KeyFacts): number | undefined {
  return credentialsIn(facts, 'unapplied')[0]?.version;
}

/** Someone else's write to Vault doesn't change the server, which may therefore still have the bot's last value. */
function findBeforeOutsideWrite(facts: KeyFacts): number | undefined {
  const value = facts.values.find(({ readable }) => readable === facts.beforeOutsideWrite);
  const isRuledOut = isCurrentAccepted(facts) || value?.login === 'refused' || value?.revoked !== undefined;
  return isRuledOut ? undefined : facts.beforeOutsideWrite;
}

function findFallback(facts: KeyFacts): number | undefined {
  const { values, currentVersion, previousVersion } = facts;
  const isPreviousRefused = values.some(
    ({ last, login }) => last === currentVersion - 1 && login === 'refused',
  );
  // After an interrupted change, the app has the newest password or the one before it.
  if (findUnapplied(facts) !== undefined && !isCurrentRefused(facts) && !isPreviousRefused) return undefined;
  const earlier = previousVersion === currentVersion - 1 ? undefined : previousVersion;
  return findBeforeOutsideWrite(facts) ?? findLikeliestToWork(facts)?.readable ?? earlier;
}

/** An untested value needs a test if it is undelivered, is someone else's, or keeps a leaked version from being deleted. */
function needsTest(facts: KeyFacts): boolean {
  const { test, hasCheck, deliveredVersion, currentSince, isFromOutside, hasLeakedVersions } = facts;
  if (!hasCheck || test?.answer === 'accepted' || test?.answer === 'refused') return false;
  return deliveredVersion < currentSince || isFromOutside || hasLeakedVersions;
}

function planTests(facts: KeyFacts): Pick<KeyState, 'toTest' | 'toTestAfterWrite' | 'awaitingRefusal'> {
  const current = findCurrent(facts);
  const lastConfirmed = findLastConfirmed(facts);
  const working = findLikeliestToWork(facts);
  const allLeaks = findWorkingLeaks(facts);
  // A dismissed leak would fail every delivery, so only the daily test tries it.
  const leaks = inTestOrder(facts, allLeaks).filter(({ isDismissed }) => !isDismissed);
  const unrevoked = facts.values.filter((each) => stateOf(facts, each) === 'unrevoked').toReversed();
  const old = isCurrentAccepted(facts) ? leaks : [lastConfirmed, ...leaks];
  const afterWrite =
    isCurrentRefused(facts) && working !== undefined
      ? versionsToTest(facts, [working, ...leaks, current?.leaked ? current : undefined])
      : [facts.currentVersion, ...versionsToTest(facts, old)];
  return {
    toTest: versionsToTest(facts, facts.isVendor ? [...leaks, lastConfirmed] : [lastConfirmed, ...leaks]),
    toTestAfterWrite: facts.issuer === 'issue' ? [] : [...new Set(afterWrite)],
    awaitingRefusal: versionsToTest(facts, [...leaks, ...unrevoked, ...allLeaks]),
  };
}

function versionsToTest(facts: KeyFacts, values: readonly (KnownValue | undefined)[]): readonly number[] {
  // The worker revokes an issuer's old key only after the test, so it would still be accepted.
  if (facts.issuer === 'issue') return [];
  const versions = values.flatMap((each) => (each && isTestable(facts, each) ? (each.readable ?? []) : []));
  return [...new Set(versions)];
}

function isNoOldValueKnownToWork(facts: KeyFacts): boolean {
  const { hasCheck, issuer, values } = facts;
  // An issuer that hasn't replaced a leaked value may have found that it doesn't work.
  const mayNotWork =
    hasCheck || isCurrentRefused(facts) || (issuer !== undefined && findCurrent(facts)?.leaked !== undefined);
  return mayNotWork && !values.some((each) => wasWorking(each) && each.readable !== undefined);
}

function wasWorking(value: KnownValue): boolean {
  return value.login === 'accepted' && value.revoked === undefined;
}

/** Finds the last working version of a key that Vault's `max_versions` would drop within the next `writes`. */
export function findDroppedWorkingVersion(
  keys: readonly KeyState[],
  { currentVersion, maxVersions }: Pick<SecretMetadata, 'currentVersion' | 'maxVersions'>,
  writes = 1,
): { readonly key: KeyName; readonly version: number } | undefined {
  return keys.flatMap(({ key, lastWorking: version }) =>
    version !== undefined && version <= currentVersion + writes - maxVersions ? { key, version } : [],
  )[0];
}

export function unconfirmedKeys(keys: readonly KeyState[]): KeyName[] {
  return keys.filter(({ isUnconfirmed }) => isUnconfirmed).map(({ key }) => key);
}
