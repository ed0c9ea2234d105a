/** Tells whether a leak of a SOPS file was open at any time since a given one. A closed leak has no record of its own. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { recipientId } from '../../core/formats/sops/summary.ts';
import type { RecordKind, RecordStore } from '../../engine/records/records.ts';
import { type LeakedObject, LeakedObjects } from '../../keys/leaks/leaked-objects.ts';

const ClosedLeak = z.strictObject({
  kind: z.string(),
  target: z.string(),
  file: z.string().optional(),
  role: z.string().optional(),
  closedAt: z.iso.datetime(),
});

type ClosedLeak = z.infer<typeof ClosedLeak>;

const ClosedLeaks = z.strictObject({ leaks: z.array(ClosedLeak) });

/** The latest closed leaks of files and age keys, oldest first. The CLI closes leaks too. */
export const closedFileLeaks: RecordKind<z.infer<typeof ClosedLeaks>> = {
  name: 'optional-closed-file-leaks',
  schema: ClosedLeaks,
  terminalMaySign: (_record, signer) => signer === 'terminal',
};

const maxKept = 100;

export interface LeakSubject {
  readonly target: string;
  readonly path: string;
  readonly recipients: readonly string[];
}

/** The file of a Secret may have been unknown at the report. */
export function mayBeOfFile({ kind, file }: Pick<ClosedLeak, 'kind' | 'file'>): boolean {
  return file !== undefined || kind === 'age-key' || kind === 'sops-file';
}

export function isLeakOfFile(
  leak: Omit<ClosedLeak, 'closedAt'>,
  { target, path }: Omit<LeakSubject, 'recipients'>,
): boolean {
  return leak.kind !== 'age-key' && mayBeOfFile(leak) && (leak.file === path || leak.target === target);
}

function exposes(leak: Omit<ClosedLeak, 'closedAt'>, subject: LeakSubject): boolean {
  const { kind, role } = leak;
  if (kind !== 'age-key') return isLeakOfFile(leak, subject);
  return role === undefined || subject.recipients.map(recipientId).includes(role);
}

/** Call it before the leak's record is removed. A list that can't be read is left, because it then counts as unknown. */
export async function rememberClosedLeak(
  records: RecordStore,
  { kind, target, file, role }: LeakedObject,
  now: number,
  call: Call,
): Promise<void> {
  if (!mayBeOfFile({ kind, file })) return;
  const closed = { kind, target, file, role, closedAt: new Date(now).toISOString() };
  for (;;) {
    call.signal.throwIfAborted();
    const stored = await records.of(closedFileLeaks).get(call);
    if (stored?.rejected !== undefined) return;
    const leaks = [...(stored?.record.leaks ?? []), closed].slice(-maxKept);
    if ((await records.of(closedFileLeaks).save(stored, { leaks }, call)) !== undefined) return;
  }
}

export const leakStates = ['none', 'leaked', 'unknown'] as const;

export type LeakState = (typeof leakStates)[number];

/** Covers the file and its recipients. `since` is in ISO 8601. Throws API server errors. */
export async function findLeakSince(
  records: RecordStore,
  subject: LeakSubject,
  since: string,
  call: Call,
): Promise<LeakState> {
  // In this order, a leak that is being closed is in one of the two.
  const open = await new LeakedObjects(records).list(call);
  const stored = await records.of(closedFileLeaks).get(call);
  const kept = stored?.record?.leaks ?? [];
  const closed = kept.filter(({ closedAt }) => closedAt >= since);
  if ([...open.leaks, ...closed].some((each) => exposes(each, subject))) return 'leaked';
  return open.problem !== undefined || stored?.rejected !== undefined || closed.length >= maxKept
    ? 'unknown'
    : 'none';
}
