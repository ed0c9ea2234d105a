/**
 * Builds the "views" that features work with. A view is the set of ports for one KV mount and the clusters that read
 * that mount (ports/fleet.ts).
 */

import { federate } from '../../adapters/fleet/federated/federate.ts';
import { withoutForeignRoleReaders } from '../../adapters/fleet/role-readers.ts';
import type { ClusterName } from '../../core/names/names.ts';
import type { ClusterPorts } from '../../core/ports/cluster-ports.ts';
import {
  clustersOfVault,
  type FleetMount,
  isFleetOfOne,
  mountOf,
  type ViewName,
} from '../../core/ports/fleet.ts';
import type { GitHost } from '../../core/ports/git-host.ts';
import type { Fleet, View } from '../../engine/operation.ts';
import { permissionsFrom } from '../../engine/permissions/check-permission.ts';
import { viewNotConfigured } from '../../engine/views.ts';
import { withVerifiedClusters } from '../../keys/metadata/verified-clusters.ts';
import { ambiguousPathsIn } from '../../setup/config/ambiguous-paths.ts';
import { loginChecksIn } from '../../setup/config/checks.ts';
import { layoutOf } from '../../setup/config/fleet-layout.ts';
import { issuerEntriesIn } from '../../setup/config/issuers.ts';
import type { LoadedConfiguration } from '../../setup/config/load.ts';
import type { FleetConnections } from './fleet.ts';

interface FleetParts {
  readonly loaded: LoadedConfiguration;
  readonly connections: FleetConnections;
  readonly gitHost: GitHost | undefined;
}

export function openFleet(parts: FleetParts): Fleet {
  const layout = layoutOf(parts.loaded.configuration);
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
      ? createView(parts, fleet, mount, name)
      : { ...fleet.viewOf(whole), view: name };
  }
  return fleet;
}

function createView(
  { loaded, connections, gitHost }: FleetParts,
  fleet: Fleet,
  mount: FleetMount,
  view: ViewName,
): View {
  const portsIn = (name: ClusterName | undefined): ClusterPorts => {
    const own = clusterPortsOf(connections.clusterOf(name, mount));
    const ofVault = fleet.mounts
      .filter((each) => each.vault === mount.vault && (name === undefined || each.clusters.includes(name)))
      .map((each) => connections.clusterOf(name, each).secretSync);
    return { ...own, secretSync: withoutForeignRoleReaders(own.secretSync, ofVault) };
  };
  const clusters = new Map(clustersOfVault(fleet, mount.vault).map((name) => [name, portsIn(name)]));
  const ports = clusters.size === 0 ? portsIn(undefined) : federate(clusters, view.focus, mount.clusters);
  return {
    ...ports,
    vault: withVerifiedClusters(connections.vaultOf(mount).vault, {
      ...ports,
      clusters: mount.clusters,
      home: fleet.home,
      focus: view.focus,
    }),
    // Only mounts of the main Vault get snapshots, because the snapshot CronJob backs up only that Vault.
    snapshots: mount.vault === fleet.main.vault ? connections.home.snapshots : undefined,
    worker: connections.home.workerFor({
      name: mount.vault,
      vault: connections.vaultOf(mount).vault,
      issuerEntries: issuerEntriesIn(loaded.configuration, mount),
      loginChecks: loginChecksIn(loaded.configuration, mount),
      ambiguousPaths: ambiguousPathsIn(loaded.configuration, mount),
    }),
    gitHost,
    permissions: permissionsFrom(
      loaded.grants,
      ports,
      isFleetOfOne(fleet) ? undefined : { layout: fleet, view },
    ),
    view,
    fleet,
  };
}

function clusterPortsOf(adapter: ClusterPorts): ClusterPorts {
  const { cluster, secretSync, workloads, databases, deployer, certificates } = adapter;
  return { cluster, secretSync, workloads, databases, deployer, certificates };
}
