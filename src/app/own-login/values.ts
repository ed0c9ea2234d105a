/** Gets the values that a person provides. A request is planned more than once, so each value is kept for the next time. */

import { type FileValue, type ValueFiles, valueFileError } from '../../changes/entry/terminal.ts';
import type { Call } from '../../core/async/call.ts';
import type { KeyName } from '../../core/names/names.ts';
import type { Questions } from '../../interfaces/terminal/questions.ts';
import { again, collectValue, toFileValue } from '../value-file.ts';

export function readOnce(read: ValueFiles['read']): ValueFiles['read'] {
  const values = new Map<string, FileValue>();
  return async (file: string, call: Call) => {
    const value = values.get(file) ?? (await read(file, call));
    values.set(file, value);
    return value;
  };
}

const fileAdvice = 'Pass it with --from-file KEY=FILE.';

/** `fromFiles` has the values that need no prompt. */
export function promptOnce(
  questions: Questions,
  fromFiles: ReadonlyMap<string, FileValue>,
  isGuided: boolean,
): NonNullable<ValueFiles['prompt']> {
  const entered = new Map<string, ReadonlyMap<KeyName, FileValue>>();
  const toValue = (text: string): FileValue => toFileValue(text, again);
  return async ({ where, keys, review }) => {
    const id = JSON.stringify([where, keys]);
    const known = entered.get(id);
    if (known !== undefined) return known;
    if ([...fromFiles.keys()].some((key) => keys.every((each) => each !== key)))
      throw valueFileError('--from-file names a key that isn’t one of the missing ones');
    const open = keys.filter((key) => !fromFiles.has(key));
    if (open.length > 0) await review();
    const values = new Map<KeyName, FileValue>();
    for (const key of keys) {
      const request = { what: `${key} for ${where}`, fileAdvice, isGuided };
      values.set(key, fromFiles.get(key) ?? (await collectValue(questions, request, toValue)));
    }
    entered.set(id, values);
    return values;
  };
}
