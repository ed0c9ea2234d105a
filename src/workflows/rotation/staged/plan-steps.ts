/** Lists the planned steps of all stages. */

import { isKnownError } from '../../../core/errors.ts';
import { behindFreeze, type PlanStep } from '../../../core/plan.ts';
import type { PlanStepsContext } from '../../../engine/operation.ts';
import { planStage } from './plan.ts';
import type { StagedState } from './state.ts';

/** The rollout ends at the first cluster that is frozen or refused. */
export async function stepsOfStages(
  { stages, request }: StagedState,
  context: PlanStepsContext,
): Promise<readonly PlanStep[]> {
  const all: PlanStep[] = [];
  let stop: PlanStep | undefined;
  for (const { view, target } of stages) {
    try {
      const planned = context.parts?.find((each) => each.target === target);
      const work = planned ?? (await planStage(context.inView(view), target, request));
      const { steps, frozen } = await context.planPart({ ...work, target, view });
      stop ??= frozen;
      all.push(...behindFreeze(stop, steps));
    } catch (error) {
      if (!isKnownError(error)) throw error;
      return [...all, { action: 'skip', name: target, reason: error.code, message: error.problem }];
    }
  }
  return all;
}
