/** Writes a value that the CLI reads from a file or from standard input. */

import type { Call } from '../../core/async/call.ts';
import type { Answer } from '../../core/cards/card.ts';
import { ChatelaineError } from '../../core/errors.ts';
import type { SecretValue } from '../../core/secret-value.ts';
import type { RequestContext } from '../../engine/operation.ts';
import { start } from '../../engine/start.ts';
import type { PendingValues } from '../values/pending.ts';
import { vaultLock } from '../write/vault-lock.ts';
import { planSet, type SetContext, type SetOptions } from './plan.ts';
import { planEnteredValues } from './set.ts';
import { setType } from './state.ts';

/** Only the CLI has this. Threat: a Slack user or an agent copies one of the bot's own files into a secret. */
export interface ValueFiles {
  read(file: string, call: Call): Promise<SecretValue>;
  readonly pendingValues: PendingValues;
}

export async function setFromFile(
  context: RequestContext & SetContext & { readonly valueFiles?: ValueFiles | undefined },
  options: SetOptions,
  file: string,
): Promise<Answer> {
  const { valueFiles, requestId, vault, call } = context;
  if (valueFiles === undefined)
    throw valueFileError('--from-file only works in the CLI', 'Run the command without it.');
  const [key, second] = (await planSet(context, options)).properties.map(({ name }) => name);
  if (key === undefined || second !== undefined)
    throw valueFileError('--from-file sets one key', 'Run the command once for each key.');
  const values = new Map([[key, await valueFiles.read(file, call)]]);
  const state = await planEnteredValues(context, { ...options, keys: [key], values });
  const lock = vaultLock(vault, state.path, `setting ${state.target}`);
  void valueFiles.pendingValues.add(requestId, values);
  try {
    return { operationCard: await start(context, setType, state, [lock]) };
  } finally {
    valueFiles.pendingValues.drop(requestId);
  }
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
