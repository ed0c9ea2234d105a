/**
 * Remembers leaked and revoked values in one Lease for each Vault, because a restore reverts the metadata that records
 * them. A value is remembered when it is reported, so it doesn't matter which command closes its leak, or whether any does.
 */

import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import type { Clock } from '../../core/clock.ts';
import { type Actor, StoredActor, VaultMount, VaultPath } from '../../core/names/names.ts';
import { otherVaultName, type Viewpoint } from '../../core/ports/fleet.ts';
import type { MetadataChange, SecretMetadata, Vault } from '../../core/ports/vault.ts';
import type { AddNote } from '../../core/request-notes.ts';
import { dayMs } from '../../core/time.ts';
import type { RecordKind, RecordStore } from '../../engine/records/records.ts';
import { rejectedError } from '../../engine/records/rejected.ts';
import { isFromTerminal } from '../../engine/records/signature.ts';
import { hasRoomToGrow } from '../../engine/records/text.ts';
import type { Dated } from '../../keys/metadata/dates.ts';
import { updateHistory } from '../../keys/metadata/update.ts';
import { isSamePastLeak, PastLeak, readPastLeaks } from '../../keys/metadata/values/past-leaks.ts';

const RememberedPath = z.strictObject({
  mount: VaultMount,
  path: VaultPath,
  /** The ExternalSecret that read it, under which the to-do list shows a path that nothing reads any more. */
  target: z.string().max(400).optional(),
  /** Oldest first. */
  leaks: z.array(PastLeak),
});

export type RememberedPath = z.infer<typeof RememberedPath>;

const LeakMemory = z.strictObject({
  paths: z.array(RememberedPath),
  /** The date of the newest entry that was dropped to make room. */
  droppedUpTo: z.iso.datetime().optional(),
  /** Who saved it last. Absent for the bot's own upkeep. */
  by: StoredActor.optional(),
});

type LeakMemory = z.infer<typeof LeakMemory>;

/** It isn't a `leak` record, which release 0.5.0 would list as open or delete. */
export const leakMemory: RecordKind<LeakMemory> = {
  role: 'past-leaks',
  schema: LeakMemory,
  terminalMaySign: ({ by }, signer) => by !== undefined && isFromTerminal({ actor: by }, signer),
};

const keptForMs = 365 * dayMs;

const maxLeaks = 5_000;

export interface MemorySource {
  readonly records: RecordStore;
  /** The Vault's name. Undefined for the main Vault. */
  readonly instance: string | undefined;
  readonly clock: Pick<Clock, 'now'>;
}

export interface PathUpdate extends Omit<RememberedPath, 'leaks'> {
  readonly metadata: Dated;
  /** The metadata before a withdrawal. Nothing else removes an entry early, because Vault may have lost it. */
  readonly before?: Dated | undefined;
}

/** Throws Kubernetes errors and record-rejected. */
export async function readLeakMemory(
  { records, instance, clock }: MemorySource,
  call: Call,
): Promise<LeakMemory> {
  const stored = await records.of({ ...leakMemory, instance }).get(call);
  if (stored?.rejected !== undefined) throw rejectedError(stored.rejected);
  return withinLimits(stored?.record ?? { paths: [] }, clock.now());
}

/** Also removes the expired entries. Safe to repeat. Throws Kubernetes errors and record-rejected. */
export async function saveLeakMemory(
  { records, instance, clock }: MemorySource,
  updates: readonly PathUpdate[],
  call: Call,
  by?: Actor,
): Promise<void> {
  const store = records.of({ ...leakMemory, instance });
  for (;;) {
    call.signal.throwIfAborted();
    const stored = await store.get(call);
    if (stored?.rejected !== undefined) throw rejectedError(stored.rejected);
    const { paths = [], droppedUpTo } = stored?.record ?? {};
    const next = withinLimits({ paths: withUpdates(paths, updates), droppedUpTo }, clock.now());
    if (isDeepStrictEqual([next.paths, next.droppedUpTo], [paths, droppedUpTo])) return;
    if ((await store.save(stored, { ...next, by }, call)) !== undefined) return;
  }
}

