/** Describes the write of a KV version in a plan. */

import { noWayBack, type PlanKey, type PlanStep } from '../../../core/plan.ts';
import type { PlanViewer } from '../../../engine/operation.ts';
import { inVault } from '../../../engine/plan-steps.ts';
import type { Recipe } from '../../../keys/values/generate.ts';
import { describeDroppedVersion, reasonOfDrop, type VersionState } from '../../write/state.ts';

export function writeStep(
  { mount, path, before, destroysPrevious, dropsWorking }: VersionState,
  viewer: PlanViewer,
): PlanStep {
  return {
    action: 'write',
    ...inVault(`${mount}/${path}`, viewer),
    version: before + 1,
    ...(dropsWorking && {
      reason: reasonOfDrop(dropsWorking),
      message: describeDroppedVersion(dropsWorking),
    }),
    ...(destroysPrevious && { reason: noWayBack.reason, message: noWayBack.message }),
  };
}

export function generatedKey({ name, recipe }: { readonly name: string; readonly recipe: Recipe }): PlanKey {
  const { kind, length, alphabet } = recipe;
  return { name, kind, length, ...(kind === 'password' && { alphabet }) };
}
