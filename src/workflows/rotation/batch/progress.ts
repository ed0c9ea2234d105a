/** Works out how far the rotations of a batch got, and which of them broke an app. */

import { isUndoFutile } from '../../../changes/delivery/blame.ts';
import { whenToSync } from '../../../changes/delivery/cards/advice.ts';
import { describeFailing, describeReplaced } from '../../../changes/delivery/cards/failures.ts';
import { describeLockOut } from '../../../changes/delivery/cards/lock-out.ts';
import { fixAtServer } from '../../../changes/delivery/cards/login-advice.ts';
import { type DeliveryProblem, findProblem } from '../../../changes/delivery/cards/problems.ts';
import { refusedLogins } from '../../../changes/delivery/logins/holders.ts';
import type { LoginCheckProgress } from '../../../changes/delivery/logins/state.ts';
import {
  type ConsumerProgress,
  formatWorkload,
  hasFailure,
  hasRecovered,
  isFailingConsumer,
} from '../../../changes/delivery/state.ts';
import { visibilityFor, visibleState } from '../../../changes/delivery/visible-state.ts';
import { openPasswords } from '../../../changes/issuers/state.ts';
import { commandExample } from '../../../core/cards/message.ts';
import { isPodReason } from '../../../core/reasons/pods.ts';
import { describeReasonOf } from '../../../core/reasons/reason.ts';
import { listInProse, plural } from '../../../core/text.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { describeRevert } from '../issuer/cards.ts';
import { describeCredentials, explainItem } from '../kinds/batch-reasons.ts';
import { batchDeliveries } from './deliveries.ts';
import {
  kvStateOf,
  type PlannedRotation,
  type RunningRotation,
  runningRotations,
  withRunning,
} from './running.ts';
import { type BatchState, type ItemRotation, isRoleItem } from './state.ts';

/** Whether a rotation has changed something, or may have. */
export function hasWritten({ kind, state }: PlannedRotation): boolean {
  return kind.operation.isPending?.(state) !== true;
}

/**
 * Whether a sync, a database update or a rollout of a rotation failed or timed out, or the delivery stopped before it
 * reached every cluster.
 */
export function hasFailedDelivery(rotation: PlannedRotation): boolean {
  if (!hasWritten(rotation)) return false;
  const { state: delivery } = rotation;
  return hasFailure(delivery) || delivery.readers.some(({ isHeldBack }) => isHeldBack === true);
}

/** Removes the objects that the requester may not see from the batch, so that no message names them. */
export function visibleBatch(batch: BatchState, viewer: Pick<OperationStatus, 'maySee'>): BatchState {
  const visible = runningRotations(batch).map((rotation) => {
    const { state } = rotation;
    return { ...rotation, state: visibleState(state, visibilityFor(state, viewer)) };
  });
  const watched = batch.watched?.map((each) => {
    const canSee = visibilityFor(batch.rotations[each.index] ?? { target: '' }, viewer);
    return { ...each, consumers: each.consumers.filter(({ namespace }) => canSee(namespace)) };
  });
  return { ...batch, ...withRunning(batch.rotations, visible), watched };
}

/** Says what a running rotation is waiting for in the pods of its workloads, such as an old pod that is terminating. */
export function describeAwaitedPods({ state }: PlannedRotation): string | undefined {
  return describeReasonOf(
    state.consumers.find((each) => each.state === 'working' && isPodReason(each.reason)) ?? {},
  );
}

/** The KV version that a rotation wrote, if it is known. */
export function writtenVersion(rotation: PlannedRotation): number | undefined {
  const write = kvStateOf(rotation)?.write;
  return write?.state === 'written' ? write.version : undefined;
}

/** For a batch that has ended: the rotations that stopped after a write. */
export function stoppedRotations(batch: BatchState): readonly RunningRotation[] {
  return runningRotations(batch).filter(hasWritten);
}

/** Returns the item of a rotation that stopped after a write. */
function stoppedItem(rotation: RunningRotation, { isLeak }: BatchState, isInTitle: boolean): ItemRotation {
  const { item } = rotation;
  const kv = kvStateOf(rotation);
  if (kv?.reverted?.state === 'written')
    return { ...item, state: 'failed', reasons: [{ code: 'stopped', text: describeRevert(kv) }] };
  const atIssuers = kv && describeCredentials(kv);
  // The advice to sync would lock the apps out.
  const isUnapplied = kv !== undefined && openPasswords(kv).length > 0;
  const sentences = [
    describeWrite(rotation),
    !isUnapplied && describeStop(rotation, isLeak, isInTitle),
    atIssuers,
  ];
  return {
    ...item,
    state: 'unverified',
    reasons: [{ code: 'stopped', text: sentences.filter(Boolean).join(' ') }],
    version: writtenVersion(rotation),
  };
}

function describeStop(rotation: RunningRotation, isLeak: boolean, isInTitle: boolean): string {
  const { item, kind, state: delivery } = rotation;
  const problem = findProblem(delivery, isRoleItem(item) ? 'password' : 'value');
  const sentences = [
    problem && stateProblem(problem, isInTitle),
    describeLockOut(delivery, kind.roleState !== undefined),
    problem &&
      (fixAtServer(delivery, item.target) ??
        `${whenToSync(delivery, false)}${commandExample('secret sync', { target: item.target })}.`),
    isLeak && !isRoleItem(item) && 'The old versions may still be readable.',
  ];
  return sentences.filter(Boolean).join(' ');
}

function stateProblem({ title, why }: DeliveryProblem, isInTitle: boolean): string {
  return isInTitle ? why : `${title}. ${why}`.trim();
}

