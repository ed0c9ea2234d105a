/** Compares the versions that the bot has seen with those that Vault has now. It does no I/O. */

import type { SecretMetadata } from '../../core/ports/vault.ts';
import { maxSeenVersions, type SeenVersion } from './record.ts';

export type MountedPath = Pick<SeenVersion, 'mount' | 'path'>;

export interface PathReading extends MountedPath {
  /** Undefined if the path doesn't exist. */
  readonly metadata: Pick<SecretMetadata, 'currentVersion' | 'createdTime' | 'versions'> | undefined;
}

export function fullPath({ mount, path }: MountedPath): string {
  return `${mount}/${path}`;
}

/** `deleted` includes a path that was written again afterwards. */
export function fateOf(
  seen: SeenVersion,
  readings: readonly PathReading[],
): 'kept' | 'deleted' | 'rolled-back' | 'unread' {
  const reading = readings.find((each) => fullPath(each) === fullPath(seen));
  if (reading === undefined) return 'unread';
  const { metadata } = reading;
  if (metadata === undefined || metadata.currentVersion === 0) return 'deleted';
  const same = metadata.versions.find(({ version }) => version === seen.version);
  // A write after a restore uses the lost version's number again.
  if (same === undefined ? metadata.currentVersion > seen.version : Date.parse(same.createdTime) === seen.at)
    return 'kept';
  return Date.parse(metadata.createdTime ?? '') > seen.at ? 'deleted' : 'rolled-back';
}

/** People delete single paths, and those that nothing reads. */
export function findLostVersion(
  seen: readonly SeenVersion[],
  readings: readonly PathReading[],
  isInUse: (path: MountedPath) => boolean,
): SeenVersion | undefined {
  const deleted = seen.filter((each) => fateOf(each, readings) === 'deleted' && isInUse(each));
  return (
    seen.find((each) => fateOf(each, readings) === 'rolled-back') ??
    (deleted.length > 1 ? deleted[0] : undefined)
  );
}

export function newestVersions(
  others: readonly SeenVersion[],
  readings: readonly PathReading[],
): SeenVersion[] {
  const current = readings.flatMap(({ mount, path, metadata }) => {
    const version = metadata?.currentVersion ?? 0;
    const at = Date.parse(metadata?.versions.find((each) => each.version === version)?.createdTime ?? '');
    return Number.isNaN(at) ? [] : { mount, path, version, at };
  });
  return [...others, ...current]
    .toSorted((a, b) => b.at - a.at || fullPath(a).localeCompare(fullPath(b)))
    .slice(0, maxSeenVersions);
}
