/** Adds writes, logins and confirmations to the facts about a path's keys. */

import type { Call } from '../../core/async/call.ts';
import { KeyName, VaultPath } from '../../core/names/names.ts';
import type { IssuerEntry } from '../../core/ports/issuers.ts';
import { type LoginCheck, LoginStatus } from '../../core/ports/login-checks.ts';
import type { MetadataChange, MetadataPatch, SecretMetadata, Vault } from '../../core/ports/vault.ts';
import { unusedKeysPatch } from '../metadata/changes.ts';
import { credentialRecordsPatch, readCredentialRecords } from '../metadata/credentials.ts';
import type { Dated } from '../metadata/dates.ts';
import { deliveredKeysPatch, readDeliveredVersion } from '../metadata/delivered-keys.ts';
import { leakHoldsPatch } from '../metadata/leak-holds.ts';
import { checkOfIssuer, type LoginTest, loginTestPatch } from '../metadata/login-tests.ts';
import { combineChanges, updateHistory } from '../metadata/update.ts';
import { type Evidence, evidencePatch, keysWithEvidence } from '../metadata/values/evidence.ts';
import type { FirstVersionOf } from '../metadata/values/first-versions.ts';
import { hasOutsideWrites, readValueRecords, type ValueRecord } from '../metadata/values/records.ts';
import { awaitsRevocation } from '../metadata/values/revocation.ts';
import { revokedPatch } from '../metadata/values/revoked.ts';
import { readVersionRecords } from '../metadata/versions.ts';
import type { WorkerPort } from '../selection/issuer-entries.ts';
import { afterLogin, afterWrite, confirmed, findValue, type LoginObservation } from './evidence.ts';
import { loginCheckAuthor } from './facts.ts';
import { findOverwrittenKey, firstVersionOfValue, keyStateOf, setupOf } from './read.ts';
import { type KeyEvidence, type PathSetup, readKeyEvidence } from './read-evidence.ts';
import { coversInReport } from './read-values.ts';

export interface KeyWrite {
  readonly version: number;
  /** The version on which the write was planned. */
  readonly before: number;
  /** The version that was current when the longest-running workload started. */
  readonly inPods?: number | undefined;
  readonly restores: number | undefined;
  readonly keys: readonly KeyName[];
  /** Whether a person has entered their values. */
  readonly isEntered: boolean;
  /** The keys without a check whose app may ignore a new value. */
  readonly mayBeIgnored: readonly string[];
  /** The answers to the replaced values, just before the write. */
  readonly tested: readonly { readonly key: KeyName; readonly before?: LoginStatus | undefined }[];
  /** The keys that had no value before. */
  readonly created: readonly KeyName[];
}

/** Must be stored together with the version's author, which makes it safe to repeat. Throws limit-reached. */
export function writeEvidencePatch(setup: PathSetup, stored: SecretMetadata, write: KeyWrite): MetadataPatch {
  const { version, before, keys, mayBeIgnored } = write;
  if (before === 0 || readVersionRecords(stored).some((each) => each.version === version)) return {};
  const versions = stored.versions.filter((each) => each.version <= before);
  const metadata = { ...stored, versions, currentVersion: before };
  const followed = [
    ...(setup.loginChecks ?? []).map(({ key }) => key),
    ...keysWithEvidence(metadata),
    ...keys.filter((key) => mayBeIgnored.includes(key)),
  ];
  const changes = [...new Set(followed)].map((key) => (newest: SecretMetadata) => {
    const known = readKeyEvidence(setup, metadata, key);
    return evidencePatch(newest, key, evidenceAfter(write, known, metadata, key));
  });
  // A rotation or restore records an overwritten access key before its write.
  const orphans = write.isEntered
    ? keys.map((key) =>
        credentialRecordsPatch(key, findOverwrittenKey(setup, metadata, key), { state: 'valid' }),
      )
    : [];
  return combineChanges(stored, [...changes, ...orphans]);
}

function evidenceAfter(write: KeyWrite, known: KeyEvidence, metadata: Dated, key: KeyName): Evidence {
  const { version, before, restores, keys, mayBeIgnored, tested, created } = write;
  const { isVendor, firstVersionOf } = known;
  // Without an entry, the key would look as if the write had replaced a value.
  if (created.includes(key)) return [...known.evidence, { version, login: 'untested' }];
  const answer = tested.find((each) => each.key === key)?.before;
  const all = withoutObsolete(
    metadata,
    key,
    firstVersionOf,
    withValueInPods(known.evidence, metadata, firstVersionOf, write),
  );
  const evidence =
    answer === undefined ? all : afterLogin(all, firstVersionOf, { version: before, answer }, isVendor);
  const replaced = [before, ...uncertainVersions(metadata, key)];
  if (restores === undefined)
    return keys.includes(key) ? afterWrite(evidence, firstVersionOf, replaced) : evidence;
  if (firstVersionOf(restores) === firstVersionOf(before)) return evidence;
  if (findValue(evidence, firstVersionOf, restores)?.isLastConfirmed !== true)
    return afterWrite(evidence, firstVersionOf, replaced);
  // The restore brings back the last confirmed value. If the app may have taken the newer one, it is unconfirmed too.
  return mayBeIgnored.includes(key)
    ? afterWrite(confirmed(evidence, version), firstVersionOf, replaced)
    : confirmed(afterWrite(evidence, firstVersionOf, replaced), version);
}

