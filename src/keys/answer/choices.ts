/** The three answers that a person can give wherever the bot guesses about a key. Each stands for a location. */

import type { KeyAnswer } from './answer.ts';

export type GuessChoice = 'any' | 'elsewhere' | 'data';

/** The first has to be untrue of an encryption key, for which any value works as long as the app has no data. */
export const choiceLabels: Readonly<Record<GuessChoice, string>> = {
  any: 'any new value works, even with old data',
  elsewhere: 'it comes from elsewhere',
  data: 'it protects stored data',
};

/** The guess comes first. */
export function choicesAfter(guess: GuessChoice): readonly GuessChoice[] {
  return [...new Set<GuessChoice>([guess, 'any', 'elsewhere', 'data'])];
}

/** A weak sign isn't enough to put a new value first. */
export function likelyChoice({ appearance: { kind } }: KeyAnswer): GuessChoice {
  if (kind === 'data') return 'data';
  return kind === 'own' || kind === 'served' ? 'any' : 'elsewhere';
}

/** An unknown key may be a vendor's, and only `external` keeps a leak open until the value is revoked. */
export function locationOfChoice(choice: GuessChoice, kind: string) {
  const locations = {
    any: 'vault-only',
    elsewhere: kind === 'issued' || kind === 'unknown' ? 'external' : 'shared',
    data: 'encryption-key',
  } as const;
  return locations[choice];
}
