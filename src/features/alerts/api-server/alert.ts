/** Creates the monitor that reports the API server of the bot's own cluster. */

import type { Cluster } from '../../../core/ports/cluster.ts';
import { duplicateCard, showTodoAction } from '../cards.ts';
import { Monitor } from '../monitor.ts';
import { type SharedMonitorOptions, withClusterTiming } from '../monitor-options.ts';
import { apiServerCard } from './cards.ts';
import { type ApiServerObservation, type ApiServerState, updateApiServer } from './incidents.ts';

export const apiServerRecord = { name: 'api-server', empty: { last: 0, incidents: [] } };

/**
 * Nothing can be stored or elected during this outage, so every pod runs the monitor, and keeps its state in memory. The
 * pods name their posts alike, so Slack shows each only once.
 */
export function monitorApiServer(
  options: SharedMonitorOptions,
  views: readonly Pick<Cluster, 'reconnect'>[],
): Monitor<ApiServerState, ApiServerObservation> {
  return new Monitor<ApiServerState, ApiServerObservation>({
    ...withClusterTiming(options),
    subject: 'API server',
    alertname: 'ChatelaineApiServer',
    runsAlone: true,
    record: apiServerRecord,
    sharedName: ({ id }) => id,
    async observe(_, { incidents }) {
      const isBack = !options.apiServerOutage() && incidents.some(({ calmSince }) => !calmSince);
      // The watches would otherwise wait out their backoff, and the views contradict the all-clear.
      if (isBack) await Promise.all(views.map((each) => each.reconnect()));
      return { at: options.clock.now(), outage: options.apiServerOutage() };
    },
    decide: ({ state, seen }) => ({ state: updateApiServer(state, seen, options.rules) }),
    cards: {
      incident: (_, incident) => apiServerCard(incident, options.rules.graceMs),
      duplicate: (incident) => duplicateCard(incident, showTodoAction),
    },
  });
}
