/** The arguments of a command as Slack, the terminal or an agent supplied them, before validation. */

import type { Card } from '../../../core/cards/card.ts';
import { pastedKeyRefusal } from '../../../core/pasted-keys.ts';
import { containsValue } from '../../../core/value-shapes.ts';

/** Arguments by name, before the schema has validated them. */
export type RawArguments = Readonly<Record<string, RawValue>>;

export type RawValue = string | number | boolean | readonly string[];

export function refusalForPastedKeys(rawArgs: RawArguments): Card | undefined {
  for (const value of Object.values(rawArgs)) {
    const refusal = pastedKeyRefusal([value].flat().join(' '));
    if (refusal !== undefined) return refusal;
  }
  return undefined;
}

/** Whether an unfinished form has a key or a value in it, which must not be sent back to Slack. */
export function containsSecret(rawArgs: RawArguments): boolean {
  const words = Object.values(rawArgs).flat().map(String);
  return refusalForPastedKeys(rawArgs) !== undefined || words.some(containsValue);
}
