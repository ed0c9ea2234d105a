/** Runs the rotation of one item as a child of its batch. */

import type { SingleDeliveryState } from '../../../changes/delivery/deliveries.ts';
import { deliveryInventory } from '../../../changes/delivery/inventory.ts';
import { uniqueHolders } from '../../../changes/delivery/other-holders.ts';
import { type PlanContext, planContextOf } from '../../../changes/delivery/plan/context.ts';
import { unaccountedSecrets } from '../../../changes/delivery/unused-secrets.ts';
import { findUnrestartedWorkloads } from '../../../changes/leaks/holders.ts';
import { isVisible } from '../../../changes/verdict/inventory.ts';
import { unusedSecretLines } from '../../../changes/verdict/inventory-cards.ts';
import { attempt } from '../../../core/async/interruption.ts';
import { childContext, runChild } from '../../../engine/child.ts';
import type { Context, StepContext } from '../../../engine/operation.ts';
import { retractedKeysPatch } from '../../../keys/metadata/delivered-keys.ts';
import { extendedMarkPatch } from '../../../keys/metadata/leaked-versions.ts';
import { updateHistory } from '../../../keys/metadata/update.ts';
import { retractedVersionPatch } from '../../../keys/metadata/versions.ts';
import { keyStateOf, setupOf } from '../../../keys/state/read.ts';
import { byUrgency } from '../../todo/order.ts';
import { assumptionReason, type BatchReason } from '../kinds/batch-reasons.ts';
import { type BatchResult, requesterVisibility, withReasons } from '../kinds/definition.ts';
import { writtenVersion } from './progress.ts';
import {
  kvStateOf,
  type PlannedRotation,
  type RunningRotation,
  readRunningState,
  replaceRunningState,
} from './running.ts';
import { type BatchState, type ItemRotation, isRoleItem } from './state.ts';

/** Runs all steps of a rotation, and returns its item's result. Safe to repeat. The batch must hold its locks. */
export async function runRotation(
  batch: StepContext<BatchState>,
  rotation: RunningRotation,
): Promise<(BatchResult & Pick<ItemRotation, 'todo'>) | 'repeat'> {
  const { isLeak, settings } = batch.state;
  const context = rotationContext(batch, rotation);
  const unmarked = isLeak ? await markLeakedVersions(context, rotation, batch.state) : undefined;
  await runChild(rotation.kind.operation, context);
  const planning = planContextOf(context, settings);
  if (isLeak) await addLeakHolders(context, planning, rotation);
  const result = await rotation.kind.finishInBatch(context, isLeak, planning);
  if (result === 'repeat') return result;
  const assumption = assumptionReason(context.state, requesterVisibility(context));
  const todo = isLeak && result.state === 'unverified' ? await findOpenItem(context, rotation) : undefined;
  return { ...withReasons(result, assumption, unusedSecretReason(context), unmarked), ...(todo && { todo }) };
}

/** Finds the most urgent to-do item that a rotation after a leak has left. It only orders the result, so it may fail. */
async function findOpenItem(context: Context, { item }: RunningRotation): Promise<ItemRotation['todo']> {
  if (isRoleItem(item)) return undefined;
  return attempt(context.call, async () => {
    const metadata = await context.vault.metadata(item.path, context.call);
    const [leak] = item.properties
      .flatMap((key) => keyStateOf(setupOf(context, item.path), metadata, key).leaks)
      .toSorted(byUrgency);
    return leak
      ? { kind: 'leaked', next: leak.next, doubt: leak.doubt }
      : { kind: 'leaked-versions', next: 'delete' };
  }).recover(() => undefined);
}

function unusedSecretReason(context: StepContext<SingleDeliveryState>): BatchReason | undefined {
  const canSee = requesterVisibility(context);
  const secrets = deliveryInventory(context.state).filter(
    (each) => each.state === 'no-workload' && isVisible(each, canSee),
  );
  const text = unusedSecretLines(secrets).join(' ');
  return secrets.length === 0 ? undefined : { code: 'secrets-unused', text };
}

export function rotationContext(
  batch: StepContext<BatchState>,
  { kind, index }: RunningRotation,
): StepContext<SingleDeliveryState> {
  return childContext(batch, {
    operation: kind.operation,
    index,
    read: (whole) => readRunningState(whole, index),
    replace: (whole, state) => replaceRunningState(whole, index, state),
  });
}

/**
 * Marks the old versions as leaked in Vault's metadata, so that a later `/secret undo` can warn about them. If that
 * fails, it returns a reason instead of throwing, because the rotation must go on.
 */
async function markLeakedVersions(
  { vault, call }: Context,
  planned: PlannedRotation,
  { keys }: BatchState,
): Promise<BatchReason | undefined> {
  const rotation = kvStateOf(planned);
  if (rotation === undefined) return undefined;
  return attempt(call, async () => {
    await updateHistory({ vault, call }, rotation.path, (metadata) =>
      extendedMarkPatch(metadata, rotation.before, keys && rotation.properties.map(({ name }) => name)),
    );
    return undefined;
  }).recover((error) => ({ code: 'leak-not-marked', error: error.problem }));
}

/**
 * Adds the workloads and Secrets that may still have the leaked value to the rotation's state, so that the rotation isn't
 * reported as verified.
 */
async function addLeakHolders(
  context: StepContext<SingleDeliveryState>,
  planning: PlanContext,
  planned: PlannedRotation,
): Promise<void> {
  const delivery = context.state;
  const current = { ...planned, state: delivery };
  const kv = kvStateOf(current);
  const write = kv && { path: kv.path, keys: kv.properties.map(({ name }) => name) };
  const found = [
    ...(await findUnrestartedWorkloads(planning, delivery, write)),
    ...unaccountedSecrets(delivery),
  ];
  if (found.length > 0)
    context.update({ others: [...uniqueHolders([...(delivery.others ?? []), ...found])] });
  // The rotation has already recorded its verification, which would take the leak off the to-do list.
  const version = writtenVersion(current);
  const needsRestart = found.some(({ reason }) => reason?.code === 'appeared-during-rotation');
  if (needsRestart && kv !== undefined && version !== undefined)
    await updateHistory(context, kv.path, (metadata) => ({
      ...retractedVersionPatch(metadata, version),
      ...retractedKeysPatch(metadata, version),
    }));
}
