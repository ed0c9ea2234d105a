import { createHmac } from 'node:crypto';
import { afterEach, describe, expect, onTestFinished, test } from 'vitest';
import { app, channels, people } from '../../../../playground/slack/seed.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { connectSlack } from '../../../../src/interfaces/slack/connect.ts';
import { createBoltLogger } from '../../../../src/interfaces/slack/receive/bolt-logger.ts';
import { createSlackReceiver } from '../../../../src/interfaces/slack/receive/receive.ts';
import { fastClock } from '../../../support/fast-clock.ts';
import { untilPasses, waitFor } from '../../../support/until.ts';
import {
  closeAll,
  everything,
  prepareBot,
  robin,
  startBot,
  startHttpBot,
  visibleMessages,
} from './start-bot.ts';

afterEach(closeAll);

describe('connections', () => {
  test('are opened as a pair, so that refreshing one leaves no gap', async () => {
    const { slack, bot, dispatcher } = await startBot();
    await expect.poll(() => bot.health()).toEqual({ connections: 2, problems: [] });
    slack.disconnect('refresh_requested', 'one');
    const said = await slack.say({ ...robin, text: '/secret list' });
    expect(said.kind).toBe('acknowledged');
    await slack.until(() => slack.connections === 3, 'another one');
    await expect.poll(() => bot.health().connections).toBe(2);
    await expect.poll(() => dispatcher.requests.length).toBe(1);
  });

  test.each(['warning', 'refresh_requested'] as const)(
    'are replaced at %s, and no command is lost',
    async (reason) => {
      const { slack, bot, dispatcher, logged } = await startBot({ clock: fastClock(4) });
      slack.disconnect(reason, 'all');
      const said = await Promise.all(
        Array.from({ length: 20 }, () => slack.say({ ...robin, text: '/secret list' })),
      );
      expect(said.map(({ kind }) => kind)).toEqual(said.map(() => 'acknowledged'));
      // Old connections stay until Slack closes them, so that no request sent over them is lost.
      await slack.until(() => slack.connections === 4, 'two more connections');
      await expect.poll(() => bot.health()).toEqual({ connections: 2, problems: [] });
      await expect.poll(() => dispatcher.requests.length).toBe(20);
      expect(logged.filter(({ message }) => message === 'Slack connection open')).toHaveLength(4);
    },
  );

  test('of five pods survive a refresh, although Slack refuses an eleventh connection', async () => {
    const { slack, bot, dispatcher, logged } = await startBot({ clock: fastClock(4) });
    const others = Array.from({ length: 4 }, () =>
      connectSlack({
        mode: { mode: 'socket', appToken: app.appToken },
        botToken: app.botToken,
        slackApiUrl: slack.apiUrl,
        commands: { '/secret': 'secret' },
        clock: fastClock(4),
        log: silentLog,
      }),
    );
    try {
      await Promise.all(others.map((each) => each.start(dispatcher)));
      await slack.until(() => slack.connections === 10, 'ten connections');
      slack.disconnect('refresh_requested', 'one');
      await expect.poll(() => logged.some(({ message }) => message === 'Slack connection ended')).toBe(true);
      expect((await slack.say({ ...robin, text: '/secret list' })).kind).toBe('acknowledged');
      await untilPasses(() => expect(bot.health()).toEqual({ connections: 2, problems: [] }), 20_000);
    } finally {
      await Promise.all(others.map((each) => each.close()));
    }
  }, 30_000);

  test('come back after the network was cut', async () => {
    const { slack, bot } = await startBot({ clock: fastClock(4) });
    slack.dropSockets();
    await expect.poll(() => bot.health().connections, { interval: 5 }).toBe(0);
    await waitFor(() => slack.connections === 2, 'two connections again', 4_000);
    expect((await slack.say({ ...robin, text: '/secret list' })).kind).toBe('acknowledged');
  });

  test('come back after apps.connections.open failed, and report the reason meanwhile', async () => {
    const unhandled: unknown[] = [];
    const hear = (error: unknown): void => void unhandled.push(error);
    process.on('unhandledRejection', hear);
    try {
      const { slack, bot } = await startBot({ clock: fastClock(4) });
      slack.faults.refuseOpen = true;
      slack.disconnect('link_disabled', 'all');
      await untilPasses(() => expect(bot.health().problems.join()).toContain('internal_error'), 4_000);
      expect(bot.health().connections).toBe(0);
      slack.faults.refuseOpen = false;
      await waitFor(() => slack.connections === 2, 'two connections again', 8_000);
      expect(unhandled).toEqual([]);
    } finally {
      process.off('unhandledRejection', hear);
    }
  });

  test('come back after Slack was down for a while', async () => {
    const { slack, bot } = await startBot({ clock: fastClock(4) });
    slack.faults.down = true;
    slack.dropSockets();
    await untilPasses(() => expect(bot.health().problems.length).toBe(2), 4_000);
    slack.faults.down = false;
    await waitFor(() => slack.connections === 2, 'two connections again', 8_000);
  });

  test('are opened as soon as Slack answers, if it is down at the start', async () => {
    const { slack, bot, dispatcher } = await prepareBot();
    slack.faults.down = true;
    const starting = bot.start(dispatcher);
    await expect.poll(() => bot.health().problems.length).toBeGreaterThan(0);
    slack.faults.down = false;
    await starting;
    await waitFor(() => slack.connections === 2, 'two connections', 8_000);
    await untilPasses(() => expect(bot.health().problems).toEqual([]), 4_000);
    await slack.say({ ...robin, text: '/secret list' });
    await expect.poll(() => dispatcher.requests.length).toBe(1);
  });

  test.each([
    ['a bot token', { botToken: 'xoxb-canary-1f3c' }],
    ['an app token', { mode: { mode: 'socket', appToken: 'xapp-canary-1f3c' } as const }],
    ['a workspace', { teamId: 'T0ANOTHER' }],
  ])('are not opened if %s is invalid, and the error contains no token', async (_, wrong) => {
    const { bot, dispatcher, logged } = await prepareBot(wrong);
    const error: unknown = await bot.start(dispatcher).then(
      () => undefined,
      (thrown: unknown) => thrown,
    );
    expect(error).toMatchObject({ code: 'slack-refused' });
    for (const text of [everything(error), JSON.stringify(error), everything(logged)])
      expect(text).not.toMatch(/canary|xox|xapp/);
  });
});

