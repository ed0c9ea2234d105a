/**
 * Lets the searches of one plan or one verdict share their reads. The sharing starts with that work and ends with it, so
 * no answer is older than the work. The work must change nothing that it reads, and must not poll.
 */

import type { Call } from './call.ts';
import { ReadSet } from './read-set.ts';

/**
 * Returns the answer that the call's work already has for this `name` from this `source`, or else reads it. Callers must
 * not modify the answer. `read` gets a call that shares nothing.
 */
export function reuseRead<T>(
  call: Call,
  [source, name]: readonly [unknown, string],
  read: (call: Call) => Promise<T>,
): Promise<T> {
  const { reads } = call;
  if (!reads?.isOpen) return read(call);
  return reads.get(source, name, call.signal, () => read({ ...call, reads: undefined }));
}

interface WithCall {
  readonly call: Call;
}

/** For a plan. One that is part of a larger plan uses the reads of that plan. */
export function withSharedReads<Context extends WithCall, T>(
  context: Context,
  work: (context: Context) => Promise<T>,
): Promise<T> {
  return context.call.reads?.isOpen ? work(context) : share(new ReadSet(), context, work);
}

/** For a verdict, which never uses a read from before this moment. It waits for its peers, if the call has any. */
export async function withFreshReads<Context extends WithCall, T>(
  context: Context,
  work: (context: Context) => Promise<T>,
): Promise<T> {
  const { awaitPeers, signal } = context.call;
  return share((await awaitPeers?.(signal)) ?? new ReadSet(), context, work);
}

function share<Context extends WithCall, T>(
  reads: ReadSet,
  context: Context,
  work: (context: Context) => Promise<T>,
): Promise<T> {
  return reads.during(() => work({ ...context, call: { ...context.call, reads, awaitPeers: undefined } }));
}
