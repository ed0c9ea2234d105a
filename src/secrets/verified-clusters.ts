/**
 * Ties the "verified" marks in a path's metadata to the clusters that were checked. A version that was verified before
 * a cluster was added says nothing about the workloads in that cluster.
 */

import { clusterDigest } from '../core/cluster-digest.ts';
import { clusterOf } from '../core/cluster-names.ts';
import type { ClusterName, VaultPath } from '../core/names.ts';
import type { Ports } from '../engine/operation.ts';
import { isFullyVisible } from '../ports/cluster.ts';
import type { SecretMetadata, Vault } from '../ports/vault.ts';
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
  const digest = clusterDigest(scope.clusters);
  return {
    ...vault,
    annotate: (path, patch, call) => vault.annotate(path, { ...patch, ...stampsFor(patch, digest) }, call),
    async metadata(path, call) {
      const metadata = await vault.metadata(path, call);
      const stamps = stampsFor(metadata.custom, digest);
      const isCurrent = (key: string): boolean =>
        stamps[key] === undefined || metadata.custom[key] === stamps[key];
      const checked = isCurrent(versionKey) ? metadata : withoutStaleMark(metadata, path, scope);
      return isCurrent(loginKey) ? checked : { ...checked, custom: withUnverifiedLogin(checked.custom) };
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

/** A mark that names no clusters still holds for the bot's own cluster, and for a path that only that cluster reads. */
function withoutStaleMark(metadata: SecretMetadata, path: VaultPath, scope: VerifiedScope): SecretMetadata {
  const { cluster, secretSync, home, focus } = scope;
  const version = readVerifiedVersion(metadata.custom);
  const unverified = { ...metadata, custom: withoutVerifiedVersion(metadata.custom) };
  if (version === undefined || metadata.custom[versionKey]?.startsWith(`v${version}|`) === true)
    return unverified;
  const covers = (namespace: string): boolean => (clusterOf(namespace) ?? focus) === home;
  const isOnlyAtHome =
    isFullyVisible(cluster) && secretSync.readersOf(path).every(({ namespace }) => covers(namespace));
  return isOnlyAtHome ? metadata : { ...unverified, partlyVerified: { version, covers } };
}

function withUnverifiedLogin(custom: CustomMetadata): CustomMetadata {
  const login = readLoginRecord(custom);
  return login === undefined ? custom : { ...custom, ...loginRecordPatch({ ...login, isProven: false }) };
}
