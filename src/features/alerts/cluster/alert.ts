/** Creates the monitor that reports a cluster which the bot can't watch. */

import type { Cluster } from '../../../core/ports/cluster.ts';
import { duplicateCard } from '../cards.ts';
import { Monitor } from '../monitor.ts';
import { type SharedMonitorOptions, withClusterTiming } from '../monitor-options.ts';
import { clusterCard, doctorAction } from './cards.ts';
import { type ClusterObservation, type ClusterState, clusterRecord, updateClusters } from './incidents.ts';
import { observeOutages } from './observe.ts';

export function monitorClusters(
  options: SharedMonitorOptions,
  configured: readonly string[],
  views: readonly Pick<Cluster, 'health'>[],
): Monitor<ClusterState, ClusterObservation> {
  const monitor: Monitor<ClusterState, ClusterObservation> = new Monitor({
    ...withClusterTiming(options),
    subject: 'cluster',
    alertname: 'ChatelaineCluster',
    async observe() {
      if (options.apiServerOutage() !== undefined) return undefined;
      const at = options.clock.now();
      return { at, configured, outages: observeOutages(views, monitor.seen, at) };
    },
    decide: ({ state, seen }) => ({ state: updateClusters(state, seen, options.rules) }),
    record: clusterRecord,
    cards: {
      incident: (_, incident) => clusterCard(incident, options.rules.graceMs),
      duplicate: (incident) => duplicateCard(incident, doctorAction),
    },
  });
  return monitor;
}
