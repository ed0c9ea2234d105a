/** Finds the open work that Vault's metadata shows for one path. */

import { daysUntil } from '../../core/expiry-date.ts';
import { dayMs } from '../../core/time.ts';
import type { SecretMetadata } from '../../ports/vault.ts';
import {
  type CredentialRecord,
  isDueForDeletion,
  readCredentialRecords,
  unappliedPasswords,
  unrevokedCredentials,
  wasRotatedAtIssuer,
} from '../../secrets/metadata/credentials.ts';
import { noEntries } from '../../secrets/metadata/lists.ts';
import { readLocations } from '../../secrets/metadata/locations.ts';
import { readLoginTest } from '../../secrets/metadata/login-tests.ts';
import { isStillReadable } from '../../secrets/metadata/values/hazards.ts';
import {
  mayBeBack,
  stateOfValue,
  unreadableValueRecords,
  type ValueRecord,
} from '../../secrets/metadata/values/records.ts';
import { awaitsRevocation, isOutOfUse } from '../../secrets/metadata/values/revocation.ts';
import { readVerifiedVersion, readVersionRecords } from '../../secrets/metadata/versions.ts';
import type { KindOfWork, Subject, WorkFinding } from './item.ts';

/** The bot warns this many days before a value expires. */
export const warningDays = [30, 7, 1, 0] as const;

type ValueFinding = Omit<WorkFinding, 'key' | 'occurrence' | 'version' | 'isReplaced'>;

function eachValue(
  find: (value: ValueRecord, metadata: SecretMetadata, now: number) => ValueFinding | undefined,
): KindOfWork['find'] {
  return ({ facts, values }, now) =>
    values.flatMap((value): readonly WorkFinding[] => {
      const found = facts && find(value, facts.metadata, now);
      if (!facts || !found) return [];
      const { key, first, last, replacedIn } = value;
      const isUncertain =
        replacedIn === undefined
          ? stateOfValue(facts.metadata, value) === 'uncertain'
          : mayBeBack(facts.metadata, value);
      const occurrence = `${first} ${found.date}`;
      return [
        { key, version: last, occurrence, isUncertain, isReplaced: replacedIn !== undefined, ...found },
      ];
    });
}

function replacementOf({ key }: ValueRecord, metadata: SecretMetadata): WorkFinding['next'] {
  return readLocations(metadata, [key]).get(key) === 'vault-only' || wasRotatedAtIssuer(metadata, key)
    ? 'rotate'
    : 'set';
}

/** A rotation at the issuer revokes the value that it replaces. */
function isRevokedByHand(value: ValueRecord, metadata: SecretMetadata): boolean {
  return (
    awaitsRevocation(metadata, value) &&
    (value.replacedIn !== undefined || !wasRotatedAtIssuer(metadata, value.key))
  );
}

export const findLeaked = eachValue((value, metadata) => {
  const { leaked: date, replacedIn } = value;
  if (date === undefined) return undefined;
  if (isRevokedByHand(value, metadata)) return { date, next: 'revoke' };
  if (replacedIn === undefined) return { date, next: replacementOf(value, metadata) };
  if (!isOutOfUse(metadata, value)) return { date, next: 'sync' };
  return isStillReadable(metadata, value) && mayBeBack(metadata, value)
    ? { date, next: 'inspect' }
    : undefined;
});

export const findRevokedInUse = eachValue((value, metadata) => {
  const { revoked: date, leaked, replacedIn } = value;
  if (date === undefined || leaked !== undefined || isOutOfUse(metadata, value)) return undefined;
  return { date, next: replacedIn === undefined ? 'set' : 'sync' };
});

export const findPendingRevocations = eachValue((value, metadata) => {
  if (value.leaked !== undefined || !awaitsRevocation(metadata, value)) return undefined;
  if (mayBeBack(metadata, value)) return { next: 'inspect' };
  return { next: isOutOfUse(metadata, value) ? 'revoke' : 'sync' };
});

