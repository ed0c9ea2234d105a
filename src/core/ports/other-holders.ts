/**
 * Types for finding the "other holders" of a secret value: objects that may have the value, such as a copy of its
 * Secret, but that the bot can neither update nor verify.
 */

import type { ClusterName, QualifiedNamespace, ResourceName, VaultPath } from '../names/names.ts';
import type { Reason } from '../reasons/reason.ts';
import type { StaticRole } from './vault.ts';

/** The places where a value is stored. */
export interface ValueLocations {
  readonly secrets: readonly SecretLocation[];
  /** The Secrets in other clusters, without their cluster prefix. */
  readonly remoteSecrets?: readonly SecretLocation[];
  /** Paths in the bot's KV mount. */
  readonly paths?: readonly VaultPath[];
  readonly roles?: readonly StaticRole[];
  /** Paths in the bot's KV mount for which to find the PushSecrets that write them. */
  readonly writtenPaths?: readonly VaultPath[];
  /** Whether to find the Jobs that Reloader runs again when one of the Secrets changes. */
  readonly includesReloadedJobs?: true;
}

export interface SecretLocation {
  readonly namespace: QualifiedNamespace;
  readonly name: ResourceName;
  /** The Secret keys that contain the value. Undefined if any of them may. */
  readonly keys: readonly string[] | undefined;
  /** The time since which the Secret is known to have the value, in epoch milliseconds. Absent for a new value. */
  readonly currentSince?: number | undefined;
  /** Whether to include CronJob pods, and terminating pods that no workload accounts for. */
  readonly includesEndingPods?: boolean;
  /** Makes `explainUnusedSecrets` look only for other resources than pods. */
  readonly ignoresPods?: boolean;
}

export interface UnverifiableHolder {
  /** The Kubernetes kind. Empty if the entry stands for a kind that couldn't be listed. */
  readonly kind: string;
  readonly namespace?: QualifiedNamespace;
  readonly name: string;
  readonly reason: Reason;
}

/** The `kind` of an `UnverifiableHolder` that stands for a whole cluster instead of one object. */
export const clusterKind = 'cluster';

/**
 * Returns one entry that stands for a whole cluster that the bot can't search, because any object there may have the
 * value.
 */
export function unreachableCluster(name: ClusterName, problem: string): UnverifiableHolder {
  return { kind: clusterKind, name, reason: { code: 'cluster-unseen', cluster: name, problem } };
}
