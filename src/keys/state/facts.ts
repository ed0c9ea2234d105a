/** The facts from which the state of a key follows. Each belongs to one value of that key. */

import { KeyName } from '../../core/names/names.ts';
import type { IssuerEntry } from '../../core/ports/issuers.ts';
import type { CredentialRecord } from '../metadata/credentials.ts';
import type { StoredLeakHold } from '../metadata/leak-holds.ts';
import type { StoredLocation } from '../metadata/locations.ts';
import type { LoginTest } from '../metadata/login-tests.ts';
import type { LoginEvidence } from '../metadata/values/evidence.ts';
import type { ValueRecord } from '../metadata/values/records.ts';

/** The author of a revocation that a login check has seen. */
export const loginCheckAuthor = 'login-check';

export interface KeyFacts {
  readonly key: KeyName;
  readonly hasCheck: boolean;
  /** Whether a vendor issues its values, and accepts an old one until a person revokes it. */
  readonly isVendor: boolean;
  readonly issuer: IssuerEntry['method'] | undefined;
  readonly location: StoredLocation | undefined;
  readonly wasRotatedAtIssuer: boolean;
  /** Whether its metadata shows that a third party issues its values. */
  readonly isIssued: boolean;
  readonly currentVersion: number;
  /** The versions that the worker can read. */
  readonly liveVersions: readonly number[];
  /** The oldest version that is known to hold the current value. */
  readonly currentSince: number;
  /** The newest readable version that may hold another value. */
  readonly previousVersion: number | undefined;
  /** Whether someone else may have written the value, and the bot has delivered it with another key's. */
  readonly isFromOutside: boolean;
  /** Whether an older version with a leaked value of any key can still be read. */
  readonly hasLeakedVersions: boolean;
  /** Whether its value in a version may have been reported as leaked. */
  readonly hasLeakedIn: (version: number) => boolean;
  /** The newest readable version with the bot's last value, if someone else may have replaced that since. */
  readonly beforeOutsideWrite?: number | undefined;
  /** The newest version whose value of this key every holder was seen to have, or 0. */
  readonly deliveredVersion: number;
  /** Whether the bot has written the key since that version. Undefined if the metadata doesn't say which keys it wrote. */
  readonly isWrittenSince: boolean | undefined;
  /** The manual step that the last delivery found for this key's leak. */
  readonly hold?: StoredLeakHold | undefined;
  /** The values about which anything is known, oldest first. */
  readonly values: readonly KnownValue[];
  /** The versions that gave it another value, newest first. */
  readonly replacements: readonly Replacement[];
  /** The last test of the current value. */
  readonly test: LoginTest | undefined;
  /** The refused logins that counted towards a lockout when the key was last tested, whatever its value was. */
  readonly refusals: { readonly count: number; readonly at: string } | undefined;
  /** The work that is left at the key's issuer, oldest first. */
  readonly credentials: readonly CredentialRecord[];
}

export interface Replacement {
  readonly version: number;
  readonly by: 'bot' | 'restore' | 'someone';
  readonly isGenerated: boolean;
  /** Whether every holder had the new value before the next one replaced it. */
  readonly isDelivered: boolean;
  /** Whether it was delivered while no pod ran with it, and no operator applied it. */
  readonly isUnused: boolean;
  /** The newest readable version with the old value, unless that value is back. */
  readonly oldVersion: number | undefined;
  readonly isOldRevoked: boolean;
}

export interface KnownValue
  extends Pick<ValueRecord, 'first' | 'last' | 'replacedIn' | 'leaked' | 'revoked' | 'expires' | 'revoke'> {
  /** The newest version from which the worker can read it. */
  readonly readable: number | undefined;
  /** Absent once the server was seen to have dropped the value, and for a key whose logins the bot doesn't follow. */
  readonly login: LoginEvidence | undefined;
  readonly isLastConfirmed: boolean;
  /** Whether a write by someone else may have replaced the value, or brought it back. */
  readonly isUncertain: boolean;
  /** Whether that write may have brought it back after it leaked, because its version could still be read. */
  readonly mayBeRestored: boolean;
  /** Whether a person has dismissed its leak. */
  readonly isDismissed: boolean;
  /** Whether a person has to revoke it where it was issued. */
  readonly awaitsRevocation: boolean;
  /** False if the value has no record of its own, and only counts as leaked because a later value has. */
  readonly hasRecord: boolean;
}

/** Identifies a to-do item about a value among those of its kind and key. */
export function occurrenceOf({ first }: Pick<KnownValue, 'first'>, date: string | undefined): string {
  return `${first} ${date}`;
}

/** The states of a value. README.md has the table of what follows from each. */
export type ValueState = 'current' | 'unrevoked' | 'may-be-restored' | 'may-work' | 'in-pods' | 'retired';

/** A value is in the first state that applies. */
export function stateOf(facts: KeyFacts, value: KnownValue): ValueState {
  if (!isReplacedValue(value)) return 'current';
  if (value.awaitsRevocation) return 'unrevoked';
  if (value.mayBeRestored) return 'may-be-restored';
  if (mayStillWork(facts, value)) return 'may-work';
  return isOutOfUse(facts, value) ? 'retired' : 'in-pods';
}

export function isCurrentRefused({ test }: KeyFacts): boolean {
  return test?.answer === 'refused';
}

export function isReplacedValue({ replacedIn }: KnownValue): boolean {
  return replacedIn !== undefined;
}

/** Whether every workload was seen to have a later value. */
export function isOutOfUse({ deliveredVersion }: KeyFacts, { replacedIn }: KnownValue): boolean {
  return replacedIn !== undefined && deliveredVersion >= replacedIn;
}

/** Whether the server had this value before writes that nothing has confirmed, and nobody has revoked it since. */
export function mayBeOnServer({ isLastConfirmed, revoked }: KnownValue): boolean {
  return isLastConfirmed && revoked === undefined;
}

/** Returns undefined unless the key has been replaced by a write that nothing has confirmed. */
export function findLastConfirmed({ values }: KeyFacts): KnownValue | undefined {
  return values.find((each) => mayBeOnServer(each) && isReplacedValue(each));
}

/** Whether a server may still accept a replaced value, whatever the pods show. */
export function mayStillWork(facts: KeyFacts, value: KnownValue): boolean {
  const { login, revoked } = value;
  if (!isReplacedValue(value) || login === undefined || revoked !== undefined) return false;
  // The issuer's own records say which of its old keys may still work.
  if (facts.issuer === 'issue') return false;
  return facts.hasCheck || login === 'accepted' || findLastConfirmed(facts) !== undefined;
}

/** Whether the check's refusal of a value would show that it no longer works. */
export function isTestable({ hasCheck }: KeyFacts, { readable, login }: KnownValue): boolean {
  return hasCheck && readable !== undefined && login !== 'unrecognised';
}

/** The last confirmed value comes first, except at a vendor. Then come accepted values, then the rest, newest first. */
export function inTestOrder(facts: KeyFacts, values: readonly KnownValue[]): readonly KnownValue[] {
  const lastConfirmed = facts.isVendor ? undefined : findLastConfirmed(facts);
  const rankOf = (value: KnownValue): number =>
    value === lastConfirmed ? 2 : Number(value.login === 'accepted');
  return values.toSorted((a, b) => rankOf(b) - rankOf(a) || b.last - a.last);
}

/** The records of the versions that were replaced, in one of these states. */
export function credentialsIn(
  { credentials, currentVersion }: KeyFacts,
  ...states: readonly CredentialRecord['state'][]
): readonly CredentialRecord[] {
  return credentials.filter(({ state, version }) => states.includes(state) && version < currentVersion);
}
