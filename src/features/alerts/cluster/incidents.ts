/** The state machine for incidents about clusters that the bot can't watch, with one incident per cluster. */

import { z } from 'zod';
import {
  addRateLimitedEntry,
  calmTimes,
  type IncidentRules,
  incidentFields,
  isoTime,
  newIncident,
  shortText,
  timestamp,
} from '../../../workflows/health/incident.ts';

const maxIncidents = 100;

export const ClusterIncident = z.strictObject({
  ...incidentFields,
  cluster: z.string().max(63),
  /** Why the cluster was unavailable when the incident began. */
  why: shortText,
  /** When the cluster became reachable again. The incident ends once the cluster has stayed reachable for `stableMs`. */
  calmSince: timestamp.optional(),
  /** True if the incident ended because the cluster was removed from the configuration. */
  removed: z.boolean().optional(),
});

export type ClusterIncident = z.infer<typeof ClusterIncident>;

export const ClusterState = z.strictObject({
  last: z.int().min(0),
  /** The incidents that are open or not fully published, oldest first. */
  incidents: z.array(ClusterIncident).max(maxIncidents),
});

export type ClusterState = z.infer<typeof ClusterState>;

const initialClusterState: ClusterState = { last: 0, incidents: [] };

export const clusterRecord = { name: 'incident-clusters', schema: ClusterState, empty: initialClusterState };

/** `since` is in milliseconds since 1970. */
export interface ClusterOutage {
  readonly since: number;
  readonly why: string;
}

export interface ClusterObservation {
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly configured: readonly string[];
  readonly outages: ReadonlyMap<string, ClusterOutage>;
}

/** Returns the state after a check. An outage that returns before its incident has ended belongs to that incident. */
export function updateClusters(
  before: ClusterState,
  seen: ClusterObservation,
  rules: IncidentRules,
): ClusterState {
  const hasIncident = (name: string): boolean =>
    before.incidents.some(({ cluster, endedAt }) => cluster === name && endedAt === undefined);
  const opened = [...seen.outages]
    .filter(([cluster, { since }]) => seen.at - since >= rules.graceMs && !hasIncident(cluster))
    .slice(0, maxIncidents - before.incidents.length)
    .map(([cluster, { since, why }], index) => ({
      ...newIncident(before.last + 1 + index, since),
      cluster,
      why: why.slice(0, 300),
    }));
  const incidents = before.incidents.map((each) =>
    each.endedAt === undefined ? updateOpen(each, seen, rules) : each,
  );
  return { last: before.last + opened.length, incidents: [...incidents, ...opened] };
}

function updateOpen(
  open: ClusterIncident,
  seen: ClusterObservation,
  { stableMs }: IncidentRules,
): ClusterIncident {
  const at = isoTime(seen.at);
  const { calmSince, ...rest } = open;
  const withEntry = (
    incident: ClusterIncident,
    state: 'success' | 'warning',
    change: string,
  ): ClusterIncident =>
    addRateLimitedEntry(incident, { at, state, title: `Cluster ${open.cluster} ${change}`, mention: false });
  if (!seen.configured.includes(open.cluster)) return { ...rest, removed: true, endedAt: at };
  if (seen.outages.has(open.cluster))
    return calmSince === undefined ? open : withEntry(rest, 'warning', 'is unavailable again');
  if (calmSince === undefined) return withEntry({ ...open, calmSince: at }, 'success', 'is available again');
  return { ...open, ...calmTimes(calmSince, seen.at, stableMs) };
}
