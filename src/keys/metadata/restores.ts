/** Reads and writes the custom_metadata that says which version to roll back to, and what a rollback changes. */

import { KeyName } from '../../core/names/names.ts';
import { type MetadataPatch, type SecretMetadata, writtenTime } from '../../core/ports/vault.ts';
import type { EarlierHealth } from '../../core/reasons/pods.ts';
import { readChanges } from './changes.ts';
import { createdTimeOf, type Dated, readRotationTimes, restoredDatesPatch } from './dates.ts';
import { leakedCopyPatch } from './leaked-versions.ts';
import type { StoredEntries } from './lists.ts';
import { pausedSchedulePatch } from './rotation-policy.ts';
import { readPreviousVerifiedVersion, readVerifiedVersion, readVersionRecords } from './versions.ts';

/** The last version that the bot replaced while its workloads were healthy, such as `v7`. */
const healthyKey = 'chatelaine-healthy';

/** The last rollback: `v9|v7` means that v9 was requested as a copy of v7. */
const restoredKey = 'chatelaine-restored';

interface PodBaseline {
  /** Absent if the workload had no pods. */
  readonly health?: EarlierHealth | undefined;
  readonly lastStartAt: number;
}

/** A workload's pods before its Secret changed. */
export interface PodsBefore {
  readonly before?: PodBaseline | undefined;
}

/** Returns the newest earlier version on which the workloads are known to have worked. */
export function findLastHealthyVersion({ custom, currentVersion }: Dated): number | undefined {
  const healthy = Number(/^v(\d{1,9})$/.exec(custom[healthyKey] ?? '')?.[1]);
  const known = [readVerifiedVersion({ custom }), readPreviousVerifiedVersion({ custom }), healthy];
  const earlier = known.flatMap((each) => (each !== undefined && each < currentVersion ? each : []));
  return earlier.length === 0 ? undefined : Math.max(...earlier);
}

/** Records `version` as healthy if every workload was working just before it was replaced. Safe to repeat. */
export function healthyVersionPatch(
  metadata: SecretMetadata,
  version: number,
  consumers: readonly PodsBefore[],
): MetadataPatch {
  const running = consumers.flatMap(({ before }) => (before?.health === undefined ? [] : before));
  if (createdTimeOf(metadata, version) === undefined || running.length === 0) return {};
  if (!running.every(wasHealthy)) return {};
  // Pods that are older than the version haven't tested it, so a version that is known to work is the better choice.
  const isUntested = !running.every((before) => mayHaveRunOn(metadata, version, before));
  return isUntested && findLastHealthyVersion(metadata) !== undefined ? {} : lastHealthyPatch(version);
}

export function wasHealthy(before: PodBaseline | undefined): boolean {
  return before?.health === 'healthy' || before?.health === 'restarted';
}

/** Without a version, it removes the record. */
export function lastHealthyPatch(version: number | undefined): MetadataPatch {
  return { [healthyKey]: version === undefined ? null : `v${version}` };
}

/** The newest version at a time that Kubernetes has reported. Undefined if Vault no longer lists it. */
export function findVersionAt(metadata: Dated, time: number): number | undefined {
  return metadata.versions.findLast(({ version }) => mayHaveRunOn(metadata, version, { lastStartAt: time }))
    ?.version;
}

/** Whether a container started after the version was written. Kubernetes reports whole seconds. */
export function mayHaveRunOn(metadata: Dated, version: number, { lastStartAt }: PodBaseline): boolean {
  const written = metadata.versions.find((each) => each.version === version);
  return lastStartAt + 1_000 > Date.parse(writtenTime(written) ?? '');
}

/** The newest version that every running workload may have started with. Undefined if nothing is running. */
export function findVersionInPods(metadata: Dated, consumers: readonly PodsBefore[]): number | undefined {
  const running = consumers.flatMap(({ before }) => (before?.health === undefined ? [] : before));
  if (running.length === 0) return undefined;
  return metadata.versions.findLast(({ version }) =>
    running.every((each) => mayHaveRunOn(metadata, version, each)),
  )?.version;
}

export interface LastRestore {
  readonly version: number;
  readonly restores: number;
}

export function readLastRestore({ custom }: StoredEntries): LastRestore | undefined {
  const match = /^v(\d{1,9})\|v(\d{1,9})$/.exec(custom[restoredKey] ?? '');
  return match === null ? undefined : { version: Number(match[1]), restores: Number(match[2]) };
}

/** Records a rollback of `keys`. Their values get their old dates, and count as leaked if the old version does. Safe to repeat. */
export function restorePatch(
  metadata: SecretMetadata,
  { version, restores, keys }: LastRestore & { readonly keys: readonly KeyName[] },
): MetadataPatch {
  return {
    [restoredKey]: `v${version}|v${restores}`,
    ...restoredDatesPatch(metadata, keys, { version, restores }),
    ...leakedCopyPatch(metadata, version, restores),
  };
}

/** Pauses the schedules of the keys that a rollback reverts, or they would be rotated again the next night. */
export function pausedByRestorePatch(
  metadata: SecretMetadata,
  restores: number,
  keys: readonly KeyName[],
): MetadataPatch {
  return pausedSchedulePatch(metadata, findRotatedAfter(metadata, restores, keys));
}

/** Returns the keys that the bot has written since `version`. `keys` limits them to those and their nested keys. */
export function findRotatedAfter(
  { custom }: StoredEntries,
  version: number,
  keys?: readonly KeyName[],
): readonly KeyName[] {
  // The bot records a version and the keys that it changed with the same timestamp.
  const times = readVersionRecords({ custom }).flatMap((each) =>
    each.version > version ? Date.parse(each.at) : [],
  );
  const isAmongKeys = (name: string): name is KeyName =>
    keys?.some((key) => name === key || name.startsWith(`${key}.`)) ?? KeyName.safeParse(name).success;
  return [...readRotationTimes({ custom })].flatMap(([name, at]) =>
    times.includes(at) && isAmongKeys(name) ? name : [],
  );
}

/** Whether `findRotatedAfter` lists every change since `version`. It misses rollbacks, and writes by anyone else. */
export function areChangesOnRecord(
  { custom, currentVersion }: Pick<SecretMetadata, 'custom' | 'currentVersion'>,
  version: number,
): boolean {
  const own = readVersionRecords({ custom }).filter((each) => each.version > version && each.actor !== '?');
  return own.length === currentVersion - version && (readLastRestore({ custom })?.version ?? 0) <= version;
}

/** Returns the keys that were written after `older`, up to and including `newer`. Returns undefined if any may have been. */
export function findKeysChangedBetween(
  metadata: Pick<SecretMetadata, 'custom' | 'currentVersion'>,
  older: number,
  newer: number,
): readonly KeyName[] | undefined {
  if (!areChangesOnRecord(metadata, older)) return undefined;
  const known = [...readChanges(metadata)].flatMap(([version, change]) =>
    version > older && version <= newer && change.keys.length === change.keyCount ? change : [],
  );
  return known.length === newer - older ? [...new Set(known.flatMap(({ keys }) => keys))] : undefined;
}
