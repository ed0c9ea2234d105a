/**
 * A path's metadata records which version, and which database login, was last verified. This file also records which
 * clusters were configured at the time, because a verification from before a cluster was added says nothing about the
 * workloads in that cluster.
 */

import { clusterDigest } from '../../core/cluster-digest.ts';
import { locate } from '../../core/names/locate.ts';
import type { ClusterName, VaultPath } from '../../core/names/names.ts';
import { isFullyVisible } from '../../core/ports/cluster.ts';
import type { MetadataPatch, SecretMetadata, Vault } from '../../core/ports/vault.ts';
import type { Ports } from '../../engine/operation.ts';
import { hasDeliveredKeys, withoutDeliveredKeys } from './delivered-keys.ts';
import type { CustomMetadata } from './lists.ts';
import { readSwitchRecord, switchRecordPatch } from './user-pairs.ts';
import { readVerifiedVersion, withoutVerifiedVersion } from './versions.ts';

/**
 * The metadata keys for the verified version and the verified login. Each holds `<what was verified>|<digest of the
 * cluster names>`. It is a digest because the names may not fit in a metadata value.
 */
const versionKey = 'chatelaine-proven-clusters';

const switchKey = 'chatelaine-login-clusters';

/** Holds only the digest, which applies to every delivered key. */
const keysKey = 'chatelaine-delivered-clusters';

/** Whether a bot with several clusters has verified the path. */
export function showsSeveralClusters({ custom }: Pick<SecretMetadata, 'custom'>): boolean {
  return [versionKey, switchKey, keysKey].some((key) => key in custom);
}

export interface VerifiedScope extends Pick<Ports, 'cluster' | 'secretSync'> {
  /** The clusters that use the mount. */
  readonly clusters: readonly ClusterName[];
  /** The bot's own cluster. A verification that is recorded without clusters dates from when it was the only one. */
  readonly home: ClusterName | undefined;
  readonly focus: ClusterName | undefined;
}

/**
 * Wraps the Vault port. When it records a verification in metadata, it adds the current clusters. When it reads
 * metadata, it hides a verification that was recorded for a different set of clusters.
 */
export function withVerifiedClusters(vault: Vault, scope: VerifiedScope): Vault {
  if (scope.clusters.every((each) => each === scope.home)) return vault;
  const digest = clusterDigest(scope.clusters);
  const stamped = (patch: MetadataPatch): MetadataPatch => ({ ...patch, ...stampsFor(patch, digest) });
  function withoutStale(metadata: SecretMetadata, path: VaultPath): SecretMetadata {
    const stamps = stampsFor(metadata.custom, digest);
    const isCurrent = (key: string): boolean =>
      stamps[key] === undefined || metadata.custom[key] === stamps[key];
    const marked = isCurrent(versionKey) ? metadata : withoutStaleMark(metadata, path, scope);
    const checked = isCurrent(keysKey) ? marked : { ...marked, custom: withoutDeliveredKeys(marked.custom) };
    return isCurrent(switchKey) ? checked : { ...checked, custom: withUnverifiedSwitch(checked.custom) };
  }
  return {
    ...vault,
    annotate: (path, change, call) =>
      vault.annotate(
        path,
        typeof change === 'function' ? (each) => stamped(change(withoutStale(each, path))) : stamped(change),
        call,
      ),
    metadata: async (path, call) => withoutStale(await vault.metadata(path, call), path),
  };
}

/** Returns the metadata entries that tie the verifications in `entries` to the clusters with this digest. */
function stampsFor(entries: MetadataPatch, digest: string): CustomMetadata {
  const custom = Object.fromEntries(Object.entries(entries).map(([key, value]) => [key, value ?? '']));
  const version = readVerifiedVersion({ custom });
  const login = readSwitchRecord({ custom });
  return {
    ...(version !== undefined && { [versionKey]: `v${version}|${digest}` }),
    ...(hasDeliveredKeys({ custom }) && { [keysKey]: digest }),
    ...(login?.isProven === true && { [switchKey]: `${login.operation}|${digest}` }),
  };
}

/**
 * Removes a verified version that wasn't recorded for the current clusters. If it was recorded without any clusters,
 * it is still valid for the bot's own cluster. It is then kept if only that cluster reads the path, and otherwise
 * reported as `partlyVerified`.
 */
function withoutStaleMark(metadata: SecretMetadata, path: VaultPath, scope: VerifiedScope): SecretMetadata {
  const { cluster, secretSync, home } = scope;
  const version = readVerifiedVersion(metadata);
  const unverified = { ...metadata, custom: withoutVerifiedVersion(metadata.custom) };
  if (version === undefined || metadata.custom[versionKey]?.startsWith(`v${version}|`) === true)
    return unverified;
  const covers = (namespace: string): boolean => locate(scope, { namespace }).cluster === home;
  const isOnlyAtHome =
    isFullyVisible(cluster) && secretSync.readersOf(path).every(({ namespace }) => covers(namespace));
  return isOnlyAtHome ? metadata : { ...unverified, partlyVerified: { version, covers } };
}

function withUnverifiedSwitch(custom: CustomMetadata): CustomMetadata {
  const login = readSwitchRecord({ custom });
  return login === undefined ? custom : { ...custom, ...switchRecordPatch({ ...login, isProven: false }) };
}
