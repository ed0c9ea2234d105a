/** The cards for a freeze or a thaw. */

import { type Card, formatMarkup, sentence, type Text } from '../../core/cards/card.ts';
import { quoted } from '../../core/cards/message.ts';
import { describeDuration } from '../../core/time.ts';
import { describeWritesFirst, everything } from '../../engine/permissions/freeze-scope.ts';
import { describeRejected, type RejectedRecord } from '../../engine/records/rejected.ts';
import { thawCommand, unreadableRemedy } from './frozen-error.ts';
import { Freeze, Thawed } from './state.ts';

export function unreadableCard(rejected: RejectedRecord): Card {
  return {
    state: 'failure',
    title: 'Changes to all secrets are blocked, because the list of freezes can’t be read',
    lines: [sentence(describeRejected(rejected)), formatMarkup(unreadableRemedy(rejected))],
    actions: rejected.problem === 'unsigned' ? [{ label: 'Thaw', command: thawCommand(everything) }] : [],
  };
}

export function freezeEndLines(until: Freeze['until']): readonly Text[] {
  return until === undefined
    ? []
    : [['The freeze expires ', { time: until }, ', unless someone extends it.']];
}

export function frozenCard({ scope, by, since, until, reason }: Freeze): Card {
  return {
    state: 'warning',
    title: `${describeWritesFirst(scope)} are frozen`,
    lines: [
      `Reason: ${quoted(reason)}.`,
      'Chatelaine won’t change these secrets until someone lifts the freeze. External Secrets will keep syncing them.',
      ...freezeEndLines(until),
    ],
    actions: [{ label: 'Thaw', command: thawCommand(scope) }],
    askedBy: by,
    details: [['Frozen since ', { time: since }, '.']],
  };
}

/** Replaces the message about a freeze. `thawed` is undefined if it is no longer known who lifted it. */
export function thawedCard(thawed: Thawed | undefined): Card {
  if (thawed === undefined) {
    return {
      state: 'success',
      title: 'This freeze has ended',
      lines: ['The record of who lifted it is no longer available.'],
    };
  }
  const { freeze, by, at } = thawed;
  return {
    state: 'success',
    title: `${describeWritesFirst(freeze.scope)} are allowed again`,
    lines: [
      [
        `The freeze ${at === freeze.until ? 'expired after' : 'lasted'} ${describeDuration(Date.parse(at) - Date.parse(freeze.since))}. It was created by `,
        { person: freeze.by },
        ` (reason: ${quoted(freeze.reason)}).`,
      ],
    ],
    askedBy: by,
    details: [['Frozen ', { time: freeze.since }, ', thawed ', { time: at }, '.']],
  };
}