/** Whether a workload that failed with its new value works again. */
export function hasRecoveredWorkload(batch: BatchState): boolean {
  return batchDeliveries(batch).some(({ consumers }) => consumers.some(hasRecovered));
}

/** Returns the workloads that fail with their new value, by the position of their item. */
export function failingWorkloads(batch: BatchState): ReadonlyMap<number, readonly ConsumerProgress[]> {
  const stopped = stoppedRotations(batch).map(({ index, state }) => ({ index, consumers: state.consumers }));
  return new Map(
    [...(batch.watched ?? []), ...stopped]
      .map(({ index, consumers }) => [index, consumers.filter(isFailingConsumer)] as const)
      .filter(([, failing]) => failing.length > 0),
  );
}

/**
 * For a batch that has ended: the items that need attention because they stopped after a write, or their app failed
 * later. They are mapped by position, and explained in `why`, which can leave out what the card's title says.
 */
export function problemItems(batch: BatchState, isInTitle = false): ReadonlyMap<number, ItemRotation> {
  const failedLater = (batch.watched ?? []).flatMap(({ index, consumers, hasFailed }) => {
    const item = batch.rotations[index];
    if (item === undefined || hasFailed !== true) return [];
    return [[index, itemThatFailedLater(item, consumers, batch, isInTitle)] as const];
  });
  const stopped = stoppedRotations(batch).map(
    (each) => [each.index, stoppedItem(each, batch, isInTitle)] as const,
  );
  return new Map([...failedLater, ...stopped]);
}

/** The problem items whose previous value could put things right. */
export function itemsWorthUndoing(batch: BatchState): readonly ItemRotation[] {
  const stopped = stoppedRotations(batch).map((each) => ({
    ...each.state,
    index: each.index,
    destroysPrevious: kvStateOf(each)?.destroysPrevious,
  }));
  const futile = new Set(
    [...(batch.watched ?? []), ...stopped]
      .filter((each) => each.destroysPrevious || isUndoFutile(each))
      .map(({ index }) => index),
  );
  return [...problemItems(batch)].flatMap(([index, item]) => (futile.has(index) ? [] : item));
}

function itemThatFailedLater(
  item: ItemRotation,
  consumers: readonly ConsumerProgress[],
  { isLeak }: BatchState,
  isInTitle: boolean,
): ItemRotation {
  const value = isRoleItem(item) ? 'password' : 'value';
  const problem = describeFailing(consumers, value) ?? describeReplaced(consumers, value);
  const recovered = consumers.filter(hasRecovered).map(formatWorkload);
  const sync = commandExample('secret sync', { target: item.target });
  const otherwise =
    recovered.length === 0
      ? 'A workload that you can’t access failed.'
      : `${listInProse(recovered)} failed, but ${plural(recovered.length, 'has', 'have')} recovered. To verify the new value, run ${sync}.`;
  const sentences = [
    problem === undefined ? otherwise : stateProblem(problem, isInTitle),
    'The failure started after the rotation had finished.',
    isLeak && item.state === 'rotated' && !isRoleItem(item) && 'The old versions were already deleted.',
    // A user pair was switched, but the previous user's password wasn't replaced yet.
    item.state === 'waiting' && 'The old password still works.',
    explainItem(item),
  ];
  const text = sentences.filter(Boolean).join(' ');
  return { ...item, state: 'unverified', reasons: [{ code: 'failed-later', text }] };
}

/** The items of a batch that has ended. Only those that changed nothing are still `waiting`. */
export function finalItems(batch: BatchState): readonly ItemRotation[] {
  const problems = problemItems(batch);
  return batch.rotations.map((item, index) => problems.get(index) ?? item);
}

/** Returns a batch that has ended, in which the items at these positions count as failed, because they were rolled back. */
export function withRolledBack(batch: BatchState, indexes: readonly number[]): BatchState {
  const isOther = ({ index }: { readonly index: number }): boolean => !indexes.includes(index);
  const failed: Pick<ItemRotation, 'state' | 'reasons'> = {
    state: 'failed',
    reasons: [{ code: 'rolled-back' }],
  };
  const rotations = batch.rotations.map((item, index) =>
    isOther({ index }) ? item : { ...item, ...failed, ...('credentials' in item && { credentials: [] }) },
  );
  const running = runningRotations(batch).filter(isOther);
  return { ...batch, ...withRunning(rotations, running), watched: batch.watched?.filter(isOther) };
}

/** Returns a rotation's item, with the version that it wrote and its results at an issuer. */
export function itemWithProgress(rotation: RunningRotation): ItemRotation {
  const credentials = kvStateOf(rotation)?.credentials;
  return { ...rotation.item, version: writtenVersion(rotation), ...(credentials && { credentials }) };
}

function describeWrite(rotation: PlannedRotation): string {
  const kv = kvStateOf(rotation);
  if (kv !== undefined) {
    const where = `${kv.mount}/${kv.path}`;
    return kv.write.state === 'written'
      ? `Wrote v${kv.write.version} of ${where}.`
      : `A new version of ${where} may have been written.`;
  }
  const role = rotation.kind.roleState?.(rotation.state);
  if (role === undefined) return 'Started switching to the other database user.';
  return `Vault ${role.rotation.state === 'done' ? 'set' : 'may have set'} a new password for ${role.user}.`;
}

export function refusedLoginsOfBatch(batch: BatchState): readonly LoginCheckProgress[] {
  return stoppedRotations(batch).flatMap(({ state }) => refusedLogins(state));
}
