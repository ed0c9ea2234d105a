/**
 * Copies the facts that a value has leaked or was revoked out of a path's history, and back into one that has lost them.
 * A copy names a version by its creation time, because a restored Vault uses the lost numbers again.
 */

import { z } from 'zod';
import { KeyName } from '../../../core/names/names.ts';
import type { MetadataPatch, SecretMetadata } from '../../../core/ports/vault.ts';
import { createdTimeOf, type Dated } from '../dates.ts';
import { findReportedVersion, finishedDeletionPatch, leakedVersionsPatch } from '../leaked-versions.ts';
import { combineChanges } from '../update.ts';
import { readFirstVersions } from './first-versions.ts';
import { hasLeaked } from './hazards.ts';
import {
  isInVersion,
  mayBeInVersion,
  readValueRecords,
  type ValueFacts,
  type ValueRecord,
  valueRecordsPatch,
  versionsThatWrote,
} from './records.ts';

/** Set while the value's leak is open. */
const isOpen = z.literal(true).optional();

/** Creation times are in milliseconds by Vault's clock. */
export const PastLeak = z.discriminatedUnion('cause', [
  /** A report also covers the key's older values, so it only needs the newest version with the value. */
  z.strictObject({
    cause: z.literal('leaked'),
    key: KeyName,
    date: z.iso.datetime(),
    upTo: z.number(),
    isOpen,
  }),
  z.strictObject({
    cause: z.literal('revoked'),
    key: KeyName,
    date: z.iso.date(),
    by: z
      .string()
      .regex(/^[\w-]{1,40}$/)
      .optional(),
    versions: z.array(z.number()),
    isOpen,
  }),
]);

export type PastLeak = z.infer<typeof PastLeak>;

const maxRevokedVersions = 20;

export function readPastLeaks(metadata: Dated): readonly PastLeak[] {
  // Of several values in one report, the newest covers the others.
  const records = readValueRecords(metadata).toSorted((a, b) => b.last - a.last);
  return records.flatMap((record) => [...leakOf(metadata, record), ...revocationOf(metadata, record)]);
}

/** The facts from which `openLeaksPatch` can put these leaks back. */
export function readOpenLeaks(
  metadata: Dated,
  leaks: readonly { readonly key: KeyName; readonly version: number; readonly date?: string | undefined }[],
): readonly PastLeak[] {
  const records = readValueRecords(metadata).toSorted((a, b) => b.last - a.last);
  return records
    .flatMap((record) => {
      const own = leaks.filter(({ key, date }) => key === record.key && date === record.leaked);
      if (own.length === 0) return [];
      return [
        ...[record.firstLeaked, record.leaked].flatMap((leaked) => leakOf(metadata, { ...record, leaked })),
        // Another value of the same report may not have been revoked.
        ...(own.every(({ version }) => version === record.last) ? revocationOf(metadata, record) : []),
      ];
    })
    .map((each) => ({ ...each, isOpen: true }));
}

function leakOf(metadata: Dated, { key, leaked: date, last }: ValueRecord): readonly PastLeak[] {
  const created = createdTimeOf(metadata, last);
  const upTo = created ? Date.parse(created) : Date.parse(metadata.versions[0]?.createdTime ?? '') - 1;
  return date === undefined || Number.isNaN(upTo) ? [] : [{ cause: 'leaked', key, date, upTo }];
}

function revocationOf(metadata: Dated, record: ValueRecord): readonly PastLeak[] {
  const { key, revoked: date, by, leaked, last } = record;
  if (date === undefined) return [];
  const firstVersionOf = readFirstVersions(metadata, key);
  // To call another leaked value revoked would hide that someone still has to revoke it.
  const holds = (version: number): boolean =>
    leaked === undefined ? mayBeInVersion(record, version) : firstVersionOf(version) === firstVersionOf(last);
  const versions = metadata.versions
    .flatMap(({ version, createdTime }) => (holds(version) ? Date.parse(createdTime) : []))
    .filter((at) => !Number.isNaN(at))
    .slice(-maxRevokedVersions);
  return versions.length === 0 ? [] : [{ cause: 'revoked', key, date, ...(by && { by }), versions }];
}

export function isSamePastLeak(one: PastLeak, other: PastLeak): boolean {
  if (one.key !== other.key || one.date !== other.date) return false;
  if (one.cause === 'leaked' || other.cause === 'leaked') return one.cause === other.cause;
  return one.versions.some((at) => other.versions.includes(at));
}

function versionsOf({ versions }: Dated, leak: PastLeak): Dated['versions'] {
  return versions.filter(({ createdTime }) =>
    leak.cause === 'leaked'
      ? Date.parse(createdTime) <= leak.upTo
      : leak.versions.includes(Date.parse(createdTime)),
  );
}

