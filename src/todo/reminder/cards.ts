/** The cards that remind a channel of open work. They name no people. */

import { botCommand } from '../../core/cards/bot-command.ts';
import type { Card } from '../../core/cards/card.ts';
import { daysUntil, describeExpiryDate } from '../../core/expiry-date.ts';
import { count } from '../../core/text.ts';
import { dayMs, describeAge } from '../../core/time.ts';
import { warningDays } from '../../secrets/key-state/open-work.ts';
import { nextActions } from '../actions.ts';
import { workCard } from '../cards.ts';
import type { WorkItem } from '../items.ts';
import { distinctProblems } from '../problems.ts';
import { describeReplacement, workSubject } from '../wording.ts';

/** The schedule runs once a day, so it may not have had its turn yet. */
function isLeftToSchedule({ kind, policy, obstacle }: WorkItem, now: number): boolean {
  return (
    kind === 'overdue' && !obstacle && policy?.autoBy !== undefined && now - Date.parse(policy.due) < dayMs
  );
}

function followsUndo({ kind, policy }: WorkItem): boolean {
  return kind === 'rotation-undone' || policy?.isPaused === true;
}

/** Work after an undo comes last, because its button only helps once someone has repaired the app. */
export function reminderCard(all: readonly WorkItem[], now: number): Card | undefined {
  const items = distinctProblems(all)
    .filter((each) => !isLeftToSchedule(each, now))
    .toSorted((a, b) => Number(followsUndo(a)) - Number(followsUndo(b)));
  if (items.length === 0) return undefined;
  // The table has no room to say why a key can't be rotated.
  return items.every(({ kind, obstacle }) => kind === 'overdue' && obstacle === undefined)
    ? overdueTableCard(items, now)
    : { ...workCard(items, now), details: ['This list is posted once a week.'] };
}

/** Lists the values that have reached one of the `warningDays` since `lastDate`, so a day without the bot loses none. */
export function expiryWarningCard(all: readonly WorkItem[], now: number, lastDate: string): Card | undefined {
  const items = all
    .filter(({ kind }) => kind === 'expiring' || kind === 'expired')
    .filter(({ date = '' }) =>
      warningDays.some(
        (days) => daysUntil(date, now) <= days && daysUntil(date, Date.parse(lastDate)) > days,
      ),
    );
  const [first, second] = items;
  if (first === undefined) return undefined;
  const card = workCard(items, now);
  if (second !== undefined || first.isUncertain || first.isReplaced)
    return { ...card, title: `Check the expiry of ${count(items.length, 'value')}` };
  return {
    ...card,
    title: `${workSubject(first)} ${describeExpiryDate(first.date ?? '', now)}`,
    lines: [describeReplacement(first)],
  };
}

export function withGaps(card: Card, unreadable: number, unreachableClusters: readonly string[] = []): Card {
  const lines = [
    ...(card.lines ?? []),
    ...(unreadable > 0 ? [`This list may be incomplete. Couldn’t read ${count(unreadable, 'path')}.`] : []),
    ...unreachableClusters.map(
      (name) => `Cluster ${name} is unavailable, so its secrets may be missing from this list.`,
    ),
  ];
  return { ...card, lines };
}

const maxRows = 40;

function overdueTableCard(overdue: readonly WorkItem[], now: number): Card {
  const [worst] = overdue;
  const more = overdue.length - maxRows;
  const name = worst === undefined ? '' : worst.target;
  const key = worst?.key === undefined ? '' : `${worst.key} of `;
  return {
    state: 'warning',
    title:
      overdue.length === 1
        ? `${key}${name} is overdue for rotation`
        : `${overdue.length} secrets are overdue for rotation`,
    lines: [`${overdue.length === 1 ? 'Its value is' : 'Their values are'} older than the policy allows.`],
    table: {
      columns: ['Secret', 'Key', 'Overdue'],
      rows: overdue
        .slice(0, maxRows)
        .map(({ target, readers, key = 'all', date = '' }) => [
          readers.length > 1 ? `${target} (+${readers.length - 1})` : target,
          key,
          describeAge(now - Date.parse(date)),
        ]),
    },
    actions: [
      ...nextActions(overdue.slice(0, 1)),
      { label: 'Show all', command: botCommand('secret list', { overdue: true }) },
    ],
    details: [
      ...(more > 0 ? [['And ', `${more} more: `, botCommand('secret list', { overdue: true })]] : []),
      'This list is posted once a week.',
      [
        'To change a policy, run ',
        botCommand('secret policy', { target: 'NAME', every: '90d' }),
        '. To turn it off, use ',
        { code: '--every never' },
        '.',
      ],
    ],
  };
}
