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

/** Returns a title for each cluster whose data is out of date as a whole, including the only one. */
export function describeUnwatched(views: readonly Pick<Cluster, 'health'>[]): readonly string[] {
  const names = [...unavailableClusters(views).keys()];
  if (names.length > 0) return names.map((name) => `Cluster ${name} is unavailable`);
  const isDown = views.map((view) => view.health()).some((each) => each.isDown && !each.isInterrupted);
  return isDown ? ['Chatelaine has no current data from the cluster'] : [];
}

/** Whether the bot can watch each cluster right now. */
export function clusterAvailability(fleet: Fleet): ReadonlyMap<string, boolean> {
  const unavailable = unavailableClusters(mountViews(fleet).map(({ cluster }) => cluster));
  return new Map(fleet.clusters.map((name) => [name, !unavailable.has(name)]));
}
