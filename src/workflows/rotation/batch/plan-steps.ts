/** Lists the planned steps of a batch. */

import { otherHolderStep } from '../../../changes/delivery/plan-steps.ts';
import { behindFreeze, noteSteps, type PlanStep } from '../../../core/plan.ts';
import type { PlannedPart, PlanStepsContext } from '../../../engine/operation.ts';
import { inVault, stepObject } from '../../../engine/plan-steps.ts';
import { kindNamed } from '../kinds/kinds.ts';
import type { BatchState } from './state.ts';

export async function stepsOfBatch(
  batch: BatchState,
  context: PlanStepsContext,
): Promise<readonly PlanStep[]> {
  const { scope, left, others = [], manualPaths = [] } = batch;
  const { parts = [], warnings = [], fleet } = context;
  const items = await Promise.all(parts.map((part) => stepsOfItem(batch, part, context)));
  return [
    ...items.flat(),
    ...manualPaths.map(
      ({ path, view = context.view }): PlanStep => ({
        action: 'save-metadata',
        ...inVault(`${view.mount}/${path}`, { fleet, view }),
        message:
          'its values go on the to-do list as leaked, and its old versions are deleted once they are replaced',
      }),
    ),
    ...left.map(({ what, next }): PlanStep => ({ action: 'manual', name: what, message: next })),
    // The batch's planner has already left out the objects that the requester may not see.
    ...others.map((each) => otherHolderStep(each, stepObject(each, context))),
    ...noteSteps(scope, warnings),
  ];
}

async function stepsOfItem(
  { isLeak }: BatchState,
  part: PlannedPart,
  context: PlanStepsContext,
): Promise<readonly PlanStep[]> {
  const { steps, frozen } = await context.planPart(part);
  const kind = kindNamed(part.kind);
  const viewer = { fleet: context.fleet, view: part.view ?? context.view };
  const leaked = isLeak ? steps.filter(({ action }) => action === 'write') : [];
  const message = 'only once the new version is verified everywhere';
  return behindFreeze(frozen, [
    ...steps,
    ...(kind?.planStepsInBatch?.(kind.operation.state.parse(part.state), viewer) ?? []),
    ...leaked.map(({ name, vault }): PlanStep => ({ action: 'delete-versions', name, vault, message })),
  ]);
}
