/** Separates what a leak's preview showed from what was deployed after it. */

import { viewField } from '../../../core/ports/fleet.ts';
import { credentialsPath } from '../../../core/ports/vault.ts';
import type { MountSelection } from '../batch/mount-selection.ts';
import {
  type BatchPlan,
  type ItemRotation,
  isRoleItem,
  type LeakedPath,
  type LeakedRole,
} from '../batch/state.ts';

/** Finds the paths and roles that are only in the scope because of ExternalSecrets that are newer than `since`. */
export function findLaterItems(
  { context, selected, paths, roles }: MountSelection,
  since: string,
): BatchPlan['laterItems'] {
  const older = selected.filter(({ secret }) => (secret.syncsSince ?? 0) <= Date.parse(since));
  const olderPaths = new Set(older.flatMap((each) => each.paths));
  const olderRoles = new Set(older.flatMap((each) => each.roles).map(credentialsPath));
  return [
    ...[...paths].flatMap(([path, target]) => (olderPaths.has(path) ? [] : { path, target })),
    ...roles.filter(({ role }) => !olderRoles.has(credentialsPath(role))),
  ].map((each) => ({ ...each, ...viewField(context) }));
}

/** Returns the plan to record. Only the new plan's confirmation covers the rest. */
export function withoutLaterItems(plan: BatchPlan): BatchPlan {
  const { state, laterItems, leakedRoles, leakedObjects } = plan;
  const later = new Set(laterItems.map(idOf));
  const wasShown = (item: Item): boolean => !later.has(idOf(item));
  const manualPaths = state.manualPaths?.filter(wasShown);
  return {
    ...plan,
    state: {
      ...state,
      rotations: state.rotations.filter(wasShown),
      manualPaths: manualPaths?.length ? manualPaths : undefined,
    },
    leakedRoles: leakedRoles.filter(wasShown),
    leakedObjects: leakedObjects.filter(
      ({ path }) => !laterItems.some((each) => !isRoleItem(each) && each.path === path),
    ),
  };
}

type Item = ItemRotation | LeakedPath | LeakedRole;

function idOf(item: Item): string {
  return JSON.stringify([item.view, 'role' in item ? item.role : item.path]);
}
