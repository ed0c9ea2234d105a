/** Decides which clusters and mounts a grant covers, if several are configured. */

import { clusterOf } from '../core/cluster-names.ts';
import type { FleetLayout, FleetMount, ViewName } from '../ports/fleet.ts';
import { clustersOfVault, mountOf } from '../ports/fleet.ts';
import { coversPattern } from './patterns.ts';
import type { Grant } from './permissions.ts';

/** The view in which permissions are checked. */
export interface GrantPlace {
  readonly layout: FleetLayout;
  readonly view: ViewName;
}

/** The clusters of one view that a grant covers. */
export interface ClusterCoverage {
  /** Whether the grant covers every cluster that uses the view's Vault. */
  readonly isComplete: boolean;
  /** Whether the grant covers the cluster of a namespace that a user named. Without one, any cluster of the view. */
  includes(namespace: string | undefined): boolean;
  /** The clusters that the grant doesn't cover, among those of these existing objects. */
  missingFor(objects: readonly { readonly namespace: string }[]): readonly string[];
}

/** Stands for the cluster if the configuration lists none for a mount. Only the pattern `*` matches it. */
const unnamed = '';

const completeCoverage: ClusterCoverage = { isComplete: true, includes: () => true, missingFor: () => [] };

export function clusterCoverage(grant: Grant, place: GrantPlace | undefined): ClusterCoverage {
  if (place === undefined) return completeCoverage;
  const { layout, view } = place;
  const all = clustersUsing(mountOf(layout, view));
  const covered = new Set(
    [...layout.clusters, unnamed].filter((cluster) => coversCluster(grant, layout, view, cluster)),
  );
  const coversAny = all.some((cluster) => covered.has(cluster));
  return {
    isComplete: [...all, ...clustersOfVault(layout, view.vault)].every((cluster) => covered.has(cluster)),
    includes(namespace) {
      const cluster = namespace === undefined ? undefined : (clusterOf(namespace) ?? view.focus);
      return cluster === undefined ? coversAny : covered.has(cluster);
    },
    missingFor(objects) {
      const clusters = objects.flatMap(({ namespace }) => clusterOf(namespace) ?? view.focus ?? all);
      return [...new Set(clusters)].filter((cluster) => !covered.has(cluster));
    },
  };
}

/** Whether a grant covers every mount of every cluster that matches the pattern. */
export function coversClusters(grant: Grant, layout: FleetLayout | undefined, pattern: string): boolean {
  if (layout === undefined) return true;
  // A pattern with a wildcard also matches clusters that are added later, but only today's clusters are checked.
  // Otherwise, a grant that lists every cluster couldn't freeze everything.
  const used = layout.mounts.flatMap((mount) =>
    (layout.clusters.length === 0 ? [unnamed] : mount.clusters)
      .filter((cluster) => coversPattern(pattern, cluster))
      .map((cluster) => ({ mount, cluster })),
  );
  // The freeze of a cluster that is no longer configured must remain possible to lift.
  if (used.length === 0) return grant.clusters?.some((each) => coversPattern(each, pattern)) ?? true;
  return used.every(({ mount, cluster }) => coversCluster(grant, layout, mount, cluster));
}

/**
 * Threat: someone adds a production cluster or another Vault to the configuration, and every existing grant applies to
 * it without review. So a grant without `clusters` covers only what it covered before: the bot's own cluster and the
 * main mount.
 */
function coversCluster(
  { clusters }: Grant,
  { home, main }: FleetLayout,
  { vault, mount }: Pick<FleetMount, 'vault' | 'mount'>,
  cluster: string,
): boolean {
  if (clusters !== undefined) return clusters.some((pattern) => coversPattern(pattern, cluster));
  return cluster === (home ?? unnamed) && vault === main.vault && mount === main.mount;
}

function clustersUsing(mount: FleetMount | undefined): readonly string[] {
  return mount === undefined || mount.clusters.length === 0 ? [unnamed] : mount.clusters;
}

/** The clusters that a grant needs for a namespace. Without a namespace, those of the view. */
export function clustersOfScope(
  { layout, view }: GrantPlace,
  namespace: string | undefined,
): readonly string[] {
  const cluster = namespace === undefined ? undefined : (clusterOf(namespace) ?? view.focus);
  return cluster === undefined ? (mountOf(layout, view)?.clusters ?? []) : [cluster];
}
