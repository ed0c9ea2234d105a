/** The card that gives a person the link to the one-time page. */

import type { Card } from '../core/card.ts';
import type { ValueLink, ValueSubject } from './value-request.ts';

/** The card with the one-time link. Show it only to the person who is asked for the value. */
export function valueLinkCard(subject: ValueSubject, { url, expires, check }: ValueLink): Card {
  return {
    state: 'info',
    title: `Enter ${subject.what}`,
    fields: [{ label: 'Written to', value: subject.where }, ...subject.fields],
    lines: [
      [
        'Enter it on the one-time page, which is for you alone and works once, until ',
        { time: expires },
        '.',
      ],
      [
        'The page shows the code ',
        { code: check },
        '. If it shows another one or none, it isn’t ours: close it.',
      ],
      ...subject.warnings,
      'Nothing changed yet. Never paste the value here.',
    ],
    links: [{ label: 'Open the one-time page', url }],
  };
}
