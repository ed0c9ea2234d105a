/**
 * Finds the workloads that may have a leaked value although their ExternalSecret no longer gives it to them. A pod keeps
 * the values that it started with, and the bot can't see what an earlier spec delivered.
 */

import { formatObjectName, type VaultPath } from '../../core/names/names.ts';
import type { KeysAt, SyncedSecret, VaultWrite } from '../../core/ports/secret-sync.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import type { Consumer } from '../../engine/permissions/visible-secrets.ts';
import { hasNeverSynced } from '../../keys/selection/missing.ts';
import { findLeaksInUse } from '../../keys/state/leaks-in-use.ts';
import { setupOf } from '../../keys/state/read.ts';
import { isWithinKeys } from '../../keys/state/read-replacements.ts';
import { expectsPods, type ObservedConsumer, observeConsumers } from '../delivery/observe-pods.ts';
import type { PlanContext } from '../delivery/plan/context.ts';
import { allConsumers, type Recipients } from '../delivery/plan/recipients.ts';
import { roundingMs } from '../delivery/plan/refresh-delay.ts';
import { formatWorkload, type OtherHolder, unverifiableHolder } from '../delivery/state.ts';
import { findMissingIn, type MissingReference } from '../references/compare.ts';
import { missingKeyHolders, unlistedKeysHolder } from '../references/holders.ts';
import { readKeysAfter } from '../references/key-names.ts';
import { valueReadAt } from '../verdict/pod-values.ts';
import { inSecretSince, type NewestVersion, newestVersion } from './newest-value.ts';
import { readMetadataIfAny } from './read-path.ts';
import { readersUsedBy } from './used-secrets.ts';

type Context = Omit<PlanContext, 'settings'>;

/**
 * Adds those workloads and their ExternalSecrets, if the write is about a leaked value. `isLeak` is for a report that the
 * metadata may not show yet. A workload that couldn't start again, or whose ExternalSecret hasn't applied its edit,
 * is only listed as unverifiable.
 */
export async function withOlderPods(
  context: Context,
  recipients: Recipients,
  write: VaultWrite,
  isLeak: boolean,
): Promise<Recipients> {
  const found = await findOlderConsumers(context, recipients, write, isLeak);
  if (found.length === 0) return recipients;
  // A restart can't help until the edit is applied, and a failed sync would stop a batch with other leaked values.
  const synced = new Set(recipients.readers.map(formatObjectName));
  const { older = [], blocked = [] } = Object.groupBy(found, ({ reader }) =>
    hasAppliedEdit(reader) || synced.has(formatObjectName(reader)) ? 'older' : 'blocked',
  );
  const others = [...(recipients.others ?? []), ...blocked.map(blockedHolder)];
  const readers = readersUsedBy(
    context,
    older.map(({ workload }) => workload),
  );
  const findLacking = (keysAt: KeysAt): readonly MissingReference[] =>
    context.secrets
      .consumersOf(readers)
      .filter(({ workload }) =>
        older.some((each) => formatWorkload(each.workload) === formatWorkload(workload)),
      )
      .flatMap((each) => findMissingIn(context.secretSync, each, keysAt))
      .filter(({ cause }) => cause !== 'emptied');
  const { keysAt, error } = await readKeysAfter(context, [write], readers, (each) =>
    findLacking(each).map(({ reader }) => reader),
  );
  if (error !== undefined)
    return {
      ...recipients,
      others: [...others, unlistedKeysHolder(context.vault, write.path, error.problem)],
    };
  const lacking = findLacking(keysAt);
  const stuck = new Set(lacking.map(({ workload }) => formatWorkload(workload)));
  const restarted = older.filter(({ workload }) => !stuck.has(formatWorkload(workload))).map(toRestart);
  return {
    ...recipients,
    readers: [...new Set([...recipients.readers, ...restarted.map(({ reader }) => reader)])],
    consumers: [...recipients.consumers, ...restarted],
    others: [...others, ...missingKeyHolders(lacking)],
  };
}