/** A write by someone else may have left a leaked value in place, or replaced it in Vault only. */
function uncertainVersions(metadata: Dated, key: KeyName): readonly number[] {
  return readValueRecords(metadata).flatMap((each) =>
    each.key === key && each.leaked !== undefined && each.replacedIn === undefined ? each.last : [],
  );
}

/** Someone else's write doesn't revoke the value that the pods still have, and a server may accept several. */
function withValueInPods(
  evidence: Evidence,
  metadata: Dated,
  firstVersionOf: FirstVersionOf,
  { inPods, before }: KeyWrite,
): Evidence {
  const isBehind =
    inPods !== undefined &&
    firstVersionOf(inPods) !== firstVersionOf(before) &&
    hasOutsideWrites(metadata, inPods, before);
  return isBehind && findValue(evidence, firstVersionOf, inPods) === undefined
    ? [...evidence, { version: inPods, login: 'untested' } as const].toSorted((a, b) => a.version - b.version)
    : evidence;
}

/** Drops what can no longer matter, and names each value by its newest version, because old versions lose their records. */
function withoutObsolete(
  metadata: Dated,
  key: KeyName,
  firstVersionOf: FirstVersionOf,
  evidence: Evidence,
): Evidence {
  const records = readValueRecords(metadata).filter((each) => each.key === key);
  return evidence.flatMap((value) => {
    const holders = metadata.versions.filter(
      ({ version }) => firstVersionOf(version) === firstVersionOf(value.version),
    );
    // A value that is marked as revoked can't be the last confirmed one. The next write then chooses another.
    const isRevoked = records.some(
      (each) => each.revoked && firstVersionOf(each.last) === firstVersionOf(value.version),
    );
    const isLastConfirmed = value.isLastConfirmed === true && !isRevoked;
    const isLeaked =
      !isRevoked && records.some((each) => each.leaked && coversInReport(metadata, each, value.version));
    const isNeeded = isLastConfirmed || isLeaked || holders.some(({ state }) => state === 'live');
    return isNeeded ? { ...value, isLastConfirmed, version: holders.at(-1)?.version ?? value.version } : [];
  });
}

/** Returns the change that records that these keys were verified with `version`. Only its own test confirms a key with a check. */
export function confirmation(
  ports: WorkerPort,
  path: VaultPath,
  version: number,
  keys: readonly KeyName[],
): MetadataChange {
  const changes = keys.map((key) => (metadata: SecretMetadata) => {
    const { check, evidence } = readKeyEvidence(setupOf(ports, path), metadata, key);
    const rest = evidence.filter((each) => each.version >= version || each.login === 'accepted');
    return check === undefined ? evidencePatch(metadata, key, confirmed(rest, version)) : {};
  });
  return (metadata) => combineChanges(metadata, changes);
}

/** Returns the change that records which of these keys nothing has used. Must precede the record of their delivery. */
export function usage(version: number, keys: readonly KeyName[], unused: readonly KeyName[]): MetadataChange {
  return (metadata) => {
    // A value that was delivered earlier has its record, and stays proven if its app is scaled down.
    const found = keys
      .map((key) => ({ key, since: firstVersionOfValue({ ...metadata, currentVersion: version }, key) }))
      .filter(({ key, since }) => !unused.includes(key) || readDeliveredVersion(metadata, key) < since);
    const changes = [...Map.groupBy(found, ({ since }) => since)].map(
      ([since, group]): MetadataChange =>
        (each) =>
          unusedKeysPatch(each, since, { checked: group.map(({ key }) => key), unused }),
    );
    return combineChanges(metadata, changes);
  };
}

export interface TestedLogin extends LoginTest, Pick<LoginObservation, 'isConfirmed'> {
  readonly check: LoginCheck;
  /** The version to which `old` is the answer. */
  readonly oldVersion?: number | undefined;
  /** The other old versions that were refused while this one was accepted. */
  readonly refusedVersions?: readonly number[] | undefined;
  /** Set if no other value was tried next to it. */
  readonly isAlone?: boolean | undefined;
  /** The refused logins that now count towards a lockout. */
  readonly refusals?: number | undefined;
}

/** All tests are of one path. Safe to repeat. Throws Vault's errors and limit-reached. */
export function recordLoginTests(
  context: WorkerPort & { readonly vault: Pick<Vault, 'annotate'>; readonly call: Call },
  path: VaultPath,
  tests: readonly TestedLogin[],
): Promise<void> {
  const setup = setupOf(context, path);
  return updateHistory(
    context,
    path,
    ...tests.map((test) => (metadata: SecretMetadata) => testPatch(setup, metadata, test)),
  );
}

