/**
 * Describes the freezes that an unsigned record claims to contain. Anyone could have written it, so the result is
 * bounded plain text.
 */

import { z } from 'zod';
import { quoted } from '../../core/cards/message.ts';
import { oneLine } from '../../core/sanitize.ts';
import type { RejectedRecord } from '../../engine/records/rejected.ts';

const maxShown = 10;

const text = (maxLength: number): z.ZodType<string> =>
  z
    .string()
    .transform((value) => oneLine(value, maxLength))
    .catch('?');

const ClaimedFreeze = z.object({
  scope: text(256),
  by: z.object({ name: text(80) }).catch({ name: '?' }),
  since: text(30),
  reason: text(300),
});

const Claimed = z.object({ freezes: z.array(z.unknown()) });

/** One line for each freeze. The lines attribute their claims to the list, because it can't be trusted. */
export function unsignedFreezeLines({ readContent }: RejectedRecord): readonly string[] {
  const freezes = Claimed.safeParse(readContent()).data?.freezes;
  if (freezes === undefined) return ['The record didn’t contain a list of freezes.'];
  if (freezes.length === 0) return ['The freeze record was empty, but its signature couldn’t be verified.'];
  const lines = freezes.slice(0, maxShown).map((each) => {
    const freeze = ClaimedFreeze.safeParse(each).data;
    return freeze === undefined
      ? 'One entry in that list can’t be read.'
      : `According to that list, ${freeze.by.name} had frozen ${freeze.scope} since ${freeze.since} (reason: ${quoted(freeze.reason)}).`;
  });
  return freezes.length > maxShown ? [...lines, `And ${freezes.length - maxShown} more.`] : lines;
}
