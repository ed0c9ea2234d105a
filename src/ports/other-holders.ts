/** The terms for finding objects that may have a value, but that the bot can neither update nor verify. */

import type { Namespace, ResourceName, VaultPath } from '../core/names.ts';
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
