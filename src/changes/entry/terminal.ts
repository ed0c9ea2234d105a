/** Writes values that the CLI reads from a file, from standard input or at a hidden prompt. */

import type { Call } from '../../core/async/call.ts';
import type { CommandReply } from '../../core/cards/card.ts';
import { type ChatelaineError, errorBeforeChange } from '../../core/errors.ts';
import type { KeyName } from '../../core/names/names.ts';
import type { SecretValues } from '../../core/ports/vault.ts';
import type { SecretValue } from '../../core/secret-value.ts';
import type { PlannedWork } from '../../engine/operation.ts';
import type { StartContext } from '../../engine/start.ts';
import type { PendingValues } from '../write/pending-values.ts';
import type { EntryWrite } from './write.ts';

export const fileNotes = {
  'mark-dropped': 'The input starts with a byte order mark, which was left out of the value.',
  'mark-kept':
    'The input starts with a byte order mark, which is part of the value. If the app can’t read it, save the file without the mark and set it again.',
  'white-space':
    'The value starts or ends with white space. If that is a mistake, remove it and set the value again.',
  invisible:
    'The value contains invisible characters. If that is a mistake, remove them and set the value again.',
} as const;

/** Something about a file that its owner can't see in an editor. */
export type FileNote = keyof typeof fileNotes;

export interface FileValue {
  readonly value: SecretValue;
  readonly notes: readonly FileNote[];
}

/** Only the CLI has this. Threat: a Slack user or an agent copies one of the bot's own files into a secret. */
export interface ValueFiles {
  read(file: string, call: Call): Promise<FileValue>;
  exists(file: string): boolean;
  /** Asks the person at the terminal, once for each path and set of keys. Only with `--own-login`. */
  readonly prompt?:
    | ((request: ValuePrompt, call: Call) => Promise<ReadonlyMap<KeyName, FileValue>>)
    | undefined;
  readonly pendingValues: PendingValues;
}

export interface ValuePrompt {
  /** The Vault path, with its mount. */
  readonly where: string;
  readonly keys: readonly KeyName[];
  /** Runs before anything is asked, so that nobody types a value for a plan that they haven't seen. */
  readonly review: () => Promise<void>;
}

export type TerminalContext = StartContext & {
  readonly call: Call;
  readonly valueFiles?: ValueFiles | undefined;
};

type PlanWithValues = (values: SecretValues) => Promise<EntryWrite>;

/** Returns undefined if there is no prompt. `shown` is the plan without the values. */
export async function enterAtPrompt(
  context: TerminalContext,
  { shown, ...asked }: Omit<ValuePrompt, 'review'> & { readonly shown: PlannedWork },
  plan: PlanWithValues,
): Promise<CommandReply | undefined> {
  const { valueFiles, call } = context;
  if (valueFiles?.prompt === undefined) return undefined;
  const review = async (): Promise<void> => void (await context.reviewWork?.(shown));
  return writeEntered(context, valueFiles, await valueFiles.prompt({ ...asked, review }, call), plan);
}

export async function writeEntered(
  context: StartContext,
  { pendingValues }: ValueFiles,
  entered: ReadonlyMap<KeyName, FileValue>,
  plan: PlanWithValues,
): Promise<CommandReply> {
  const values = new Map([...entered].map(([key, { value }]) => [key, value]));
  const write = await plan(values);
  void pendingValues.add(context.requestId, values);
  try {
    return { operationCard: await write.start(context, describeFileNotes(entered)) };
  } finally {
    pendingValues.drop(context.requestId);
  }
}

export function describeFileNotes(entered: ReadonlyMap<KeyName, FileValue>): string[] {
  return [...new Set([...entered.values()].flatMap(({ notes }) => notes.map((note) => fileNotes[note])))];
}

export function valueFileError(problem: string, next = 'Check the input of --from-file.'): ChatelaineError {
  return errorBeforeChange({ code: 'bad-argument', activity: 'reading the value', problem, next });
}
