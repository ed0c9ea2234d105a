/** The state machine for an incident about the API server of the bot's own cluster. */

import type { ApiServerOutage } from '../../../engine/leader-election.ts';
import {
  addRateLimitedEntry,
  calmTimes,
  type IncidentRules,
  isoTime,
  newIncident,
  type PublishableIncident,
} from '../../../workflows/health/incident.ts';

export const apiServerTitles = {
  warning: 'Chatelaine can’t use the Kubernetes API server',
  success: 'Chatelaine can use the Kubernetes API server again',
} as const;

export interface ApiServerIncident extends PublishableIncident, Pick<ApiServerOutage, 'id' | 'why'> {
  /** When the API server answered again. The incident ends once it has done so for `stableMs`. */
  readonly calmSince?: string;
}

export interface ApiServerState {
  readonly last: number;
  readonly incidents: readonly ApiServerIncident[];
}

export interface ApiServerObservation {
  /** Milliseconds since 1970. */
  readonly at: number;
  readonly outage: ApiServerOutage | undefined;
}

/** Returns the state after a check. An outage that returns before its incident has ended belongs to that incident. */
export function updateApiServer(
  { last, incidents }: ApiServerState,
  { at, outage }: ApiServerObservation,
  { graceMs, stableMs }: IncidentRules,
): ApiServerState {
  const lasting = outage?.isLeaderless && at - outage.since >= graceMs ? outage : undefined;
  const open = incidents.find(({ endedAt }) => endedAt === undefined);
  if (open === undefined) {
    if (lasting === undefined) return { last, incidents };
    const { id, why, since } = lasting;
    return { last: last + 1, incidents: [...incidents, { ...newIncident(last + 1, since), id, why }] };
  }
  const { calmSince, ...rest } = open;
  const withEntry = (incident: ApiServerIncident, state: 'success' | 'warning'): ApiServerIncident =>
    addRateLimitedEntry(incident, { at: isoTime(at), state, title: apiServerTitles[state], mention: false });
  const update = (): ApiServerIncident => {
    if (outage !== undefined) return lasting && calmSince ? withEntry(rest, 'warning') : open;
    if (calmSince === undefined) return withEntry({ ...open, calmSince: isoTime(at) }, 'success');
    return { ...open, ...calmTimes(calmSince, at, stableMs) };
  };
  return { last, incidents: incidents.map((each) => (each === open ? update() : each)) };
}
