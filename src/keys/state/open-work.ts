/** Lists what remains to be done about a key, each with its one next step. */

import { daysUntil } from '../../core/expiry-date.ts';
import { KeyName } from '../../core/names/names.ts';
import { dayMs } from '../../core/time.ts';
import { type CredentialRecord, isDueForDeletion } from '../metadata/credentials.ts';
import type { StoredLeakHold } from '../metadata/leak-holds.ts';
import {
  credentialsIn,
  findLastConfirmed,
  inTestOrder,
  isCurrentRefused,
  isOutOfUse,
  isReplacedValue,
  isTestable,
  type KeyFacts,
  type KnownValue,
  occurrenceOf,
  stateOf,
  type ValueState,
} from './facts.ts';
import { stageOf } from './proof.ts';

/** The bot warns this many days before a value expires. */
export const warningDays = [30, 7, 1, 0] as const;

export interface KeyWork {
  readonly kind:
    | 'leaked'
    | 'revoked'
    | 'login-refused'
    | 'expired'
    | 'password-not-set'
    | 'expiring'
    | 'old-credential'
    | 'revocation'
    | 'undelivered';
  readonly key: KeyName;
  readonly next: 'revoke' | 'set' | 'rotate' | 'sync' | 'inspect';
  /** The version with the value that the work is about. */
  readonly version: number;
  /** Identifies this occurrence, so that dismissing it doesn't also dismiss the next one. */
  readonly occurrence: string;
  readonly date?: string | undefined;
  readonly isReplaced?: boolean;
  readonly isUncertain?: boolean;
  /** Set if the next step is `set` because a rotation would be refused. */
  readonly isSetInApp?: boolean;
  /** Set if the worker can't revoke the credential, because its version is gone. */
  readonly isByHand?: boolean;
  /** Set if only a person can tell when to revoke the value, because nothing has shown that its replacement works. */
  readonly isUntested?: boolean;
  /** Set if the leak needs a manual step before it can close. */
  readonly hold?: StoredLeakHold;
  /** Why a replaced value may still work, although no pod needs to have it. */
  readonly doubt?: 'still-accepted' | 'untested' | 'untestable' | 'replacement-refused' | undefined;
}

type Finding = Pick<KeyWork, 'kind' | 'next' | 'date' | 'doubt' | 'isSetInApp' | 'isUntested' | 'hold'>;

export type KeyStep = Omit<Finding, 'kind' | 'date'>;

export function findKeyWork(facts: KeyFacts, now: number): readonly KeyWork[] {
  return [
    ...findOpenLeaks(facts),
    ...[findRevokedInUse, findExpiry, findRevocation].flatMap((find) =>
      eachValue(facts, facts.values, (value) => find(facts, value, now)),
    ),
    ...findRefusedLogin(facts),
    ...findIssuerWork(facts, now),
    ...findUnconfirmedWrite(facts),
  ];
}

/**
 * Each reported value has an item. The key's older values have leaked with it, and share one more item. That one is hidden
 * while a reported value needs more than its delivery, unless the server still accepts an older value.
 */
export function findOpenLeaks(facts: KeyFacts): readonly KeyWork[] {
  // A test stops at the first value that is still accepted, so the items have the order in which it tries them.
  const values = inTestOrder(facts, facts.values);
  const among = (hasRecord: boolean): readonly KeyWork[] =>
    eachValue(facts, values, (value) => (value.hasRecord === hasRecord ? findLeak(facts, value) : undefined));
  const reported = among(true);
  const isWaiting = reported.some(({ next, doubt }) => next !== 'sync' || doubt !== undefined);
  const older = among(false).find(({ doubt }) => !isWaiting || doubt === 'still-accepted');
  const rankOf = ({ version }: KeyWork): number => values.findIndex(({ last }) => last === version);
  return [...reported, ...(older ? [older] : [])].toSorted((a, b) => rankOf(a) - rankOf(b));
}