describe('closing', () => {
  test('waits for running work and lets it reply, but accepts no new requests', async () => {
    const { slack, bot, dispatcher } = await startBot();
    let finish = (): void => undefined;
    dispatcher.onRun = async ({ replyTo: place, signal }) => {
      const call = { signal, requestId: 'r' };
      const shown = await bot.surface.show(place, { state: 'working', title: 'Rotating' }, call);
      await new Promise<void>((resolve) => {
        finish = resolve;
      });
      void bot.surface
        .update(shown, { state: 'success', title: 'Live' }, { final: true }, call)
        .catch(() => undefined);
      return { card: { state: 'info', title: 'for you alone' } };
    };
    await slack.say({ ...robin, text: '/secret list' });
    await slack.until(() => slack.history.length === 1, 'the card');
    const closed = bot.close();
    await slack.until(() => slack.connections === 0, 'no connection');
    expect((await slack.say({ ...robin, text: '/secret list' })).kind).toBe('dispatch_failed');
    finish();
    await closed;
    const texts = visibleMessages(slack, robin.user, robin.channel);
    expect(texts).toContain('✅ Live');
    expect(texts).toContain('for you alone');
    expect(bot.health().connections).toBe(0);
  });

  test('also closes a connection that was still opening', async () => {
    let release = (): void => undefined;
    const held = new Promise<void>((resolve) => {
      release = resolve;
    });
    let asked = 0;
    const gate = async (moment: string, { url }: { readonly url: string }): Promise<void> => {
      if (moment !== 'received' || !url.endsWith('/apps.connections.open')) return;
      asked += 1;
      await held;
    };
    const { slack, bot, dispatcher } = await prepareBot({}, { gate });
    const starting = bot.start(dispatcher);
    await expect.poll(() => asked).toBe(2);
    const closed = bot.close();
    release();
    await closed;
    await starting;
    await expect.poll(() => slack.connections).toBe(0);
    expect(bot.health().connections).toBe(0);
  });

  test('aborts work that never ends, and still completes', async () => {
    const { slack, bot, dispatcher } = await startBot({ drainTimeoutMs: 50 });
    let reason: unknown;
    dispatcher.onRun = async ({ signal }) => {
      await new Promise<void>((resolve) => signal.addEventListener('abort', () => resolve()));
      reason = signal.reason;
      return {};
    };
    await slack.say({ ...robin, text: '/secret list' });
    await expect.poll(() => dispatcher.requests.length).toBe(1);
    await bot.close();
    expect(reason).toMatchObject({ code: 'stopping' });
  });
});

