/** Reconnects to clusters that were unreachable, so that a command doesn't report one that has come back. */

import { type ViewName, viewOfMount } from '../../../core/ports/fleet.ts';
import type { Fleet } from '../../../engine/operation.ts';
import { unlessRefused } from '../unless-refused.ts';
import type { Route } from './route.ts';

/**
 * Starts reconnecting to every cluster that has a problem, and waits briefly for those that the command involves. If
 * it can't tell which those are, it waits for all that have a problem.
 */
export async function reconnectFor(fleet: Fleet, findRoute: () => Route): Promise<void> {
  const reconnect = (view: ViewName): Promise<void> => fleet.viewOf(view).cluster.reconnect();
  const broken = fleet.mounts
    .map(viewOfMount)
    .filter((view) => fleet.viewOf(view).cluster.health().problems.length > 0);
  if (broken.length === 0) return;
  for (const view of broken) void reconnect(view);
  await Promise.all((viewsOf(findRoute) ?? broken).map(reconnect));
}

/**
 * Returns the Vault mounts and clusters that the command would run in. Returns undefined if the target's lookup
 * fails, which may be because its cluster is unreachable.
 */
function viewsOf(findRoute: () => Route): readonly ViewName[] | undefined {
  const route = unlessRefused(findRoute);
  return route && (route.stages ?? [route]).map(({ view }) => view);
}