function eachValue(
  { key }: KeyFacts,
  values: readonly KnownValue[],
  find: (value: KnownValue) => Finding | undefined,
): readonly KeyWork[] {
  return values.flatMap((value) => {
    const found = find(value);
    if (found === undefined) return [];
    const { last: version, isUncertain } = value;
    const occurrence = occurrenceOf(value, found.date);
    return { key, version, occurrence, isUncertain, isReplaced: isReplacedValue(value), ...found };
  });
}

const stepsAfterLeak: Record<ValueState, (facts: KeyFacts, value: KnownValue) => KeyStep | undefined> = {
  current: (facts, { awaitsRevocation }) =>
    // A rotation at an issuer revokes the value that it replaces.
    awaitsRevocation && facts.issuer === undefined && !facts.wasRotatedAtIssuer
      ? { next: 'revoke' }
      : stepToRenew(facts),
  unrevoked: () => ({ next: 'revoke' }),
  'may-be-restored': stepToRenew,
  'may-work': (facts, value) =>
    isCurrentRefused(facts)
      ? { next: stepAfterRefusal(facts), doubt: 'replacement-refused' }
      : stepToEnd(facts, value),
  // A hold from before the replacement is about an earlier leak.
  'in-pods': ({ hold }, { replacedIn = 0 }) => ({
    next: 'sync',
    ...(hold && hold.version >= replacedIn && { hold }),
  }),
  retired: () => undefined,
};

function findLeak(facts: KeyFacts, value: KnownValue): Finding | undefined {
  const step = value.leaked === undefined ? undefined : stepsAfterLeak[stateOf(facts, value)](facts, value);
  return step && { kind: 'leaked', date: value.leaked, ...step };
}

function stepToRenew(facts: KeyFacts): KeyStep {
  return facts.issuer === undefined ? stepToReplace(facts, isSetInApp(facts)) : { next: 'rotate' };
}

/** Whether a server without an issuer has refused a value while it was the current one. It would refuse the next too. */
export function isSetInApp({ issuer, isVendor, values }: KeyFacts): boolean {
  return issuer === undefined && !isVendor && values.some(({ login }) => login === 'refused');
}

/** Chooses the command that gives a key a new value. A policy or an earlier rotation shows that it `isRotatable`. */
export function stepToReplace(
  { location, wasRotatedAtIssuer }: Pick<KeyFacts, 'location' | 'wasRotatedAtIssuer'>,
  isKeySetInApp: boolean,
  isRotatable = location === 'vault-only',
): KeyStep {
  if (isKeySetInApp) return { next: 'set', isSetInApp: true };
  return { next: wasRotatedAtIssuer || (isRotatable && location !== 'external') ? 'rotate' : 'set' };
}

/** If no test can show that an old value is gone, a person has to mark it as revoked. */
function stepToEnd(facts: KeyFacts, value: KnownValue): KeyStep {
  if (!isTestable(facts, value)) return { next: 'revoke', doubt: 'untestable' };
  // The last confirmed value was accepted while it was in use, so only a later test shows that it still is.
  const isSeenSince =
    value.login === 'accepted' && (facts.test?.old === 'accepted' || !value.isLastConfirmed);
  return { next: 'sync', doubt: isSeenSince ? 'still-accepted' : 'untested' };
}

function findRevokedInUse(facts: KeyFacts, value: KnownValue): Finding | undefined {
  const { revoked: date, leaked } = value;
  if (date === undefined || leaked !== undefined || isOutOfUse(facts, value)) return undefined;
  return { kind: 'revoked', date, next: isReplacedValue(value) ? 'sync' : 'set' };
}

function findRevocation(facts: KeyFacts, value: KnownValue): Finding | undefined {
  if (value.leaked !== undefined || stateOf(facts, value) !== 'unrevoked') return undefined;
  const untested = stageOf(facts) === 'proven' ? {} : { isUntested: true };
  if (value.isUncertain) return { kind: 'revocation', next: 'inspect', ...untested };
  const isDelivered =
    isOutOfUse(facts, value) && findLastConfirmed(facts) === undefined && !isCurrentRefused(facts);
  return { kind: 'revocation', ...(isDelivered ? { next: 'revoke', ...untested } : { next: 'sync' }) };
}