/** A replaced value still counts until its replacement is verified, because a workload may still use it. */
function findExpiries(isWanted: (days: number) => boolean): KindOfWork['find'] {
  return eachValue((value, metadata, now) => {
    const { expires: date, replacedIn, revoke, revoked } = value;
    if (date === undefined || revoked !== undefined || !isWanted(daysUntil(date, now))) return undefined;
    if (replacedIn === undefined) return { date, next: replacementOf(value, metadata) };
    return revoke === 'no' || isOutOfUse(metadata, value) ? undefined : { date, next: 'sync' };
  });
}

export const findExpired = findExpiries((days) => days <= 0);

export const findExpiring = findExpiries((days) => days > 0 && days <= warningDays[0]);

/** Finds the bot's last write, unless that version or a later one was verified. */
export function findUndelivered({ facts }: Subject): readonly WorkFinding[] {
  if (facts === undefined) return [];
  const { metadata } = facts;
  const [last] = readVersionRecords(metadata);
  const verified = readVerifiedVersion(metadata) ?? metadata.partlyVerified?.version ?? 0;
  if (last === undefined || verified >= last.version) return [];
  return [{ occurrence: String(last.version), version: last.version, next: 'sync' }];
}

export function findOverdueKeys({ policies, facts }: Subject, now: number): readonly WorkFinding[] {
  return policies
    .filter(({ due }) => Date.parse(due) <= now)
    .map((policy) => {
      const location = facts?.keys.find(({ key }) => key === policy.key)?.location;
      const hasIssuer = wasRotatedAtIssuer(facts?.metadata ?? noEntries, policy.key ?? '');
      const next = location === 'external' && !hasIssuer ? 'set' : 'rotate';
      return { key: policy.key, occurrence: policy.due, date: policy.due, policy, next };
    });
}

export function findPaused({ policies }: Subject): readonly WorkFinding[] {
  return policies
    .filter(({ isPaused }) => isPaused)
    .map((policy) => ({ key: policy.key, occurrence: policy.last, policy, next: 'resume' }));
}

export function findFailingSync({ failure }: Subject): readonly WorkFinding[] {
  if (failure === undefined) return [];
  const { namespace, name, since } = failure;
  return [{ occurrence: `${namespace}/${name} ${since}`, date: since, next: 'inspect' }];
}

export function findUnreadableRecords({ facts }: Subject): readonly WorkFinding[] {
  const items = unreadableValueRecords(facts?.metadata ?? noEntries);
  return items.length === 0 ? [] : [{ occurrence: items.join(), next: 'inspect' }];
}

function perKey(records: readonly CredentialRecord[], next: WorkFinding['next']): readonly WorkFinding[] {
  const newest = new Map(records.map((each) => [each.key, each]));
  return [...newest.values()].map(({ key, version }) => ({
    key,
    version,
    occurrence: `${next} ${version}`,
    next,
  }));
}

export function findOldCredentials({ facts }: Subject, now: number): readonly WorkFinding[] {
  const records = readCredentialRecords(facts?.metadata ?? noEntries);
  if (facts === undefined || records.length === 0) return [];
  const overdue = records.filter((each) => isDueForDeletion(each, now - dayMs));
  return [...perKey(unrevokedCredentials(facts.metadata), 'revoke'), ...perKey(overdue, 'inspect')];
}

export function findUnappliedPasswords({ facts, issuers = [] }: Subject): readonly WorkFinding[] {
  const records = facts === undefined ? [] : unappliedPasswords(facts.metadata);
  // The oldest record names the last password that is known to have worked.
  return perKey(records.toReversed(), 'inspect').map((each) =>
    issuers.some(({ method, secretKey }) => method === 'replace' && secretKey === each.key)
      ? { ...each, next: 'rotate' }
      : each,
  );
}

export function findRefusedLogins({ facts, loginChecks = [] }: Subject): readonly WorkFinding[] {
  return loginChecks.flatMap((check): readonly WorkFinding[] => {
    const test = facts && readLoginTest(facts.metadata, check);
    if (test?.answer !== 'refused') return [];
    return [{ key: check.key, version: test.version, occurrence: test.at, date: test.at, next: 'set' }];
  });
}
