/** Describes a stored record that the bot can't use. */

import { type ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import type { Lease } from '../../core/ports/leases.ts';

export interface RejectedRecord {
  readonly lease: Lease;
  /**
   * `unsigned`: the record isn't signed by a key that may write it. `unreadable`: it is properly signed, but this
   * release can't interpret it.
   */
  readonly problem: 'unsigned' | 'unreadable';
  /** Completes "The Lease x …". */
  readonly reason: string;
  /**
   * Returns the unvalidated JSON in the Lease, or undefined if there is none.
   *
   * Threat: anyone who can write Leases controls this content. Use it only to narrow down what the rejected record
   * blocks. That gives an attacker nothing new, because they could lift the whole block by deleting the Lease.
   */
  readonly readContent: () => unknown;
}

export function describeRejected({ lease, reason }: RejectedRecord): string {
  return `the bot’s record in the Lease “${lease.name}” ${reason}`;
}

/** Tells an admin how to resolve the rejected record. */
export function remedyFor({ lease, problem }: RejectedRecord): string {
  return problem === 'unsigned'
    ? `If a signing key was recently removed, add it back. Otherwise, ask an admin to review the Lease “${lease.name}” with \`chatelaine migrate\`.`
    : `Upgrade Chatelaine to the release that wrote this record. As a last resort, ask an admin to inspect and delete the Lease “${lease.name}” in the bot’s namespace.`;
}

export function rejectedError(
  rejected: RejectedRecord,
  activity = `reading the Lease ${rejected.lease.name}`,
): ChatelaineError {
  return errorBeforeChange({
    code: 'record-rejected',
    activity,
    problem: describeRejected(rejected),
    next: remedyFor(rejected),
  });
}
