/** The state machine for incidents about Vault nodes that keep restarting, with one incident per node. */

import { isoTime, newIncident, updateIncident } from '../../../workflows/health/incident.ts';
import {
  isWithinDay,
  maxRestarts,
  type Restart,
  type RestartState,
} from '../../../workflows/health/restarts.ts';

const restartsInLoop = 3;

/** `seen` may repeat restarts that are already counted. */
export function updateRestarts(before: RestartState, seen: readonly Restart[], now: number): RestartState {
  const isRecent = (each: Restart): boolean => isWithinDay(each, now);
  const incidents = before.incidents.map((each) =>
    isRecent(each) ? each : { ...each, endedAt: each.endedAt ?? isoTime(now) },
  );
  const restarts = before.restarts.filter(isRecent);
  return seen.filter(isRecent).reduce(countRestart, { ...before, incidents, restarts });
}

/** In a loop, a restart only edits the alert. */
function countRestart(state: RestartState, { node, at }: Restart): RestartState {
  if ([...state.restarts, ...state.incidents].some((each) => each.node === node && each.at >= at))
    return state;
  const open = state.incidents.find((each) => each.node === node && each.endedAt === undefined);
  if (open) return updateIncident(state, open.number, () => ({ ...open, at, restarts: open.restarts + 1 }));
  const all = [...state.restarts, { node, at }].slice(-maxRestarts);
  const first = all.filter((each) => each.node === node).at(-restartsInLoop);
  if (first === undefined) return { ...state, restarts: all };
  const loop = { ...newIncident(state.last + 1, Date.parse(first.at)), node, at, restarts: restartsInLoop };
  const incidents = [...state.incidents, loop].slice(-maxRestarts);
  return { last: loop.number, incidents, restarts: all.filter((each) => each.node !== node) };
}
