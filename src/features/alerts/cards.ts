/** The cards that all kinds of incident share. */

import type { Action, Card, Text } from '../../core/cards/card.ts';
import { Entry, PublishableIncident } from '../../workflows/health/incident.ts';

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