/** Records an issuer's answer to a key that a person entered. Safe to repeat. Throws like `recordLoginTests`. */
export function recordIssuerTest(
  context: Parameters<typeof recordLoginTests>[0],
  entry: IssuerEntry,
  test: LoginTest,
): Promise<void> {
  return updateHistory(context, entry.path, (each) => loginTestPatch(each, checkOfIssuer(entry), test, 0));
}

/** Changes nothing if a later version has been tested. */
function testPatch(setup: PathSetup, metadata: SecretMetadata, given: TestedLogin): MetadataPatch {
  const known = readKeyEvidence(setup, metadata, given.check.key);
  const { isVendor, firstVersionOf, test: last } = known;
  const tested = discountUnprovenAcceptance(last, given);
  const { check, version, answer, at } = tested;
  const { key } = check;
  if (last !== undefined && last.version > version) return {};
  const observations = observationsOf(tested);
  const after = observations.reduce(
    (all, each) => afterLogin(all, firstVersionOf, each, isVendor),
    known.evidence,
  );
  const isGone = ({ last: old }: ValueRecord): boolean =>
    findValue(after, firstVersionOf, old) === undefined &&
    observations.some(
      ({ answer: own, control }) =>
        own === 'accepted' &&
        control?.answer === 'refused' &&
        firstVersionOf(control.version) === firstVersionOf(old),
    );
  const revoked = readValueRecords(metadata).filter(
    (each) => each.key === key && each.replacedIn && awaitsRevocation(metadata, each) && isGone(each),
  );
  const isAccepted = answer === 'accepted';
  // An accepted login shows that the password was set on the server.
  const applied = readCredentialRecords(metadata, key).flatMap((each) =>
    isAccepted && each.state === 'unapplied' && each.version < version ? each.version : [],
  );
  // The issuer revokes the old keys once the new one is accepted.
  const isIssued = setup.issuers?.some((each) => each.secretKey === key && each.method === 'issue');
  const kept = after.filter((each) => !(isAccepted && isIssued) || each.version >= version);
  const test = { version, answer, old: oldAnswerToStore(tested, { ...known, evidence: after }), at };
  return combineChanges(metadata, [
    (each) => evidencePatch(each, key, kept),
    (each) => loginTestPatch(each, check, test, tested.refusals ?? 0),
    (each) =>
      revoked.length === 0
        ? {}
        : revokedPatch(each, revoked, { revoked: at.slice(0, 10), by: loginCheckAuthor }),
    credentialRecordsPatch(key, applied),
  ]);
}

/** A check that has accepted anything has to refuse a value before its acceptance counts again. */
function discountUnprovenAcceptance(last: LoginTest | undefined, tested: TestedLogin): TestedLogin {
  const isUnproven = tested.isAlone && tested.answer === 'accepted' && last?.answer === 'accepts-anything';
  return isUnproven ? { ...tested, answer: 'accepts-anything', isConfirmed: false } : tested;
}

function observationsOf(tested: TestedLogin): readonly LoginObservation[] {
  const { version, answer, old, oldVersion, refusedVersions = [], isConfirmed } = tested;
  const control =
    oldVersion === undefined || old === undefined ? undefined : { version: oldVersion, answer: old };
  return [
    ...refusedVersions.map(
      (each): LoginObservation => ({
        version,
        answer: 'accepted',
        control: { version: each, answer: 'refused' },
      }),
    ),
    { version, answer, control, isConfirmed },
  ];
}

/** `status` shows this as the answer to the previous value, so the refusal of an older one doesn't count. */
function oldAnswerToStore(
  { version, old, isConfirmed }: TestedLogin,
  { firstVersionOf, evidence, test: last }: KeyEvidence,
): LoginStatus | undefined {
  const isSameValue = last !== undefined && firstVersionOf(last.version) === firstVersionOf(version);
  const earlier = isSameValue && !isConfirmed ? last.old : undefined;
  const isPreviousOpen = findValue(evidence, firstVersionOf, firstVersionOf(version) - 1) !== undefined;
  return old === undefined || (old === 'refused' && isPreviousOpen) ? earlier : old;
}

/**
 * Records a person's word that nothing has the leaked values whose holds ask for it. That doesn't show that the new values
 * work, so they count as unused. Safe to repeat.
 */
export function unseenDelivery(setup: PathSetup, keys: readonly KeyName[]): MetadataChange {
  return (metadata) => {
    const held = keys.flatMap((key) => keyStateOf(setup, metadata, key).leaks);
    const changes = held.flatMap(({ key, hold }): readonly MetadataChange[] =>
      hold?.waitsFor === 'confirmation'
        ? [
            usage(hold.version, [key], [key]),
            (each) => deliveredKeysPatch(each, hold.version, [key]),
            (each) => leakHoldsPatch(each, new Map([[key, undefined]])),
          ]
        : [],
    );
    return combineChanges(metadata, changes);
  };
}
