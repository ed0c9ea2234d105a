/** Tells whether the bot can watch each of several clusters. */

import type { Cluster } from '../../core/ports/cluster.ts';
import type { Fleet } from '../../engine/operation.ts';
import { mountViews } from '../../engine/views.ts';

/** Returns the clusters that the bot can't watch right now, each with a reason. Makes no request. */
export function unavailableClusters(views: readonly Pick<Cluster, 'health'>[]): ReadonlyMap<string, string> {
  return new Map(
    views.flatMap((view) => {
      const { unreachable = [], problemByCluster } = view.health();
      return unreachable.map(
        (name) => [name, problemByCluster?.get(name) ?? 'its resources haven’t been loaded'] as const,
      );
    }),
  );
}

/** Whether the bot can watch each cluster right now. */
export function clusterAvailability(fleet: Fleet): ReadonlyMap<string, boolean> {
  const unavailable = unavailableClusters(mountViews(fleet).map(({ cluster }) => cluster));
  return new Map(fleet.clusters.map((name) => [name, !unavailable.has(name)]));
}
