/** Records in a path's metadata who wrote a version, and that it was verified. */

import { isInterruption } from '../../core/async/interruption.ts';
import { retryWhileUnavailable } from '../../core/async/retry.ts';
import { withSharedReads } from '../../core/async/shared-reads.ts';
import type { KeyName } from '../../core/names/names.ts';
import type { MetadataChange, MetadataPatch, SecretMetadata } from '../../core/ports/vault.ts';
import type { StepContext } from '../../engine/operation.ts';
import type { VersionChange } from '../../keys/metadata/changes.ts';
import { parsedValuesPatch } from '../../keys/metadata/parsed-values.ts';
import { pausedByRestorePatch } from '../../keys/metadata/restores.ts';
import { seenSecretsPatch } from '../../keys/metadata/seen-secrets.ts';
import { findPendingKeys, findUnverifiedWrites } from '../../keys/metadata/unverified-writes.ts';
import { updateHistory } from '../../keys/metadata/update.ts';
import { readVersionRecords } from '../../keys/metadata/versions.ts';
import { keyStatesOf, setupOf } from '../../keys/state/read.ts';
import { confirmation, usage } from '../../keys/state/record.ts';
import { deliveryInventory, isVerifiedEverywhere } from '../delivery/inventory.ts';
import { inspectionContextOf } from '../delivery/plan/context.ts';
import { checkLeaks } from '../leaks/check.ts';
import { isSuccess, verdictOf } from '../verdict/verdict.ts';
import { predictUndo } from './default-undo.ts';
import { findDeliveredKeys, wasDeliveredToo } from './delivered-keys.ts';
import {
  describeRecordError,
  type LeakDecision,
  recordAuthor,
  recordVerifiedVersion,
} from './record-version.ts';
import type { VersionState } from './state.ts';
import { trackValues } from './track-values.ts';
import { findUnusedKeys } from './unused-keys.ts';

/** Records the version's author, and what it does to each value. Safe to repeat. */
export async function recordVersion(
  context: StepContext<VersionState>,
  action: VersionChange['action'],
  moreMetadata: (metadata: SecretMetadata) => MetadataPatch = () => ({}),
  entered: readonly KeyName[] | undefined = action === 'set' ? context.state.created : undefined,
): Promise<void> {
  const { path, write, properties: keys, databaseUsers, restores, before, consumers, reason } = context.state;
  const { loginChecks = [], others = [] } = context.state;
  const parsed = others.flatMap((each) => (each.reason?.code === 'parsed-by-helm' ? each.reason.key : []));
  const names = keys.map(({ name }) => name);
  const unrecorded = await recordAuthor(context, {
    path,
    write,
    keys: names,
    entered,
    // An undo by hand runs as a `set`.
    action: action === 'set' && restores !== undefined ? 'undo' : action,
    reason,
    restores,
    isConfirmed: isConfirmedByPerson(context.state),
    skipsRestart: context.state.skipsRestart,
    replaces: {
      version: before,
      consumers,
      // A version that a server refused wasn't healthy, whatever its pods did.
      mayBeUnhealthy: (metadata) =>
        loginChecks.some((each) => each.before === 'refused') ||
        keyStatesOf(setupOf(context, path), { ...metadata, currentVersion: before }).some(
          ({ isRefused, isUnconfirmed }) => isRefused || isUnconfirmed,
        ),
    },
    moreMetadata: (metadata) => ({
      ...(write.version === undefined ? {} : seenSecretsPatch(metadata, write.version, databaseUsers)),
      ...(write.version !== undefined &&
        parsedValuesPatch(metadata, write.version, { written: names, parsed })),
      ...trackValues(context, metadata, action === 'rotate'),
      ...(restores !== undefined && pausedByRestorePatch(metadata, restores, names)),
      ...moreMetadata(metadata),
    }),
    observe(metadata) {
      if (before > 0) context.update(predictUndo(context, context.state, metadata, context.clock.now()));
    },
  });
  context.update(unrecorded === undefined ? { recorded: true } : { unrecorded });
}

/** It only matters for a leak, and the list of changes has little room. */
function isConfirmedByPerson({ command, keepsLeak, replacesLeak }: VersionState): boolean {
  return command !== undefined && replacesLeak === true && keepsLeak !== true;
}

const timeoutMs = 20_000;

/**
 * Records what a write has delivered, once it has checked the path's leaks. Safe to repeat. The version itself only counts
 * as verified once every key has reached all its holders, also those of earlier writes, because `status` and `sync`
 * take it to mean that.
 */
export async function recordDelivery(context: StepContext<VersionState>): Promise<void> {
  const progress = context.state;
  const { path, write, properties, replacesLeak: isLeak } = progress;
  if (write.version === undefined) return;
  const isUnread = verdictOf(deliveryInventory(progress)).outcome === 'unread';
  const isDelivered = isUnread || isVerifiedEverywhere(progress);
  if (!isDelivered && !needsPartialRecord(progress)) return;
  const { version } = write;
  const keys = properties.map(({ name }) => name);
  const leaks = await checkLeaks(context, { path, version, keys, isLeak });
  if (isUnread && !isOnlyUnreadWrite(progress, leaks)) return recordUnread(context, version);
  const isComplete = isDelivered && isSuccess(deliveryInventory(context.state));
  if (isComplete || keys.length > 1) await recordKeys(context, { progress, version, leaks, isComplete });
}

/** Some of several keys may have reached all their holders, and a leak may have left a step for a person. */
function needsPartialRecord({ properties, replacesLeak }: VersionState): boolean {
  return properties.length > 1 || replacesLeak === true;
}

