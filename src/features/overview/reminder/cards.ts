/** The cards that remind a channel of open work. They name no people. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import { type Card, sentence, type Text } from '../../../core/cards/card.ts';
import { quoted } from '../../../core/cards/message.ts';
import { daysUntil, describeExpiryDate } from '../../../core/expiry-date.ts';
import { count } from '../../../core/text.ts';
import { dayMs, describeAge } from '../../../core/time.ts';
import { uniqueBy } from '../../../core/unique-by.ts';
import { describeWritesFirst } from '../../../engine/permissions/freeze-scope.ts';
import { warningDays } from '../../../keys/state/open-work.ts';
import { describeUnreadable, thawCommand } from '../../../workflows/freeze/frozen-error.ts';
import type { BlockingFreeze } from '../../../workflows/freeze/state.ts';
import { nextActions } from '../../../workflows/todo/actions.ts';
import { noWorkCard, showAllWork, workCard } from '../../../workflows/todo/cards.ts';
import type { WorkItem } from '../../../workflows/todo/items.ts';
import { distinctProblems } from '../../../workflows/todo/problems.ts';
import { describeReplacement, workSubject } from '../../../workflows/todo/wording.ts';

/** The schedule runs once a day, so it may not have had its turn yet. */
function isLeftToSchedule({ kind, policy, obstacle }: WorkItem, now: number): boolean {
  return (
    kind === 'overdue' && !obstacle && policy?.autoBy !== undefined && now - Date.parse(policy.due) < dayMs
  );
}

function followsUndo({ kind, policy }: WorkItem): boolean {
  return kind === 'rotation-undone' || policy?.isPaused === true;
}

export interface ReminderFacts {
  readonly now: number;
  /** The dates of this reminder and of the one before it. */
  readonly slot: string;
  readonly lastSlot: string;
  /** Set if part of the list couldn't be read. Silence would then pass for an all-clear. */
  readonly hasGaps: boolean;
  readonly freezeOf: (item: WorkItem) => BlockingFreeze | undefined;
}

/**
 * Work after an undo comes last, because its button only helps once someone has repaired the app. If routine work that
 * waits for such a repair, or for a thaw, is all that is left, only the month's first reminder is posted.
 */
export function reminderCard(all: readonly WorkItem[], facts: ReminderFacts): Card | undefined {
  const { now, slot, lastSlot, hasGaps, freezeOf } = facts;
  const items = distinctProblems(all)
    .filter((each) => !isLeftToSchedule(each, now))
    // As in the alert, the channel doesn't learn the name of a missing store.
    .map((each) => ({ ...each, missingStore: each.missingStore && { kind: each.missingStore.kind } }))
    .toSorted((a, b) => Number(followsUndo(a)) - Number(followsUndo(b)));
  const isWaiting = items.every(
    (each) => followsUndo(each) || (each.kind === 'overdue' && freezeOf(each) !== undefined),
  );
  if (items.length === 0) return hasGaps ? { ...noWorkCard(undefined), actions: [showAllWork] } : undefined;
  if (isWaiting && !hasGaps && slot.slice(0, 7) === lastSlot.slice(0, 7)) return undefined;
  const rhythm =
    'This list is posted once a week, or once a month while all of it waits for a thaw or a repair.';
  // The table has no room to say why a key can't be rotated.
  const card = items.every((each) => each.kind === 'overdue' && !each.obstacle && !followsUndo(each))
    ? overdueTableCard(items, now)
    : workCard(items, now);
  return withFreezes({ ...card, details: [rhythm, ...(card.details ?? [])] }, items, freezeOf);
}

/** Names the freezes that hold up these items, and leaves out the buttons that they would refuse. */
function withFreezes(card: Card, items: readonly WorkItem[], freezeOf: ReminderFacts['freezeOf']): Card {
  const freezes = items.flatMap((each) => freezeOf(each) ?? []);
  if (freezes.length === 0) return card;
  const possible = items.filter((each) => freezeOf(each) === undefined);
  const lines = uniqueBy(freezes, (each) => ('scope' in each ? each.scope : '')).map(freezeLine);
  return {
    ...card,
    lines: [...lines, ...(card.lines ?? [])],
    actions: possible.length === 0 ? [] : [...nextActions(possible), showAllWork],
  };
}

function freezeLine(freeze: BlockingFreeze): Text {
  if ('rejected' in freeze) return sentence(describeUnreadable(freeze.rejected));
  return [
    `${describeWritesFirst(freeze.scope)} are frozen (reason: ${quoted(freeze.reason)}), so work on them has to wait. To lift the freeze, run `,
    thawCommand(freeze.scope),
  ];
}

/** Lists the values that have reached one of the `warningDays` since the last slot, so a day without the bot loses none. */
export function expiryWarningCard(
  all: readonly WorkItem[],
  { now, lastSlot, freezeOf }: ReminderFacts,
): Card | undefined {
  const items = all
    .filter(({ kind }) => kind === 'expiring' || kind === 'expired')
    .filter(({ date = '' }) =>
      warningDays.some(
        (days) => daysUntil(date, now) <= days && daysUntil(date, Date.parse(lastSlot)) > days,
      ),
    );
  const [first, second] = items;
  if (first === undefined) return undefined;
  const heading =
    second !== undefined || first.isUncertain || first.isReplaced
      ? { title: `Check the expiry of ${count(items.length, 'value')}` }
      : {
          title: `${workSubject(first)} ${describeExpiryDate(first.date ?? '', now)}`,
          lines: [describeReplacement(first)],
        };
  return withFreezes({ ...workCard(items, now), ...heading }, items, freezeOf);
}

export function withGaps(
  card: Card,
  gaps: readonly string[],
  unreachableClusters: readonly string[] = [],
): Card {
  const lines = [
    ...(card.lines ?? []),
    ...(gaps.length > 0 ? [`The to-do list may be incomplete. ${gaps.join(' ')}`] : []),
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
  const secrets = new Set(overdue.map(({ target }) => target)).size;
  const one = overdue.length === 1 ? `${key}${name}` : name;
  return {
    state: 'warning',
    title: `${secrets === 1 ? `${one} is` : `${secrets} secrets are`} overdue for rotation`,
    lines: [`${overdue.length === 1 ? 'Its value is' : 'These values are'} older than the policy allows.`],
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
