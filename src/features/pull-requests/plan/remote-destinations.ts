/** Works out which configured cluster a central Argo CD means by a destination. */

import type { ClusterName, Namespace, ResourceName } from '../../../core/names/names.ts';
import type { RemoteDestination } from '../../../core/ports/deployer.ts';
import { trimEndSlashes } from '../../../core/text.ts';
import type { View } from '../../../engine/operation.ts';

export interface NamedCluster {
  readonly name: ClusterName;
  readonly view: Pick<View, 'cluster' | 'secretSync'>;
}

/**
 * Returns the clusters that a destination may be. Argo CD keeps its list of clusters in Secrets, which the bot can't
 * read, and may know a cluster by another URL and name than the bot does. So unless one of those matches, the
 * destination may be any cluster that has all the ExternalSecrets which Argo CD deployed there.
 */
export function possibleClusters(
  destination: Omit<RemoteDestination, 'deployments'>,
  clusters: readonly NamedCluster[],
): readonly ClusterName[] {
  const named = clusters.filter(({ name, view }) =>
    destination.server === undefined
      ? destination.name === name
      : isSameServer(destination.server, view.cluster.server),
  );
  const hasObjects = ({ view: { cluster, secretSync } }: NamedCluster): boolean =>
    !cluster.health().ready ||
    destination.externalSecrets.every(
      ({ namespace, name }) =>
        secretSync.secretOwners(namespace as Namespace, name as ResourceName).length > 0,
    );
  return (named.length > 0 ? named : clusters.filter(hasObjects)).map(({ name }) => name);
}

function isSameServer(one: string, other = ''): boolean {
  const normalise = (url: string): string => trimEndSlashes(URL.parse(url)?.href ?? url);
  return normalise(one) === normalise(other);
}
