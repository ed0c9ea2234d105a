/** Works out how many versions of a path Vault keeps after the next write. */

import { isOlder, parseVersion } from '../versions.ts';
import type { PathLimit, Replica, VersionLimit } from './vault.ts';

/** The number of versions that KV v2 keeps if neither the path nor the mount sets a limit. */
export const defaultMaxVersions = 10;

type Node = Pick<Replica, 'state' | 'product' | 'version'>;

/**
 * `mountLimit` is the mount's `max_versions`: 0 if it isn't set, and undefined if it can't be read. `readNodes` must not
 * use a cache, because an upgrade changes the rule. It is only called if the rule matters.
 */
export async function findVersionLimit(
  { ownMaxVersions: own = 0, maxVersions, maxVersionsIs }: PathLimit,
  mountLimit: number | undefined,
  readNodes: () => Promise<readonly Node[]>,
): Promise<VersionLimit> {
  const mountMayWin =
    own === 0 || ((mountLimit === undefined || mountLimit > own) && takesLarger(await readNodes()));
  if (!mountMayWin) return { maxVersions: own, maxVersionsIs: 'exact' };
  if (mountLimit === undefined) return { maxVersions, maxVersionsIs };
  return { maxVersions: mountLimit || defaultMaxVersions, maxVersionsIs: 'exact' };
}

/**
 * Whether the server is known to apply the larger of a path's and its mount's limits, as HashiCorp Vault does. An OpenBao
 * node that doesn't respond may be in the middle of an upgrade, and any node may be active by the time of the write.
 */
function takesLarger(nodes: readonly Node[]): boolean {
  if (nodes.some(({ product }) => product === 'hashicorp')) return true;
  return (
    nodes.some(({ state }) => state === 'active') &&
    nodes.every(({ product, version = '' }) => {
      const release = parseVersion(version);
      return product === 'openbao' && release !== undefined && isBeforeChange(release);
    })
  );
}

/**
 * Since OpenBao 2.7.3, a path's limit wins (openbao/openbao#3998). Whether 2.6.6, which came out with it, has that change
 * too is unknown.
 */
function isBeforeChange(release: string): boolean {
  return isOlder(release, release.startsWith('2.6.') ? '2.6.6' : '2.7.3');
}