/** 0 if there is none. An open leak outlasts the versions that Vault drops. */
function lastVersionOf(metadata: Dated, leak: PastLeak): number {
  const dropped = leak.isOpen && leak.cause === 'leaked' ? (metadata.versions[0]?.version ?? 1) - 1 : 0;
  return versionsOf(metadata, leak).at(-1)?.version ?? dropped;
}

/** Returns the newest version with the value, unless the history has the fact already. */
export function findForgottenVersion(metadata: Dated, leak: PastLeak): number | undefined {
  const version = lastVersionOf(metadata, leak);
  if (version === 0) return undefined;
  const own = readValueRecords(metadata).filter(({ key }) => key === leak.key);
  const holders = own.filter((each) => mayBeInVersion(each, version));
  // The record of a value that was replaced long ago is dropped, and only the mark on its version stays.
  const isKnown =
    leak.cause === 'leaked'
      ? own.some(({ leaked = '' }) => Date.parse(leaked) >= Date.parse(leak.date)) ||
        (holders.length === 0 &&
          isReplacedSince(metadata, leak, version) &&
          hasLeaked(metadata, version, leak.key))
      : holders.some(({ revoked }) => revoked !== undefined) ||
        (holders.length === 0 && isReplacedSince(metadata, leak, version));
  return isKnown ? undefined : version;
}

function isReplacedSince(metadata: Dated, { key }: PastLeak, version: number): boolean {
  return versionsThatWrote(metadata, key).some((each) => each > version);
}

/** `versionsWithKey` are the readable versions that have the key. Safe to repeat. Throws limit-reached. */
export function reopenedLeakPatch(
  metadata: Dated,
  leak: PastLeak,
  versionsWithKey: readonly number[],
): MetadataPatch {
  const version = findForgottenVersion(metadata, leak);
  if (version === undefined || versionsWithKey.length === 0) return {};
  // A later version counts, because someone may have copied the value back from a Secret.
  const hasValue = versionsWithKey.some((each) => each >= version);
  const patch = hasValue ? valueRecordsPatch(metadata, withFact(metadata, leak, version)) : {};
  if (leak.cause === 'revoked' || findReportedVersion(metadata).version >= version) return patch;
  return { ...patch, ...leakedVersionsPatch({ ...metadata, currentVersion: version }, [leak.key]) };
}

/**
 * Puts back the open leaks that the history has lost. It promises no deletion, because the records of which versions are
 * still needed may be lost too. Safe to repeat. Throws limit-reached.
 */
export function openLeaksPatch(metadata: SecretMetadata, open: readonly PastLeak[] = []): MetadataPatch {
  const lost = open
    .filter((each) => each.cause === 'leaked')
    .filter((each) => findForgottenVersion(metadata, each) !== undefined);
  if (lost.length === 0) return {};
  const revoked = open.filter(
    (each) =>
      each.cause === 'revoked' &&
      lost.some(({ key, upTo }) => key === each.key && upTo === each.versions.at(-1)),
  );
  const changes = [...lost, ...revoked].map(
    (each) => (newest: Dated) => reopenedLeakPatch(newest, each, [newest.currentVersion]),
  );
  // A leak must be listed even if another tool's entries leave no room to save it.
  const own = Object.entries(metadata.custom).filter(([name]) => name.startsWith('chatelaine-'));
  return combineChanges({ ...metadata, custom: Object.fromEntries(own) }, [
    ...changes,
    finishedDeletionPatch,
  ]);
}

function withFact(metadata: Dated, leak: PastLeak, version: number): readonly ValueRecord[] {
  const { key } = leak;
  const factsFor = (old?: ValueRecord): ValueFacts =>
    leak.cause === 'leaked'
      ? { leaked: leak.date, firstLeaked: old?.firstLeaked ?? old?.leaked }
      : { revoked: leak.date, by: leak.by };
  const records = readValueRecords(metadata);
  const firstVersionOf = readFirstVersions(metadata, key);
  const holder = records.find(
    (each) =>
      each.key === key && isInVersion(each, version) && firstVersionOf(each.last) === firstVersionOf(version),
  );
  if (holder !== undefined)
    return records.map((each) => (each === holder ? { ...each, ...factsFor(each) } : each));
  return [...records, { key, first: version, last: version, earlier: [], ...factsFor() }];
}

/** Whether Vault may serve the value, or can still read a version in which it leaked. */
export function isInVault(metadata: Dated, leak: PastLeak): boolean {
  const versions = versionsOf(metadata, leak);
  const isInUse = readValueRecords(metadata).some(
    (each) => each.key === leak.key && each[leak.cause] !== undefined && each.replacedIn === undefined,
  );
  const isReadable =
    leak.cause === 'leaked' &&
    versions.some(({ version, state }) => state === 'live' && hasLeaked(metadata, version, leak.key));
  return isReadable || (isInUse && versions.length > 0);
}
