/** Adds a person's confirmation that values were revoked to a path's history, or takes it out again. */

import type { KeyName } from '../../../core/names/names.ts';
import type { MetadataPatch } from '../../../core/ports/vault.ts';
import { credentialRecordsPatch, unrevokedCredentials } from '../credentials.ts';
import { readFirstVersions } from './first-versions.ts';
import {
  isInVersion,
  readValueRecords,
  type ValueFacts,
  type ValueRecord,
  type Versioned,
  valueRecordsPatch,
} from './records.ts';

export function revokedPatch(
  metadata: Versioned,
  chosen: readonly ValueRecord[],
  confirmation: ValueFacts,
): MetadataPatch {
  const { records, atIssuers } = withOldCredentials(metadata, chosen);
  const revoked = findAgain(records, chosen);
  return Object.assign(
    valueRecordsPatch(
      metadata,
      records.map((each) => (revoked.includes(each) ? { ...each, ...confirmation } : each)),
    ),
    ...revoked.map((each) => credentialRecordsPatch(each.key, atIssuers.get(each) ?? [])),
  );
}

/**
 * Adds a record for each credential that the worker has yet to revoke, and maps those to their versions. Each of the
 * `others` gets a record too, unless it has one.
 */
export function withOldCredentials(
  metadata: Versioned,
  others: readonly Pick<ValueRecord, 'key' | 'last'>[],
): {
  readonly records: readonly ValueRecord[];
  readonly atIssuers: ReadonlyMap<ValueRecord, readonly number[]>;
} {
  const records = [...readValueRecords(metadata)];
  function recordOf(key: KeyName, version: number): ValueRecord {
    // A record also spans the values that someone else has replaced, and revoking one says nothing about another.
    const firstVersionOf = readFirstVersions(metadata, key);
    const known = records.find(
      (each) =>
        each.key === key &&
        (each.last === version ||
          (isInVersion(each, version) && firstVersionOf(each.last) === firstVersionOf(version))),
    );
    const added = {
      key,
      first: version,
      last: version,
      earlier: [],
      replacedIn: version + 1,
      revoke: 'no',
    } as const;
    if (known === undefined) records.push(added);
    return known ?? added;
  }
  const atIssuers = new Map<ValueRecord, readonly number[]>();
  for (const { key, version } of unrevokedCredentials(metadata)) {
    const record = recordOf(key, version);
    atIssuers.set(record, [...(atIssuers.get(record) ?? []), version]);
  }
  for (const { key, last } of others) recordOf(key, last);
  return { records, atIssuers };
}

/** `issued` names the secrets that an issuer manages. The worker has to revoke their old credentials again. */
export function withdrawnRevocationPatch(
  metadata: Versioned,
  chosen: readonly ValueRecord[],
  issued: readonly KeyName[],
): MetadataPatch {
  const records = readValueRecords(metadata);
  const withdrawn = findAgain(records, chosen).filter(({ revoked }) => revoked !== undefined);
  return Object.assign(
    valueRecordsPatch(
      metadata,
      records.map((each) =>
        withdrawn.includes(each) ? { ...each, revoked: undefined, by: undefined } : each,
      ),
    ),
    ...withdrawn
      .filter(({ key, replacedIn }) => issued.includes(key) && replacedIn !== undefined)
      .map(({ key, last }) => credentialRecordsPatch(key, [last], { state: 'unknown' })),
  );
}

/** A value is identified by its key and a version that contains it, because its record may have changed meanwhile. */
function findAgain(records: readonly ValueRecord[], chosen: readonly ValueRecord[]): readonly ValueRecord[] {
  return chosen.flatMap(({ key, last }) => {
    const own = records.filter((each) => each.key === key && isInVersion(each, last));
    return own.find((each) => each.last === last) ?? own;
  });
}
