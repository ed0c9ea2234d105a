/** The operation that runs a batch of rotations, one after the other. */

import { namespaceOf } from '../core/names.ts';
import type { StepContext } from '../engine/operation.ts';
import { defineOperation } from '../engine/operation.ts';
import type { Secrets } from '../permissions/visible-secrets.ts';
import { secretsVisibleTo } from '../permissions/visible-secrets.ts';
import { batchCard } from './batch-cards.ts';
import { batchFacts } from './batch-facts.ts';
import { findEarlierResult, planItem } from './batch-item.ts';
import { explainFailure } from './batch-manual-steps.ts';
import type { ItemRotation } from './batch-state.ts';
import { BatchState, vaultPathOfItem } from './batch-state.ts';
import type { BatchResult } from './kind-definition.ts';
import { kindOfBatchState, rotationLocks } from './kinds.ts';
import { leakReportCards } from './leak-report.ts';

/**
 * Rotates many secrets in sequence, each in the same way as a single rotation. Each is verified before the next
 * starts, so that a failure affects only one app. If this bot pod dies, another resumes the batch.
 */
export const rotateBatch = defineOperation({
  kind: 'rotate-many',
  state: BatchState,
  card: batchCard,
  facts: batchFacts,
  check(context) {
    const { permissions, actor, state } = context;
    permissions.require(actor, 'rotate', {});
    if (state.current !== undefined)
      kindOfBatchState(state.current).operation.check(contextOfCurrent(context, 0));
  },
  touches({ current, rotations }) {
    if (current !== undefined) {
      const { touches } = kindOfBatchState(current).operation;
      return touches === 'no secret' ? [] : touches(current);
    }
    const next = rotations.find(({ state }) => state === 'waiting');
    return next === undefined ? [] : [next.target, namespaceOf(next.target), vaultPathOfItem(next)];
  },
  isPending: ({ current, rotations }) =>
    current === undefined && rotations.every(({ state }) => state === 'waiting'),
  repliesAtEnd: (state, end) => (state.isLeak ? leakReportCards(state, end) : []),
  steps: [{ name: 'rotate', run: rotateAll }],
});

async function rotateAll(context: StepContext<BatchState>): Promise<void> {
  for (;;) {
    const { rotations } = context.state;
    const index = rotations.findIndex(({ state }) => state === 'waiting');
    const rotation = rotations[index];
    if (rotation === undefined) return;
    const result = await rotateItem(context, rotation, index).catch((error: unknown) => {
      return { state: 'failed' as const, why: explainFailure(context, rotation.target, error) };
    });
    await context.save({ current: undefined, rotations: rotations.with(index, { ...rotation, ...result }) });
  }
}

/** Plans the item's rotation, unless the journal already has one, and runs all of its steps. */
async function rotateItem(
  context: StepContext<BatchState>,
  item: ItemRotation,
  index: number,
): Promise<BatchResult> {
  const batch = context.state;
  if (batch.current === undefined) {
    const planning = { ...context, settings: batch.settings, secrets: secretsOfActor(context) };
    const earlier = await findEarlierResult(planning, item, batch);
    if (earlier !== undefined) return earlier;
    await context.save({ current: await planItem(planning, item, batch) });
  }
  const inner = contextOfCurrent(context, index);
  const kind = kindOfBatchState(inner.state);
  await context.lock(rotationLocks(context.vault, item.target, kind.locks(inner.state)));
  for (const step of kind.operation.steps) await step.run(inner);
  const result = await kind.finishInBatch(inner, batch.isLeak);
  if (result !== 'repeat') return result;
  await context.save({ current: undefined });
  return rotateItem(context, item, index);
}

function secretsOfActor({
  actor,
  secretSync,
  workloads,
  permissions,
  vault,
}: StepContext<BatchState>): Secrets {
  return secretsVisibleTo({ actor, secretSync, workloads, permissions, mount: vault.mount });
}

/**
 * Builds the context for the steps of the running rotation. Each item gets its own ID, because sync annotations and
 * version records require one.
 */
function contextOfCurrent(
  context: StepContext<BatchState>,
  index: number,
): StepContext<Record<string, unknown>> {
  const schema = kindOfBatchState(context.state.current).operation.state;
  const currentState = (): Record<string, unknown> => schema.parse(context.state.current);
  return {
    ...context,
    id: `${context.id}-${index + 1}`,
    get state() {
      return currentState();
    },
    save: (change) => context.save({ current: { ...currentState(), ...change } }),
    show: (change) => context.show({ current: { ...currentState(), ...change } }),
  };
}
