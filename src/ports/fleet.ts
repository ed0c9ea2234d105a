/**
 * Describes the configured clusters and Vault mounts, which together are called the fleet.
 *
 * Features don't loop over clusters. They work in a view: one KV mount, with ports that present all the clusters that
 * read it as one cluster with qualified namespaces (core/cluster-names.ts).
 */

import { z } from 'zod';
import { ClusterName, VaultMount } from '../core/names.ts';

/** One KV mount of one Vault. */
export interface FleetMount {
  /** The name that the configuration gives the Vault. */
  readonly vault: string;
  readonly mount: VaultMount;
  /** The clusters that use this mount, in rollout order. Empty if the configuration lists no clusters. */
  readonly clusters: readonly ClusterName[];
}

export interface FleetLayout {
  /** In rollout order. Empty if there are several Vaults or mounts, but the configuration lists no clusters. */
  readonly clusters: readonly ClusterName[];
  /** The cluster in which the bot runs and stores its records. Undefined if `clusters` is empty. */
  readonly home: ClusterName | undefined;
  /** Ordered by each mount's first cluster, and then as in the configuration. */
  readonly mounts: readonly FleetMount[];
  /** The mount in `vault.mount`. Records that name no view belong to this mount and to the home cluster. */
  readonly main: FleetMount;
}

/** Identifies a view in stored records. */
export const ViewName = z.strictObject({
  vault: z.string().max(63),
  mount: VaultMount,
  /**
   * The cluster whose namespaces stay unqualified, and whose deployer and repository directories the view uses. Pull
   * requests need this, because their manifests contain plain namespaces. If absent, every namespace is qualified.
   */
  focus: ClusterName.optional(),
  /** The cluster that the user named. A delivery then leaves the other clusters alone, and reports them. */
  only: ClusterName.optional(),
});

export type ViewName = z.infer<typeof ViewName>;

/** The view of a mount in which every namespace is qualified. */
export function viewOfMount({ vault, mount }: Pick<FleetMount, 'vault' | 'mount'>): ViewName {
  return { vault, mount };
}

/** The view for work and records that name none, such as those from before a second cluster was configured. */
export function defaultView({ main, home }: FleetLayout): ViewName {
  return { ...viewOfMount(main), ...(home !== undefined && { focus: home }) };
}

/** The name by which records tell a Vault from the others. Undefined for the main Vault, whose records have none. */
export function otherVaultName(
  layout: FleetLayout | undefined,
  view: Pick<ViewName, 'vault'> | undefined,
): string | undefined {
  return view?.vault === layout?.main.vault ? undefined : view?.vault;
}

/** Undefined if the mount is no longer configured. */
export function mountOf({ mounts }: FleetLayout, view: ViewName): FleetMount | undefined {
  return mounts.find(({ vault, mount }) => vault === view.vault && mount === view.mount);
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
export interface Stage {
  readonly view: ViewName;
  /** The secret's name with its cluster, such as `staging:media/jellyfin`. */
  readonly target: string;
}

/** Undefined if there is only one Vault, whose name would mean nothing to users. */
export function shownVaultName(layout: FleetLayout | undefined, vault: string): string | undefined {
  return layout !== undefined && layout.mounts.some((each) => each.vault !== vault) ? vault : undefined;
}
