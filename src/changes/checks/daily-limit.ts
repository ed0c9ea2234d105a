/**
 * Limits the writes to a path in 24 hours to `rotationsPerDay`, or half of `max_versions`.
 *
 * Threat: KV v2 keeps `max_versions` versions (10 by default) and drops the oldest. Anyone who can write could
 * therefore destroy the last good value by writing often, without permission to delete.
 */

import type { ShellCommand } from '../../core/cards/shell-command.ts';
import { exemptPermit } from '../../core/permit.ts';
import { dayMs } from '../../core/time.ts';
import type { Catalog } from '../../keys/catalog/catalog.ts';
import { readChanges } from '../../keys/metadata/changes.ts';
import { maxVersionRecords, readWriteTimes } from '../../keys/metadata/versions.ts';
import type { Refusal } from '../../keys/refusals/refusal.ts';
import { chooseKey } from '../../keys/selection/nested.ts';
import { findDroppedWorkingVersion, type KeyState } from '../../keys/state/assess.ts';
import { pathStateOf } from '../../keys/state/path.ts';
import { commandFromFacts } from '../entry/command.ts';
import type { KvWrite, PathMetadata } from './change.ts';

interface LimitedWrite
  extends Pick<KvWrite, 'path' | 'keys' | 'metadata' | 'isLeak'>,
    Partial<Pick<KvWrite, 'tree'>> {
  readonly target: string;
  readonly vault: Catalog['vault'];
  /** The states of all the path's keys. */
  readonly states: readonly KeyState[];
}

interface RecentWrite {
  readonly version: number;
  readonly ageMs: number;
}

/** Lists the bot's writes of the last 24 hours, newest first. */
export function recentWrites(metadata: PathMetadata, now: number): readonly RecentWrite[] {
  return (
    readWriteTimes(metadata)
      .map(({ at, version }) => ({ version, ageMs: now - Date.parse(at) }))
      // Also include writes dated up to a day in the future. A clock was ahead when they were recorded, so they may be
      // recent.
      .filter(({ ageMs }) => Math.abs(ageMs) < dayMs)
  );
}

export function checkDailyLimit(
  write: LimitedWrite,
  rotationsPerDay: number,
  now: number,
): Refusal | undefined {
  const { target, keys, metadata, states } = write;
  const { maxVersions, maxVersionsIs } = metadata;
  const limit = Math.max(1, Math.min(rotationsPerDay, Math.floor(maxVersions / 2)));
  const isLeak =
    write.isLeak === true || states.some(({ key, leaks }) => keys.includes(key) && leaks.length > 0);
  const isAllowed = (writes: readonly RecentWrite[]): boolean =>
    writes.length < limit || (isLeak && hasWriteForLeak(write, writes, limit));
  const recent = recentWrites(metadata, now);
  if (isAllowed(recent)) return undefined;
  const { ageMs = 0 } =
    recent
      .toSorted((a, b) => b.ageMs - a.ageMs)
      .find((oldest) => isAllowed(recent.filter((each) => each.ageMs < oldest.ageMs))) ?? {};
  return {
    code: 'too-often',
    target,
    writes: recent.length,
    limit,
    endsAt: now - ageMs + dayMs,
    command: commandFor(write),
    verifiedVersion: pathStateOf(metadata).delivered,
    maxVersions,
    maxVersionsIs,
  };
}

/** Without the tree, a name with a dot may or may not be that of a nested key. */
function commandFor({ vault, path, keys, tree, metadata }: LimitedWrite): ShellCommand | undefined {
  if (vault === undefined || (tree === undefined && keys.some((key) => key.includes('.')))) return undefined;
  const chosen = keys.map((key) => chooseKey(tree ?? new Map(), key));
  return commandFromFacts(
    { writes: [{ path, after: metadata.currentVersion, keys: chosen }] },
    { vault, clusterId: vault.knownClusterId(), metadata: new Map([[path, metadata]]) },
    exemptPermit('over-limit'),
  );
}

/** A leak gets one write beyond the limit. An undo is never refused, so it doesn't use that one up. */
function hasWriteForLeak(
  { metadata, states }: LimitedWrite,
  recent: readonly RecentWrite[],
  limit: number,
): boolean {
  const changes = readChanges(metadata);
  // With more writes than records, the extra one would go unseen.
  const isUsed =
    recent.length >= maxVersionRecords ||
    recent.slice(0, -limit).some(({ version }) => changes.get(version)?.restores === undefined);
  // A verified version may have an untested value, so the one from before these writes has to stay too.
  const needed = [pathStateOf(metadata).delivered, Math.min(...recent.map(({ version }) => version)) - 1];
  const dropsNeeded = metadata.versions.some(
    ({ version, state }) =>
      state === 'live' &&
      needed.includes(version) &&
      version <= metadata.currentVersion + 1 - metadata.maxVersions,
  );
  return !isUsed && !dropsNeeded && findDroppedWorkingVersion(states, metadata) === undefined;
}