describe('signed HTTP', () => {
  const signingSecret = app.signingSecret;

  test('serves slash commands, buttons and forms', async () => {
    const { slack, bot, dispatcher } = await startHttpBot();
    expect(bot.health()).toEqual({ connections: 1, problems: [] });
    await slack.say({ ...robin, text: '/secret rotate' });
    await slack.until(() => slack.modal(robin.user), 'the form');
    dispatcher.onChoices = async () => [{ value: 'home/homarr', label: 'home/homarr' }];
    await slack.submit({ user: robin.user, values: { 'field:target': 'home/homarr' } });
    await slack.until(() => visibleMessages(slack, robin.user, robin.channel).length === 1, 'the answer');
    expect(dispatcher.requests[0]?.rawArgs).toMatchObject({ target: 'home/homarr' });
  });

  test.each([-600, 600])('refuses a timestamp that is %d s off', async (skew) => {
    const { slack, dispatcher } = await startHttpBot(skew);
    expect((await slack.say({ ...robin, text: '/secret list' })).kind).toBe('dispatch_failed');
    expect(dispatcher.readings).toEqual([]);
  });

  test('refuses a wrong signature, drops a replay, and accepts a charset in the content type', async () => {
    const { requestUrl, dispatcher, logged } = await startHttpBot();
    const body = new URLSearchParams({
      command: '/secret',
      text: 'list',
      user_id: people.requester,
      team_id: 'T0HOMELAB',
      channel_id: channels.platform,
      trigger_id: '1.2.3',
    }).toString();
    const timestamp = String(Math.floor(Date.now() / 1000));
    const post = async (secret: string): Promise<number> => {
      const signature = createHmac('sha256', secret).update(`v0:${timestamp}:${body}`).digest('hex');
      const headers = {
        'content-type': 'application/x-www-form-urlencoded; charset=utf-8',
        'x-slack-request-timestamp': timestamp,
        'x-slack-signature': `v0=${signature}`,
      };
      return (await fetch(requestUrl, { method: 'POST', body, headers })).status;
    };
    expect(await post('another secret')).toBe(401);
    expect(await post(signingSecret)).toBe(200);
    await expect.poll(() => dispatcher.requests.length).toBe(1);
    expect(await post(signingSecret)).toBe(200);
    await expect.poll(() => logged.some(({ outcome }) => outcome === 'replayed')).toBe(true);
    expect(dispatcher.requests).toHaveLength(1);
  });

  test('reads at most one megabyte of any request', async () => {
    const { requestUrl, dispatcher } = await startHttpBot();
    const body = `text=${'x'.repeat(1024 * 1024)}`;
    const headers = { 'content-type': 'application/x-www-form-urlencoded' };
    expect((await fetch(requestUrl, { method: 'POST', body, headers })).status).toBe(413);
    expect(dispatcher.readings).toEqual([]);
  });

  test('reports a port that is in use', async () => {
    const { port } = await startHttpBot();
    const { bot, dispatcher } = await prepareBot({ mode: { mode: 'http', signingSecret, port, path: '/' } });
    await expect(bot.start(dispatcher)).rejects.toMatchObject({ code: 'config-invalid' });
  });
});

