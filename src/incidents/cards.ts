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
  return [['Reported late, ', { time: publishedAt }, ': Slack could not be reached before.']];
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
      ...(now - Date.parse(at) < lateAfterMs ? [] : [['That was ', { time: at }, '.']]),
    ],
  };
}

/** Replaces a duplicate message that a second pod posted while the API server was unreachable. */
export function duplicateCard({ number, since }: PublishableIncident, action: Action): Card {
  return {
    state: 'info',
    title: 'Ignore this one: it was posted twice',
    lines: ['The same incident goes on in another message of this channel, which is kept up to date.'],
    actions: [action],
    details: [[`Here it was incident ${number}, since `, { time: since }, '.']],
  };
}
