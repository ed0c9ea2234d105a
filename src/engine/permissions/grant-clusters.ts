/** Decides which clusters and mounts a grant covers, if several are configured. */

import { locate } from '../../core/names/locate.ts';
import {
  clustersOfMount,
  clustersOfVault,
  type FleetLayout,
  type FleetMount,
  mountOf,
  unnamedCluster,
  type ViewName,
} from '../../core/ports/fleet.ts';
import { coversPattern } from './patterns.ts';
import type { Grant } from './permissions.ts';

/**
 * Where permissions are checked: one Vault mount and the clusters that read it (`view`), among all configured ones
 * (`layout`).
 */
export interface GrantPlace {
  readonly layout: FleetLayout;
  readonly view: ViewName;
}

/** Says which of the clusters that read one Vault mount are covered by a grant. */
export interface ClusterCoverage {
  /** Whether the grant covers every cluster that uses any mount of the same Vault. */
  readonly isComplete: boolean;
  /**
   * Whether the grant covers the cluster of a namespace that a user named. If there is no namespace, or its cluster
   * is unknown, it is enough that the grant covers any cluster that reads the mount.
   */
  includes(namespace: string | undefined): boolean;
  /** Returns the clusters that contain one of these objects and that the grant doesn't cover. */
  missingFor(objects: readonly { readonly namespace: string }[]): readonly string[];
}

const completeCoverage: ClusterCoverage = { isComplete: true, includes: () => true, missingFor: () => [] };

export function clusterCoverage(grant: Grant, place: GrantPlace | undefined): ClusterCoverage {
  if (place === undefined) return completeCoverage;
  const { layout, view } = place;
  const all = clustersUsing(mountOf(layout, view));
  const covered = new Set(
    [...layout.clusters, unnamedCluster].filter((cluster) => coversCluster(grant, layout, view, cluster)),
  );
  const coversAny = all.some((cluster) => covered.has(cluster));
  return {
    isComplete: [...all, ...clustersOfVault(layout, view.vault)].every((cluster) => covered.has(cluster)),
    includes(namespace) {
      const cluster = namespace === undefined ? undefined : locate(view, { namespace }).cluster;
      return cluster === undefined ? coversAny : covered.has(cluster);
    },
    missingFor(objects) {
      const clusters = objects.flatMap((each) => locate(view, each).cluster ?? all);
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
    clustersOfMount(layout, mount)
      .filter((cluster) => coversPattern(pattern, cluster))
      .map((cluster) => ({ mount, cluster })),
  );
  // No configured cluster matches, so the freeze applies in all of them (`enforcedScope`). It can be lifted with a
  // grant for all of them, or with one that still names the cluster.
  if (used.length === 0 && pattern !== '*')
    return (
      grant.clusters?.some((each) => coversPattern(each, pattern)) === true ||
      coversClusters(grant, layout, '*')
    );
  return used.every(({ mount, cluster }) => coversCluster(grant, layout, mount, cluster));
}

/**
 * Whether a grant covers this mount in this cluster. A grant without `clusters` covers only the main mount in the
 * bot's own cluster. Threat: someone adds a production cluster or another Vault to the configuration, and every
 * existing grant applies to it without review.
 */
function coversCluster(
  { clusters }: Grant,
  { home, main }: FleetLayout,
  { vault, mount }: Pick<FleetMount, 'vault' | 'mount'>,
  cluster: string,
): boolean {
  if (clusters !== undefined) return clusters.some((pattern) => coversPattern(pattern, cluster));
  return cluster === (home ?? unnamedCluster) && vault === main.vault && mount === main.mount;
}

function clustersUsing(mount: FleetMount | undefined): readonly string[] {
  return mount === undefined || mount.clusters.length === 0 ? [unnamedCluster] : mount.clusters;
}

/**
 * Returns the clusters to name when a grant doesn't cover a namespace: the namespace's cluster or, if that is
 * unknown, all clusters that read the mount.
 */
export function clustersOfScope(
  { layout, view }: GrantPlace,
  namespace: string | undefined,
): readonly string[] {
  const cluster = namespace === undefined ? undefined : locate(view, { namespace }).cluster;
  return cluster === undefined ? (mountOf(layout, view)?.clusters ?? []) : [cluster];
}
