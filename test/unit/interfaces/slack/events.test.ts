import { afterEach, describe, expect, test } from 'vitest';
import { app, channels, people } from '../../../../playground/slack/seed.ts';
import type { SlackStandIn } from '../../../../playground/slack/stand-in.ts';
import { commandFromLine } from '../../../../src/core/cards/bot-command.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { connectSlack } from '../../../../src/interfaces/slack/connect.ts';
import { ada, closeAll, dropSocketsOnceKept, robin, startBot, visibleMessages } from './start-bot.ts';

afterEach(closeAll);

/** The first events are slow on a busy machine. */
const patience = 15_000;

const call = { signal: new AbortController().signal, requestId: 'test' };

function directOf(slack: SlackStandIn, user: string): string {
  return slack.channelsOf(user).find(({ direct }) => direct)?.id ?? '';
}

function secondsAgo(seconds: number): string {
  return (Date.now() / 1_000 - seconds).toFixed(6);
}

describe('a mention', () => {
  test('runs a command, and replies in the requester’s thread', async () => {
    const { slack, bot, dispatcher } = await startBot();
    dispatcher.onRun = async ({ replyTo, signal }) => {
      const shown = await bot.surface.show(
        replyTo,
        { state: 'success', title: 'Rotated' },
        { ...call, signal },
      );
      await bot.surface.reply(shown, { state: 'info', title: 'Merged' }, { ...call, signal }, 'merged');
      return {};
    };
    const said = await slack.say({ ...robin, text: '@chatelaine `secret rotate media/jellyfin api-key`' });
    await slack.until(() => slack.conversation(ada.user, ada.channel).length === 3, 'both replies', patience);
    expect(dispatcher.requests).toMatchObject([
      { rawArgs: { target: 'media/jellyfin', properties: ['api-key'] } },
    ]);
    const replies = slack.conversation(ada.user, ada.channel).filter(({ fromApp }) => fromApp);
    expect(replies.map(({ text, threadTs }) => [text, threadTs])).toEqual([
      ['✅ Rotated', said.shown?.ts],
      ['Merged', said.shown?.ts],
    ]);
  });

  test('gets a private reply, which is threaded only if the mention was', async () => {
    const { slack } = await startBot();
    const first = await slack.say({ ...robin, text: '@Chatelaine Secret list' });
    await slack.until(
      () => slack.conversation(robin.user, robin.channel).length === 2,
      'the answer',
      patience,
    );
    await slack.say({ ...ada, text: 'Thanks', thread: first.shown?.ts ?? '' });
    await slack.say({ ...robin, text: '@chatelaine list media', thread: first.shown?.ts ?? '' });
    await slack.until(
      () => slack.conversation(robin.user, robin.channel).length === 5,
      'the answer in the thread',
    );
    const answers = slack.conversation(robin.user, robin.channel).filter(({ ephemeral }) => ephemeral);
    expect(answers.map(({ text, threadTs }) => [text, threadTs])).toEqual([
      ['✅ ran {}', undefined],
      ['✅ ran {"namespace":"media"}', first.shown?.ts],
    ]);
    expect(slack.conversation(ada.user, ada.channel).filter(({ fromApp }) => fromApp)).toEqual([]);
  });

  test('runs nothing if it only talks about a command', async () => {
    const { slack, dispatcher } = await startBot();
    await slack.say({ ...robin, text: 'Never say @chatelaine secret rotate media/jellyfin' });
    await slack.until(
      () => slack.conversation(robin.user, robin.channel).length === 2,
      'an answer',
      patience,
    );
    expect(dispatcher.readings.map(({ words }) => words)).toEqual([['help']]);
    expect(dispatcher.requests).toEqual([]);
  });

  test('runs nothing if it is edited or comes from a bot', async () => {
    const { slack, dispatcher } = await startBot();
    const event = {
      type: 'app_mention',
      user: robin.user,
      channel: robin.channel,
      text: `<@${app.botUser}> secret list`,
      ts: secondsAgo(0),
    };
    expect((await slack.event({ ...event, edited: { user: robin.user, ts: '1' } }))?.kind).toBe(
      'acknowledged',
    );
    expect((await slack.event({ ...event, bot_id: 'B1' }))?.kind).toBe('acknowledged');
    expect((await slack.event(event))?.kind).toBe('acknowledged');
    await expect.poll(() => dispatcher.requests.length).toBe(1);
  });
});