/** A replaced value still counts until its replacement is verified, because a workload may still use it. */
function findExpiry(facts: KeyFacts, value: KnownValue, now: number): Finding | undefined {
  const { expires: date, revoke, revoked } = value;
  if (date === undefined || revoked !== undefined) return undefined;
  const days = daysUntil(date, now);
  if (days > warningDays[0]) return undefined;
  const kind = days <= 0 ? 'expired' : 'expiring';
  if (!isReplacedValue(value)) return { kind, date, ...stepToReplace(facts, isSetInApp(facts)) };
  return revoke === 'no' || isOutOfUse(facts, value) ? undefined : { kind, date, next: 'sync' };
}

/** A rotation needs a working credential, so it only helps if the issuer still has the one before the refused key. */
function stepAfterRefusal(facts: KeyFacts): KeyWork['next'] {
  const isIssued = credentialsIn(facts, 'valid', 'unknown').some(
    ({ version }) => version + 1 === facts.currentSince,
  );
  return facts.issuer === 'issue' && isIssued ? 'rotate' : 'set';
}

function findRefusedLogin(facts: KeyFacts): readonly KeyWork[] {
  const { key, test } = facts;
  if (test === undefined || !isCurrentRefused(facts)) return [];
  return [
    {
      kind: 'login-refused',
      key,
      version: test.version,
      occurrence: test.at,
      date: test.at,
      next: stepAfterRefusal(facts),
    },
  ];
}

/** Reports that the server may still have the old value. The path has a separate item for a write that isn't delivered. */
function findUnconfirmedWrite(facts: KeyFacts): readonly KeyWork[] {
  const lastConfirmed = findLastConfirmed(facts);
  if (lastConfirmed === undefined || isCurrentRefused(facts)) return [];
  const step: KeyStep = facts.hasCheck
    ? { next: 'sync', doubt: isSeenToWork(facts, lastConfirmed) ? 'still-accepted' : 'untested' }
    : stepToEnd(facts, lastConfirmed);
  if (step.doubt === 'untested' && !isOutOfUse(facts, lastConfirmed)) return [];
  return eachValue(facts, [lastConfirmed], () => ({ kind: 'undelivered', ...step }));
}

/** A test tries the last confirmed value first if it can. A vendor is expected to accept it. */
function isSeenToWork(facts: KeyFacts, lastConfirmed: KnownValue): boolean {
  const { test, isVendor } = facts;
  return (
    test?.answer === 'accepted' && test.old === 'accepted' && !isVendor && isTestable(facts, lastConfirmed)
  );
}

function findIssuerWork(facts: KeyFacts, now: number): readonly KeyWork[] {
  const { key, credentials, issuer } = facts;
  const itemOf = (
    kind: KeyWork['kind'],
    next: KeyWork['next'],
    record?: CredentialRecord,
  ): readonly KeyWork[] =>
    record === undefined
      ? []
      : [{ kind, key, next, version: record.version, occurrence: `${next} ${record.version}` }];
  const overdue = credentials.findLast((each) => isDueForDeletion(each, now - dayMs));
  return [
    ...itemOf('old-credential', 'revoke', credentialsIn(facts, 'valid', 'unknown').at(-1)).map((each) =>
      facts.liveVersions.includes(each.version) ? each : { ...each, isByHand: true },
    ),
    ...itemOf('old-credential', 'inspect', overdue),
    // The oldest record names the last password that is known to have worked.
    ...itemOf('password-not-set', 'inspect', credentialsIn(facts, 'unapplied')[0]).map(
      (each): KeyWork => (issuer === 'replace' ? { ...each, next: 'rotate' } : each),
    ),
  ];
}
