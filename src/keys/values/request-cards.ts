/** The card that gives a person the link to the one-time page. */

import type { Card } from '../../core/cards/card.ts';
import { originLinks, replacementSteps, type ValueOrigin } from '../../core/products/replacement.ts';
import type { ValueLink, ValueSubject } from './request.ts';

/** The card with the one-time link. Show it only to the person who is asked for the value. */
export function valueLinkCard(
  subject: ValueSubject,
  { id, url, expires, check }: ValueLink,
  origin?: ValueOrigin,
): Card {
  return {
    state: 'info',
    title: `Enter ${subject.what}`,
    fields: [{ label: 'Written to', value: subject.where }, ...subject.fields],
    lines: [
      ...replacementSteps(origin, [
        'Open the one-time page to enter the value. Don’t share its link. It can only be used once, and expires ',
        { time: expires },
        '.',
      ]),
      ['Check that the page shows the code ', { code: check }, '. If it doesn’t, close the page.'],
      ...subject.warnings,
      'Never paste the value into a message.',
    ],
    links: [{ label: 'Open the one-time page', url, linkId: id }, ...originLinks(origin)],
  };
}
