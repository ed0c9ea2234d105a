/** Runs the rotation of one item as a child of its batch. */

import type { SingleDeliveryState } from '../../../changes/delivery/deliveries.ts';
import { deliveryInventory } from '../../../changes/delivery/inventory.ts';
import { planContextOf } from '../../../changes/delivery/plan/context.ts';
import { formatWorkload } from '../../../changes/delivery/state.ts';
import { addHolders } from '../../../changes/leaks/check.ts';
import { findHoldersOfLeakedRole } from '../../../changes/leaks/holders.ts';
import { isVisible } from '../../../changes/verdict/inventory.ts';
import { unusedSecretLines } from '../../../changes/verdict/inventory-cards.ts';
import type { Call } from '../../../core/async/call.ts';
import { attempt } from '../../../core/async/interruption.ts';
import { isNameOf } from '../../../core/names/locate.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { childContext, runChild } from '../../../engine/child.ts';
import type { Context, StepContext } from '../../../engine/operation.ts';
import { extendedMarkPatch } from '../../../keys/metadata/leaked-versions.ts';
import { updateHistory } from '../../../keys/metadata/update.ts';
import { keyStateOf, setupOf } from '../../../keys/state/read.ts';
import { byUrgency } from '../../todo/order.ts';
import type { BatchReason } from '../kinds/batch-reasons.ts';
import { type BatchResult, requesterVisibility, withReasons } from '../kinds/definition.ts';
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
  awaitPeers: Call['awaitPeers'],
): Promise<(BatchResult & Pick<ItemRotation, 'todo' | 'touched'>) | 'repeat'> {
  const { isLeak, settings } = batch.state;
  const context = rotationContext(batch, rotation, { ...batch.call, awaitPeers });
  const unmarked = isLeak ? await markLeakedVersions(context, rotation, batch.state) : undefined;
  await runChild(rotation.kind.operation, context);
  const planning = planContextOf(context, settings);
  // A KV rotation has checked its own leak. That of a role closes with its password, so these only affect the result.
  if (isLeak && kvStateOf(rotation) === undefined)
    addHolders(context, findHoldersOfLeakedRole(planning, context.state));
  const result = await rotation.kind.finishInBatch(context, isLeak, planning);
  if (result === 'repeat') return result;
  const todo = isLeak && result.state === 'unverified' ? await findOpenItem(context, rotation) : undefined;
  return {
    ...withReasons(result, unusedSecretReason(context), unmarked),
    ...(todo && { todo }),
    touched: touchedBy(context, rotation),
  };
}

/** Limits the size of the journal. */
const maxNamedRestarts = 10;

function touchedBy(
  context: StepContext<SingleDeliveryState>,
  rotation: RunningRotation,
): ItemRotation['touched'] {
  const { target, consumers } = context.state;
  const canSee = requesterVisibility(context);
  const others = consumers.filter(
    (each) =>
      each.state === 'ready' &&
      each.by !== 'nobody' &&
      each.by !== 'kubelet' &&
      !isNameOf(target, formatObjectName(each)),
  );
  const restarted = others
    .filter((each) => isVisible(each, canSee))
    .slice(0, maxNamedRestarts)
    .map(formatWorkload);
  const kv = kvStateOf(rotation);
  return { path: kv && `${kv.mount}/${kv.path}`, restarted, unnamed: others.length - restarted.length };
}

/** Finds the most urgent to-do item that a rotation after a leak has left. It only orders the result, so it may fail. */
async function findOpenItem(context: Context, { item }: RunningRotation): Promise<ItemRotation['todo']> {
  if (isRoleItem(item)) return undefined;
  return attempt(context.call, async () => {
    const metadata = await context.vault.metadata(item.path, context.call);
    const [leak] = item.properties
      .flatMap((key) => keyStateOf(setupOf(context, item.path), metadata, key).leaks)
      .toSorted(byUrgency);
    if (leak?.hold?.waitsFor === 'confirmation') return { kind: 'leaked', next: 'confirm', isReplaced: true };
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
  call: Call = batch.call,
): StepContext<SingleDeliveryState> {
  return childContext(batch, {
    operation: kind.operation,
    index,
    call,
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
