/** Finds the version that last worked, after a write outside the bot has broken a sync or an app. */

import { z } from 'zod';
import { VaultPath } from '../../core/names/names.ts';
import type { SyncedSecret } from '../../core/ports/secret-sync.ts';
import { readChanges, readFailedOutsideWrite } from '../metadata/changes.ts';
import type { Dated } from '../metadata/dates.ts';
import { findVersionAt } from '../metadata/restores.ts';
import { hasOutsideWrites } from '../metadata/values/records.ts';
import { pathStateOf } from './path.ts';
import { findHazards } from './restore.ts';

/** It only changes advice. */
export const WayBack = z.strictObject({
  path: VaultPath,
  /** Whether the write made the sync fail, or the app. */
  broke: z.enum(['sync', 'app']),
  /** Absent if nothing shows which version last worked. */
  version: z.int().optional(),
  /** Why nobody should, or can, go back to it. `dead` means that a value was revoked or has expired. */
  obstacle: z.enum(['leaked', 'dead', 'unreadable']).optional(),
});

export type WayBack = z.infer<typeof WayBack>;

export interface PathVersions {
  readonly path: VaultPath;
  readonly metadata: Dated;
}

/**
 * For an ExternalSecret that may fail because of a value in Vault. External Secrets only moves `refreshTime` when a sync
 * succeeds. Undefined unless someone else has written to exactly one of the paths since then.
 */
export function wayBackOfSync(
  { refreshTime = '', secretHolds }: SyncedSecret,
  paths: readonly PathVersions[],
  now: number,
): WayBack | undefined {
  const syncedAt = Date.parse(refreshTime);
  if (secretHolds !== undefined || Number.isNaN(syncedAt)) return undefined;
  const [changed, another] = paths.filter(({ metadata }) => {
    const synced = findVersionAt(metadata, syncedAt) ?? 0;
    return (
      isLive(metadata, metadata.currentVersion) && hasOutsideWrites(metadata, synced, metadata.currentVersion)
    );
  });
  if (changed === undefined || another !== undefined) return undefined;
  return wayBackTo(changed, 'sync', findVersionAt(changed.metadata, syncedAt), now);
}

/** `lastWithKeys` is the newest version that has the keys which the app now lacks. A later one can't have worked. */
export function wayBackOfApp(
  used: PathVersions,
  now: number,
  lastWithKeys = Number.POSITIVE_INFINITY,
): WayBack {
  const healthy = pathStateOf(used.metadata).lastHealthy();
  return wayBackTo(used, 'app', healthy !== undefined && healthy <= lastWithKeys ? healthy : undefined, now);
}

/** Whether an app failed with someone else's version, and with each that the bot has written on top of it. */
export function isBrokenFromOutside(metadata: Dated): boolean {
  const { currentVersion } = metadata;
  const failed = readFailedOutsideWrite(metadata);
  if (failed === undefined || failed === currentVersion) return failed !== undefined;
  const state = pathStateOf(metadata);
  const change = readChanges(metadata).get(currentVersion);
  return (
    failed > Math.max(state.delivered ?? 0, state.lastHealthy() ?? 0) &&
    !hasOutsideWrites(metadata, failed, currentVersion) &&
    change?.outcome === 'failing' &&
    change.restores === undefined
  );
}

export function wayBackTo(
  { path, metadata }: PathVersions,
  broke: WayBack['broke'],
  version: number | undefined,
  now: number,
): WayBack {
  if (version === undefined) return { path, broke };
  const obstacle = obstacleTo(metadata, version, now);
  return { path, broke, version, ...(obstacle && { obstacle }) };
}

function obstacleTo(metadata: Dated, version: number, now: number): WayBack['obstacle'] {
  const { isLeaked, dead } = findHazards(metadata, version, now);
  if (isLeaked || pathStateOf(metadata).hasLeaked(version)) return 'leaked';
  if (dead.length > 0) return 'dead';
  return isLive(metadata, version) ? undefined : 'unreadable';
}

function isLive({ versions }: Dated, version: number): boolean {
  return versions.some((each) => each.version === version && each.state === 'live');
}
