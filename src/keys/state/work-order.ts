/** Orders open work of one kind, for the to-do list and for the results that name its first step. */

import type { KeyWork } from './open-work.ts';

interface Work extends Pick<KeyWork, 'date' | 'doubt' | 'isReplaced'> {
  readonly kind: string;
  readonly next: string;
  /** Whether a third party is known to have issued the value. */
  readonly isExternal?: boolean | undefined;
}

export function byDateAndStep(a: Work, b: Work): number {
  const [first = '', second = ''] = [a.date, b.date];
  return Number(first > second) - Number(first < second) || rankOfStep(a) - rankOfStep(b);
}

/** A leaked value that works until a person revokes it comes first, and those that only await a delivery or a confirmation last. */
function rankOfStep({ kind, next, doubt, isExternal, isReplaced }: Work): number {
  if (kind !== 'leaked' || doubt !== undefined) return 0;
  if (next === 'revoke') return isExternal ? -2 : -1;
  return next === 'confirm' && isReplaced ? 2 : Number(next === 'sync');
}