function blockedHolder({ reader, workload: { kind, namespace, name } }: Consumer): OtherHolder {
  const reason: Reason = { code: 'edit-not-applied', externalSecret: formatObjectName(reader) };
  return unverifiableHolder({ kind, namespace, name, reason });
}

/** The Secret doesn't change, so Reloader won't restart the workload. */
function toRestart({ reader, workload }: Consumer): Consumer {
  const { restartedBy } = workload;
  return {
    reader,
    workload: {
      ...workload,
      reading: 'at-start',
      restartedBy: restartedBy.who === 'reloader' ? { who: 'bot' } : restartedBy,
      restartWarning: { code: 'older-than-edit' },
    },
  };
}

async function findOlderConsumers(
  context: Context,
  recipients: Recipients,
  { path, keys }: VaultWrite,
  isLeak: boolean,
): Promise<readonly Consumer[]> {
  const affected = new Set(
    allConsumers(recipients).flatMap(({ workload }) =>
      workload.isUnaffected ? [] : formatWorkload(workload),
    ),
  );
  const candidates = context.secrets
    .consumersOf(editedReadersOf(context, path))
    .filter(({ workload }) => expectsPods(workload) && !affected.has(formatWorkload(workload)));
  if (candidates.length === 0) return [];
  const metadata = await readMetadataIfAny(context.vault, path, context.call);
  if (metadata === undefined) return [];
  const leaks = findLeaksInUse(setupOf(context, path), metadata).filter(({ key }) => isWithinKeys(keys, key));
  if (!isLeak && leaks.length === 0) return [];
  const isReplaced = !isLeak && leaks.every(({ replacedIn }) => replacedIn !== undefined);
  const replacement = isReplaced ? newestVersion(path, metadata) : undefined;
  return (await observeConsumers(context, candidates)).filter((each) => hasOlderPod(each, replacement));
}

/** Pods that can't be listed count as older. */
function hasOlderPod(
  { reader, pods = [] }: ObservedConsumer,
  replacement: NewestVersion | undefined,
): boolean {
  if ('code' in pods) return true;
  const clearFrom = withoutDroppedValueSince(reader, replacement);
  return pods.some(
    (pod) =>
      (valueReadAt(pod, ({ secret }) => secret === reader.targetSecret) ?? Number.POSITIVE_INFINITY) <
      clearFrom,
  );
}

/** External Secrets normalises the spec when it adds its finalizer, so an edit only counts after the first sync. */
export function editedReadersOf(
  { secretSync }: Pick<Context, 'secretSync'>,
  path: VaultPath,
): readonly SyncedSecret[] {
  return secretSync
    .readersOf(path)
    .filter((each) => !hasNeverSynced(each))
    .filter(({ editedAt = 0, syncsSince = 0 }) => editedAt > syncsSince + roundingMs);
}

/** An ExternalSecret stays Ready if its refresh policy ignores edits, and while External Secrets is down. */
function hasAppliedEdit({ ready, secretHolds }: SyncedSecret): boolean {
  return ready.status === 'True' && secretHolds !== 'earlier-spec';
}

/**
 * Returns the time from which an edited ExternalSecret's Secret can't have had a leaked value that the edit dropped: when
 * the edit was applied, or an earlier sync of the `replacement`. It may have been failing from the edit until it became Ready.
 */
export function withoutDroppedValueSince(
  reader: SyncedSecret,
  replacement: NewestVersion | undefined,
): number {
  const { editedAt = 0, ...unedited } = reader;
  const readySince = Date.parse(reader.ready.since ?? '') || 0;
  const appliedAt = Math.max(editedAt + 2 * roundingMs, readySince + roundingMs);
  return Math.min(
    hasAppliedEdit(reader) ? appliedAt : Number.POSITIVE_INFINITY,
    replacement === undefined ? Number.POSITIVE_INFINITY : inSecretSince(unedited, replacement),
  );
}

/** Whether a workload is only restarted because of an older pod. */
export function isOlderThanEdit(reason: Reason | undefined): boolean {
  return reason?.code === 'older-than-edit';
}
