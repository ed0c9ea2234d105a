/** Decides the state of a key from its facts, and from nothing else. Commands, watchers and views all ask this. */

import { KeyName } from '../../core/names/names.ts';
import type { SecretMetadata } from '../../ports/vault.ts';
import {
  findBaseline,
  inTestOrder,
  isReplacedValue,
  isTestable,
  type KeyFacts,
  type KnownValue,
  mayStillWork,
} from './facts.ts';
import {
  credentialsIn,
  findKeyWork,
  findOpenLeaks,
  isCurrentRefused,
  isSetInApp,
  type KeyWork,
} from './open-work.ts';

/** Why a version must stay readable. */
export type KeepCause = 'last-working' | 'may-be-working' | 'leak-open' | 'not-revoked';

export interface KeyState extends Pick<KeyFacts, 'key' | 'isVendor' | 'test' | 'refusals'> {
  /** Whether every workload has the bot's last write of the key. */
  readonly isDelivered: boolean;
  /** Whether nothing shows that the key's server has switched to the current value. */
  readonly isUnconfirmed: boolean;
  readonly isRefused: boolean;
  /** Whether a sync should test the current value although the bot hasn't changed it. */
  readonly needsTest: boolean;
  /** Whether anything but its pods is on record about its values. */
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
  /** The versions with the values whose open work a person's word can close. */
  readonly awaitingWord: readonly number[];
  /** Whether the value in use has leaked, and a person has to revoke it. */
  readonly needsRevoking: boolean;
  /** Whether its server has to be given a new value by a person. */
  readonly isSetInApp: boolean;
  /** Whether the check has shown that it can tell if the current value works. */
  readonly isRecognised: boolean;
  /** The versions whose credentials the worker has yet to revoke. */
  readonly unrevoked: readonly number[];
  /** The last version whose password the server is known to have had, if Vault has a newer one. */
  readonly unapplied: number | undefined;
  readonly leaks: readonly KeyWork[];
  openWork(now: number): readonly KeyWork[];
  readonly reasonToKeep: (version: number) => KeepCause | undefined;
  /** The version from which the check can test the value that was last in `version`. */
  versionToTest(version: number): number | undefined;
}

/** The values of a key that have a part to play. The lists are newest first. */
interface Roles {
  readonly current: KnownValue | undefined;
  readonly isCurrentAccepted: boolean;
  readonly baseline: KnownValue | undefined;
  readonly lastWorking: KnownValue | undefined;
  /** The readable old value that is most likely to work. */
  readonly working: KnownValue | undefined;
  /** The replaced values that have leaked, and may still work. */
  readonly leaked: readonly KnownValue[];
  readonly unrevokedByHand: readonly KnownValue[];
  readonly unrevoked: readonly number[];
  readonly unapplied: number | undefined;
  /** The version whose value the server probably has, if someone else's write gave it none. */
  readonly overwritten: number | undefined;
}

export function assess(facts: KeyFacts): KeyState {
  const { key, isVendor, test, values, currentVersion, deliveredVersion, isWrittenSince } = facts;
  const roles = findRoles(facts);
  const { current, baseline, leaked, unrevoked, unapplied } = roles;
  const isRefused = isCurrentRefused(facts);
  return {
    key,
    isVendor,
    test,
    refusals: facts.refusals,
    isDelivered: isWrittenSince === undefined ? deliveredVersion === currentVersion : !isWrittenSince,
    needsTest: needsTest(facts),
    isUnconfirmed: baseline !== undefined,
    isRefused,
    isFollowed: values.some(({ standing }) => standing !== undefined),
    lastWorking: roles.lastWorking?.readable,
    fallback: findFallback(facts, roles),
    ...planTests(facts, roles),
    awaitingWord: [
      ...new Set([
        ...values.filter((each) => each.awaitsRevocation),
        ...leaked,
        ...(baseline && !facts.hasCheck ? [baseline] : []),
      ]),
    ].map(({ last }) => last),
    needsRevoking: values.some((each) => !isReplacedValue(each) && each.awaitsRevocation),
    isRecognised: isVendor || isRecognised(current),
    isSetInApp: isSetInApp(facts),
    unrevoked,
    unapplied,
    leaks: findOpenLeaks(facts),
    openWork: (now) => findKeyWork(facts, now),
    versionToTest: (version) => versionsToTest(facts, [values.find(({ last }) => last === version)])[0],
    reasonToKeep: (version) => findReasonToKeep(facts, roles, version),
  };
}

function findRoles(facts: KeyFacts): Roles {
  const { values, currentVersion } = facts;
  const current = values.find((each) => each.last === currentVersion && !isReplacedValue(each));
  const isCurrentAccepted = current?.standing === 'accepted';
  const baseline = findBaseline(facts);
  const old = values.filter((each) => mayStillWork(facts, each)).toReversed();
  const lastWorking = isCurrentAccepted ? undefined : (values.findLast(wasWorking) ?? baseline);
  const previous = old.find((each) => isTestable(facts, each) && each.standing !== 'refused');
  return {
    current,
    isCurrentAccepted,
    baseline,
    lastWorking,
    working: lastWorking?.readable === undefined ? previous : lastWorking,
    leaked: old.filter((each) => each.leaked !== undefined),
    unrevokedByHand: values.filter((each) => isReplacedValue(each) && each.awaitsRevocation).toReversed(),
    unrevoked: credentialsIn(facts, 'valid', 'unknown').map(({ version }) => version),
    unapplied: credentialsIn(facts, 'unapplied')[0]?.version,
    overwritten: isCurrentAccepted ? undefined : unlessRefused(facts),
  };
}

