/** Finds the Secret that may have been meant by another name. That is only ever a hint. */

import { closestMatch } from './closest-match.ts';

/** Prefers a typo to a name that extends the other, like `shop` and `shop-secret`. */
export function findSimilarSecret<T>(
  wanted: string,
  candidates: readonly T[],
  namesOf: (candidate: T) => readonly string[],
): T | undefined {
  const closest = closestMatch(wanted, candidates.flatMap(namesOf));
  const isRelated = (name: string): boolean => name.startsWith(`${wanted}-`) || wanted.startsWith(`${name}-`);
  return (
    candidates.find((each) => namesOf(each).some((name) => name === closest)) ??
    candidates.find((each) => namesOf(each).some(isRelated))
  );
}
