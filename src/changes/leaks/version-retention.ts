/** Decides which old versions of a rotated secret can be deleted. A version is kept if anything may need it. */

import {
  formatObjectName,
  KeyName,
  keysOverlap,
  type ObjectName,
  type VaultPath,
} from '../../core/names/names.ts';
import type { SecretRead, SyncedSecret } from '../../core/ports/secret-sync.ts';
import {
  type KeyPath,
  type SecretMetadata,
  type SecretVersion,
  writtenTime,
} from '../../core/ports/vault.ts';
import { isRereadingUnknown } from '../../core/ports/workloads.ts';
import type { StoredEntries } from '../../keys/metadata/lists.ts';
import { readVersionRecords } from '../../keys/metadata/versions.ts';
import type { KeepCause } from '../../keys/state/assess.ts';
import type { MissingProof } from '../../keys/state/proof.ts';
import { otherHolder } from '../delivery/inventory.ts';
import type { ObservedConsumer } from '../delivery/observe-pods.ts';
import { formatWorkload, type OtherHolder } from '../delivery/state.ts';
import { baseRestartMark, isBehind, isRestartedByHand } from '../holders/workload-values.ts';
import type { Holder } from '../verdict/inventory.ts';
import { verdictOf } from '../verdict/verdict.ts';

export interface RetentionFacts {
  readonly path: VaultPath;
  readonly metadata: Pick<SecretMetadata, 'currentVersion' | 'versions' | keyof StoredEntries>;
  /** The version that the rotation wrote. It differs from the previous version only in the `rotated` keys. */
  readonly written: number;
  readonly rotated: readonly KeyName[];
  /** The keys in each version. A version is missing if its keys couldn't be listed. */
  readonly keys: ReadonlyMap<number, readonly KeyPath[]>;
  /** False if the lists of ExternalSecrets may be out of date, because the bot has no current data for a cluster. */
  readonly isClusterVisible: boolean;
  readonly readers: readonly SyncedSecret[];
  /** The ExternalSecrets that were verified to have the written version. */
  readonly verified: readonly ObjectName[];
  /** The ExternalSecrets that read the rotated keys, but take them from another path, whose newest version is `by`. */
  readonly overriding?: readonly (ObjectName & { readonly by: SecretVersion | undefined })[];
  /** The workloads of all the path's ExternalSecrets, including those that use only keys that weren't rotated. */
  readonly consumers: readonly ObservedConsumer[];
  /** The workloads that were restarted with the written version, such as `Deployment media/jellyfin`. */
  readonly restarted: readonly string[];
  /** Everything else that has any key of the path, such as a copy of a Secret. */
  readonly others: readonly OtherHolder[];
  /** ExternalSecrets that may read the path through a store that the bot can't identify. */
  readonly otherReaders: readonly ObjectName[];
}

export type KeepReason =
  | {
      readonly code: 'cluster-not-visible' | 'no-readers' | 'superseded' | 'keys-unknown' | 'not-deleted';
    }
  | { readonly code: KeepCause; readonly key: string }
  | { readonly code: 'other-holder'; readonly holder: Holder }
  | { readonly code: 'not-restarted'; readonly reader: string; readonly workload: string }
  | { readonly code: 'other-store' | 'pinned' | 'pin-unknown' | 'not-synced'; readonly reader: string }
  | { readonly code: 'key-in-use' | 'key-maybe-in-use'; readonly reader: string; readonly key: string };

export interface Retention {
  readonly deletable: readonly number[];
  readonly kept: readonly { readonly version: number; readonly reason: KeepReason }[];
  /** Why the other versions that nothing is known to need are only deleted at a person's request. */
  readonly missingProofs?: readonly MissingProof[];
  /** The rotated keys whose leaked values a server may still accept. */
  readonly open?: readonly KeyName[];
}

