/** Identifies a set of clusters in a few characters. */

import { createHash } from 'node:crypto';

/**
 * Returns a short hash of the cluster names, whatever their order. The hash is stored in Vault metadata, so the
 * algorithm must not change between releases.
 */
export function clusterDigest(clusters: readonly string[]): string {
  return createHash('sha256').update(clusters.toSorted().join(',')).digest('hex').slice(0, 12);
}
