import { afterEach, describe, expect, test } from 'vitest';
import { homelab, people, type SlackSeed, team } from '../../../../playground/slack/seed.ts';
import { botCommand, commandFromLine } from '../../../../src/core/cards/bot-command.ts';
import type { Card } from '../../../../src/core/cards/card.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { createSlackCall } from '../../../../src/interfaces/slack/api/client.ts';
import { fieldPrefix } from '../../../../src/interfaces/slack/forms/build.ts';
import { createPoster } from '../../../../src/interfaces/slack/messages/post.ts';
import { createBoltLogger } from '../../../../src/interfaces/slack/receive/bolt-logger.ts';
import { ada, closeAll, prepareBot, robin, startBot } from './start-bot.ts';

afterEach(closeAll);

const timeoutMs = 15_000;

describe('a button inside a modal', () => {
  /** Opens a modal from the Home tab. Its buttons open a form, run a command and show details. */
  async function openModal() {
    const { slack, dispatcher } = await startBot();
    const actions = [
      { label: 'List', command: botCommand('secret list') },
      { label: 'Rotate', command: botCommand('secret rotate') },
    ];
    dispatcher.onHome = () => [{ state: 'info', title: 'Home', actions }];
    dispatcher.onRun = async () => ({
      card: {
        state: 'info',
        title: `Answer ${dispatcher.requests.length}`,
        actions,
        details: ['Fine print'],
      },
    });
    const visible = () => JSON.stringify(slack.modal(robin.user)?.definition ?? '');
    async function press(actionId: string, expected: string, viewId?: string) {
      await slack.press({ user: robin.user, viewId, actionId });
      await slack.until(() => visible().includes(expected), expected, timeoutMs);
    }
    slack.openHome(robin.user);
    const home = await slack.until(() => slack.home(robin.user), 'the Home tab', timeoutMs);
    await press('run:0', 'Answer 1', home.id);
    return { slack, press, visible };
  }

  test('replaces the modal with its answer or form, more often than Slack can stack views', async () => {
    const { slack, press } = await openModal();
    for (const count of [2, 3, 4]) await press('run:0', `Answer ${count}`);
    await press('run:1', '/secret rotate');
    slack.closeView(robin.user);
    expect(slack.modal(robin.user)).toBeUndefined();
  });

  test('shows details on top, so that closing them returns to the answer', async () => {
    const { slack, press, visible } = await openModal();
    await press('details', 'Fine print');
    slack.closeView(robin.user);
    expect(visible()).toContain('Answer 1');
  });
});

describe('a published message', () => {
  async function preparePoster() {
    const { slack } = await prepareBot({}, { rateLimits: false });
    const logger = createBoltLogger(silentLog);
    const call = createSlackCall({ token: slack.seed.app.botToken, apiUrl: slack.apiUrl, logger, timeoutMs });
    const poster = createPoster(call, systemClock);
    const post = (card: Card) =>
      poster.post(robin.channel, card, new AbortController().signal, { name: 'a' });
    return { slack, post };
  }

  test.each(['working', 'waiting', 'success', 'warning', 'failure'] as const)(
    'in the state %s is recognised although its emoji comes back as a code',
    async (state) => {
      const { post } = await preparePoster();
      expect((await post({ state, title: 'Rotation' })).isOutdated).toBe(false);
      expect((await post({ state: 'info', title: 'Rotation' })).isOutdated).toBe(true);
    },
  );

  const lines = Array.from({ length: 8 }, (_, index) => `Line ${index}`);
  test.each<[string, Partial<Card>]>([
    ['many plain lines', { lines }],
    ['many formatted lines', { lines: lines.map((code) => [{ code }]) }],
    ['one long line', { lines: ['word '.repeat(100)] }],
  ])('with %s is not folded', async (_what, content) => {
    const { slack, post } = await preparePoster();
    await post({ state: 'warning', title: 'Rotation', ...content });
    expect(slack.conversation(robin.user, robin.channel)).toMatchObject([{ folded: false }]);
  });
});

describe('a command in a message runs', () => {
  test.each([
    ['in a thread reply that is also sent to the channel', '@chatelaine list media', 'broadcast', 'media'],
    ['after a mention in a direct message', '@chatelaine list media', 'direct', 'media'],
    ['after a bold mention', '*@chatelaine*: list media', 'channel', 'media'],
    ['if it is all bold', '*@chatelaine list media*', 'channel', 'media'],
    ['with a bold argument', 'list *media*', 'direct', 'media'],
    ['with its wildcards intact', 'list */*', 'direct', '*/*'],
  ])('%s', async (_what, text, where, namespace) => {
    const { slack, dispatcher } = await startBot();
    const parent = await slack.say({ ...ada, text: 'Hello' });
    const direct = slack.channelsOf(robin.user).find((each) => each.direct)?.id ?? '';
    const reply = where === 'broadcast' ? { thread: parent.shown?.ts, alsoToChannel: true } : {};
    await slack.say({
      user: robin.user,
      channel: where === 'direct' ? direct : robin.channel,
      text,
      ...reply,
    });
    await expect
      .poll(() => dispatcher.requests, { timeout: timeoutMs })
      .toMatchObject([{ rawArgs: { namespace } }]);
  });
});

describe('on Enterprise Grid', () => {
  function gridSeed(teamId: string, gridTeams: readonly string[]): SlackSeed {
    const users = homelab.users.map((user) =>
      user.id === robin.user ? { ...user, teamId, gridTeams } : user,
    );
    return { ...homelab, enterpriseId: 'E0ACME001', users };
  }

  test.each(['T0SIBLING', 'E0ACME001'])(
    'a member whose payloads name %s can use shortcuts, menus, forms and buttons',
    async (teamId) => {
      const { slack, dispatcher } = await startBot({}, { seed: gridSeed(teamId, ['T0SIBLING', team.id]) });
      dispatcher.onChoices = async () => [{ value: 'media/jellyfin', label: 'media/jellyfin' }];
      dispatcher.onHome = () => [
        {
          state: 'info',
          title: 'Home',
          actions: [{ label: 'List', command: commandFromLine('secret list') }],
        },
      ];
      await slack.shortcut({ user: robin.user, callbackId: 'secret_rotate' });
      await slack.until(() => slack.modal(robin.user), 'the form', timeoutMs);
      await slack.submit({ user: robin.user, values: { [`${fieldPrefix}target`]: 'media/jellyfin' } });
      slack.openHome(robin.user);
      const home = await slack.until(() => slack.home(robin.user), 'the Home tab', timeoutMs);
      await slack.press({ user: robin.user, viewId: home.id, actionId: 'run:0' });
      await expect
        .poll(() => dispatcher.requests.map(({ command }) => command.name), { timeout: timeoutMs })
        .toEqual(['secret rotate', 'secret list']);
    },
  );

  test.each([robin.user, people.stranger])('%s, who is not in this workspace, is refused', async (user) => {
    const { slack, dispatcher } = await startBot({}, { seed: gridSeed('T0SIBLING', ['T0SIBLING']) });
    await slack.say({ user, channel: robin.channel, text: '/secret list' });
    const answer = await slack.settled({ user, channel: robin.channel }, timeoutMs);
    expect(answer.text).toContain('Only full members');
    expect(dispatcher.requests).toEqual([]);
  });
});
