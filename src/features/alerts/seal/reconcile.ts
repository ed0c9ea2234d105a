/** Merges the seal incidents of two bot pods that published independently. */

import { findOpenIncident, type SealIncident, type SealState } from '../../../workflows/health/seal-state.ts';
import type { Reconciled } from '../incident-store.ts';

/**
 * Merges this pod's state with the stored one, after two pods published incidents without knowing of each other.
 *
 * If both states have the same open incident, this pod's version continues. If this pod is the new leader and only it
 * has an open incident, that incident is appended to the stored ones. Otherwise the stored state wins.
 */
export function reconcileSeals(
  mine: SealState,
  stored: SealState,
  role: 'leader' | 'follower',
): Reconciled<SealState> {
  const [ours, theirs] = [findOpenIncident(mine), findOpenIncident(stored)];
  if (ours === undefined) return { state: stored, duplicates: [] };
  if (role === 'leader' && theirs === undefined) return { state: append(stored, mine), duplicates: [] };
  if (theirs !== undefined && isSameIncident(ours, theirs)) return continueIncident(mine, ours, theirs);
  const isStored = JSON.stringify(ours.messageRef) === JSON.stringify(theirs?.messageRef);
  return { state: stored, duplicates: isStored ? [] : [ours] };
}

/**
 * Appends this pod's incidents to the stored ones. The stored incidents have ended, but are kept because their Slack
 * messages may not say so yet.
 */
function append(stored: SealState, mine: SealState): SealState {
  const ended = stored.incidents.filter((each) => !mine.incidents.some((own) => isSameIncident(own, each)));
  const isTaken = ended.some((each) => mine.incidents.some(({ number }) => number === each.number));
  const { incidents, ...rest } = isTaken || stored.last >= mine.last ? renumber(mine, stored.last) : mine;
  return { ...rest, incidents: [...ended, ...incidents].slice(-20) };
}

/** Renumbers incidents that were numbered without knowing the last stored number. */
function renumber(mine: SealState, last: number): SealState {
  const offset = last + 1 - Math.min(...mine.incidents.map(({ number }) => number));
  const incidents = mine.incidents.map((each) => ({ ...each, number: each.number + offset }));
  return { ...mine, last: incidents.at(-1)?.number ?? last, incidents };
}

function isSameIncident(ours: SealIncident, theirs: SealIncident): boolean {
  return ours.number === theirs.number && ours.since === theirs.since;
}

/**
 * Continues an incident that both states have, and prefers the stored Slack message. Both pods may have posted a
 * message if neither Slack nor the API server answered.
 */
function continueIncident(mine: SealState, ours: SealIncident, theirs: SealIncident): Reconciled<SealState> {
  const messageRef = theirs.messageRef ?? ours.messageRef;
  const same: SealIncident = { ...ours, ...(messageRef === undefined ? {} : { messageRef }) };
  const isElsewhere =
    ours.messageRef !== undefined && JSON.stringify(ours.messageRef) !== JSON.stringify(messageRef);
  return {
    state: { ...mine, incidents: [...mine.incidents.slice(0, -1), same] },
    duplicates: isElsewhere ? [ours] : [],
  };
}
