/** Asks an operation for its plan, and works out what the freezes mean for it. */

import type { ChatelaineError } from '../../../core/errors.ts';
import type { PlanStep } from '../../../core/plan.ts';
import type { PlannedPart, PlannedWork, PlanStepsContext, PlanViewer } from '../../../engine/operation.ts';
import type { Touched } from '../../../engine/permissions/freeze-scope.ts';
import { frozenError } from '../../../workflows/freeze/frozen-error.ts';
import { type FreezeStatus, findBlockingFreeze } from '../../../workflows/freeze/state.ts';
import { touchedInClusters } from '../../../workflows/freeze/touched-clusters.ts';
import type { CommandContext } from '../command.ts';

export function stepsOfWork(context: CommandContext, work: PlannedWork): Promise<readonly PlanStep[]> {
  let freezes: Promise<FreezeStatus> | undefined;
  const stepsOf = async (planned: PlannedWork): Promise<readonly PlanStep[]> =>
    context.operations.definitionOf(planned.kind).planSteps(planned.state, {
      ...viewerOf(context, planned),
      parts: planned.parts,
      warnings: planned.warnings,
      inView: (view) => context.inView(view),
      planPart,
    });
  const planPart: PlanStepsContext['planPart'] = async (part) => {
    freezes ??= context.freezes.readRecent(context.call);
    const frozen = frozenStep(context, await freezes, part);
    return { frozen, steps: (await stepsOf(part)).map((step) => ({ ...step, part: part.target })) };
  };
  return stepsOf(work);
}

/** Throws `frozen`, so that nobody is shown a plan that can't start. */
export async function assertWorkNotFrozen(context: CommandContext, work: PlannedWork): Promise<void> {
  // A freeze only stops a part when its turn comes, and the plan shows that.
  if (work.parts !== undefined) return;
  const error = predictFreeze(context, await context.freezes.readRecent(context.call), work);
  if (error !== undefined) throw error;
}

function viewerOf(context: CommandContext, { view }: PlannedWork): PlanViewer {
  return view === undefined ? context : { ...context.fleet.viewOf(view), actor: context.actor };
}

function frozenStep(context: CommandContext, frozen: FreezeStatus, part: PlannedPart): PlanStep | undefined {
  const error = predictFreeze(context, frozen, part);
  return error && { action: 'skip', name: part.target, reason: error.code, message: error.problem };
}

/** Returns the error with which the operation would stop, if any. It can affect more than its arguments show. */
function predictFreeze(
  context: CommandContext,
  frozen: FreezeStatus,
  work: PlannedWork,
): ChatelaineError | undefined {
  const { touches } = context.operations.definitionOf(work.kind);
  if (touches === 'no secret') return undefined;
  const view = viewerOf(context, work);
  const touched = (): Touched => touchedInClusters(touches(work.state), view);
  const freeze = findBlockingFreeze(frozen, touched, view.fleet.clusters);
  return freeze && frozenError(freeze, { permissions: view.permissions });
}
