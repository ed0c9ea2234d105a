/** Deletes disabled credentials at their issuers once nobody has missed them for `deleteAfter`. */

import { type Call, within } from '../../../core/async/call.ts';
import { isRecoverableOrFrozen } from '../../../core/async/interruption.ts';
import type { Clock } from '../../../core/clock.ts';
import type { Log } from '../../../core/log.ts';
import { exemptPermit, permitted } from '../../../core/permit.ts';
import type { IssuerEntry, IssuerOutcome } from '../../../core/ports/issuers.ts';
import { workerDeadlineMs } from '../../../core/ports/worker.ts';
import { everyWhileLeading, type Loop } from '../../../engine/loops.ts';
import type { CreateFreezeCheck, Fleet, View } from '../../../engine/operation.ts';
import { mountViews } from '../../../engine/views.ts';
import { type CredentialRecord, credentialRecordsPatch } from '../../../keys/metadata/credentials.ts';
import { updateHistory } from '../../../keys/metadata/update.ts';
import { keyStateOf, setupOf } from '../../../keys/state/read.ts';
import { touchedByPath } from '../../holders/touched-by-path.ts';

export interface DeletionOptions {
  readonly fleet: Fleet;
  readonly createFreezeCheck: (view: View) => CreateFreezeCheck;
  readonly clock: Clock;
  readonly log: Log;
}

const hourMs = 60 * 60_000;

function entriesOf(fleet: Fleet): readonly { readonly view: View; readonly entry: IssuerEntry }[] {
  return mountViews(fleet).flatMap((view) =>
    (view.worker?.issuers?.entries ?? [])
      .filter(({ method }) => method === 'issue')
      .map((entry) => ({ view, entry })),
  );
}

/** Returns no loop if no issuer has keys. */
export function credentialDeletionLoops(options: DeletionOptions, isLeader: () => boolean): readonly Loop[] {
  const delays = entriesOf(options.fleet).map(({ entry }) => entry.deleteAfterMs ?? hourMs);
  if (delays.length === 0) return [];
  const task = {
    name: 'deleting disabled credentials',
    everyMs: Math.min(hourMs, ...delays),
    timeoutMs: hourMs,
    isLeader,
  };
  return [everyWhileLeading(options, { ...task, work: (call) => deleteDueCredentials(options, call) })];
}

/** A failure or a freeze postpones only its own entry. */
export async function deleteDueCredentials(options: DeletionOptions, call: Call): Promise<void> {
  for (const { view, entry } of entriesOf(options.fleet)) {
    try {
      await deleteDue(options, view, entry, call);
    } catch (error) {
      if (!isRecoverableOrFrozen(error, call)) throw error;
      options.log.warn({ path: entry.path, code: error.code }, 'disabled credential not deleted');
    }
  }
}

async function deleteDue(
  { createFreezeCheck, clock, log }: DeletionOptions,
  view: View,
  entry: IssuerEntry,
  call: Call,
): Promise<void> {
  const { path, secretKey } = entry;
  const touches = (): readonly string[] => touchedByPath(view, path);
  const { vault, worker } = createFreezeCheck(view)(touches, () => undefined, view).restrict(view);
  const issuers = worker?.issuers;
  // Taken before the records are read, because an undo can take a credential off the schedule until it is due.
  const now = clock.now();
  const metadata = await vault.metadata(path, call);
  const current = metadata.currentVersion;
  if (issuers === undefined) return;
  const { oldCredentials } = keyStateOf(setupOf(view, path), metadata, secretKey);
  for (const version of oldCredentials.dueForDeletion(now)) {
    // A hand-made credential was confirmed when it was disabled, and `prune` never deletes one that works.
    const request = {
      action: 'prune',
      id: `prune ${version} ${now}`,
      entry,
      version,
      current,
      isConfirmed: true,
    } as const;
    await issuers.start(request, permitted(exemptPermit('issuer-upkeep'), call));
    const outcome = await within(call, workerDeadlineMs, 'deleting a credential', (each) =>
      issuers.awaitOutcome(request, each),
    );
    const record = recordAfter(outcome);
    log.info(
      { path, outcome: 'reason' in outcome ? outcome.reason : outcome.state },
      'deletion of a disabled credential ended',
    );
    if (record !== undefined)
      await updateHistory({ vault, call }, path, credentialRecordsPatch(secretKey, [version], record));
  }
}

/** Returns undefined if the deletion has to be tried again. */
function recordAfter(outcome: IssuerOutcome): Partial<CredentialRecord> | undefined {
  if (outcome.state === 'done') return {};
  if (outcome.state !== 'failed') return undefined;
  // The credential was enabled again or can't be identified, so a person has to decide.
  return ['still-in-use', 'version-unavailable'].includes(outcome.reason) ? { state: 'unknown' } : undefined;
}