/** Sorts the live versions older than the written one into those to delete and those to keep. */
export function decideRetention(facts: RetentionFacts): Retention {
  const decisions = facts.metadata.versions
    .filter(({ version, state }) => version < facts.written && state === 'live')
    .map(({ version }) => {
      const inventory = inventoryOfVersion(facts, version);
      const { open } = verdictOf(inventory);
      return { version, reason: inventory.find((each) => open.includes(each))?.keep };
    });
  return {
    deletable: decisions.filter(({ reason }) => reason === undefined).map(({ version }) => version),
    kept: decisions.flatMap(({ version, reason }) => (reason === undefined ? [] : [{ version, reason }])),
  };
}

function reasonToKeepAll(facts: RetentionFacts): KeepReason | undefined {
  const newest = facts.metadata.versions.at(-1);
  const [other] = facts.otherReaders;
  if (!facts.isClusterVisible) return { code: 'cluster-not-visible' };
  if (newest?.version !== facts.written || newest.state !== 'live') return { code: 'superseded' };
  if (other !== undefined) return { code: 'other-store', reader: formatObjectName(other) };
  return facts.readers.length === 0 ? { code: 'no-readers' } : undefined;
}

interface VersionHolder extends Holder {
  readonly keep: KeepReason | undefined;
}

/** Lists everything that may hold any key of an old version, whether or not the rotation changed that key. */
function inventoryOfVersion(facts: RetentionFacts, version: number): readonly VersionHolder[] {
  const holder = (type: Holder['type'], name: string, reason: KeepReason | undefined): VersionHolder => ({
    type,
    name,
    state: reason === undefined ? 'verified' : 'unverifiable',
    keep: reason,
  });
  const [old, newest] = [facts.keys.get(version), facts.keys.get(facts.written)];
  const ofPath = reasonToKeepAll(facts);
  if (old === undefined || newest === undefined)
    return [holder('other', facts.path, ofPath ?? { code: 'keys-unknown' })];
  const dropped = old.filter((key) => !newest.some((each) => key.every((name, at) => each[at] === name)));
  return [
    holder('other', facts.path, ofPath),
    ...facts.readers.map((each) =>
      holder('external-secret', formatObjectName(each), reasonOfReader(facts, each, { version, dropped })),
    ),
    ...facts.consumers.map((each) =>
      holder('workload', formatWorkload(each.workload), reasonOfWorkload(facts, each, version)),
    ),
    ...facts.others
      .map(otherHolder)
      .map((each): VersionHolder => ({ ...each, keep: { code: 'other-holder', holder: each } })),
  ];
}

/**
 * Returns a reason to keep an old version if this workload wasn't restarted and may still run with a value that only
 * that version has. The version just before the rotation is never kept for this reason: apart from the rotated keys,
 * it has the same values as the new version.
 */
function reasonOfWorkload(
  { restarted, written, metadata }: RetentionFacts,
  consumer: ObservedConsumer,
  version: number,
): KeepReason | undefined {
  const workload = formatWorkload(consumer.workload);
  if (version === written - 1 || restarted.includes(workload)) return undefined;
  const mark = baseRestartMark(consumer.workload);
  const laterWrites = readVersionRecords(metadata).filter((each) => each.version > version);
  const laterMark = laterWrites.find(({ operation }) => operation === mark)?.operation;
  const next = metadata.versions.find((each) => each.version === version + 1);
  return mayPredate(consumer, next, laterMark)
    ? { code: 'not-restarted', reader: formatObjectName(consumer.reader), workload }
    : undefined;
}

function mayPredate(consumer: ObservedConsumer, version: SecretVersion | undefined, mark?: string): boolean {
  const writtenAt = writtenTime(version) ?? '';
  const value = { isReadBy: () => true, writtenAt, isWrittenByBot: false, isProven: false, mark };
  if (isBehind(consumer, value, 'no')) return true;
  // A pod that started after the write has a file that follows the Secret. If the bot can't restart it, no sync could
  // ever settle when exactly the file changed.
  const isSettled =
    Array.isArray(consumer.pods) && isRereadingUnknown(consumer.workload) && isRestartedByHand(consumer);
  return !isSettled && isBehind(consumer, value, 'unknown');
}

