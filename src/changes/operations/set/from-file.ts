/** Writes values that the CLI reads from a file, from standard input or at a hidden prompt. */

import type { Call } from '../../../core/async/call.ts';
import type { Answer } from '../../../core/cards/card.ts';
import { ChatelaineError } from '../../../core/errors.ts';
import type { KeyName } from '../../../core/names/names.ts';
import type { SecretValues } from '../../../core/ports/vault.ts';
import type { SecretValue } from '../../../core/secret-value.ts';
import type { RequestContext } from '../../../engine/operation.ts';
import { start } from '../../../engine/start.ts';
import type { PendingValues } from '../../write/pending-values.ts';
import { vaultLock } from '../../write/vault-lock.ts';
import { planSet, type SetContext, type SetOptions } from './plan.ts';
import { type SetState, setType } from './state.ts';

const fileNotes = {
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

type TerminalContext = RequestContext & SetContext & { readonly valueFiles?: ValueFiles | undefined };

export async function setFromFile(
  context: TerminalContext,
  options: SetOptions,
  file: string,
): Promise<Answer> {
  const { valueFiles, call } = context;
  if (valueFiles === undefined)
    throw valueFileError('--from-file only works in the CLI', 'Run the command without it.');
  const [key, second] = (await planSet(context, options)).properties.map(({ name }) => name);
  if (key === undefined || second !== undefined)
    throw valueFileError('--from-file sets one key', 'Run the command once for each key.');
  return setValues(context, options, new Map([[key, await valueFiles.read(file, call)]]), valueFiles);
}

/** Returns undefined if there is no prompt. `state` is the plan without the values. */
export async function setAtPrompt(
  context: TerminalContext,
  options: SetOptions,
  state: SetState,
): Promise<Answer | undefined> {
  const { valueFiles, call } = context;
  if (valueFiles?.prompt === undefined) return undefined;
  const { mount, path, properties } = state;
  const review = async (): Promise<void> => context.reviewWork?.({ kind: setType.kind, state });
  const request = { where: `${mount}/${path}`, keys: properties.map(({ name }) => name), review };
  return setValues(context, { ...options, path }, await valueFiles.prompt(request, call), valueFiles);
}

async function setValues(
  context: TerminalContext,
  options: SetOptions,
  entered: ReadonlyMap<KeyName, FileValue>,
  { pendingValues }: ValueFiles,
): Promise<Answer> {
  const { requestId, vault } = context;
  const { values, warnings } = splitEntered(entered);
  const planned = await planSet(context, { ...options, keys: [...values.keys()], values });
  const state = { ...planned, warnings: [...warnings, ...planned.warnings] };
  const lock = vaultLock(vault, state.path, `setting ${state.target}`);
  void pendingValues.add(requestId, values);
  try {
    return { operationCard: await start(context, setType, state, [lock]) };
  } finally {
    pendingValues.drop(requestId);
  }
}

export function splitEntered(entered: ReadonlyMap<KeyName, FileValue>): {
  readonly values: SecretValues;
  readonly warnings: readonly string[];
} {
  const notes = new Set([...entered.values()].flatMap((each) => each.notes));
  return {
    values: new Map([...entered].map(([key, { value }]) => [key, value])),
    warnings: [...notes].map((note) => fileNotes[note]),
  };
}

export function valueFileError(problem: string, next = 'Check the input of --from-file.'): ChatelaineError {
  return new ChatelaineError({
    code: 'bad-argument',
    activity: 'reading the value',
    problem,
    state: 'Nothing was changed.',
    next,
  });
}
