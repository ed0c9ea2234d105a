/** Stores the history of a secret's versions in its custom_metadata. */

import type { MetadataPatch, SecretMetadata } from '../../core/ports/vault.ts';
import { decodedOnce } from './decoded-once.ts';
import {
  type CustomMetadata,
  entriesPatch,
  readEntries,
  readList,
  type StoredEntries,
  splitEntry,
} from './lists.ts';

/**
 * KV v2 versions have no author, so custom_metadata records who wrote the latest versions. It also records the last
 * version that was verified in the cluster.
 */
export interface VersionRecord {
  readonly version: number;
  /** An actor's id, or `?` if a crash left it unknown whether this bot or somebody else wrote the version. */
  readonly actor: string;
  readonly operation: string;
  /** ISO 8601, whole seconds. */
  readonly at: string;
}

const versionKey = 'chatelaine-versions';

const verifiedKey = 'chatelaine-proven';

/** Enough to enforce any daily rotation limit; about 2.5 KB of custom_metadata. */
export const maxVersionRecords = 50;

/** Newest first. */
export function readVersionRecords({ custom }: StoredEntries): readonly VersionRecord[] {
  return decodeVersionRecords(custom);
}

const decodeVersionRecords = decodedOnce((custom): readonly VersionRecord[] => {
  const records: VersionRecord[] = [];
  for (const [name, text] of readEntries(custom, versionKey)) {
    const [actor, operation, at] = text.split('|');
    const version = /^v(\d{1,9})$/.exec(name)?.[1];
    if (version === undefined || actor === undefined || operation === undefined || at === undefined) continue;
    records.push({ version: Number(version), actor, operation, at });
  }
  return records.toSorted((a, b) => b.version - a.version);
});

/**
 * Adds a record and drops the oldest. Changes nothing if another operation has already recorded this version. Safe to
 * repeat.
 */
export function versionRecordPatch({ custom }: StoredEntries, record: VersionRecord): MetadataPatch {
  const known = readVersionRecords({ custom });
  if (known.some(({ version, operation }) => version === record.version && operation !== record.operation))
    return {};
  // Other entries keep their text, which may have fields that this release doesn't know.
  const name = `v${record.version}`;
  const others = [...readEntries(custom, versionKey)]
    .filter(([other]) => other !== name)
    .toSorted(([a], [b]) => b.localeCompare(a, 'en', { numeric: true }));
  const entries = [[name, formatRecord(record)] as const, ...others].slice(0, maxVersionRecords);
  return entriesPatch(custom, versionKey, new Map(entries));
}

/**
 * Returns when the bot wrote each version, newest first, for the rate limit. If a version's record can't be parsed,
 * the version is still included, with Vault's own timestamp.
 */
export function readWriteTimes({
  custom,
  versions,
}: Pick<SecretMetadata, 'custom' | 'versions'>): readonly Pick<VersionRecord, 'version' | 'at'>[] {
  const records = readVersionRecords({ custom }).filter(({ at }) => !Number.isNaN(Date.parse(at)));
  const names = readList(custom, versionKey).map((item) => splitEntry(item)[0]);
  const hasUnattributed = names.some((name) => !/^v\d+$/.test(name));
  const unreadable = versions
    .filter(({ version }) => hasUnattributed || names.includes(`v${version}`))
    .filter(({ version }) => !records.some((record) => record.version === version))
    .map(({ version, createdTime }) => ({ version, at: createdTime }));
  return [...records, ...unreadable].toSorted((a, b) => b.version - a.version);
}

function formatRecord({ actor, operation, at }: VersionRecord): string {
  return `${actor.replace(/[^\w?-]/g, '_')}|${operation}|${at}`;
}

/** The last version that was verified in every ExternalSecret. */
export function readVerifiedVersion({ custom }: StoredEntries): number | undefined {
  const version = /^v(\d{1,9})$/.exec(custom[verifiedKey] ?? '')?.[1];
  return version === undefined ? undefined : Number(version);
}

export function withoutVerifiedVersion(custom: CustomMetadata): CustomMetadata {
  const { [verifiedKey]: _version, ...rest } = custom;
  return rest;
}

const previousVerifiedKey = 'chatelaine-proven-before';

/** The verified version before the last one. An undo restores it. */
export function readPreviousVerifiedVersion({ custom }: StoredEntries): number | undefined {
  const version = /^v(\d{1,9})$/.exec(custom[previousVerifiedKey] ?? '')?.[1];
  return version === undefined ? undefined : Number(version);
}

export function verifiedVersionPatch(version: number, before?: number): Record<string, string> {
  return {
    [verifiedKey]: `v${version}`,
    ...(before === undefined || before >= version ? {} : { [previousVerifiedKey]: `v${before}` }),
  };
}

/** Takes back the verification of a version whose app has failed since. Safe to repeat. */
export function retractedVersionPatch({ custom }: StoredEntries, version: number): MetadataPatch {
  if (readVerifiedVersion({ custom }) !== version) return {};
  return { [verifiedKey]: custom[previousVerifiedKey] ?? null, [previousVerifiedKey]: null };
}
