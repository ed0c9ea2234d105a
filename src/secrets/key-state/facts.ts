/** The facts from which the state of a key follows. Each belongs to one value of that key. */

import { KeyName } from '../../core/names/names.ts';
import type { IssuerEntry } from '../../ports/issuers.ts';
import type { CredentialRecord } from '../metadata/credentials.ts';
import type { LoginTest } from '../metadata/login-tests.ts';
import type { Standing } from '../metadata/values/evidence.ts';
import type { ValueRecord } from '../metadata/values/records.ts';

/** The author of a revocation that a login check has seen. */
export const loginCheckAuthor = 'login-check';

export interface KeyFacts {
  readonly key: KeyName;
  readonly hasCheck: boolean;
  /** Whether a vendor issues its values, and accepts an old one until a person revokes it. */
  readonly isVendor: boolean;
  readonly issuer: IssuerEntry['method'] | undefined;
  /** The command that gives the key a new value. */
  readonly replacedBy: 'rotate' | 'set';
  readonly wasRotatedAtIssuer: boolean;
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
  /** The newest readable version with the bot's last value, if someone else may have replaced that since. */
  readonly overwritten?: number | undefined;
  /** The newest version whose value of this key every holder was seen to have, or 0. */
  readonly deliveredVersion: number;
  /** Whether the bot has written the key since that version. Undefined if the metadata doesn't say which keys it wrote. */
  readonly isWrittenSince: boolean | undefined;
  /** The values about which anything is known, oldest first. */
  readonly values: readonly KnownValue[];
  /** The last test of the current value. */
  readonly test: LoginTest | undefined;
  /** The refused logins that counted towards a lockout when the key was last tested, whatever its value was. */
  readonly refusals: { readonly count: number; readonly at: string } | undefined;
  /** The work that is left at the key's issuer, oldest first. */
  readonly credentials: readonly CredentialRecord[];
}

export interface KnownValue
  extends Pick<ValueRecord, 'first' | 'last' | 'replacedIn' | 'leaked' | 'revoked' | 'expires' | 'revoke'> {
  /** The newest version from which the worker can read it. */
  readonly readable: number | undefined;
  /** Absent once the value was seen to be gone, and for a key that only its pods vouch for. */
  readonly standing: Standing | undefined;
  readonly isBaseline: boolean;
  /** Whether a write by someone else may have replaced the value, or brought it back. */
  readonly isUncertain: boolean;
  /** Whether that write may have brought it back after it leaked, because its version could still be read. */
  readonly mayBeRestored: boolean;
  /** Whether a person has dismissed its leak. */
  readonly isDismissed: boolean;
  /** Whether a person has to revoke it where it was issued. */
  readonly awaitsRevocation: boolean;
  /** False if a report of a leak would only cover it without naming it. */
  readonly hasRecord: boolean;
}

/** Identifies a to-do item about a value among those of its kind and key. */
export function occurrenceOf({ first }: Pick<KnownValue, 'first'>, date: string | undefined): string {
  return `${first} ${date}`;
}

export function isReplacedValue({ replacedIn }: KnownValue): boolean {
  return replacedIn !== undefined;
}

/** Whether every workload was seen to have a later value. */
export function isOutOfUse({ deliveredVersion }: KeyFacts, { replacedIn }: KnownValue): boolean {
  return replacedIn !== undefined && deliveredVersion >= replacedIn;
}

/** The value that was in use before the key's unconfirmed writes, if there are any. A person's word ends the doubt. */
export function findBaseline({ values }: KeyFacts): KnownValue | undefined {
  return values.find((each) => each.isBaseline && isReplacedValue(each) && each.revoked === undefined);
}

/** Whether a server may still accept a replaced value, whatever the pods show. */
export function mayStillWork(facts: KeyFacts, value: KnownValue): boolean {
  const { standing, revoked } = value;
  if (!isReplacedValue(value) || standing === undefined || revoked !== undefined) return false;
  // The issuer's own records say which of its old keys may still work.
  if (facts.issuer === 'issue') return false;
  return facts.hasCheck || standing === 'accepted' || findBaseline(facts) !== undefined;
}

/** Whether the check's refusal of a value would show that it no longer works. */
export function isTestable(
  { hasCheck }: Pick<KeyFacts, 'hasCheck'>,
  { readable, standing }: Pick<KnownValue, 'readable' | 'standing'>,
): boolean {
  return hasCheck && readable !== undefined && standing !== 'unrecognised';
}

/** The baseline comes first, except at a vendor. Then come the values that were seen to work, and the newer ones. */
export function inTestOrder(facts: KeyFacts, values: readonly KnownValue[]): readonly KnownValue[] {
  const baseline = facts.isVendor ? undefined : findBaseline(facts);
  const rankOf = (value: KnownValue): number =>
    value === baseline ? 2 : Number(value.standing === 'accepted');
  return values.toSorted((a, b) => rankOf(b) - rankOf(a) || b.last - a.last);
}
