/** Records in a path's metadata who wrote a version, and that it was verified. */

import { isInterruption } from '../../core/async/interruption.ts';
import { retryWhileUnavailable } from '../../core/async/retry.ts';
import type { KeyName } from '../../core/names/names.ts';
import type { MetadataChange, MetadataPatch } from '../../core/ports/vault.ts';
import type { Context, StepContext } from '../../engine/operation.ts';
import type { VersionChange } from '../../keys/metadata/changes.ts';
import type { StoredEntries } from '../../keys/metadata/lists.ts';
import { parsedValuesPatch } from '../../keys/metadata/parsed-values.ts';
import { pausedByRestorePatch } from '../../keys/metadata/restores.ts';
import { seenSecretsPatch } from '../../keys/metadata/seen-secrets.ts';
import { findPendingKeys, findUnverifiedWrites } from '../../keys/metadata/unverified-writes.ts';
import { updateHistory } from '../../keys/metadata/update.ts';
import { readVersionRecords } from '../../keys/metadata/versions.ts';
import { keyStatesOf, setupOf } from '../../keys/state/read.ts';
import { confirmation, usage } from '../../keys/state/record.ts';
import { inspectionContextOf } from '../delivery/plan/context.ts';
import { predictUndo } from './default-undo.ts';
import { findDeliveredKeys, wasDeliveredToo } from './delivered-keys.ts';
import { describeRecordError, recordAuthor, recordVerifiedVersion } from './record-version.ts';
import type { VersionState } from './state.ts';
import { trackValues } from './track-values.ts';
import { findUnusedKeys } from './unused-keys.ts';

/** Records the version's author, and what it does to each value. Safe to repeat. */
export async function recordVersion(
  context: StepContext<VersionState>,
  action: VersionChange['action'],
  moreMetadata: (metadata: StoredEntries) => MetadataPatch = () => ({}),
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

const timeoutMs = 20_000;

/**
 * Records the keys that have reached all their holders. The version itself only counts as verified once every key has,
 * also those of earlier writes, because `status`, `sync` and earlier releases take it to mean that.
 */
export async function recordVerified(context: StepContext<VersionState>, isComplete = true): Promise<void> {
  const { write, path, lastProvenVersion } = context.state;
  const { version } = write;
  if (version === undefined) return;
  let unrecorded: string | undefined;
  try {
    const call = context.within(timeoutMs);
    const { keys, earlier = [] } = await retryWhileUnavailable(context.clock, call, () =>
      findKeysToRecord({ ...context, call }, context.state, isComplete),
    );
    if (keys?.length === 0) return;
    const used = await findUsage(context, version, { keys, earlier });
    unrecorded = await recordVerifiedVersion(context, path, version, {
      before: lastProvenVersion,
      keys,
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

/** Records that nothing reads the written keys. That verifies the version, unless others may await an earlier write. */
export async function recordUnread(context: StepContext<VersionState>): Promise<void> {
  const { path, write, before, lastProvenVersion, properties } = context.state;
  if (before === 1 || before === lastProvenVersion) return recordVerified(context);
  if (write.version === undefined) return;
  const keys = properties.map(({ name }) => name);
  const access = { vault: context.vault, call: context.within(timeoutMs) };
  await updateHistory(access, path, usage(write.version, keys, keys)).catch((error: unknown) => {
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
  const unused = await findUnusedKeys(planning, state, { path: state.path, keys, isWholePlan });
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
  context: Context,
  state: VersionState,
  isComplete: boolean,
): Promise<KeysToRecord> {
  const { path, before, lastProvenVersion, properties } = state;
  const planning = inspectionContextOf(context, state);
  const keys = properties.map(({ name }) => name);
  if (!isComplete) return { keys: await findDeliveredKeys(planning, state, { path, keys }) };
  if (before === 0 || before === lastProvenVersion || state.hasNoEarlierWrite) return {};
  const metadata = await context.vault.metadata(path, context.call);
  const isOwn = readVersionRecords(metadata).some(({ version }) => version === before);
  // If the metadata doesn't show the keys of the bot's earlier write, it may have changed any of them.
  const isUnknown = isOwn && findUnverifiedWrites(metadata) === undefined;
  const pending = findPendingKeys(metadata).filter((key) => !keys.includes(key));
  const earlier = isUnknown ? [undefined, ...pending] : pending;
  const isDelivered = await Promise.all(
    earlier.map((key) => wasDeliveredToo(planning, state, { path, metadata }, key)),
  );
  if (isDelivered.every(Boolean)) return { earlier: pending };
  return { keys: [...keys, ...earlier.flatMap((key, index) => (isDelivered[index] ? (key ?? []) : []))] };
}
