/** Stores the latest replacement of each file that broke a workload, for as long as it can be undone. */

import { createHash } from 'node:crypto';
import { z } from 'zod';
import { isBroken } from '../../../changes/delivery/state.ts';
import type { Call } from '../../../core/async/call.ts';
import { CommitId } from '../../../core/names/names.ts';
import type { WatchContext } from '../../../engine/operation.ts';
import type { RecordKind, RecordStore } from '../../../engine/records/records.ts';
import { findLeakSince, type LeakState, leakStates } from '../../../workflows/bootstrap/past-leaks.ts';
import type { ReplaceState } from './state.ts';

const FailedReplacement = z.strictObject({
  path: z.string(),
  pullRequest: z.int(),
  /** The commit that has the file as the replacement found it. */
  base: CommitId,
  merged: CommitId,
  requestedAt: z.iso.datetime(),
  leak: z.enum(leakStates),
});

export type FailedReplacement = z.infer<typeof FailedReplacement>;

export const failedReplacements: RecordKind<FailedReplacement> = {
  name: 'optional-failed-replacement',
  schema: FailedReplacement,
  id: ({ path }) => idOfFile(path),
};

function idOfFile(path: string): string {
  return createHash('sha256').update(path).digest('hex').slice(0, 32);
}

export async function readFailure(
  records: RecordStore,
  path: string,
  call: Call,
): Promise<FailedReplacement | undefined> {
  return (await records.of(failedReplacements).get(call, idOfFile(path)))?.record;
}

export async function forgetFailure(records: RecordStore, path: string, call: Call): Promise<void> {
  const failures = records.of(failedReplacements);
  const stored = await failures.get(call, idOfFile(path));
  if (stored?.record !== undefined) await failures.forget(stored, call);
}

/** Records the failure, if there is one. Returns the part of the state that decides whether the card offers an undo. */
export async function recordFailure(
  { state, records }: Pick<WatchContext<ReplaceState>, 'state' | 'records'>,
  call: Call,
): Promise<Pick<ReplaceState, 'undo'>> {
  const { object, commit: merged, encrypted, progress } = state;
  const { requestedAt, undoes, leak: atRequest = 'unknown' } = encrypted ?? {};
  if (
    !isBroken(state) ||
    !encrypted ||
    !progress.proposal ||
    requestedAt === undefined ||
    undoes !== undefined
  )
    return {};
  const { path } = object;
  const subject = { target: progress.target, path, recipients: encrypted.recipients };
  const leak: LeakState =
    atRequest === 'none' ? await findLeakSince(records, subject, requestedAt, call) : atRequest;
  const failures = records.of(failedReplacements);
  const record = {
    path,
    pullRequest: progress.proposal.number,
    base: encrypted.base,
    merged,
    requestedAt,
    leak,
  };
  await failures.save(await failures.get(call, idOfFile(path)), record, call);
  return { undo: leak === 'none' ? 'offered' : leak };
}