describe('a direct message', () => {
  test('runs a command without its slash, and gets the reply there', async () => {
    const { slack, dispatcher } = await startBot();
    const channel = directOf(slack, robin.user);
    await slack.say({ user: robin.user, channel, text: 'list media' });
    await slack.until(() => visibleMessages(slack, robin.user, channel).length === 2, 'the answer', patience);
    expect(visibleMessages(slack, robin.user, channel)[1]).toBe('✅ ran {"namespace":"media"}');
    expect(dispatcher.requests[0]?.replyTo).toEqual({ surface: 'slack', user: robin.user });
  });

  test('gets a button that opens the form if an argument is missing', async () => {
    const { slack } = await startBot();
    const channel = directOf(slack, robin.user);
    await slack.say({ user: robin.user, channel, text: 'secret rotate' });
    const answer = await slack.until(
      () => slack.conversation(robin.user, channel).find(({ fromApp }) => fromApp),
      'the answer',
      patience,
    );
    await slack.press({ user: robin.user, message: { channel, ts: answer.ts }, actionId: 'form:0' });
    const form = await slack.until(() => slack.modal(robin.user), 'the form', patience);
    expect(form.definition.title?.text).toBe('/secret rotate');
  });

  test('is refused if it contains an unseal key anywhere', async () => {
    const { slack, dispatcher } = await startBot();
    const channel = directOf(slack, robin.user);
    const share = 'k3J9vQ2mZx8RtY1pLw7NcB4sHd6FgA0uEi5OoTqXyKzM';
    await slack.say({ user: robin.user, channel, text: `here is my share ${share}` });
    await slack.until(
      () => visibleMessages(slack, robin.user, channel).length === 2,
      'the refusal',
      patience,
    );
    expect(visibleMessages(slack, robin.user, channel)[1]).toContain('looks like an unseal key');
    expect(dispatcher.readings).toEqual([]);
  });

  test('runs even if it can’t be acknowledged', async () => {
    const { slack, bot, dispatcher } = await startBot();
    dropSocketsOnceKept({ slack, bot, dispatcher });
    void slack.say({ user: robin.user, channel: directOf(slack, robin.user), text: 'secret list' });
    await expect.poll(() => dispatcher.requests.length).toBe(1);
  });

  test('is acknowledged only after it is saved, and runs once across two pods', async () => {
    const { slack, bot, dispatcher } = await startBot();
    const kept = Promise.withResolvers<void>();
    const { receive } = dispatcher;
    dispatcher.receive = async (request) => {
      await kept.promise;
      return receive(request);
    };
    const event = slack.event({
      type: 'message',
      channel_type: 'im',
      user: robin.user,
      channel: directOf(slack, robin.user),
      text: 'secret list',
      ts: secondsAgo(0),
    });
    await expect.poll(() => dispatcher.readings.length).toBe(1);
    expect(await Promise.race([event, Promise.resolve('open')])).toBe('open');
    kept.resolve();
    expect((await event)?.kind).toBe('acknowledged');
    expect(bot.health().problems).toEqual([]);
    // Waits for all work, so that a second run would be seen.
    await bot.close();
    expect(dispatcher.requests).toHaveLength(1);
  });
});

describe('a late message', () => {
  function send(slack: SlackStandIn, text: string, age: number) {
    const channel = directOf(slack, robin.user);
    const event = { type: 'message', channel_type: 'im', user: robin.user, channel };
    return slack.event({ ...event, text, ts: secondsAgo(age) });
  }

  function answerOf(slack: SlackStandIn) {
    const find = () =>
      slack.conversation(robin.user, directOf(slack, robin.user)).find(({ fromApp }) => fromApp);
    return slack.until(find, 'the answer', patience);
  }

  test.each([61, 7_200, -600])('of age %i s runs only when its button is pressed', async (age) => {
    const { slack, dispatcher } = await startBot();
    await send(slack, 'rotate media/jellyfin api-key', age);
    const { text, ts } = await answerOf(slack);
    expect(text).toContain('arrived too late');
    expect(dispatcher.requests).toEqual([]);
    const message = { channel: directOf(slack, robin.user), ts };
    await slack.press({ user: robin.user, message, actionId: 'run:0' });
    await expect
      .poll(() => dispatcher.requests, { timeout: patience })
      .toMatchObject([{ rawArgs: { target: 'media/jellyfin', properties: ['api-key'] } }]);
  });

  test('runs if the delay is under a minute', async () => {
    const { slack } = await startBot();
    await send(slack, 'list', 30);
    expect((await answerOf(slack)).text).toBe('✅ ran {}');
  });

  test('gets no button if another bot pod has already received it', async () => {
    const { slack, bot, dispatcher } = await startBot();
    dispatcher.refuse = async () => false;
    expect((await send(slack, 'rotate media/jellyfin', 300))?.kind).toBe('acknowledged');
    await bot.close();
    expect(visibleMessages(slack, robin.user, directOf(slack, robin.user))).toEqual([]);
    expect(dispatcher.requests).toEqual([]);
  });

  test.each([
    ['rotate media/jellyfin', 'k3J9vQ2mZx8RtY1pLw7NcB4sHd6FgA0uEi5OoTqXyKzM', 'unseal'],
    ['secret set media/jellyfin api-key', 'hunter2', '"value":"secret set media/jellyfin"'],
  ])('does not repeat what was pasted after “%s”', async (line, pasted, expected) => {
    const { slack, dispatcher } = await startBot();
    const { parse } = dispatcher;
    // The fake dispatcher has no `secret set`, so `secret rotate` takes its name.
    dispatcher.parse = (words, ...more) => {
      const parsed = parse(words.with(1, 'rotate'), ...more);
      if (parsed.kind !== 'ready') return parsed;
      return { ...parsed, command: { ...parsed.command, name: 'secret set' } };
    };
    await send(slack, `${line} ${pasted}`, 300);
    const answer = JSON.stringify(await answerOf(slack));
    expect(answer).not.toContain(pasted);
    expect(answer).toMatch(expected);
  });
});

