/**
 * Builds the "views" that features work with. A view is the set of ports for one KV mount and the clusters that read
 * that mount (ports/fleet.ts).
 */

import { layoutOf } from './config/fleet-layout.ts';
import type { LoadedConfiguration } from './config/load.ts';
import type { FleetConnections } from './connect-fleet.ts';
import type { ClusterName } from './core/names.ts';
import type { Fleet, View } from './engine/operation.ts';
import { viewNotConfigured } from './engine/views.ts';
import { federate } from './integrations/fleet/federate.ts';
import type { ClusterPorts } from './integrations/fleet/member.ts';
import { withoutForeignRoleReaders } from './integrations/fleet/role-readers.ts';
import { permissionsFrom } from './permissions/check-permission.ts';
import type { FleetLayout, FleetMount, ViewName } from './ports/fleet.ts';
import { clustersOfVault, defaultView, mountOf } from './ports/fleet.ts';
import type { GitHost } from './ports/git-host.ts';
import { withVerifiedClusters } from './secrets/verified-clusters.ts';

interface FleetParts {
  readonly loaded: LoadedConfiguration;
  readonly connections: FleetConnections;
  readonly gitHost: GitHost | undefined;
}

/**
 * Returns the view of the main mount. Unless only one cluster and one mount are configured, it has a `fleet`
 * property, which opens the other views.
 */
export function openDefaultView(parts: FleetParts): View & { readonly fleet?: Fleet } {
  const { loaded, connections, gitHost } = parts;
  const layout = layoutOf(loaded.configuration);
  if (layout !== undefined) {
    const fleet = openFleet(parts, layout);
    return { ...fleet.viewOf(defaultView(layout)), fleet };
  }
  const ports = clusterPortsOf(connections.home);
  const { snapshots } = connections.home;
  const permissions = permissionsFrom(loaded.grants, ports);
  return { ...ports, vault: connections.main.vault, snapshots, gitHost, permissions };
}

function openFleet(parts: FleetParts, layout: FleetLayout): Fleet {
  const views = new Map<string, View>();
  const fleet: Fleet = {
    ...layout,
    viewOf(name) {
      const key = JSON.stringify([name.vault, name.mount, name.focus, name.only]);
      const view = views.get(key) ?? create(name);
      views.set(key, view);
      return view;
    },
  };
  function create(name: ViewName): View {
    const { only, ...whole } = name;
    const mount = mountOf(layout, name);
    const removed = [name.focus, only].find((each) => each !== undefined && !mount?.clusters.includes(each));
    if (mount === undefined || removed !== undefined) throw viewNotConfigured(name, removed);
    // `only` limits a command to one cluster, but needs no ports of its own. So reuse the ports, and with them the
    // caches, of the same view without `only`.
    return only === undefined
      ? createView(parts, layout, mount, name)
      : { ...fleet.viewOf(whole), view: name };
  }
  return fleet;
}

function createView(
  { loaded, connections, gitHost }: FleetParts,
  layout: FleetLayout,
  mount: FleetMount,
  view: ViewName,
): View {
  const portsIn = (name: ClusterName | undefined): ClusterPorts => {
    const own = clusterPortsOf(connections.clusterOf(name, mount));
    const ofVault = layout.mounts
      .filter((each) => each.vault === mount.vault && (name === undefined || each.clusters.includes(name)))
      .map((each) => connections.clusterOf(name, each).secretSync);
    return { ...own, secretSync: withoutForeignRoleReaders(own.secretSync, ofVault) };
  };
  const clusters = new Map(clustersOfVault(layout, mount.vault).map((name) => [name, portsIn(name)]));
  const ports = clusters.size === 0 ? portsIn(undefined) : federate(clusters, view.focus, mount.clusters);
  return {
    ...ports,
    vault: withVerifiedClusters(connections.vaultOf(mount).vault, {
      ...ports,
      clusters: mount.clusters,
      home: layout.home,
      focus: view.focus,
    }),
    // Only mounts of the main Vault get snapshots, because the snapshot CronJob backs up only that Vault.
    snapshots: mount.vault === layout.main.vault ? connections.home.snapshots : undefined,
    gitHost,
    permissions: permissionsFrom(loaded.grants, ports, { layout, view }),
    view,
  };
}

function clusterPortsOf(adapter: ClusterPorts): ClusterPorts {
  const { cluster, secretSync, workloads, databases, deployer, certificates } = adapter;
  return { cluster, secretSync, workloads, databases, deployer, certificates };
}
