/** Marks the values that a path had at the time of a report, which may be recorded much later. */

import type { KeyName } from '../../core/names/names.ts';
import { type MetadataPatch, type SecretMetadata, writtenTime } from '../../core/ports/vault.ts';
import { versionsThatChanged } from '../metadata/changes.ts';
import { isRotatedSince } from '../metadata/dates.ts';
import { findReportedVersion, leakedVersionsPatch } from '../metadata/leaked-versions.ts';
import { secretKeysAmong } from '../metadata/locations.ts';
import { combineChanges } from '../metadata/update.ts';
import { leakReportPatch, type ReplacedValue, replacedLeakPatch } from '../metadata/values/leak-reports.ts';
import { readValueRecords, versionsThatWrote } from '../metadata/values/records.ts';
import { unlistedLeakPatch } from '../metadata/values/unlisted-leak.ts';

/**
 * A key keeps its leaked value unless the bot has written it since, because someone else's version may have changed
 * only other keys. `only` is set if the report names keys. Safe to repeat.
 */
export function leakPatch(
  metadata: SecretMetadata,
  names: readonly KeyName[],
  since: string,
  only: readonly KeyName[] | undefined,
): MetadataPatch {
  // A batch that continues an earlier one must not mark the replacements as leaked.
  const recorded = readValueRecords(metadata).filter(
    ({ leaked = '' }) => Date.parse(leaked) >= Date.parse(since),
  );
  const keys = secretKeysAmong(metadata, names).filter((key) => !recorded.some((each) => each.key === key));
  const then = metadata.versions.findLast((each) => Date.parse(writtenTime(each) ?? '') < Date.parse(since));
  const isWrittenSince = then?.version !== metadata.currentVersion;
  const rotated = keys.filter((key) => isWrittenSince && isRotatedSince(metadata, key, since));
  const values = rotated.flatMap((key) => (then && findReplacedValue(metadata, key, then.version)) ?? []);
  // Rotations are recorded in whole seconds, so the versions decide, if Vault still lists one from that time.
  const replaced = then === undefined ? rotated : values.map(({ key }) => key);
  const current = keys.filter((key) => !replaced.includes(key));
  const unlisted =
    only === undefined && metadata.versions.at(-1)?.state !== 'live'
      ? unlistedLeakPatch(metadata, since)
      : {};
  const limit = only && [...current, ...values.map(({ key }) => key)];
  const ofReplaced = values.length === 0 ? {} : replacedLeakPatch(metadata, values, since);
  if (current.length + Object.keys(unlisted).length > 0)
    return combineChanges(metadata, [
      ofReplaced,
      (each) => leakReportPatch(each, current, since, limit),
      unlisted,
    ]);
  if (values.length === 0) return {};
  const newest = Math.max(
    findReportedVersion(metadata).version,
    ...values.map(({ replacedIn }) => replacedIn - 1),
  );
  return { ...ofReplaced, ...leakedVersionsPatch({ ...metadata, currentVersion: newest }, limit) };
}

function findReplacedValue(
  metadata: SecretMetadata,
  key: KeyName,
  inVersion: number,
): ReplacedValue | undefined {
  const writes = [...versionsThatChanged(metadata, key), ...versionsThatWrote(metadata, key)];
  const later = writes.filter((version) => version > inVersion);
  return later.length === 0 ? undefined : { key, replacedIn: Math.min(...later) };
}
