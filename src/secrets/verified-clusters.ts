/**
 * Ties the "verified" marks in a path's metadata to the clusters that were checked. A version that was verified before
 * a cluster was added says nothing about the workloads in that cluster.
 */

import { createHash } from 'node:crypto';
import { clusterOf } from '../core/cluster-names.ts';
import type { ClusterName, VaultPath } from '../core/names.ts';
import type { Ports } from '../engine/operation.ts';
import { isFullyVisible } from '../ports/cluster.ts';
import type { Vault } from '../ports/vault.ts';
import { loginRecordPatch, readLoginRecord } from './login-metadata.ts';
import type { CustomMetadata, MetadataPatch } from './metadata-lists.ts';
import { readVerifiedVersion, withoutVerifiedVersion } from './version-metadata.ts';

/** Each holds `<what was verified>|<digest of the cluster names>`. The names themselves may not fit in a value. */
const versionKey = 'chatelaine-proven-clusters';

const loginKey = 'chatelaine-login-clusters';

export interface VerifiedScope extends Pick<Ports, 'cluster' | 'secretSync'> {
  /** The clusters that use the mount. */
  readonly clusters: readonly ClusterName[];
  /** The bot's own cluster. A mark that names no clusters was written when it was the only one. */
  readonly home: ClusterName | undefined;
  readonly focus: ClusterName | undefined;
}

/** Adds the clusters to every mark that is written, and hides a mark that was written for other clusters. */
export function withVerifiedClusters(vault: Vault, scope: VerifiedScope): Vault {
  if (scope.clusters.every((each) => each === scope.home)) return vault;
  const digest = createHash('sha256').update(scope.clusters.toSorted().join(',')).digest('hex').slice(0, 12);
  return {
    ...vault,
    annotate: (path, patch, call) => vault.annotate(path, { ...patch, ...stampsFor(patch, digest) }, call),
    async metadata(path, call) {
      const metadata = await vault.metadata(path, call);
      const { custom } = metadata;
      const stamps = stampsFor(custom, digest);
      const isCurrent = (key: string): boolean => custom[key] === stamps[key] || stamps[key] === undefined;
      const keepsVersion =
        isCurrent(versionKey) || (custom[versionKey] === undefined && isReadOnlyAtHome(scope, path));
      const checked = keepsVersion ? custom : withoutVerifiedVersion(custom);
      return { ...metadata, custom: isCurrent(loginKey) ? checked : withUnverifiedLogin(checked) };
    },
  };
}

/** The entries that name the clusters for the marks in this metadata. */
function stampsFor(entries: MetadataPatch, digest: string): CustomMetadata {
  const custom = Object.fromEntries(Object.entries(entries).map(([key, value]) => [key, value ?? '']));
  const version = readVerifiedVersion(custom);
  const login = readLoginRecord(custom);
  return {
    ...(version !== undefined && { [versionKey]: `v${version}|${digest}` }),
    ...(login?.isProven === true && { [loginKey]: `${login.operation}|${digest}` }),
  };
}

function isReadOnlyAtHome({ cluster, secretSync, home, focus }: VerifiedScope, path: VaultPath): boolean {
  return (
    isFullyVisible(cluster) &&
    secretSync.readersOf(path).every(({ namespace }) => (clusterOf(namespace) ?? focus) === home)
  );
}

function withUnverifiedLogin(custom: CustomMetadata): CustomMetadata {
  const login = readLoginRecord(custom);
  return login === undefined ? custom : { ...custom, ...loginRecordPatch({ ...login, isProven: false }) };
}
