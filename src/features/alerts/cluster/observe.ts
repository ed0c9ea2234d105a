/** Observes whether the bot can watch each of several clusters. */

import type { Cluster } from '../../../core/ports/cluster.ts';
import { unavailableClusters } from '../../../workflows/health/clusters.ts';
import type { ClusterObservation } from './incidents.ts';

/** Returns the current outages. One that the previous observation had too keeps its start. */
export function observeOutages(
  views: readonly Pick<Cluster, 'health'>[],
  previous: ClusterObservation | undefined,
  at: number,
): ClusterObservation['outages'] {
  const sinceOf = (name: string): number => previous?.outages.get(name)?.since ?? at;
  return new Map([...unavailableClusters(views)].map(([name, why]) => [name, { why, since: sinceOf(name) }]));
}
