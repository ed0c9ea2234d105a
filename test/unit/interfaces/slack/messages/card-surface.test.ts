import { afterEach, describe, expect, test } from 'vitest';
import { channels, people } from '../../../../../playground/slack/seed.ts';
import type { Call } from '../../../../../src/core/async/call.ts';
import type { Card } from '../../../../../src/core/cards/card.ts';
import { silentLog } from '../../../../../src/core/log.ts';
import { SlackError } from '../../../../../src/interfaces/slack/api/errors.ts';
import { createCardSurface } from '../../../../../src/interfaces/slack/messages/card-surface.ts';
import { sendCard } from '../../../../../src/interfaces/slack/messages/post.ts';
import type { SlackMessage } from '../../../../../src/interfaces/slack/render/render.ts';
import { fastClock, timeoutSignal } from '../../../../support/fast-clock.ts';
import { cards } from '../cards.ts';
import { ada, closeAll, prepareBot, robin, startBot, visibleMessages } from '../start-bot.ts';

afterEach(closeAll);

const place = { surface: 'slack', channel: channels.platform, user: people.requester };
const working: Card = { state: 'working', title: 'Rotating' };
const done: Card = { state: 'success', title: 'Live' };
const call: Call = { signal: new AbortController().signal, requestId: 'r' };

