/** The cards that all kinds of incident share. */

import type { Action, Card, Text } from '../core/card.ts';
import { Entry, PublishableIncident } from './incident.ts';

/** A message that is delayed by more than this mentions the delay. */
const lateAfterMs = 30_000;

/** Returns a line for a message that was posted late. `graceMs` is the intended delay. */
export function lateLine(
  { since, publishedAt }: Pick<PublishableIncident, 'since' | 'publishedAt'>,
  graceMs = 0,
): readonly Text[] {
  if (publishedAt === undefined || Date.parse(publishedAt) - Date.parse(since) < graceMs + lateAfterMs)
    return [];
  return [['Posted late, ', { time: publishedAt }, ', because Slack was unreachable.']];
}

/** Builds a reply for the Slack thread under an incident's alert. `now` is when the reply is posted. */
export function timelineCard(entry: Entry, now: number, lines: readonly Text[] = []): Card {
  const { at, words, line, state, mention } = entry;
  return {
    state,
    title: words,
    ...(mention ? { isLoud: true } : {}),
    lines: [
      ...lines,
      ...(line === undefined ? [] : [line]),
      ...(now - Date.parse(at) < lateAfterMs ? [] : [['Event time: ', { time: at }, '.']]),
    ],
  };
}

/** Replaces a duplicate message that a second pod posted while the API server was unreachable. */
export function duplicateCard({ number, since }: PublishableIncident, action: Action): Card {
  return {
    state: 'info',
    title: 'Duplicate alert: you can ignore this message',
    lines: ['Another message in this channel tracks the same incident and is kept up to date.'],
    actions: [action],
    details: [[`This duplicate was incident ${number}, open since `, { time: since }, '.']],
  };
}
