/** The state machine for the incident about Raft members that the bot doesn't watch. */

import { z } from 'zod';
import type { UnwatchedPeer } from '../../../core/ports/raft-members.ts';
import {
  addRateLimitedEntry,
  calmTimes,
  type IncidentRules,
  incidentFields,
  isoTime,
  newIncident,
  timestamp,
} from '../../../workflows/health/incident.ts';

const maxPeers = 10;

const MemberIncident = z.strictObject({
  ...incidentFields,
  peers: z.array(z.strictObject({ name: z.string().max(128), healthy: z.boolean() })).max(maxPeers),
  calmSince: timestamp.optional(),
});

export type MemberIncident = z.infer<typeof MemberIncident>;

const MemberState = z.strictObject({ last: z.int().min(0), incidents: z.array(MemberIncident).max(20) });

export type MemberState = z.infer<typeof MemberState>;

const empty: MemberState = { last: 0, incidents: [] };

export const memberRecord = { name: 'optional-incident-members', schema: MemberState, empty };

export interface MemberObservation {
  /** In milliseconds since 1970, like the next field. */
  readonly at: number;
  /** Since when every check has found an unwatched member. */
  readonly since: number;
  readonly peers: readonly UnwatchedPeer[];
}

export function updateMembers(
  before: MemberState,
  seen: MemberObservation,
  rules: IncidentRules,
): MemberState {
  const peers = seen.peers.slice(0, maxPeers).map(({ name, healthy }) => ({ name, healthy }));
  const open = before.incidents.find(({ endedAt }) => endedAt === undefined);
  if (open !== undefined) {
    const next = updateOpen(open, peers, seen.at, rules);
    return { ...before, incidents: before.incidents.map((each) => (each === open ? next : each)) };
  }
  if (peers.length === 0 || seen.at - seen.since < rules.graceMs) return before;
  const incident = { ...newIncident(before.last + 1, seen.since), peers };
  return { last: incident.number, incidents: [...before.incidents.slice(-19), incident] };
}

function updateOpen(
  { calmSince, ...open }: MemberIncident,
  peers: MemberIncident['peers'],
  at: number,
  { stableMs }: IncidentRules,
): MemberIncident {
  if (peers.length === 0) return { ...open, ...calmTimes(calmSince, at, stableMs) };
  const known = calmSince === undefined ? open.peers.filter(({ healthy }) => !healthy) : [];
  const failed = peers.find(({ name, healthy }) => !healthy && !known.some((each) => each.name === name));
  if (failed === undefined) return { ...open, peers };
  // The alert may be weeks old by now, and an edit notifies nobody.
  const title = `${failed.name} is now unhealthy, and may be sealed`;
  return addRateLimitedEntry({ ...open, peers }, { at: isoTime(at), title, state: 'warning', mention: true });
}