describe('the surface', () => {
  test('posts a public message, and edits it in place', async () => {
    const { slack, bot } = await startBot();
    const shown = await bot.surface.show(place, working, call);
    expect(Object.keys(shown).toSorted()).toEqual(['channel', 'ts']);
    await bot.surface.update(shown, done, { final: true }, call);
    expect(visibleMessages(slack, ada.user, ada.channel)).toEqual(['✅ Live']);
    expect(slack.history).toHaveLength(1);
  });

  test.each(['restricted_action', 'restricted_action_thread_locked'])(
    'sends a direct message after %s',
    async (code) => {
      const posted = { channel: 'D1', ts: '1' };
      const poster = {
        post: () => Promise.reject(new SlackError('refused', code)),
        postToPerson: async () => posted,
      };
      const surface = createCardSurface({ poster, clock: fastClock(1), log: silentLog, editsPerMinute: 40 });
      expect(await surface.show(place, working, call)).toEqual(posted);
    },
  );

  test.each(Object.keys(cards))('Slack accepts the card %s', async (name) => {
    const { slack, bot } = await prepareBot();
    const shown = await bot.surface.show(place, cards[name] as Card, call);
    await bot.surface.update(shown, cards[name] as Card, { final: true }, call);
    expect(slack.history).toHaveLength(1);
    expect(slack.history[0]?.versions).toHaveLength(2);
  });

  test('delivers the first and final states of 30 cards at once within Slack’s rate limits', async () => {
    const received: string[] = [];
    const { slack, bot } = await prepareBot(
      // A minute takes one second here, for Slack's rate limit and for ours.
      { clock: fastClock(60) },
      { timeScale: 1 / 60, record: ({ url }) => received.push(url) },
    );
    const places = Array.from({ length: 30 }, (_, index) => ({
      ...place,
      channel: index % 2 === 0 ? channels.platform : channels.media,
    }));
    await Promise.all(
      places.map(async (each, index) => {
        const shown = await bot.surface.show(each, { state: 'working', title: `card ${index}` }, call);
        for (let step = 0; step < 10; step += 1) {
          await bot.surface.update(
            shown,
            { state: 'working', title: `card ${index} step ${step}` },
            { final: false },
            call,
          );
        }
        await bot.surface.update(shown, { state: 'success', title: `card ${index}` }, { final: true }, call);
      }),
    );
    const all = slack.history;
    expect(all).toHaveLength(30);
    for (const message of all) {
      expect(message.versions[0]?.text).toMatch(/^🔄 card \d+$/);
      expect(message.versions.at(-1)?.text).toMatch(/^✅ card \d+$/);
    }
    expect(received.filter((url) => url.endsWith('chat.update')).length).toBeLessThan(80);
  });

  test('waits when a post is rate limited, and posts once', async () => {
    const { slack, bot } = await prepareBot({ clock: fastClock(20) });
    slack.faults.rateLimited = 1;
    await bot.surface.show(place, working, call);
    expect(visibleMessages(slack, robin.user, robin.channel)).toEqual(['🔄 Rotating']);
  });

  test('finds a post whose response was lost, and posts no duplicate', async () => {
    const { slack, bot } = await prepareBot({ clock: fastClock(20) });
    slack.faults.loseAnswer = 1;
    const shown = await bot.surface.show(place, working, call);
    await bot.surface.update(shown, done, { final: true }, call);
    expect(visibleMessages(slack, ada.user, ada.channel)).toEqual(['✅ Live']);
  });

  test('edits a message of the same name left by a dead pod or a lost response', async () => {
    const { slack, bot } = await prepareBot({ clock: fastClock(20) });
    slack.faults.loseAnswer = 2;
    await expect(bot.surface.show(place, working, call, 'op-1')).rejects.toMatchObject({
      code: 'slack-unreachable',
      state: 'The operation continues without progress updates.',
    });
    await bot.surface.show(place, done, call, 'op-1');
    const isEdited = (): boolean => visibleMessages(slack, ada.user, ada.channel).includes('✅ Live');
    await slack.until(isEdited, 'the edit');
    await bot.surface.show(place, working, call, 'op-2');
    expect(visibleMessages(slack, ada.user, ada.channel)).toEqual(['✅ Live', '🔄 Rotating']);
  });

  test('posts a new message if the one with the same name was deleted', async () => {
    const { slack, bot } = await prepareBot();
    await bot.surface.remove(await bot.surface.show(place, working, call, 'op-1'), call);
    await bot.surface.show(place, done, call, 'op-1');
    expect(visibleMessages(slack, ada.user, ada.channel)).toEqual(['✅ Live']);
  });

  test('shows the final state before resolving, even if another pod posted the message', async () => {
    const { slack, bot } = await prepareBot();
    await bot.surface.show(place, working, call, 'op-1');
    await bot.surface.show(place, done, call, 'op-1');
    expect(visibleMessages(slack, ada.user, ada.channel)).toEqual(['✅ Live']);
  });

  test('goes on editing a message that it found with an earlier card', async () => {
    const { slack, bot } = await prepareBot();
    await bot.surface.show(place, { state: 'warning', title: 'One node is sealed' }, call, 'alert');
    const shown = await bot.surface.show(place, { state: 'failure', title: 'Sealed' }, call, 'alert');
    await bot.surface.update(shown, done, { final: false }, call);
    await expect.poll(() => visibleMessages(slack, ada.user, ada.channel)).toEqual(['✅ Live']);
  });

  test('repeats an edit whose response was lost', async () => {
    const { slack, bot } = await prepareBot({ clock: fastClock(20) });
    const shown = await bot.surface.show(place, working, call);
    slack.faults.loseAnswer = 1;
    await bot.surface.update(shown, done, { final: true }, call);
    expect(visibleMessages(slack, robin.user, robin.channel)).toEqual(['✅ Live']);
  });

  test('keeps a final state while Slack is down, even if the caller has given up', async () => {
    const { slack, bot } = await prepareBot();
    const shown = await bot.surface.show(place, working, call);
    slack.faults.down = true;
    const controller = new AbortController();
    const waiting = bot.surface.update(shown, done, { final: true }, { ...call, signal: controller.signal });
    controller.abort(new Error('enough'));
    await expect(waiting).rejects.toMatchObject({ code: 'slack-unreachable' });
    slack.faults.down = false;
    await slack.until(
      () => visibleMessages(slack, robin.user, robin.channel).includes('✅ Live'),
      'the last state',
    );
  });

  test('sends the fallback when Slack refuses the blocks', async () => {
    const sent: SlackMessage[] = [];
    const posted = await sendCard(cards['failure'] as Card, async (message) => {
      sent.push(message);
      if (sent.length === 1) throw new SlackError('refused', 'msg_blocks_too_long');
      return { ok: true, channel: 'C1', ts: '1.2' };
    });
    expect(posted).toEqual({ channel: 'C1', ts: '1.2' });
    expect(sent[1]?.text).toBe(sent[0]?.text);
    expect(sent[1]?.blocks).toHaveLength(1);
    expect(JSON.stringify(sent[1]?.blocks)).toContain('/secret history media/jellyfin');
  });

  test('throws when Slack refuses a final state', async () => {
    const { slack, bot } = await prepareBot();
    const shown = await bot.surface.show(place, working, call);
    slack.faults.failing['chat.update'] = 'message_not_found';
    const refused = bot.surface.update(shown, done, { final: true }, call);
    await expect(refused).rejects.toMatchObject({ code: 'slack-refused' });
  });

  test('removes a card, and accepts that it is already gone', async () => {
    const { slack, bot } = await prepareBot();
    const shown = await bot.surface.show(place, working, call);
    const other = await bot.surface.show(place, done, call);
    await bot.surface.remove(shown, call);
    await bot.surface.remove(shown, call);
    expect(visibleMessages(slack, ada.user, ada.channel)).toEqual(['✅ Live']);
    slack.faults.failing['chat.delete'] = 'cant_delete_message';
    await expect(bot.surface.remove(other, call)).rejects.toMatchObject({ code: 'slack-refused' });
  });

  test('refuses a target that isn’t Slack’s', async () => {
    const { bot } = await prepareBot();
    await expect(bot.surface.show({ surface: 'terminal' }, working, call)).rejects.toMatchObject({
      code: 'slack-refused',
    });
    await expect(bot.surface.update({}, done, { final: true }, call)).rejects.toMatchObject({
      code: 'slack-refused',
    });
  });

  test('throws slack-unreachable if Slack can’t be reached', async () => {
    const { slack, bot } = await prepareBot();
    await slack.close();
    const ended = timeoutSignal(50);
    await expect(bot.surface.show(place, working, { ...call, signal: ended })).rejects.toMatchObject({
      code: 'slack-unreachable',
    });
  });
});
