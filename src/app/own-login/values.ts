/** Gets the values that a person provides. A request is planned more than once, so each value is kept for the next time. */

import { type FileValue, type ValueFiles, valueFileError } from '../../changes/entry/terminal.ts';
import type { Call } from '../../core/async/call.ts';
import type { KeyName } from '../../core/names/names.ts';
import type { Questions } from '../../interfaces/terminal/questions.ts';
import { toFileValue } from '../value-file.ts';

export function readOnce(read: ValueFiles['read']): ValueFiles['read'] {
  const values = new Map<string, FileValue>();
  return async (file: string, call: Call) => {
    const value = values.get(file) ?? (await read(file, call));
    values.set(file, value);
    return value;
  };
}

/** `fromFiles` has the values that need no prompt. */
export function promptOnce(
  questions: Questions,
  fromFiles: ReadonlyMap<string, FileValue>,
  isGuided: boolean,
): NonNullable<ValueFiles['prompt']> {
  const entered = new Map<string, ReadonlyMap<KeyName, FileValue>>();
  return async ({ where, keys, review }) => {
    const id = JSON.stringify([where, keys]);
    const known = entered.get(id);
    if (known !== undefined) return known;
    if ([...fromFiles.keys()].some((key) => keys.every((each) => each !== key)))
      throw valueFileError('--from-file names a key that isn’t one of the missing ones');
    const open = keys.filter((key) => !fromFiles.has(key));
    if (open.length > 0) await review();
    const values = new Map<KeyName, FileValue>();
    for (const key of keys)
      values.set(key, fromFiles.get(key) ?? (await askForValue(questions, key, where, isGuided)));
    entered.set(id, values);
    return values;
  };
}

const fileAdvice = 'Pass it with --from-file: FILE for `set`, or KEY=FILE for `new`.';

const doubts = [
  [/^(?:y|yes|n|no)$/i, 'looks like an answer to a question'],
  [/^\s|\s$/, 'starts or ends with white space'],
] as const;

async function askForValue(
  questions: Questions,
  key: KeyName,
  where: string,
  isGuided: boolean,
): Promise<FileValue> {
  if (!questions.hasPerson) throw valueFileError(`there is no terminal to ask for ${key}`, fileAdvice);
  const text = await questions.askHidden(`Enter ${key} for ${where}. It won’t be shown.`);
  if (text === undefined) throw valueFileError('the value has several lines', fileAdvice);
  const value = toFileValue(text, 'Run the command again.');
  const doubt = isGuided && doubts.find(([pattern]) => pattern.test(text))?.[1];
  if (doubt && !(await questions.confirm(`The value ${doubt}. Write it anyway?`)))
    throw valueFileError(`the value ${doubt}`, 'Run the command again.');
  return value;
}
