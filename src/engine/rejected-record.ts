import { ChatelaineError } from '../core/errors.ts';
import type { Lease } from '../ports/leases.ts';

/* A stored record that the bot can't use, and what it tells people about one. */

export interface RejectedRecord {
  readonly lease: Lease;
  /**
   * unsigned: no key that may write this record has signed it. unreadable: it is properly signed, but this
   * release can't interpret it.
   */
  readonly problem: 'unsigned' | 'unreadable';
  /** Completes "The Lease x …". */
  readonly reason: string;
  /**
   * Returns the JSON in the Lease, not validated; undefined if there is none. Threat: anyone who can write Leases
   * chooses it. Use it only to narrow a block, which they could also lift by deleting the Lease.
   */
  readonly readContent: () => unknown;
}

export function describeRejected({ lease, reason }: RejectedRecord): string {
  return `the Lease ${lease.name} ${reason}`;
}

/** How an admin gets rid of the block. */
export function remedyFor({ lease, problem }: RejectedRecord): string {
  return problem === 'unsigned'
    ? `If a signing key was removed, add it again. Otherwise ask an admin to run \`chatelaine migrate\` and review the Lease ${lease.name}.`
    : `Upgrade Chatelaine to the release that wrote the record. As a last resort, ask an admin to review the Lease ${lease.name} in the bot’s namespace and delete it.`;
}

export function rejectedError(
  rejected: RejectedRecord,
  doing = `reading the Lease ${rejected.lease.name}`,
): ChatelaineError {
  return new ChatelaineError({
    code: 'record-rejected',
    doing,
    wrong: describeRejected(rejected),
    state: 'Nothing was changed.',
    next: remedyFor(rejected),
  });
}
