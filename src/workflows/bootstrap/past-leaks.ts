/** Tells whether a leak of a SOPS file was open at any time since a given one. A closed leak has no record of its own. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { recipientId } from '../../core/formats/sops/summary.ts';
import type { RecordKind, RecordStore } from '../../engine/records/records.ts';
import { type LeakedObjectName, LeakedObjects } from '../../keys/leaks/leaked-objects.ts';

const PastLeak = z.strictObject({
  kind: z.string(),
  target: z.string(),
  file: z.string().optional(),
  role: z.string().optional(),
  opens: z.array(z.string()).readonly().optional(),
  openAt: z.iso.datetime(),
});

type PastLeak = z.infer<typeof PastLeak>;

const PastLeaks = z.strictObject({ leaks: z.array(PastLeak) });

/** The latest reports and closings of leaks of files and age keys, oldest first. The CLI writes them too. */
export const closedFileLeaks: RecordKind<z.infer<typeof PastLeaks>> = {
  name: 'optional-closed-file-leaks',
  schema: PastLeaks,
  terminalMaySign: (_record, signer) => signer === 'terminal',
};

const maxKept = 100;

export interface LeakSubject {
  readonly target: string;
  readonly path: string;
  readonly recipients: readonly string[];
}

/** The file of a Secret may have been unknown at the report. */
export function mayBeOfFile({ kind, file }: Pick<PastLeak, 'kind' | 'file'>): boolean {
  return file !== undefined || kind === 'age-key' || kind === 'sops-file';
}

export function isLeakOfFile(
  leak: Omit<PastLeak, 'openAt'>,
  { target, path }: Omit<LeakSubject, 'recipients'>,
): boolean {
  return leak.kind !== 'age-key' && mayBeOfFile(leak) && (leak.file === path || leak.target === target);
}

/** The history stays readable, so a leaked age key also exposes the files that have since been re-encrypted. */
export function exposes(leak: Omit<PastLeak, 'openAt'>, subject: LeakSubject): boolean {
  const { kind, role, opens = [] } = leak;
  if (kind !== 'age-key') return isLeakOfFile(leak, subject);
  return (
    role === undefined || opens.includes(subject.path) || subject.recipients.map(recipientId).includes(role)
  );
}

/**
 * Call it before a leak's record is removed, and also after a report, because the previous release closes a leak
 * without it. A list that can't be read is left, because it then counts as unknown.
 */
export async function rememberOpenLeaks(
  records: RecordStore,
  open: readonly LeakedObjectName[],
  now: number,
  call: Call,
): Promise<void> {
  const openAt = new Date(now).toISOString();
  const added = open
    .filter(mayBeOfFile)
    .map(({ kind, target, file, role, opens }) => ({ kind, target, file, role, opens, openAt }));
  if (added.length === 0) return;
  for (;;) {
    call.signal.throwIfAborted();
    const stored = await records.of(closedFileLeaks).get(call);
    if (stored?.rejected !== undefined) return;
    const leaks = [...(stored?.record.leaks ?? []), ...added].slice(-maxKept);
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
  const past = kept.filter(({ openAt }) => openAt >= since);
  if ([...open.leaks, ...past].some((each) => exposes(each, subject))) return 'leaked';
  return open.problem !== undefined || stored?.rejected !== undefined || past.length >= maxKept
    ? 'unknown'
    : 'none';
}
