/** The port for the Leases in the bot's namespace. */

import type { Call } from '../async/call.ts';
import { isKnownError } from '../errors.ts';

/** Leases in the bot's own namespace, with the API server's optimistic concurrency. */
export interface Leases {
  /** Throws kubernetes-conflict if a Lease of that name exists. */
  create(lease: NewLease, call: Call): Promise<Lease>;
  /**
   * Replaces a Lease that hasn't changed since it was read. Throws kubernetes-conflict, kubernetes-missing.
   */
  replace(lease: Lease, call: Call): Promise<Lease>;
  get(name: string, call: Call): Promise<Lease | undefined>;
  /** The Leases that match, sorted by name. */
  list(label: LeaseSelector, call: Call): Promise<readonly Lease[]>;
  /**
   * Removes a Lease unless it has changed since it was read. A missing Lease is not an error. Throws
   * kubernetes-conflict.
   */
  remove(lease: Lease, call: Call): Promise<void>;
}

/** A handler for a write's `catch`, for when someone else may have changed or removed the Lease first. */
export function ignoreConflict(error: unknown): undefined {
  if (!isKnownError(error, 'kubernetes-conflict', 'kubernetes-missing')) throw error;
  return undefined;
}

/** Runs a few requests while no other bot pod or CLI runs any for the same key. `work` must use the call that it gets. */
export type ShortLock = (key: string, call: Call, work: (call: Call) => Promise<void>) => Promise<void>;

export interface LeaseSelector {
  /** A label that the Lease must have. */
  readonly key: string;
  /** Default: any value. */
  readonly value?: string;
  /** A label that the Lease must not have. */
  readonly without?: string;
}

export interface NewLease {
  readonly name: string;
  readonly labels: Readonly<Record<string, string>>;
  readonly annotations: Readonly<Record<string, string>>;
  readonly owner: string;
  readonly durationSeconds: number;
  /**
   * ISO 8601 with microseconds. It is written for people and other tools. To decide whether a Lease has expired,
   * the bot uses the times at which it saw the Lease change.
   */
  readonly renewTime: string;
  readonly transitions: number;
}

export interface Lease extends NewLease {
  readonly uid: string;
  /** ISO 8601, by the API server's clock. A client that writes the Lease can choose neither this nor the uid. */
  readonly createdAt: string;
  readonly resourceVersion: string;
}
