/**
 * Describes the configured clusters and Vault mounts, which together are called the fleet. One cluster with one mount
 * is a fleet of one.
 *
 * Feature code doesn't loop over clusters. It works in a "view", which covers one KV mount and all the clusters that
 * read that mount. The ports of a view present those clusters as if they were a single cluster. To keep their
 * namespaces apart, each namespace is "qualified" with its cluster's name, as in `staging:media` (see
 * core/names/cluster-prefix.ts).
 */

import { z } from 'zod';
import type { LocatedName } from '../names/locate.ts';
import { ClusterName, VaultMount } from '../names/names.ts';

/** One KV mount of one Vault. */
export interface FleetMount {
  /** The name that the configuration gives the Vault. */
  readonly vault: string;
  readonly mount: VaultMount;
  /** The clusters that use this mount, in rollout order. Empty if the configuration lists no clusters. */
  readonly clusters: readonly ClusterName[];
}

export interface FleetLayout {
  /**
   * The configured clusters, in the order in which changes are rolled out. Empty if the configuration has several
   * Vaults or mounts, but lists no clusters.
   */
  readonly clusters: readonly ClusterName[];
  /** The cluster in which the bot runs and stores its records. Undefined if `clusters` is empty. */
  readonly home: ClusterName | undefined;
  /**
   * All mounts, sorted by the rollout position of the first cluster that uses each. Mounts with the same first
   * cluster keep their order in the configuration.
   */
  readonly mounts: readonly FleetMount[];
  /**
   * The mount that the setting `vault.mount` names. A stored record that doesn't say which mount and cluster it is
   * about belongs to this mount and to the `home` cluster.
   */
  readonly main: FleetMount;
}

/** Identifies a view (one KV mount with the clusters that read it) in stored records. */
export const ViewName = z.strictObject({
  vault: z.string().max(63),
  mount: VaultMount,
  /**
   * The one cluster whose namespaces get no cluster prefix in this view. The view also uses that cluster's deployer
   * (Flux or Argo CD) and its directories in the repository. Work on a pull request needs such a cluster, because
   * manifests contain namespaces without a prefix. If absent, every namespace has a prefix, as in `staging:media`.
   */
  focus: ClusterName.optional(),
  /**
   * The cluster to which the user limited the command. The bot then syncs a new value only in this cluster, and
   * reports the ExternalSecrets in the other clusters as skipped.
   */
  only: ClusterName.optional(),
});

export type ViewName = z.infer<typeof ViewName>;

/** The view that the caller is working in, and the fleet that it is part of. */
export interface Viewpoint {
  readonly view: ViewName;
  readonly fleet: FleetLayout;
}

/**
 * Returns the view of a mount that singles out no cluster, so that every namespace is prefixed with its cluster's
 * name.
 */
export function viewOfMount({ vault, mount }: Pick<FleetMount, 'vault' | 'mount'>): ViewName {
  return { vault, mount };
}

/**
 * Returns the view of the main mount in which the namespaces of the bot's own cluster have no cluster prefix. It is
 * used for work and stored records that name no view, such as records written before a second cluster was configured.
 */
export function defaultView({ main, home }: FleetLayout): ViewName {
  return { ...viewOfMount(main), ...(home !== undefined && { focus: home }) };
}

/** Stands for the cluster's name if the configuration lists no clusters. Only the pattern `*` matches it. */
export const unnamedCluster = '';

/** Returns the names of the clusters that read a mount, to match against patterns. */
export function clustersOfMount(fleet: FleetLayout, mount: FleetMount): readonly string[] {
  return fleet.clusters.length === 0 ? [unnamedCluster] : mount.clusters;
}

/** Returns, for each cluster in rollout order, a view that focuses on it. A cluster that has no name gets one too. */
export function clusterViews(fleet: FleetLayout): readonly ViewName[] {
  if (fleet.clusters.length === 0) return [defaultView(fleet)];
  return fleet.clusters.flatMap((focus) => {
    const mount = fleet.mounts.find(({ clusters }) => clusters.includes(focus));
    return mount === undefined ? [] : { ...viewOfMount(mount), focus };
  });
}

/**
 * Returns the Vault name to put in a stored record, so that records about different Vaults can be told apart. Returns
 * undefined for the main Vault, whose records carry no Vault name.
 */
export function otherVaultName(
  { main }: FleetLayout,
  { vault }: Pick<ViewName, 'vault'>,
): string | undefined {
  return vault === main.vault ? undefined : vault;
}

/**
 * Whether one cluster and one mount are configured. Features don't need to know: test/structure/cluster-rules.ts
 * lists the files that may ask.
 */
export function isFleetOfOne({ clusters, mounts }: FleetLayout): boolean {
  return clusters.length === 0 && mounts.length === 1;
}

/**
 * Returns the `view` field for a stored record or a JSON result. A fleet of one leaves it out, so that its records stay
 * valid if the Vault is renamed or clusters are added. `openStoredView` reads the field.
 */
export function viewField({ fleet, view }: Viewpoint): { readonly view?: ViewName } {
  return isFleetOfOne(fleet) ? {} : { view };
}

/** Returns the mount that a view refers to, or undefined if that mount is no longer configured. */
export function mountOf({ mounts }: FleetLayout, view: ViewName): FleetMount | undefined {
  return mounts.find(({ vault, mount }) => vault === view.vault && mount === view.mount);
}

/**
 * Returns the mount that a stored record belongs to, or undefined if it is no longer configured. A fleet of one
 * recognises no record that names a view, because it can't tell which of the record's clusters was its own.
 */
export function mountOfRecord(
  fleet: FleetLayout,
  { view }: { readonly view?: ViewName | undefined },
): FleetMount | undefined {
  if (view === undefined) return mountOf(fleet, fleet.main);
  return isFleetOfOne(fleet) ? undefined : mountOf(fleet, view);
}

/**
 * The clusters that use any mount of a Vault, in rollout order. Database roles belong to the Vault and not to a KV
 * mount, so each of these clusters may read them.
 */
export function clustersOfVault({ clusters, mounts }: FleetLayout, name: string): readonly ClusterName[] {
  const used = new Set(mounts.flatMap((each) => (each.vault === name ? each.clusters : [])));
  return clusters.filter((cluster) => used.has(cluster));
}

/** One of several secrets that have the same name in different clusters, each with its own value. */
export interface Stage extends LocatedName {
  readonly view: ViewName;
  /** The secret's name with its cluster, such as `staging:media/jellyfin`. */
  readonly target: string;
}

/**
 * Returns the Vault name to show in messages. Returns undefined if only one Vault is configured, because its name
 * would mean nothing to users.
 */
export function shownVaultName(layout: FleetLayout, vault: string): string | undefined {
  return layout.mounts.some((each) => each.vault !== vault) ? vault : undefined;
}
