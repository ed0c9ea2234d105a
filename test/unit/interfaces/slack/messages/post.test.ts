import { expect, test } from 'vitest';
import type { Card } from '../../../../../src/core/cards/card.ts';
import { systemClock } from '../../../../../src/core/clock.ts';
import { SlackError } from '../../../../../src/interfaces/slack/api/errors.ts';
import { createNotifyPerson } from '../../../../../src/interfaces/slack/messages/notify-person.ts';
import { createPoster } from '../../../../../src/interfaces/slack/messages/post.ts';
import { manualClock } from '../manual-clock.ts';
import { recordLog } from '../start-bot.ts';

const card: Card = { state: 'working', title: 'Rotating api-key in media/jellyfin' };

test('a post that is aborted before its turn is never sent', async () => {
  const sent: unknown[] = [];
  const first = Promise.withResolvers<unknown>();
  const poster = createPoster((_method, { channel, text }) => {
    sent.push(text);
    return sent.length === 1 ? first.promise : Promise.resolve({ channel, ts: String(sent.length) });
  }, systemClock);
  const forever = new AbortController().signal;
  const over = new AbortController();
  const before = poster.post('C1', card, forever);
  const late = poster.post('C1', { ...card, title: 'too late' }, over.signal);
  const after = poster.post('C1', { ...card, title: 'after it' }, forever);
  over.abort(new Error('its time is up'));
  await expect(late).rejects.toMatchObject({ kind: 'unsent', code: 'no_turn' });
  // The post in flight keeps its turn: those of one channel are sent one at a time.
  expect(sent).toHaveLength(1);
  first.resolve({ channel: 'C1', ts: '1' });
  expect(await before).toMatchObject({ channel: 'C1', ts: '1' });
  await after;
  expect(sent).toHaveLength(2);
  expect(JSON.stringify(sent)).not.toContain('too late');
});

test('a private reply waits until Slack is back', async () => {
  const clock = manualClock();
  const shown: unknown[] = [];
  let isAway = true;
  const call = (method: string, { text }: Record<string, unknown>): Promise<unknown> => {
    if (isAway) return Promise.reject(new SlackError('unanswered', 'http_503'));
    shown.push(`${method} ${String(text)}`);
    return Promise.resolve({ channel: 'C1', ts: '1' });
  };
  const fetch = () => Promise.reject(new TypeError('fetch failed'));
  const poster = createPoster(call, clock);
  const notify = createNotifyPerson({ call, poster, clock, fetch, log: recordLog([]) });
  const told = notify({ user: 'U1', channel: 'C1' }, card, new AbortController().signal);
  await clock.advance(60_000);
  expect(shown).toEqual([]);
  isAway = false;
  await clock.advance(30_000);
  await told;
  expect(shown).toEqual(['chat.postEphemeral 🔄 Rotating api-key in media/jellyfin']);
});

test('a broadcast reply is also shown in the channel', async () => {
  const sent: Record<string, unknown>[] = [];
  const poster = createPoster((_method, args) => {
    sent.push(args);
    return Promise.resolve({ channel: 'C1', ts: '2' });
  }, systemClock);
  const { signal } = new AbortController();
  await poster.post('C1', { ...card, isLoud: true }, signal);
  await poster.post('C1', card, signal, { thread: '1' });
  await poster.post('C1', { ...card, isLoud: true }, signal, { thread: '1' });
  expect(sent.map((args) => args['reply_broadcast'])).toEqual([undefined, undefined, true]);
});
