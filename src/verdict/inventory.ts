/** The inventory: everything that holds a value, and what is known about each holder. */

/**
 * - verified: observed to have the new value.
 * - pending: work on it hasn't finished.
 * - stale: observed to have an older value.
 * - unverifiable: may have the value, and the bot can't tell which version.
 * - unaffected: shown not to use the value.
 * - no-restart-needed: a workload that reads its verified Secret without help, because it mounts the Secret as a file
 *   or has no running pods. The bot hasn't observed it with the new value.
 */
export type HolderState =
  | 'verified'
  | 'pending'
  | 'stale'
  | 'unverifiable'
  | 'unaffected'
  | 'no-restart-needed';

export interface Holder {
  /** `workload` is something that runs pods. `other` is anything else, such as a Vault path or a copy of a Secret. */
  readonly type: 'external-secret' | 'workload' | 'database-user' | 'other';
  /** The name that users see, such as `Deployment media/jellyfin`. */
  readonly name: string;
  /** Decides who may see the name. Absent if anyone who may see the secret may see it. */
  readonly namespace?: string | undefined;
  readonly state: HolderState;
  /** The reason for the state. */
  readonly why?: string | undefined;
}

/** Code that builds an inventory never leaves out a possible holder. It gives the holder a state and a reason. */
export type Inventory = readonly Holder[];
