/** Says which date a rotation policy counts from. */

import { quoteIfWord } from '../../../core/text.ts';
import type { RotationPolicy } from '../../../keys/metadata/rotation-policy.ts';

/** Has no full stop, so that the author can follow. */
export function describePolicyStart({ last, countsFrom }: RotationPolicy): string {
  const date = last.slice(0, 10);
  if (countsFrom === undefined) return `Last rotated on ${date}`;
  return countsFrom.type === 'oldest-key'
    ? `Counts from its oldest key, ${quoteIfWord(countsFrom.key)}, which was last rotated on ${date}`
    : `Counts from the last change to any key, made on ${date}`;
}
