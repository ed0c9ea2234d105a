/** Turns words back into a line, for the tests of the tokenizer. */

import { quoteWord } from '../../../../src/core/sanitize.ts';

/** The inverse of `splitMarkup`. */
export function joinWords(words: readonly string[]): string {
  return words.map(quoteWord).join(' ');
}
