/** Lets a request on any bot pod ask a waiting operation to stop, or answer its question. */

import { createHash } from 'node:crypto';
import type { Call } from '../core/async/call.ts';
import type { Actor } from '../core/names/names.ts';
import { journalName, journals } from './journal/entry.ts';
import type { RequestContext } from './operation.ts';
import type { RecordStore } from './records/records.ts';

/**
 * Returns the ID under which a cancellation is stored. It is stored as a closed journal, so that it is signed and
 * cleaned up like any other.
 *
 * The ID includes `subject`, the secret for which the caller's permission was checked, and an operation only looks
 * for its own subject. Threat: someone with permission for one secret cancels work on another.
 */
export function cancellationId(operationId: string, subject: string): string {
  return `${operationId}-cancel-${createHash('sha256').update(subject).digest('hex').slice(0, 16)}`;
}

/**
 * Asks an operation to stop, and returns false if it isn't running. The request only has an effect if the operation
 * checks `isCancelled`. Safe to repeat.
 */
export async function requestCancellation(
  { operations, actor, requestId, replyTo, call }: RequestContext,
  operationId: string,
  subject: string,
): Promise<boolean> {
  if ((await operations.journalState(operationId, call)) !== 'open') return false;
  await operations.claim({
    id: cancellationId(operationId, subject),
    kind: 'cancel',
    actor,
    requestId,
    replyTo,
  });
  return true;
}

/** Returns who has made the request for `subject`, if anyone has. Throws Kubernetes errors. */
export async function findRequester(
  records: RecordStore,
  operationId: string,
  subject: string,
  call: Call,
): Promise<Actor | undefined> {
  const lease = await records.leases.get(journalName(cancellationId(operationId, subject)), call);
  return lease && records.readAndLog(journals, lease).record?.actor;
}

/** Takes a request back, so that an operation which hasn't seen it yet carries on. Throws Kubernetes errors. */
export async function withdrawCancellation(
  { leases }: RecordStore,
  operationId: string,
  subject: string,
  call: Call,
): Promise<void> {
  const lease = await leases.get(journalName(cancellationId(operationId, subject)), call);
  if (lease !== undefined) await leases.remove(lease, call);
}
