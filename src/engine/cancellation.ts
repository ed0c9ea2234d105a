/** Lets a request on any bot pod ask a waiting operation to stop. */

import { createHash } from 'node:crypto';
import type { RequestContext } from './operation.ts';

/**
 * A cancellation is a closed journal with this ID, so it is signed and cleaned up like any other. `subject` is what
 * the caller's permission was checked for. Threat: someone with permission for one secret cancels work on another.
 */
export function cancellationId(operationId: string, subject: string): string {
  return `${operationId}-cancel-${createHash('sha256').update(subject).digest('hex').slice(0, 16)}`;
}

/** Returns false if the operation isn't running. Only an operation that calls `isCancelled` stops. Safe to repeat. */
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