test('a revoked bot token is reported until Slack accepts it again', async () => {
  const { slack, bot } = await startBot();
  slack.faults.failing['users.info'] = 'internal_error';
  await expect(bot.checkMember(robin.user)).rejects.toThrow('internal_error');
  expect(bot.health().isTokenRejected).toBeUndefined();
  slack.faults.failing['users.info'] = 'token_revoked';
  await slack.say({ ...robin, text: '/secret list' });
  await expect
    .poll(() => everything(slack.conversation(robin.user, robin.channel)))
    .toContain('must replace');
  expect(bot.health().problems.join()).toContain('rejected the bot token');
  delete slack.faults.failing['users.info'];
  await bot.checkMember(robin.user);
  expect(bot.health().isTokenRejected).toBeUndefined();
});

test.each([
  ['another installation', [1, 1, 1], true, 1],
  ['a second pod', [2, 2], undefined, 0],
  ['old pods that linger at two updates', [1, 2, 1], undefined, 0],
  ['a surplus that has ended', [1, 1, 2], undefined, 1],
])('two more connections, from %s', async (_, podCounts, isShared, warnings) => {
  const { slack } = await startBot();
  const { bot, logged } = await startBeside(slack.apiUrl);
  for (const pods of podCounts) await bot.checkConnections(async () => pods);
  expect(bot.health().isAppShared).toBe(isShared);
  expect(logged.filter(({ message }) => message.includes('another installation'))).toHaveLength(warnings);
});

test('connections that have closed since Slack counted them are no other installation', async () => {
  const old = await startBot();
  const { bot } = await startBeside(old.slack.apiUrl);
  old.slack.disconnect('refresh_requested', 'all');
  await old.slack.until(() => old.slack.connections >= 7, 'new connections');
  await old.bot.close();
  await waitFor(() => old.slack.connections === 2, 'the old connections to close', 15_000);
  await bot.checkConnections(async () => 1);
  await bot.checkConnections(async () => 1);
  expect(bot.health().isAppShared).toBeUndefined();
}, 30_000);

test('the connection that counts stays open until its requests are acknowledged', async () => {
  const { slack, bot } = await startBot();
  await waitFor(() => bot.health().connections === 2, 'two connections', 8_000);
  const receiver = createSlackReceiver({
    mode: { mode: 'socket', appToken: app.appToken },
    apiUrl: slack.apiUrl,
    clock: fastClock(4),
    log: silentLog,
    logger: createBoltLogger(silentLog),
    random: Math.random,
  });
  onTestFinished(() => receiver.stop());
  await receiver.start();
  await waitFor(() => receiver.connectionCount() === 2, 'two more connections', 8_000);
  const whileDraining: number[] = [];
  await receiver.checkConnections(
    async () => 1,
    async () => whileDraining.push(slack.connections),
  );
  expect(whileDraining).toEqual([5]);
});

test.each([0, 1])('a bot that has just started knows whether %i other sockets are open', async (others) => {
  const { slack, bot } = await startBot();
  await bot.close();
  await waitFor(() => slack.connections === 0, 'the connections to close', 8_000);
  if (others > 0) {
    const response = await fetch(new URL('apps.connections.open', slack.apiUrl), {
      method: 'POST',
      headers: { authorization: `Bearer ${app.appToken}` },
    });
    const socket = new WebSocket((await response.json()).url);
    onTestFinished(() => socket.close());
    await waitFor(() => slack.connections === 1, 'the other socket', 8_000);
  }
  // The second connection only opens after `start` has returned.
  const started = Promise.withResolvers<void>();
  let requests = 0;
  const receiver = createSlackReceiver({
    mode: { mode: 'socket', appToken: app.appToken },
    apiUrl: slack.apiUrl,
    clock: systemClock,
    log: silentLog,
    logger: createBoltLogger(silentLog),
    random: Math.random,
    async fetch(...request) {
      requests += 1;
      if (requests > 1) await started.promise;
      return fetch(...request);
    },
  });
  onTestFinished(() => receiver.stop());
  await receiver.start();
  started.resolve();
  expect(await receiver.hasSeenOtherConnections()).toBe(others > 0);
});

async function startBeside(slackApiUrl: string) {
  const other = await prepareBot({ slackApiUrl, clock: fastClock(4) });
  await other.bot.start(other.dispatcher);
  await waitFor(() => other.bot.health().connections === 2, 'two connections', 8_000);
  return other;
}