describe('a shortcut', () => {
  test('opens the form of its command, with the secret that the message names', async () => {
    const { slack } = await startBot();
    const said = await slack.say({ ...ada, text: 'The key of media/jellyfin leaked' });
    const message = { channel: ada.channel, ts: said.shown?.ts ?? '' };
    await slack.shortcut({ user: robin.user, callbackId: 'message_secret_rotate', message });
    const form = await slack.until(() => slack.modal(robin.user), 'the form', patience);
    expect(JSON.stringify(form.values)).toContain('"value":"media/jellyfin"');
    slack.closeView(robin.user);
    await slack.shortcut({ user: robin.user, callbackId: 'secret_rotate' });
    const empty = await slack.until(() => slack.modal(robin.user), 'the empty form', patience);
    expect(empty.definition.title?.text).toBe('/secret rotate');
    expect(JSON.stringify(empty.values)).not.toContain('media/jellyfin');
  });
});

describe('the Home tab', () => {
  test('shows users their own page, with buttons that open forms', async () => {
    const { slack, dispatcher } = await startBot();
    dispatcher.onHome = ({ name }) => [
      {
        state: 'success',
        title: `Hello ${name}`,
        actions: [
          { label: 'Rotate…', command: commandFromLine('secret rotate') },
          { label: 'List', command: commandFromLine('secret list') },
        ],
      },
    ];
    slack.openHome(robin.user);
    const page = await slack.until(() => slack.home(robin.user), 'the page', patience);
    expect(JSON.stringify(page.definition.blocks)).toContain('Hello robin');
    expect(slack.home(ada.user)).toBeUndefined();
    await slack.press({ user: robin.user, viewId: page.id, actionId: 'run:0' });
    const form = await slack.until(() => slack.modal(robin.user), 'the form', patience);
    expect(form.definition.title?.text).toBe('/secret rotate');
    slack.closeView(robin.user);
    await slack.press({ user: robin.user, viewId: page.id, actionId: 'run:1' });
    const answer = await slack.until(() => slack.modal(robin.user), 'the answer', patience);
    expect(JSON.stringify(answer.definition.blocks)).toContain('ran {}');
  });

  test('tells guests that they don’t have access', async () => {
    const { slack } = await startBot();
    slack.openHome(people.guest);
    const page = await slack.until(() => slack.home(people.guest), 'the page', patience);
    expect(JSON.stringify(page.definition.blocks)).toContain(
      'Only full members of this workspace can use Chatelaine',
    );
  });

  test('is updated by any pod, and published only if it has changed', async () => {
    const { slack, dispatcher } = await startBot();
    slack.openHome(robin.user);
    await slack.until(() => slack.home(robin.user), 'the page', patience);
    const leader = connectSlack({
      mode: { mode: 'socket', appToken: app.appToken },
      botToken: app.botToken,
      slackApiUrl: slack.apiUrl,
      commands: {},
      clock: systemClock,
      log: silentLog,
    });
    await leader.start(dispatcher);
    try {
      await leader.refreshHomes(call);
      const before = slack.home(robin.user)?.hash;
      await leader.refreshHomes(call);
      expect(slack.home(robin.user)?.hash).toBe(before);
      dispatcher.onHome = () => [{ state: 'waiting', title: '1 task needs your attention' }];
      await leader.refreshHomes(call);
      expect(JSON.stringify(slack.home(robin.user)?.definition.blocks)).toContain(
        '1 task needs your attention',
      );
    } finally {
      await leader.close();
    }
  });
});

test('ignores other messages in a channel', async () => {
  const { slack, dispatcher } = await startBot();
  await slack.say({ user: robin.user, channel: channels.platform, text: 'secret list' });
  const delivered = await slack.event({ type: 'message', channel_type: 'channel', text: 'secret list' });
  expect(delivered).toBeUndefined();
  expect(dispatcher.readings).toEqual([]);
});