export function nameOfPath({ mount, path }: Pick<RememberedPath, 'mount' | 'path'>): string {
  return `${mount}/${path}`;
}

function withUpdates(paths: readonly RememberedPath[], updates: readonly PathUpdate[]): RememberedPath[] {
  const all = new Map(paths.map((each) => [nameOfPath(each), each]));
  for (const { metadata, before, mount, path, target } of updates) {
    const known = all.get(nameOfPath({ mount, path }));
    const current = readPastLeaks(metadata);
    const withdrawn = (before ? readPastLeaks(before) : []).filter((each) => !isAmong(current, each));
    const leaks = (known?.leaks ?? []).filter((each) => !isAmong(withdrawn, each));
    for (const each of current) if (!isAmong(leaks, each)) leaks.push(each);
    leaks.sort((a, b) => Date.parse(a.date) - Date.parse(b.date));
    all.set(nameOfPath({ mount, path }), { ...known, mount, path, ...(target && { target }), leaks });
  }
  return [...all.values()];
}

export function isAmong(leaks: readonly PastLeak[], leak: PastLeak): boolean {
  return leaks.some((each) => isSamePastLeak(each, leak));
}

export function isExpired({ date }: Pick<PastLeak, 'date'>, now: number): boolean {
  return Date.parse(date) < now - keptForMs;
}

/** The oldest entries make room for the others. */
function withinLimits(memory: LeakMemory, now: number): LeakMemory {
  const keeping = (isKept: (leak: PastLeak) => boolean): RememberedPath[] =>
    memory.paths
      .map((each) => ({ ...each, leaks: each.leaks.filter(isKept) }))
      .filter(({ leaks }) => leaks.length > 0);
  let paths = keeping((each) => !isExpired(each, now));
  let droppedUpTo =
    memory.droppedUpTo && !isExpired({ date: memory.droppedUpTo }, now) ? memory.droppedUpTo : undefined;
  const newest = paths
    .flatMap(({ leaks }) => leaks)
    .toSorted((a, b) => Date.parse(b.date) - Date.parse(a.date));
  while (newest.length > maxLeaks || !hasRoomToGrow(paths)) {
    const [dropped] = newest.splice(Math.min(maxLeaks, Math.floor(newest.length * 0.9)));
    const at = Math.max(Date.parse(dropped?.date ?? ''), droppedUpTo ? Date.parse(droppedUpTo) : 0);
    const kept = new Set(newest);
    [paths, droppedUpTo] = [keeping((each) => kept.has(each)), new Date(at).toISOString()];
  }
  return { paths, droppedUpTo };
}

/** Like `updateHistory`, and returns what `rememberLeaks` needs. */
export async function updateLeaks(
  context: { readonly vault: Pick<Vault, 'annotate' | 'mount'>; readonly call: Call },
  { path, target }: Pick<RememberedPath, 'path' | 'target'>,
  change: MetadataChange,
): Promise<readonly PathUpdate[]> {
  let first: SecretMetadata | undefined;
  let updates: readonly PathUpdate[] = [];
  await updateHistory(
    context,
    path,
    (before) => {
      // A repeated change may see its own result.
      first ??= before;
      return {};
    },
    change,
    (metadata) => {
      updates = [{ mount: context.vault.mount, path, target, metadata, before: first }];
      return {};
    },
  );
  return updates;
}

interface CommandSource extends Viewpoint, Omit<MemorySource, 'instance'> {
  readonly call: Call;
  readonly actor: Actor;
  readonly addNote?: AddNote | undefined;
}

/** A failure only adds a note, because Vault has the change. */
export async function rememberLeaks(
  context: CommandSource,
  changes: readonly PathUpdate[],
  { isWithdrawal }: { readonly isWithdrawal?: boolean | undefined } = {},
): Promise<void> {
  // A repeated report changes the date of the earlier one, which must stay remembered.
  const updates = isWithdrawal ? changes : changes.map((each) => ({ ...each, before: undefined }));
  const { records, clock, fleet, view, call, actor } = context;
  try {
    await saveLeakMemory({ records, clock, instance: otherVaultName(fleet, view) }, updates, call, actor);
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    context.addNote?.('not-remembered', error.problem);
  }
}
