/**
 * Defines the inventory: the list of everything that has or may have a secret's value (its "holders"), such as
 * ExternalSecrets, workloads and database users, with what the bot knows about each.
 */

import type { Reason } from '../../core/reasons/reason.ts';
import type { ResultEntry } from '../../core/result/schema.ts';

/**
 * - verified: observed to have the new value.
 * - pending: work on it hasn't started, or is still expected to finish.
 * - failing: a workload that doesn't work, whichever value it has, or a server that refuses the new value.
 * - stale: observed to have an older value.
 * - unverifiable: may have the value, and the bot can't tell which version.
 * - unaffected: shown not to use the value.
 * - no-restart-needed: a workload that reads its verified Secret without help, because it mounts the Secret as a file
 *   or has no running pods. The bot hasn't observed it with the new value.
 * - no-workload: a Secret that no workload uses. Something else may read it, so messages name it and don't call it live.
 */
export type HolderState =
  | 'verified'
  | 'pending'
  | 'failing'
  | 'stale'
  | 'unverifiable'
  | 'unaffected'
  | 'no-restart-needed'
  | 'no-workload';

export interface Holder {
  /** `workload` is something that runs pods. `other` is anything else, such as a Vault path or a copy of a Secret. */
  readonly type: 'external-secret' | 'workload' | 'database-user' | 'login' | 'unread-value' | 'other';
  /** The name that users see, such as `Deployment media/jellyfin`. */
  readonly name: string;
  /**
   * Only users who may see this namespace are shown the name. If absent, everyone who may see the secret is shown it.
   */
  readonly namespace?: string | undefined;
  readonly state: HolderState;
  /** The step that left it in this state, if a delivery didn't complete that step. */
  readonly cause?: ResultEntry<'workloads'>['cause'];
  readonly reason?: Reason | undefined;
}

/**
 * All holders of a value. If the bot isn't sure about an object, it must still be listed, with a state and a reason.
 */
export type Inventory = readonly Holder[];

/** Whether the person who reads a card may see the names of the objects in a namespace. */
export type Visibility = (namespace: string) => boolean;

export function isVisible({ namespace }: Pick<Holder, 'namespace'>, canSee: Visibility): boolean {
  return namespace === undefined || canSee(namespace);
}
