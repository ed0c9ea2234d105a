/** Lets an undo end the wait of the operation that wrote the version which it reverts. */

import { poll } from '../../../core/async/poll.ts';
import { requestCancellation, withdrawCancellation } from '../../../engine/cancellation.ts';
import { findLockHolder } from '../../../engine/locks.ts';
import type { Lock, RequestContext } from '../../../engine/operation.ts';
import type { RecordStore } from '../../../engine/records/records.ts';
import { waitSubject } from '../version/steps.ts';
import type { RestoreState } from './state.ts';

/** An operation checks for the request about once a second, and then only has to save its result. */
const handOverMs = 15_000;

/**
 * Asks the holder of the lock to stop waiting for pods, and waits until it has ended. A holder that is doing anything
 * else keeps the lock, so starting the undo then fails as usual. `beforeAsking` may throw to prevent the request.
 */
export async function endWaitOfHolder(
  context: RequestContext & { readonly records: RecordStore },
  { mount, path, before }: RestoreState,
  lock: Lock,
  beforeAsking: () => Promise<void>,
): Promise<void> {
  const { records, clock, call } = context;
  const holder = await findLockHolder(records, lock.key, call);
  if (holder === undefined || holder === context.requestId) return;
  await beforeAsking();
  const subject = waitSubject({ mount, path, version: before });
  if (!(await requestCancellation(context, holder, subject))) return;
  try {
    const hasEnded = async (): Promise<true | undefined> =>
      (await findLockHolder(records, lock.key, call)) !== holder || undefined;
    await poll({ clock, call }, { intervalMs: 250, timeoutMs: handOverMs }, hasEnded);
  } finally {
    // Otherwise the holder would stop later, without an undo to follow it and without its automatic rollback.
    await withdrawCancellation(records, holder, subject, call);
  }
}
