/**
 * After a failed delivery, finds out whether a write outside the bot is the cause. It records what the earlier pods
 * showed, because they may be gone by the time someone asks `status` or `undo`.
 */

import type { Call } from '../../core/async/call.ts';
import { fallBackTo } from '../../core/async/interruption.ts';
import type { VaultPath } from '../../core/names/names.ts';
import type { MetadataChange } from '../../core/ports/vault.ts';
import type { WatchContext } from '../../engine/operation.ts';
import { failedOutsideWritePatch } from '../../keys/metadata/changes.ts';
import {
  findVersionAt,
  findVersionInPods,
  lastHealthyPatch,
  wasHealthy,
} from '../../keys/metadata/restores.ts';
import { hasOutsideWrites } from '../../keys/metadata/values/records.ts';
import { retractedVersionPatch } from '../../keys/metadata/versions.ts';
import { isFailingSecret } from '../../keys/selection/missing.ts';
import { type FormerKey, readFormerKeys } from '../../keys/selection/removed.ts';
import { pathStateOf } from '../../keys/state/path.ts';
import {
  isBrokenFromOutside,
  type PathVersions,
  type WayBack,
  wayBackOfApp,
  wayBackTo,
} from '../../keys/state/way-back.ts';
import { isValueSuspect } from '../delivery/blame.ts';
import { type DeliveryState, isFailingConsumer } from '../delivery/state.ts';
import { findSyncFailure } from '../delivery/sync-failure.ts';
import { lackedKeys } from '../references/stuck.ts';
import { updateOrWarn } from '../write/record-version.ts';
import { findLastWithKeys, readWayBackOfSync } from './read.ts';

type Context = WatchContext<DeliveryState>;

interface Delivered {
  readonly path: VaultPath;
  readonly version?: number | undefined;
  /** Set if this operation wrote it, which the metadata may not show. */
  readonly isOwn?: true;
  /** When its Secrets had last synced, before this delivery. No earlier pod had a later version. */
  readonly syncedAt?: number | undefined;
}

const lookupMs = 10_000;

/** `hasFailingApp` is set if a workload fails that wasn't restarted. The result doesn't depend on Vault's answer. */
export async function recordWayBack(
  context: Context,
  versions: readonly Delivered[],
  hasFailingApp = false,
): Promise<WayBack | undefined> {
  const call = context.within(lookupMs);
  const find = async (): Promise<WayBack | undefined> => {
    const ofSync = await findForSync(context, call);
    if (ofSync !== undefined || !(hasFailingApp || context.state.consumers.some(isFailingConsumer)))
      return ofSync;
    const found: (WayBack | undefined)[] = [];
    for (const each of versions) found.push(await findForApp(context, each, call));
    return found.find((each) => each !== undefined);
  };
  return find().catch(fallBackTo(undefined, context.call));
}

async function findForSync(context: Context, call: Call): Promise<WayBack | undefined> {
  const { state, secretSync, vault, clock } = context;
  for (const failed of state.readers.filter((each) => ['failed', 'late'].includes(each.state))) {
    const reader = secretSync.externalSecret(failed);
    if (reader === undefined || !isFailingSecret(reader)) continue;
    const failure = await findSyncFailure(reader, secretSync, call);
    const how = { hasReadyStore: failure?.hasReadyStore === true, now: clock.now() };
    const found = await readWayBackOfSync({ vault, call }, reader, how);
    if (found === undefined) continue;
    // A write of the bot may have taken a version for healthy that never reached a pod.
    await update(context, found.path, (metadata) =>
      (pathStateOf(metadata).lastHealthy() ?? 0) > (found.version ?? Number.POSITIVE_INFINITY)
        ? lastHealthyPatch(found.version)
        : {},
    );
    return found;
  }
  return undefined;
}

async function findForApp(context: Context, delivered: Delivered, call: Call): Promise<WayBack | undefined> {
  const { state, vault, clock, secretSync } = context;
  const { path, version } = delivered;
  const metadata = await vault.metadata(path, call);
  if (metadata.currentVersion !== version) return undefined;
  const used = { path, metadata };
  const former = await readFormerKeys({ vault, call }, used);
  const lastWithKeys = findLastWithKeys(secretSync.readersOf(path), former, keysLackedIn(state));
  const inPods = findTestedVersion(state, { ...delivered, metadata }, former);
  const hasBroken =
    !delivered.isOwn &&
    hasOutsideWrites(metadata, version - 1, version) &&
    inPods !== version &&
    isValueSuspect({ consumers: state.consumers.filter(({ before }) => wasHealthy(before)) });
  if (lastWithKeys === undefined && !hasBroken)
    return isBrokenFromOutside(metadata) ? wayBackOfApp(used, clock.now()) : undefined;
  const known = [
    wayBackOfApp(used, clock.now(), lastWithKeys).version,
    inPods === version ? undefined : inPods,
  ];
  const last = known.filter((each) => each !== undefined).toSorted((a, b) => b - a)[0];
  // A missing key has its own to-do item.
  const blame: readonly MetadataChange[] =
    lastWithKeys === undefined
      ? [(each) => retractedVersionPatch(each, version), (each) => failedOutsideWritePatch(each, version)]
      : [];
  await update(context, path, lastHealthyPatch(last), ...blame);
  return wayBackTo(used, 'app', last, clock.now());
}

function keysLackedIn({ consumers, others = [] }: DeliveryState): readonly string[] {
  return [
    ...consumers.flatMap(({ reason }) => (reason?.code === 'pod-failing' && reason.problem.lacks?.key) || []),
    ...others.flatMap(({ reason }) => lackedKeys(reason)),
  ];
}

/** The version with which the failing workloads were healthy before the delivery, if their pods' ages show that. */
function findTestedVersion(
  { consumers }: DeliveryState,
  { metadata, syncedAt }: Delivered & PathVersions,
  former: readonly FormerKey[],
): number | undefined {
  const failing = consumers.filter(isFailingConsumer);
  if (!failing.every(({ before }) => wasHealthy(before))) return undefined;
  const started = findVersionInPods(metadata, failing);
  const synced = syncedAt === undefined ? started : findVersionAt(metadata, syncedAt);
  if (started === undefined || synced === undefined) return undefined;
  const tested = Math.min(started, synced);
  // A pod may have started after the write that removed a key, but before the sync that passed that on.
  return former.some(({ version = tested }) => version < tested) ? undefined : tested;
}

async function update(
  context: Context,
  path: VaultPath,
  ...changes: readonly MetadataChange[]
): Promise<void> {
  await updateOrWarn(context, path, 'last working version not recorded', ...changes);
}