function unlessRefused({ overwritten, values }: KeyFacts): number | undefined {
  const value = values.find(({ readable }) => readable === overwritten);
  return value?.standing === 'refused' || value?.revoked !== undefined ? undefined : overwritten;
}

function findFallback(facts: KeyFacts, { working, overwritten, unapplied }: Roles): number | undefined {
  const { values, currentVersion, previousVersion } = facts;
  const isPreviousRefused = values.some(
    (each) => each.last === currentVersion - 1 && each.standing === 'refused',
  );
  // After an interrupted change, the app has the newest password or the one before it.
  if (unapplied !== undefined && !isCurrentRefused(facts) && !isPreviousRefused) return undefined;
  return (
    overwritten ?? working?.readable ?? (previousVersion === currentVersion - 1 ? undefined : previousVersion)
  );
}

/** An untested value needs a test if it is undelivered, is someone else's, or keeps a leaked version from being deleted. */
function needsTest(facts: KeyFacts): boolean {
  const { test, hasCheck, deliveredVersion, currentSince, isFromOutside, hasLeakedVersions } = facts;
  if (!hasCheck || test?.answer === 'accepted' || test?.answer === 'refused') return false;
  return deliveredVersion < currentSince || isFromOutside || hasLeakedVersions;
}

function planTests(
  facts: KeyFacts,
  { current, isCurrentAccepted, baseline, working, leaked, unrevokedByHand }: Roles,
): Pick<KeyState, 'toTest' | 'toTestAfterWrite' | 'awaitingRefusal'> {
  // A dismissed leak would fail every delivery, so only the daily test tries it.
  const leaks = inTestOrder(facts, leaked).filter(({ isDismissed }) => !isDismissed);
  const afterWrite =
    isCurrentRefused(facts) && working !== undefined
      ? versionsToTest(facts, [working, ...leaks, current?.leaked ? current : undefined])
      : [facts.currentVersion, ...versionsToTest(facts, isCurrentAccepted ? leaks : [baseline, ...leaks])];
  return {
    toTest: versionsToTest(facts, facts.isVendor ? [...leaks, baseline] : [baseline, ...leaks]),
    toTestAfterWrite: facts.issuer === 'issue' ? [] : [...new Set(afterWrite)],
    awaitingRefusal: versionsToTest(facts, [...leaks, ...unrevokedByHand, ...leaked]),
  };
}

function versionsToTest(facts: KeyFacts, values: readonly (KnownValue | undefined)[]): readonly number[] {
  // The worker revokes an issuer's old key only after the test, so it would still be accepted.
  if (facts.issuer === 'issue') return [];
  return [
    ...new Set(values.flatMap((each) => (each && isTestable(facts, each) ? (each.readable ?? []) : []))),
  ];
}

function findReasonToKeep(facts: KeyFacts, roles: Roles, version: number): KeepCause | undefined {
  const { unapplied = Number.POSITIVE_INFINITY } = roles;
  const holds = (value: KnownValue | undefined): boolean => value?.readable === version;
  if (holds(roles.lastWorking) || version >= unapplied) return 'last-working';
  if (roles.unrevoked.includes(version) || (facts.hasCheck && roles.unrevokedByHand.some(holds)))
    return 'not-revoked';
  // Once the bot has deleted its version, nothing shows that a leaked value may be back.
  const mayBeInUse = facts.values.filter((each) => each.mayBeRestored);
  if ([...roles.leaked, ...mayBeInUse].some(holds)) return 'leak-open';
  return mayBeWorking(facts, roles, version) ? 'may-be-working' : undefined;
}

function mayBeWorking(facts: KeyFacts, roles: Roles, version: number): boolean {
  if (version === roles.overwritten) return true;
  if (facts.values.some((each) => each.readable === version && mayBeUnreplaced(each))) return true;
  return version < facts.currentSince && isNoneKnownToWork(facts, roles);
}

/** Whether the write that may have replaced a value is unconfirmed, and its author unknown. */
function mayBeUnreplaced({ isBaseline, isUncertain, revoked }: KnownValue): boolean {
  return isBaseline && isUncertain && revoked === undefined;
}

function isNoneKnownToWork(facts: KeyFacts, { current, isCurrentAccepted }: Roles): boolean {
  const { hasCheck, issuer, values } = facts;
  // An issuer that hasn't replaced a leaked value may have found that it doesn't work.
  const isInDoubt =
    hasCheck || isCurrentRefused(facts) || (issuer !== undefined && current?.leaked !== undefined);
  return (
    isInDoubt && !isCurrentAccepted && !values.some((each) => wasWorking(each) && each.readable !== undefined)
  );
}

function isRecognised(value: KnownValue | undefined): boolean {
  return value?.standing === 'accepted' || value?.standing === 'refused';
}

function wasWorking(value: KnownValue): boolean {
  return value.standing === 'accepted' && value.revoked === undefined;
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
