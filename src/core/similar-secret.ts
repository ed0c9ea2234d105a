/** Finds the Secret that may have been meant by another name. That is only ever a hint. */

import { closestMatch, editDistance } from './closest-match.ts';

/**
 * Prefers a typo to a name that extends the other, like `shop` and `shop-secret`. Two differences in the first word come
 * last, because `komga` and `kometa` are two apps.
 */
export function findSimilarSecret<T>(
  wanted: string,
  candidates: readonly T[],
  namesOf: (candidate: T) => readonly string[],
): T | undefined {
  const names = candidates.flatMap(namesOf);
  const firstWord = (name: string): string => name.replace(/-.*/, '');
  const ofSameApp = names.filter((name) => editDistance(firstWord(name), firstWord(wanted)) <= 1);
  const similar =
    closestMatch(wanted, ofSameApp) ??
    names.find((name) => name.startsWith(`${wanted}-`) || wanted.startsWith(`${name}-`)) ??
    closestMatch(wanted, names);
  return candidates.find((each) => namesOf(each).some((name) => name === similar));
}
