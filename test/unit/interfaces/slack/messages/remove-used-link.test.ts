import { afterEach, expect, test, vi } from 'vitest';
import { ChatelaineError } from '../../../../../src/core/errors.ts';
import { valueLinkCard } from '../../../../../src/keys/values/request-cards.ts';
import { fastClock } from '../../../../support/fast-clock.ts';
import { closeAll, robin, startBot } from '../start-bot.ts';

afterEach(closeAll);

const subject = { what: 'api-key', where: 'kv/media/plex', fields: [], warnings: [] };

const link = { id: 'abc', url: 'http://127.0.0.1/value/token', expires: '2026-01-01T00:00:00Z', check: 'A' };

const outage = new ChatelaineError({
  code: 'kubernetes-unreachable',
  activity: '',
  problem: '',
  state: '',
  next: '',
});

test.each([
  ['used', 'has been used'],
  ['expired', 'has expired'],
])('the message loses its link once the link is %s', async (state, title) => {
  const { slack, dispatcher } = await startBot({ clock: fastClock(10) });
  dispatcher.run = async () => ({ card: valueLinkCard(subject, link) });
  const linkState = vi
    .fn()
    .mockResolvedValueOnce('open')
    .mockRejectedValueOnce(outage)
    .mockResolvedValue(state);
  dispatcher.linkState = linkState;
  const visible = () => slack.conversation(robin.user, robin.channel);

  await slack.say({ ...robin, text: '/secret list' });
  const message = await slack.until(
    () => visible().find((each) => JSON.stringify(each.blocks).includes(link.url)),
    'the link',
  );
  await slack.press({ user: robin.user, message, actionId: 'link:0' });

  await slack.until(() => JSON.stringify(visible()).includes(title), 'the replacement');
  expect(JSON.stringify(visible())).not.toContain(link.url);
  expect(linkState.mock.calls.map(([id]) => id)).toEqual([link.id, link.id, link.id]);
});
