/**
 * Remembers leaked and revoked values in one Lease for each Vault, because a restore or another tool can erase the
 * metadata that records them. A value is remembered when it is reported, and is marked for as long as its leak is open.
 */

import { isDeepStrictEqual } from 'node:util';
import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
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
import type { Dated } from '../metadata/dates.ts';
import { updateHistory } from '../metadata/update.ts';
import { isSamePastLeak, openLeaksPatch, PastLeak, readPastLeaks } from '../metadata/values/past-leaks.ts';

const RememberedPath = z.strictObject({
  mount: VaultMount,
  path: VaultPath,
  /** The ExternalSecret that read it, under which the to-do list shows a path that nothing reads any more. */
  target: z.string().max(400).optional(),
  /** Oldest first. */
  leaks: z.array(PastLeak),
});

export type RememberedPath = z.infer<typeof RememberedPath>;

/** The paths of one mount. Undefined if the record couldn't be read. */
export type MountMemory = ReadonlyMap<VaultPath, RememberedPath> | undefined;

const LeakMemory = z.strictObject({
  paths: z.array(RememberedPath),
  /** The date of the newest entry that was dropped to make room. */
  droppedUpTo: z.iso.datetime().optional(),
  /** Who saved it last. Absent for the bot's own upkeep. */
  by: StoredActor.optional(),
});

type LeakMemory = z.infer<typeof LeakMemory>;

export const leakMemory: RecordKind<LeakMemory> = {
  name: 'past-leaks',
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
  readonly metadata?: Dated | undefined;
  /** The facts about the leaks that are open now. */
  readonly open?: readonly PastLeak[];
  /** Those that were open before. Any other keeps its mark, because it may have been reported meanwhile. */
  readonly wasOpen?: readonly PastLeak[] | undefined;
  /** The metadata before a withdrawal. Nothing else removes an entry early, because Vault may have lost it. */
  readonly before?: Dated | undefined;
}

/** With a clock, it leaves out the expired entries. Throws Kubernetes errors and record-rejected. */
export async function readLeakMemory(
  { records, instance, clock }: Omit<MemorySource, 'clock'> & Partial<MemorySource>,
  call: Call,
): Promise<LeakMemory> {
  const stored = await records.of({ ...leakMemory, instance }).get(call);
  if (stored?.rejected !== undefined) throw rejectedError(stored.rejected);
  const memory = stored?.record ?? { paths: [] };
  return clock ? withinLimits(memory, clock.now()) : memory;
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
  for (const { metadata, before, open = [], wasOpen = [], mount, path, target } of updates) {
    const known = all.get(nameOfPath({ mount, path }));
    const current = leaksOf(metadata);
    const withdrawn = leaksOf(before).filter((each) => !isAmong(current, each));
    const leaks = (known?.leaks ?? [])
      .filter((each) => !isAmong(withdrawn, each))
      .map(
        (each) =>
          open.find((other) => isSamePastLeak(each, other)) ??
          (isAmong(wasOpen, each) ? asClosed(each) : each),
      );
    // One that was open and is gone has been withdrawn meanwhile.
    const added = open.filter((each) => !isAmong(wasOpen, each));
    for (const each of [...added, ...current]) if (!isAmong(leaks, each)) leaks.push(each);
    leaks.sort((a, b) => Date.parse(a.date) - Date.parse(b.date));
    all.set(nameOfPath({ mount, path }), { ...known, mount, path, ...(target && { target }), leaks });
  }
  return [...all.values()];
}

function leaksOf(metadata: Dated | undefined): readonly PastLeak[] {
  return metadata ? readPastLeaks(metadata) : [];
}

function asClosed({ isOpen: _isOpen, ...leak }: PastLeak): PastLeak {
  return leak;
}

export function isAmong(leaks: readonly PastLeak[], leak: PastLeak): boolean {
  return leaks.some((each) => isSamePastLeak(each, leak));
}

export function isExpired({ date, isOpen }: Pick<PastLeak, 'date' | 'isOpen'>, now: number): boolean {
  return !isOpen && Date.parse(date) < now - keptForMs;
}

/** The oldest entries make room for the others, and those of open leaks go last. */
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
    .toSorted((a, b) => Number(!a.isOpen) - Number(!b.isOpen) || Date.parse(b.date) - Date.parse(a.date));
  while (newest.length > maxLeaks || !hasRoomToGrow(paths)) {
    const [dropped] = newest.splice(Math.min(maxLeaks, Math.floor(newest.length * 0.9)));
    const at = Math.max(Date.parse(dropped?.date ?? ''), droppedUpTo ? Date.parse(droppedUpTo) : 0);
    const kept = new Set(newest);
    [paths, droppedUpTo] = [keeping((each) => kept.has(each)), new Date(at).toISOString()];
  }
  return { paths, droppedUpTo };
}

/** Like `updateHistory`, after putting back the `open` leaks. Returns what `rememberLeaks` needs. */
export async function updateLeaks(
  context: { readonly vault: Pick<Vault, 'annotate' | 'mount'>; readonly call: Call },
  { path, target, open }: Pick<PathUpdate, 'path' | 'target' | 'open'>,
  change: MetadataChange,
): Promise<readonly PathUpdate[]> {
  let first: SecretMetadata | undefined;
  let updates: readonly PathUpdate[] = [];
  await updateHistory(
    context,
    path,
    (stored) => openLeaksPatch(stored, open),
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

/** A failure only adds a note, because Vault has the change. Set `isRequired` if the memory would undo that change. */
export async function rememberLeaks(
  context: CommandSource,
  changes: readonly PathUpdate[],
  { isWithdrawal, isRequired }: { readonly isWithdrawal?: boolean; readonly isRequired?: true } = {},
): Promise<void> {
  // A repeated report changes the date of the earlier one, which must stay remembered.
  const updates = isWithdrawal ? changes : changes.map((each) => ({ ...each, before: undefined }));
  const { records, clock, fleet, view, call, actor } = context;
  await attempt(call, () =>
    saveLeakMemory({ records, clock, instance: otherVaultName(fleet, view) }, updates, call, actor),
  ).recover((error) => {
    if (isRequired && error.code !== 'record-rejected') throw error;
    context.addNote?.('not-remembered', error.problem);
  });
}

/** The facts about a path's open leaks. */
export function openLeaksIn(memory: MountMemory, path: VaultPath): readonly PastLeak[] {
  return memory?.get(path)?.leaks.filter(({ isOpen }) => isOpen) ?? [];
}
