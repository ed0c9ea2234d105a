/** The card with which `secret new` asks for a Vault path. */

import type { Card } from '../../../src/core/cards/card.ts';
import type { ChatelaineError } from '../../../src/core/errors.ts';

type NewSecretArguments = Readonly<Record<string, string | number | readonly string[] | undefined>> & {
  readonly target: string;
  readonly properties: readonly string[];
  readonly reason?: string | undefined;
};

/** Each button repeats the command with one of the paths. */
export function choosePathCard(
  { candidates = [], problem }: ChatelaineError,
  { target, properties: keys, reason, ...flags }: NewSecretArguments,
): Card {
  const flagWords = Object.entries<NewSecretArguments[string]>({ ...flags, path: undefined }).flatMap(
    ([name, value]) => [value].flat().flatMap((each) => (each === undefined ? [] : [`--${name} ${each}`])),
  );
  // `--reason` consumes every word up to the next flag. So it comes last, with quotes and leading dashes removed.
  const text = (reason ?? '').replace(/["“”„]|(?<=^|\s)[-–—]+(?=\p{L})/gu, '');
  const why = text === '' ? [] : [`--reason ${text}`];
  const words = [target, ...keys, ...flagWords];
  return {
    state: 'info',
    title: `Which Vault path of ${target} should store ${keys.join(', ')}?`,
    lines: [`${problem}.`, 'Nothing has changed yet.'],
    actions: candidates.slice(0, 5).map((path) => ({
      label: path,
      command: ['secret new', ...words, `--path ${path}`, ...why].join(' '),
    })),
  };
}
