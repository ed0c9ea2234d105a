/** Finds the times in a card's stored text, such as an error's, so that each reader sees them in their own time zone. */

import { type Card, formatMarkup, type Inline } from './card.ts';
import { mapTexts } from './commands.ts';

export function withTimes(card: Card): Card {
  return mapTexts(card, (text) => {
    const parts = [text].flat();
    const found = parts.flatMap((part) => (typeof part === 'string' ? splitAtTimes(part) : part));
    return found.length === parts.length ? text : found;
  });
}

/** All other markup stays text, because it may come from outside. */
function splitAtTimes(text: string): readonly Inline[] {
  const times = formatMarkup(text).flatMap((part) =>
    typeof part !== 'string' && 'time' in part ? part.time : [],
  );
  if (times.length === 0) return [text];
  const pattern = new RegExp(`(${times.map((time) => RegExp.escape(time)).join('|')})`);
  return text.split(pattern).map((part, index) => (index % 2 === 0 ? part : { time: part }));
}
