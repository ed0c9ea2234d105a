/** The stored format of an operation's journal. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { StoredActor } from '../../core/names/names.ts';
import { ViewName } from '../../core/ports/fleet.ts';
import type { NewLease } from '../../core/ports/leases.ts';
import { StoredNote } from '../../core/request-notes.ts';
import { ConfirmedFindings } from '../gate.ts';
import { closedLabel, type ReadRecord, type RecordKind, type RecordStore } from '../records/records.ts';
import { isFromTerminal } from '../records/signature.ts';
import { StoredError } from '../stored-error.ts';
import { workFormats } from '../work-formats.ts';

const strings = z.record(z.string(), z.string());

/**
 * Everything that another bot pod needs to resume an operation. It contains no secret value. An attacker can restore
 * an old version of the entry, so the actor's permission is checked again whenever a pod resumes the operation.
 */
export const JournalEntry = z.strictObject({
  kind: z.string(),
  requestId: z.string(),
  actor: StoredActor,
  replyTo: strings,
  startedAt: z.iso.datetime(),
  locks: z.array(z.strictObject({ key: z.string(), what: z.string() })),
  /** The index of the step to run next. */
  step: z.int().min(0),
  /** `ended`: the locks still have to be released and the final card shown. `closed`: that is done too. */
  phase: z.enum(['working', 'ended', 'closed']),
  takenOver: z.int().min(0),
  tookMs: z.number().optional(),
  fault: StoredError.optional(),
  /** Set on an ended operation whose final card has been shown, while it checks that the card stays true. */
  watch: z
    .strictObject({
      until: z.iso.datetime(),
      hasChanged: z.literal(true).optional(),
      corrections: z.int().optional(),
    })
    .optional(),
  /** How many operations have used this journal before the current one, which is their successor. */
  predecessors: z.int().optional(),
  messageRef: strings.optional(),
  continues: z.string().optional(),
  /** The cluster and Vault mount that the operation works on. Absent means the bot's own cluster and the main mount. */
  view: ViewName.optional(),
  /** Where the operation differs from what the requester typed. */
  notes: z.array(StoredNote).optional(),
  /** Absent if the work wasn't planned through the gate. */
  answers: ConfirmedFindings.optional(),
  state: z.record(z.string(), z.unknown()),
});

export type JournalEntry = z.infer<typeof JournalEntry>;

export const journals: RecordKind<JournalEntry> = {
  name: 'journal',
  schema: JournalEntry,
  formats: { newest: workFormats.newest, of: (entry) => workFormats.of(entry, entry.state) },
  terminalMaySign: isFromTerminal,
};

/** Returns the name of the Lease for an operation id. */
export function journalName(id: string): string {
  return `op-${id}`;
}

/**
 * Labels the Lease of a closed journal, so that routine lists can leave it out. Any other journal loses the label: if
 * the response to its closing was lost, the pod may hand it over as unfinished, and the next pod has to find it.
 */
export function withPhaseLabel<L extends NewLease>(lease: L, { phase }: JournalEntry): L {
  const { [closedLabel]: _closed, ...labels } = lease.labels;
  return { ...lease, labels: phase === 'closed' ? { ...labels, [closedLabel]: 'true' } : labels };
}

/** `open`: the operation hasn't shown its final card yet. `unknown`: its journal is unsigned or unreadable. */
export type JournalState = 'open' | 'closed' | 'missing' | 'unknown';

/** Reads whether an operation's journal is open, closed, missing or unusable. Throws Kubernetes errors. */
export async function readJournalState(records: RecordStore, id: string, call: Call): Promise<JournalState> {
  const lease = await records.leases.get(journalName(id), call);
  if (lease === undefined) return 'missing';
  const phase = phaseOf(records.readAndLog(journals, lease));
  if (phase === undefined) return 'unknown';
  return phase === 'closed' ? 'closed' : 'open';
}

const FinishedEntry = z.object({ phase: z.enum(['ended', 'closed']) });

/**
 * Returns a journal's phase, or undefined if the journal can't be used. A signed journal in a format that this
 * release can't read still gives `ended` or `closed`, because those two phases mean the same in every format.
 */
export function phaseOf({ record, rejected }: ReadRecord<JournalEntry>): JournalEntry['phase'] | undefined {
  if (rejected?.problem !== 'unreadable') return record?.phase;
  return FinishedEntry.safeParse(rejected.readContent()).data?.phase;
}
