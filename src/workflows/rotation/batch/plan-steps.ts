/** Lists the planned steps of a batch. */

import { objectNamer, otherHolderStep } from '../../../changes/delivery/plan-steps.ts';
import { isNameOf } from '../../../core/names/locate.ts';
import { formatObjectName } from '../../../core/names/names.ts';
import { behindFreeze, leakRecorded, losesVersions, noteSteps, type PlanStep } from '../../../core/plan.ts';
import type { PlannedPart, PlanStepsContext } from '../../../engine/operation.ts';
import { inVault, stepObject } from '../../../engine/plan-steps.ts';
import { kindNamed } from '../kinds/kinds.ts';
import { type BatchState, isRoleItem } from './state.ts';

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
        reason: leakRecorded,
        message:
          'its values go on the to-do list as leaked, and its old versions are deleted once they are replaced',
      }),
    ),
    ...(batch.isLeak ? lostVersionNotes(batch, context) : []),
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

/** A version is deleted with all its keys, so an app that reads another key of the path loses its way back too. */
function lostVersionNotes(
  { rotations, manualPaths = [] }: BatchState,
  context: PlanStepsContext,
): readonly PlanStep[] {
  const paths = [...rotations.flatMap((each) => (isRoleItem(each) ? [] : each)), ...manualPaths];
  const isOwn = (name: string): boolean => paths.some(({ target }) => isNameOf(target, name));
  return paths.flatMap((item) => {
    const { path, view } = item;
    const viewer = view === undefined ? context : context.inView(view);
    const objectOf = objectNamer(item, viewer);
    const others = viewer.secretSync.readersOf(path).filter((each) => !isOwn(formatObjectName(each)));
    return others.map(
      (each): PlanStep => ({
        action: 'note',
        ...objectOf({ ...each, kind: 'ExternalSecret' }),
        reason: losesVersions,
        message: `${formatObjectName(each)} also reads ${viewer.vault.mount}/${path}, and loses its old versions too.`,
      }),
    );
  });
}
