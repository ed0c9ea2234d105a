/** Records the author and the verification of a KV version in its metadata. */

import { isInterruption, isRecoverableOrFrozen } from '../../core/async/interruption.ts';
import { retryWhileUnavailable } from '../../core/async/retry.ts';
import { describeUnknown, isKnownError, isTransient, transientCodes } from '../../core/errors.ts';
import { type KeyName, VaultPath } from '../../core/names/names.ts';
import type { MetadataChange, MetadataPatch, SecretMetadata } from '../../core/ports/vault.ts';
import { isInLaterPod, staysVerified } from '../../core/reasons/pods.ts';
import type { StepContext } from '../../engine/operation.ts';
import { unrecordedWrites } from '../../keys/catalog/unrecorded-writes.ts';
import {
  changePatch,
  clearedStaleReadPatch,
  failedChangePatch,
  staleReadPatch,
  unverifiedChangePatch,
  type VersionChange,
} from '../../keys/metadata/changes.ts';
import { writtenDatesPatch } from '../../keys/metadata/dates.ts';
import { deliveredKeysPatch, retractedKeysPatch } from '../../keys/metadata/delivered-keys.ts';
import { placeholdersPatch } from '../../keys/metadata/placeholders.ts';
import { healthyVersionPatch, type PodsBefore, restorePatch } from '../../keys/metadata/restores.ts';
import { scheduledDatesPatch } from '../../keys/metadata/rotation-policy.ts';
import { combineChanges, updateHistory } from '../../keys/metadata/update.ts';
import {
  retractedVersionPatch,
  verifiedVersionPatch,
  versionRecordPatch,
} from '../../keys/metadata/versions.ts';
import { findLeaksInPods, isReported } from '../../keys/state/leaks-in-use.ts';
import { pathStateOf } from '../../keys/state/path.ts';
import { setupOf } from '../../keys/state/read.ts';
import { isValueSuspect } from '../delivery/blame.ts';
import {
  type ConsumerProgress,
  type DeliveryState,
  isFailingConsumer,
  isUpToDate,
  mayHaveReadStandby,
} from '../delivery/state.ts';
import type { RecordContext } from './record-user-pair.ts';
import { WriteProgress } from './write-step.ts';

/** How long Vault may be unavailable before we give up recording who wrote a version. */
const recordTimeoutMs = 20_000;

type AuthorContext = RecordContext & Pick<StepContext<never>, 'records' | 'within' | 'actor' | 'id'>;

export interface AuthorRequest
  extends Pick<VersionChange, 'action' | 'reason' | 'isConfirmed' | 'skipsRestart'> {
  readonly path: VaultPath;
  readonly write: WriteProgress;
  readonly keys: readonly KeyName[];
  /** Those that Vault didn't have, and that a person has entered. */
  readonly entered?: readonly KeyName[] | undefined;
  /** The version of which this one is a copy. */
  readonly restores?: number | undefined;
  /** The version that it replaces, and the workloads that had that one. */
  readonly replaces?: {
    readonly version: number;
    readonly consumers: readonly PodsBefore[];
    mayBeUnhealthy(metadata: SecretMetadata): boolean;
  };
  /** Returns additional changes to store in the same request, given the current metadata. */
  readonly moreMetadata?: ((metadata: SecretMetadata) => MetadataPatch) | undefined;
  /** Gets the metadata with all these changes, before each attempt to save it. */
  readonly observe?: (metadata: SecretMetadata) => void;
}

/**
 * Records in custom_metadata who requested a version. Safe to repeat. On failure, it returns the reason for the card
 * instead of throwing, because the value is already in Vault and delivery must continue.
 */
