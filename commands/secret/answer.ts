/** The form of `secret set` that answers a request which waits for a person's write. */

import { z } from 'zod';
import { type EntryAnswer, subjectOfAnswer, type WaitingState } from '../../src/changes/entry/progress.ts';
import { checkSet } from '../../src/changes/operations/set/plan.ts';
import { SetByHandState } from '../../src/changes/operations/set/state.ts';
import { type ChatelaineError, errorBeforeChange } from '../../src/core/errors.ts';
import { requestCancellation } from '../../src/engine/cancellation.ts';
import { journalName, journals } from '../../src/engine/journal/entry.ts';
import type { Context } from '../../src/engine/operation.ts';
import { parseStored } from '../../src/engine/records/unknown-fields.ts';
import { openStoredView } from '../../src/engine/views.ts';
import { type CommandContext, defineCommand } from '../../src/interfaces/dispatcher/command.ts';

export const answerArgument = z
  .string()
  .regex(/^[0-9a-f]{8}-(?:cancel|written|(?:yes|no)-[0-9a-f]{8})$/, 'is not an answer from a message');

type Asker = Pick<Context, 'permissions' | 'actor'>;

type ReadWait = (stored: Record<string, unknown>, asker: Asker) => WaitingState;

export function checkedWait<State extends WaitingState>(
  schema: z.ZodType<State>,
  check: (context: Asker & { readonly state: State }) => void,
): ReadWait {
  return (stored, asker) => {
    const state = parseStored(schema, stored);
    check({ ...asker, state });
    return state;
  };
}

/** By the kind of operation. Each throws unless the asker could have made the request. */
const waits: Readonly<Record<string, ReadWait>> = {
  'set-by-hand': checkedWait(SetByHandState, checkSet),
};

const replies: Readonly<Record<string, string>> = {
  cancel: 'Cancelling the request',
  written: 'The request will ask about the new version as soon as it finds one',
  yes: 'Continuing with the new version',
  no: 'The request will wait for another version',
};

declare module '../../src/interfaces/dispatcher/command.ts' {
  interface CommandParts {
    /** Like `waits`, for other kinds of operation. */
    readonly waits: Readonly<Record<string, ReadWait>>;
  }
}

export const answerWait = defineCommand({
  name: 'secret set',
  notDone: () => 'The request wasn’t answered',
  summary: 'Answer a request that waits for a value',
  examples: [],
  permission: 'set',
  writes: true,
  // A freeze stops the operation itself.
  allowedWhileFrozen: true,
  spansMounts: true,
  needsPerson: () => true,
  args: z.object({ answer: answerArgument }),
  positional: [],
  async handler(context, { answer }) {
    const [id = '', word = '', question] = answer.split('-');
    const state = await readWait(context, id);
    if (question !== undefined && question !== state.entry?.question)
      throw refusal('the request no longer asks about that version');
    context.reviewPlan([{ action: word === 'cancel' ? 'cancel' : 'save-record', name: id }]);
    const subject = subjectOfAnswer(state, answer.slice(id.length + 1) as EntryAnswer);
    if (!(await requestCancellation(context, id, subject))) throw refusal(noLongerWaiting);
    const lines = [`The message of request ${id} will show the result.`];
    return { card: { state: 'info', title: replies[word] ?? '', lines }, outcome: 'in-progress' };
  },
});

const noLongerWaiting = 'that request is no longer waiting for a value';

async function readWait(
  { records, fleet, actor, call, commandParts }: CommandContext,
  id: string,
): Promise<WaitingState> {
  const lease = await records.leases.get(journalName(id), call);
  const entry = lease && records.read(journals, lease).record;
  if (entry?.phase !== 'working') throw refusal(noLongerWaiting);
  const { permissions } = openStoredView(fleet, entry.view);
  const state = { ...waits, ...commandParts.waits }[entry.kind]?.(entry.state, { permissions, actor });
  if (state === undefined || state.entry?.evidence !== undefined) throw refusal(noLongerWaiting);
  return state;
}

function refusal(problem: string): ChatelaineError {
  return errorBeforeChange({
    code: 'bad-argument',
    activity: 'answering a request',
    problem,
    next: 'See the request’s message for its current state.',
  });
}
