/** Identifies a set of clusters in a few characters. */

import { createHash } from 'node:crypto';

/** Vault metadata stores the result, so it must not change between releases. The order of the names doesn't matter. */
export function clusterDigest(clusters: readonly string[]): string {
  return createHash('sha256').update(clusters.toSorted().join(',')).digest('hex').slice(0, 12);
}