export async function recordAuthor(
  context: AuthorContext,
  request: AuthorRequest,
): Promise<string | undefined> {
  const { path, write, keys, entered, action, reason, restores, skipsRestart, replaces } = request;
  if (write.version === undefined) return undefined;
  const record = {
    version: write.version,
    actor: write.state === 'written' ? context.actor.id : '?',
    operation: context.id,
    at: `${new Date(context.clock.now()).toISOString().slice(0, 19)}Z`,
  };
  const requestedBy = write.state === 'written' ? undefined : context.actor.id;
  const call = context.within(recordTimeoutMs);
  const describe = (metadata: SecretMetadata, writtenBy?: string): MetadataPatch => {
    const isAfterLeak =
      record.version > 1 && keys.some((key) => pathStateOf(metadata).hasLeaked(record.version - 1, key));
    return changePatch(metadata, record.version, {
      action,
      keys,
      restores,
      isAfterLeak,
      isEnteredAgain: entered?.some((key) => isReported(metadata, key)),
      isConfirmed: request.isConfirmed,
      skipsRestart,
      requestedBy,
      writtenBy,
      reason,
    });
  };
  const change = (metadata: SecretMetadata): MetadataPatch => ({
    ...versionRecordPatch(metadata, record),
    ...describe(metadata),
    ...(restores === undefined
      ? writtenDatesPatch(metadata, keys, record)
      : restorePatch(metadata, { version: record.version, restores, keys })),
    // A version that is being rolled back can look healthy, for example while an old pod still serves.
    ...(replaces &&
      restores === undefined &&
      !replaces.mayBeUnhealthy(metadata) &&
      healthyVersionPatch(metadata, replaces.version, replaces.consumers)),
    ...(['set', 'create'].includes(action ?? '') && placeholdersPatch(metadata, keys, record.version)),
    ...request.moreMetadata?.(metadata),
  });
  try {
    await retryWhileUnavailable(context.clock, call, () =>
      updateHistory(
        { vault: context.vault, call },
        path,
        (each) => scheduledDatesPatch(each, record.version - 1),
        change,
        (each) => {
          request.observe?.(each);
          return {};
        },
      ),
    );
    return undefined;
  } catch (error) {
    if (isInterruption(error, context.call)) throw error;
    context.log.warn({ operation: context.id, path, reason: describeUnknown(error) }, 'version not recorded');
    if (isKnownError(error, ...transientCodes, 'frozen', 'vault-login'))
      await rememberWrite(context, path, record.version);
    // The dates of hundreds of keys may not fit. A version's record would claim that they are complete, so the author
    // goes into the list of changes instead.
    if (write.state === 'written' && !isTransient(error))
      await updateHistory({ vault: context.vault, call }, path, (each) => describe(each, record.actor)).catch(
        (other: unknown) => {
          if (isInterruption(other, context.call)) throw other;
        },
      );
    return describeRecordError(error);
  }
}

/** Keeps the version on the to-do list. Not for lasting errors, after which no sync could close the item. */
export async function rememberWrite(context: AuthorContext, path: VaultPath, version: number): Promise<void> {
  const { records, vault, actor, clock, log } = context;
  const call = context.within(recordTimeoutMs);
  try {
    await retryWhileUnavailable(clock, call, () =>
      records.of(unrecordedWrites).keep({ vault: vault.identity, path, version, actor }, call),
    );
  } catch (error) {
    if (isInterruption(error, context.call)) throw error;
    log.warn({ path, reason: describeUnknown(error) }, 'unrecorded version not remembered');
  }
}

/** What `checkLeaks` has decided. */
export interface LeakDecision {
  /** The keys whose leak closes once they are recorded as delivered. */
  readonly leaked: readonly KeyName[];
  /** Those among them whose leaked value something may still have. */
  readonly open: readonly KeyName[];
}

interface Verification {
  /** Without it, no leak closes. */
  readonly leaks?: LeakDecision | undefined;
  /** The verified version before this one. */
  readonly before?: number | undefined;
  /** Set if only these keys were verified. */
  readonly keys?: readonly KeyName[] | undefined;
  /** Records what has used the values. It sees the metadata from before the verification. */
  readonly usage?: MetadataChange | undefined;
  readonly more?: readonly MetadataChange[];
}

