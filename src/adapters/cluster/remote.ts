/** Keeps a remote cluster that is misconfigured or too large from affecting the others. */

import { isKnownError } from '../../core/errors.ts';
import type { ClusterName } from '../../core/names/names.ts';
import type { CacheLimit } from '../clients/kubernetes/informer.ts';
import { type ClusterAccess, emptyKubeConfig, loadKubeConfig } from '../clients/kubernetes/kubeconfig.ts';
import { resources } from '../clients/kubernetes/resources.ts';
import type { ClusterUsability } from './usability.ts';

export interface RemoteCluster {
  readonly name: ClusterName;
  /** The most objects of one kind that the bot caches. If the cluster has more, the bot disables that cluster. */
  readonly maxObjects: number;
}

/** Like `loadKubeConfig`, but disables the cluster instead of throwing. */
export function loadRemoteConfig(
  access: ClusterAccess,
  usability: ClusterUsability,
): ReturnType<typeof loadKubeConfig> {
  try {
    return loadKubeConfig(access);
  } catch (error) {
    if (!isKnownError(error, 'config-invalid')) throw error;
    usability.disable({
      problem: error.problem,
      next: 'Correct this cluster’s entry in `clusters`, then restart the bot.',
    });
    return emptyKubeConfig();
  }
}

export function cacheLimitOf({ maxObjects }: RemoteCluster, usability: ClusterUsability): CacheLimit {
  return {
    maxObjects,
    onExceeded: (kind) =>
      usability.disable({
        problem: `this cluster has more ${resources[kind].plural} than the bot is configured to cache (${maxObjects})`,
        next: 'Increase `maxObjects` for this cluster in `clusters`, raise the bot’s memory limit, then restart the bot.',
      }),
  };
}
