/** Adds remote clusters to the storm: their apps, their outages, and a record of what happens in them. */

import type { RemoteCluster } from '../../../playground/clusters/remote-cluster.ts';
import type { Manifest } from '../../../playground/kubernetes/api/kube-object.ts';
import { withApps } from '../../scenarios/bot/apps.ts';
import { ClusterLog } from './cluster-log.ts';
import type { EarlierStage } from './evidence.ts';
import type { StormApp } from './jobs.ts';
import { recordRuns } from './run-log.ts';
import type { Stage } from './stage.ts';

/** Every app runs in every cluster, except those with a database and every fifth one. */
function remoteApps(apps: readonly StormApp[]): readonly StormApp[] {
  return apps.filter(({ database }, index) => database === undefined && index % 5 !== 4);
}

export function remoteObjectsOf(apps: readonly StormApp[]): readonly Manifest[] {
  const seeds = remoteApps(apps).map(({ seed }) => seed);
  const objects = withApps(seeds).seed?.objects ?? [];
  return objects.filter(({ metadata }) => seeds.some(({ name }) => name === metadata.name));
}

export function forAllClusters(configuration: { readonly grants: readonly object[] }): object {
  return { ...configuration, grants: configuration.grants.map((grant) => ({ ...grant, clusters: ['*'] })) };
}

/** The lists in the result grow as the cluster changes. */
export function watchRemote({ name, kubernetes }: RemoteCluster, apps: readonly StormApp[]): EarlierStage {
  const { delivered, restarts } = ClusterLog.of(kubernetes);
  return { name, apps: remoteApps(apps), delivered, restarts, runs: recordRuns(kubernetes, apps) };
}

export function outagesOf(cluster: RemoteCluster): Stage['troubles'] {
  const { name, link } = cluster;
  return {
    [`${name} refuses connections`]() {
      link.cut('refused');
      return () => link.restore();
    },
    [`${name} is cut off silently`]() {
      link.cut('silent');
      return () => link.restore();
    },
    [`the token for ${name} has expired`]() {
      cluster.expireToken();
      return () => cluster.renewToken();
    },
  };
}