/** Records that a version has reached every holder. On failure, it returns the reason. */
export async function recordVerifiedVersion(
  context: Pick<StepContext<never>, 'vault' | 'within' | 'id' | 'clock' | 'call' | 'log' | 'worker'>,
  path: VaultPath,
  version: number,
  { before, keys, leaks, usage = {}, more = [] }: Verification = {},
): Promise<string | undefined> {
  const markWithout = (open: readonly KeyName[]): MetadataChange => {
    if (keys === undefined) return open.length > 0 ? {} : verifiedVersionPatch(version, before);
    return (metadata) =>
      deliveredKeysPatch(
        metadata,
        version,
        keys.filter((key) => !open.includes(key)),
      );
  };
  const mark: MetadataChange = leaks
    ? markWithout(leaks.open)
    : (metadata) => {
        const unchecked = findLeaksInPods(setupOf(context, path), metadata).map(({ key }) => key);
        return combineChanges(metadata, [markWithout(unchecked)]);
      };
  const call = context.within(recordTimeoutMs);
  try {
    await retryWhileUnavailable(context.clock, call, () =>
      updateHistory({ vault: context.vault, call }, path, usage, mark, ...more),
    );
    return undefined;
  } catch (error) {
    if (isInterruption(error, context.call)) throw error;
    context.log.warn(
      { operation: context.id, path, reason: describeUnknown(error) },
      'proven version not recorded',
    );
    return describeRecordError(error);
  }
}

/**
 * Records that a version doesn't count as verified, and whether `delivery` failed because of it. An error is only
 * logged, so that it doesn't keep the requester from being told about the app.
 */
export async function retractVerifiedVersion(
  context: Pick<StepContext<never>, 'vault' | 'within' | 'call' | 'log'>,
  { path, version }: { readonly path: VaultPath; readonly version?: number | undefined },
  delivery: Parameters<typeof isValueSuspect>[0],
): Promise<void> {
  if (version === undefined) return;
  const outcomePatch = isValueSuspect(delivery) ? failedChangePatch : unverifiedChangePatch;
  // A pod that was created after the check may have started with a newer version.
  const failing = delivery.consumers.filter(isFailingConsumer);
  const isOnlyLater = failing.length > 0 && failing.every(({ reason }) => isInLaterPod(reason));
  if (isOnlyLater && failing.every(({ reason }) => staysVerified(reason))) return;
  await updateOrWarn(context, path, 'verified version not retracted', (metadata) =>
    isOnlyLater && metadata.currentVersion > version
      ? {}
      : {
          ...retractedVersionPatch(metadata, version),
          ...retractedKeysPatch(metadata, version),
          ...outcomePatch(metadata, version),
        },
  );
}

/** After a read from a lagging standby, the cluster looks up to date, so only this record tells `status` and `sync`. */
export async function recordStaleRead(
  context: StepContext<DeliveryState>,
  { path, version }: { readonly path: VaultPath; readonly version?: number | undefined },
): Promise<void> {
  const { readers, consumers } = context.state;
  if (version === undefined || !readers.some(mayHaveReadStandby)) return;
  const isNeeded = consumers.some(needsRestart);
  await updateOrWarn(context, path, staleReadWarning, (each) => staleReadPatch(each, version, isNeeded));
}

/** Clears that record if a sync has reached every Secret without a lagging standby, and has finished its restarts. */
export async function clearStaleRead(
  context: StepContext<DeliveryState>,
  { path, version }: { readonly path: VaultPath; readonly version: number },
): Promise<void> {
  const { readers, consumers } = context.state;
  if (!readers.every(isUpToDate) || readers.some(mayHaveReadStandby)) return;
  if (consumers.filter(needsRestart).every(({ state }) => state === 'ready'))
    await updateOrWarn(context, path, staleReadWarning, (each) => clearedStaleReadPatch(each, version));
}

function needsRestart({ by, outdated }: ConsumerProgress): boolean {
  return by !== 'nobody' || outdated === true;
}

export async function updateOrWarn(
  context: Pick<StepContext<never>, 'vault' | 'within' | 'call' | 'log'>,
  path: VaultPath,
  warning: string,
  ...changes: readonly MetadataChange[]
): Promise<void> {
  try {
    await updateHistory({ vault: context.vault, call: context.within(retractTimeoutMs) }, path, ...changes);
  } catch (error) {
    if (!isRecoverableOrFrozen(error, context.call)) throw error;
    context.log.warn({ path, reason: describeUnknown(error) }, warning);
  }
}

const retractTimeoutMs = 5_000;
const staleReadWarning = 'record of a stale read not updated';

/** Why metadata couldn't be saved, for the card. */
export function describeRecordError(error: unknown): string {
  return isKnownError(error) ? error.problem : 'an internal error occurred';
}
