/** Finds the requests that wait for a person to write a path, whichever process runs them. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import type { VaultPath } from '../../core/names/names.ts';
import { type JournalEntry, journalName, journals } from '../../engine/journal/entry.ts';
import type { View } from '../../engine/operation.ts';
import type { RecordStore } from '../../engine/records/records.ts';

const Write = z.object({ path: z.string(), before: z.int() });

const Paths = z.object({ paths: z.array(Write) });

const absent = z.undefined().optional();

/** By the kind of operation. Each only matches a state that still waits. */
const awaitedWrites: Readonly<Record<string, z.ZodType<z.infer<typeof Paths>>>> = {
  'set-by-hand': Write.extend({ write: z.object({ version: absent }) }).transform((each) => ({
    paths: [each],
  })),
  'first-values': Paths.extend({ byHand: z.object({ hasWritten: absent }) }),
  'move-in': Paths,
};

interface WaitingRequest {
  readonly id: string;
  readonly record: JournalEntry;
  /** The newest version that the request knows not to be its own. */
  readonly before: number;
}

/** Throws Kubernetes errors. */
export async function findWaitingRequests(
  { records, view, call }: Pick<View, 'view'> & { readonly records: RecordStore; readonly call: Call },
  paths: readonly VaultPath[],
): Promise<readonly WaitingRequest[]> {
  const leases = (await records.listActive(call)).filter((each) => records.kindOf(each) === journals.name);
  return leases.flatMap((lease) => {
    const { record } = records.read(journals, lease);
    if (record?.phase !== 'working') return [];
    const { kind, state, view: { vault } = view } = record;
    if (vault !== view.vault || state['mount'] !== view.mount) return [];
    return (awaitedWrites[kind]?.safeParse(state).data?.paths ?? [])
      .filter(({ path }) => paths.some((each) => each === path))
      .map(({ before }) => ({ id: lease.name.slice(journalName('').length), record, before }));
  });
}