interface OldVersion {
  readonly version: number;
  /** The keys of this version that the newest version lacks. */
  readonly dropped: readonly KeyPath[];
}

function reasonOfReader(
  facts: RetentionFacts,
  secret: SyncedSecret,
  { version, dropped }: OldVersion,
): KeepReason | undefined {
  const reader = formatObjectName(secret);
  const reads = readsOfPath(secret, facts.path);
  const pins = reads.flatMap((read) => read.version ?? []);
  if (pins.some((pin) => !/^[1-9]\d*$/.test(pin))) return { code: 'pin-unknown', reader };
  if (pins.includes(String(version))) return { code: 'pinned', reader };
  const unpinned = reads.filter((read) => read.version === undefined);
  for (const read of unpinned) {
    const key = dropped.find((each) => mayUseKey(secret, read, each));
    if (key === undefined) continue;
    // Names inside a nested object can be data, so only the top-level name is shown.
    return read.property === undefined || key.join('.').startsWith(`${read.property}.`)
      ? { code: 'key-maybe-in-use', reader, key: key[0] ?? '' }
      : { code: 'key-in-use', reader, key: read.property };
  }
  return unpinned.length > 0 && mayHoldVersion(facts, secret, { reads: unpinned, version })
    ? { code: 'not-synced', reader }
    : undefined;
}

/**
 * Returns the ways in which an ExternalSecret reads this path. If no entry in `reads` matches, it is assumed to read
 * every key, because a `find` over the whole mount has no entry there.
 */
function readsOfPath({ reads }: SyncedSecret, path: VaultPath): readonly SecretRead[] {
  const matching = reads.filter(
    (read) => read.path === path || (read.how === 'find' && path.startsWith(`${read.path}/`)),
  );
  return matching.length > 0 ? matching : [{ path, how: 'find' }];
}

function mayUseKey({ template }: SyncedSecret, { how, property }: SecretRead, key: KeyPath): boolean {
  if (property !== undefined) return keysOverlap(property, key.join('.'));
  if (how !== 'extract' || template?.settled !== true) return true;
  // External Secrets converts unusual characters, so the template may use such a key under another name.
  return key.some((name) => template.takes.includes(name) || !KeyName.safeParse(name).success);
}

/** Whether the ExternalSecret's Secret may still contain values that exist only in this version. */
function mayHoldVersion(
  { verified, overriding = [], consumers, rotated, written, metadata }: RetentionFacts,
  secret: SyncedSecret,
  { reads, version }: { readonly reads: readonly SecretRead[]; readonly version: number },
): boolean {
  const isSame = (each: ObjectName): boolean => formatObjectName(each) === formatObjectName(secret);
  if (verified.some(isSame)) return false;
  const readsRotatedKey = reads.some(
    ({ property }) => property === undefined || rotated.some((key) => keysOverlap(property, key)),
  );
  // Threat: the override is newer than the Secret or a pod, which still has the leaked value.
  const by = overriding.find(isSame)?.by;
  const isOverridden =
    by !== undefined &&
    hasSyncedSince(secret, by) &&
    !consumers.some((each) => isSame(each.reader) && mayPredate(each, by));
  if (readsRotatedKey && !isOverridden) return true;
  if (version === written - 1) return false;
  const next = metadata.versions.find((each) => each.version === version + 1);
  return next === undefined || !hasSyncedSince(secret, next);
}

/**
 * Whether the ExternalSecret has synced since this version was written. `refreshTime` is its last successful sync, in
 * whole seconds.
 */
function hasSyncedSince({ refreshTime, updateBlocker }: SyncedSecret, version: SecretVersion): boolean {
  return (
    updateBlocker === undefined && Date.parse(refreshTime ?? '') >= Date.parse(writtenTime(version) ?? '')
  );
}
