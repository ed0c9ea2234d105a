/** Rule 6: above its details, a message says each thing once. */

import { type Card, plainText } from '../../../../src/core/cards/card.ts';
import type { Violation } from './judge.ts';

/** A shorter sentence may occur inside another one by chance. */
const minWords = 4;

function sentencesOf(text: string): string[] {
  return text
    .replace(/^• [^:]*: /, '')
    .split(/(?<=[.?])\s+/)
    .map((each) => each.toLowerCase().replace(/[.?]$/, ''))
    .filter((each) => each.split(' ').length >= minWords);
}

/** A sentence also counts as repeated if a longer one contains it. */
function findRepeated(texts: readonly string[]): string | undefined {
  const sentences = texts.flatMap(sentencesOf);
  return sentences.find((each, at) => sentences.some((other, index) => index !== at && other.includes(each)));
}

/** The items of a list are about different things, so they may have the same advice. */
export function findRepetition({ title, lines = [] }: Card, isList = false): Violation[] {
  const texts = [title, ...lines].map(plainText);
  const { item = [''], other = [] } = Object.groupBy(texts, (text, index) =>
    (isList ? index > 0 : text.startsWith('•')) ? 'item' : 'other',
  );
  const about = item.map((each) => findRepeated([...other, each])).find(Boolean);
  return about === undefined ? [] : [{ rule: 6, kind: 'a message repeats a sentence', about }];
}
