/** The terms for finding objects that may have a value, but that the bot can neither update nor verify. */

import type { ClusterName, Namespace, ResourceName, VaultPath } from '../core/names.ts';
import type { StaticRole } from './vault.ts';

/** The places where a value is stored. */
export interface ValueLocations {
  readonly secrets: readonly SecretLocation[];
  /** Paths in the bot's KV mount. */
  readonly paths?: readonly VaultPath[];
  readonly roles?: readonly StaticRole[];
}

export interface SecretLocation {
  readonly namespace: Namespace;
  readonly name: ResourceName;
  /** The Secret keys that contain the value. Undefined if any of them may. */
  readonly keys: readonly string[] | undefined;
  /** The time since which the Secret is known to have the value, in epoch milliseconds. Absent for a new value. */
  readonly currentSince?: number | undefined;
}

export interface UnverifiableHolder {
  /** The Kubernetes kind. Empty if the entry stands for a kind that couldn't be listed. */
  readonly kind: string;
  readonly namespace?: Namespace;
  readonly name: string;
  /** How it gets the value and what to do about that, as sentences that users read. */
  readonly why: string;
}

/** The `kind` of a holder that stands for a whole cluster. */
export const clusterKind = 'cluster';

/** Stands for everything in a cluster that can't be searched. */
export function unseenCluster(name: ClusterName, problem: string): UnverifiableHolder {
  const why = `Chatelaine can’t see cluster ${name} right now, so it can’t tell what uses the value there (${problem}).`;
  return { kind: clusterKind, name, why };
}
