/** The cards that all kinds of incident share. */

import { botCommand } from '../../core/cards/bot-command.ts';
import type { Action, Card, Text } from '../../core/cards/card.ts';
import { count } from '../../core/text.ts';
import { Entry, isoTime, PublishableIncident } from '../../workflows/health/incident.ts';

export const vaultStatusAction: Action = { label: 'Vault status', command: botCommand('vault status') };

export const listFailingAction: Action = {
  label: 'List failing secrets',
  command: botCommand('secret list', { failing: true }),
};

export const showTodoAction: Action = { label: 'Show to-do list', command: botCommand('secret todo') };

/** If an alert or a thread reply is posted more than this long after it was due, its text points out the delay. */
const lateAfterMs = 30_000;

/**
 * Returns a line that says that the alert was posted late, or no line if it was on time. `graceMs` is how long the
 * bot waits on purpose before it alerts, which isn't counted as lateness.
 */
export function lateLine(
  { since, publishedAt }: Pick<PublishableIncident, 'since' | 'publishedAt'>,
  graceMs = 0,
): readonly Text[] {
  if (publishedAt === undefined || Date.parse(publishedAt) - Date.parse(since) < graceMs + lateAfterMs)
    return [];
  return [['This alert wasn’t posted until ', { time: publishedAt }, '.']];
}

/** Says when an incident that has recovered will end, unless it has. */
export function closingLine(
  calmSince: string,
  endedAt: string | undefined,
  stableMs: number,
): readonly Text[] {
  const time = isoTime(Date.parse(calmSince) + stableMs);
  return endedAt === undefined ? [['This incident will close ', { time }, ' if nothing else fails.']] : [];
}

export function suppressedLine(changes: number, suppressed: number): readonly Text[] {
  const line = `The status changed ${count(changes, 'time')}; ${suppressed} of those changes were not posted individually.`;
  return suppressed === 0 ? [] : [line];
}

/** Builds a reply for the Slack thread under an incident's alert. `now` is when the reply is posted. */
export function timelineCard(entry: Entry, now: number, lines: readonly Text[] = []): Card {
  const { at, title, line, state, mention } = entry;
  return {
    state,
    title,
    ...(mention ? { isLoud: true } : {}),
    lines: [
      ...lines,
      ...(line === undefined ? [] : [line]),
      ...(now - Date.parse(at) < lateAfterMs ? [] : [['Detected ', { time: at }, '.']]),
    ],
  };
}

/**
 * Builds the card that replaces a duplicate alert. Two bot pods can each post an alert for the same incident while
 * the API server is unreachable, because they can't elect a leader then.
 */
export function duplicateCard({ number, since }: PublishableIncident, action: Action): Card {
  return {
    state: 'info',
    title: 'Duplicate alert: you can ignore this message',
    lines: ['Another message in this channel tracks the same incident and is kept up to date.'],
    actions: [action],
    details: [[`This duplicate was incident ${number}, open since `, { time: since }, '.']],
  };
}