/** A write that nothing reads verifies its version, unless others may await an earlier write. */
function isOnlyUnreadWrite(
  { before, lastProvenVersion }: VersionState,
  leaks: LeakDecision | undefined,
): boolean {
  return (before === 1 || before === lastProvenVersion) && (leaks?.leaked.length ?? 0) === 0;
}

interface Delivered {
  /** The state from before the leaks were checked. What that check adds only holds back its own key. */
  readonly progress: VersionState;
  readonly version: number;
  readonly leaks: LeakDecision | undefined;
  /** Whether all the written keys have reached their holders. */
  readonly isComplete: boolean;
}

async function recordKeys(context: StepContext<VersionState>, delivered: Delivered): Promise<void> {
  const { path, lastProvenVersion } = context.state;
  const { version, leaks } = delivered;
  let unrecorded: string | undefined;
  try {
    const call = context.within(timeoutMs);
    const { keys, earlier = [] } = await retryWhileUnavailable(context.clock, call, () =>
      withSharedReads({ ...context, call }, (sharing) => findKeysToRecord(sharing, delivered)),
    );
    if (keys?.length === 0) return;
    const used = await findUsage(context, version, { keys, earlier });
    unrecorded = await recordVerifiedVersion(context, path, version, {
      before: lastProvenVersion,
      keys,
      leaks,
      usage: used,
      more: confirmations(context, version, keys),
    });
  } catch (error) {
    if (isInterruption(error, context.call)) throw error;
    unrecorded = describeRecordError(error);
    // Nothing has checked what uses the values, and a deletion mustn't take that for proof.
    context.update({ unusedKeys: context.state.properties.map(({ name }) => name) });
  }
  if (unrecorded !== undefined && context.state.unrecorded === undefined) context.update({ unrecorded });
}

/** Records that nothing reads the written keys. */
async function recordUnread(context: StepContext<VersionState>, version: number): Promise<void> {
  const { path, properties } = context.state;
  const keys = properties.map(({ name }) => name);
  const access = { vault: context.vault, call: context.within(timeoutMs) };
  await updateHistory(access, path, usage(version, keys, keys)).catch((error: unknown) => {
    if (isInterruption(error, context.call)) throw error;
    context.update({ unrecorded: describeRecordError(error) });
  });
}

/** Returns no change if every key is in use, which saves a read. */
async function findUsage(
  context: StepContext<VersionState>,
  version: number,
  { keys: recorded, earlier = [] }: KeysToRecord,
): Promise<MetadataChange | undefined> {
  const { state } = context;
  const own = state.properties.map(({ name }) => name);
  const keys = recorded ?? [...own, ...earlier];
  const isWholePlan = recorded === undefined && earlier.length === 0;
  const planning = inspectionContextOf(context, state);
  const unused = await withSharedReads(planning, (sharing) =>
    findUnusedKeys(sharing, state, { path: state.path, keys, isWholePlan }),
  );
  if (unused.length === 0) return undefined;
  context.update({ unusedKeys: unused.filter((key) => own.includes(key)) });
  return usage(version, keys, unused);
}

/** Returns no change if there is nothing to confirm, which saves a read. */
function confirmations(
  context: StepContext<VersionState>,
  version: number,
  verified: readonly KeyName[] | undefined,
): readonly MetadataChange[] {
  const { path, confirms = [] } = context.state;
  const keys = confirms.filter((key) => verified?.includes(key) ?? true);
  return keys.length === 0 ? [] : [confirmation(context, path, version, keys)];
}

interface KeysToRecord {
  /** Absent if the whole version is verified. */
  readonly keys?: readonly KeyName[] | undefined;
  /** The keys of earlier writes that the whole version includes. */
  readonly earlier?: readonly KeyName[];
}

async function findKeysToRecord(
  context: StepContext<VersionState>,
  { progress: state, leaks, isComplete }: Delivered,
): Promise<KeysToRecord> {
  const { path, before, properties } = state;
  const planning = inspectionContextOf(context, state);
  const keys = properties.map(({ name }) => name);
  const { leaked = [], open = [] } = leaks ?? {};
  if (!isComplete) {
    const delivered = await findDeliveredKeys(planning, state, { path, keys });
    return { keys: delivered.filter((key) => !open.includes(key)) };
  }
  // Someone else's write may have replaced a leaked value, which nothing has taken out of the pods yet.
  const hasOtherLeak = leaked.some((key) => !keys.includes(key));
  if (!hasOtherLeak && hasOnlyOwnWrite(state)) return {};
  const metadata = await context.vault.metadata(path, context.call);
  const isOwn = readVersionRecords(metadata).some(({ version }) => version === before);
  // If the metadata doesn't show the keys of the bot's earlier write, it may have changed any of them.
  const isUnknown = isOwn && findUnverifiedWrites(metadata) === undefined;
  const pending = [...new Set([...findPendingKeys(metadata), ...leaked])].filter(
    (key) => !keys.includes(key),
  );
  const earlier = isUnknown ? [undefined, ...pending] : pending;
  const isDelivered = await Promise.all(
    earlier.map(
      async (key) =>
        !open.some((each) => each === key) &&
        (await wasDeliveredToo(planning, state, { path, metadata }, key)),
    ),
  );
  if (isDelivered.every(Boolean)) return { earlier: pending };
  return { keys: [...keys, ...earlier.flatMap((key, index) => (isDelivered[index] ? (key ?? []) : []))] };
}

function hasOnlyOwnWrite({ before, lastProvenVersion, hasNoEarlierWrite }: VersionState): boolean {
  return before === 0 || before === lastProvenVersion || hasNoEarlierWrite === true;
}
