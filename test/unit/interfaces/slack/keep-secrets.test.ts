import '../../../support/library-debug-output.ts';
import { afterEach, expect, test, vi } from 'vitest';
import type { Received } from '../../../../playground/http-stand-in.ts';
import { postSigned } from '../../../../playground/slack/delivery.ts';
import { app, channels, homelab, people } from '../../../../playground/slack/seed.ts';
import { toSlackError } from '../../../../src/interfaces/slack/api/errors.ts';
import { connectSlack } from '../../../../src/interfaces/slack/connect.ts';
import { createBoltLogger } from '../../../../src/interfaces/slack/receive/bolt-logger.ts';
import { fastClock, timeoutSignal } from '../../../support/fast-clock.ts';
import {
  closeAll,
  everything,
  type LogLine,
  recordLog,
  robin,
  startBot,
  startHttpBot,
  visibleMessages,
} from './start-bot.ts';

afterEach(closeAll);

const tokens = { botToken: 'xoxb-canary-bot-5d1e', appToken: 'xapp-canary-app-5d1e' };
const typed = 'canary-typed-5d1e';
const canaries = /canary-(bot|app)-5d1e/;

test('neither tokens nor typed text appear in logs, errors or output, and no answer is public', async () => {
  const written: string[] = [];
  const keep = (chunk: unknown): boolean => {
    written.push(String(chunk));
    return true;
  };
  const spies = [
    vi.spyOn(process.stdout, 'write').mockImplementation(keep),
    vi.spyOn(process.stderr, 'write').mockImplementation(keep),
    ...(['log', 'info', 'warn', 'error', 'debug'] as const).map((level) =>
      vi.spyOn(console, level).mockImplementation((...said: unknown[]) => void keep(everything(said))),
    ),
  ];
  const received: Received[] = [];
  const errors: unknown[] = [];
  const keepError = (error: unknown): void => void errors.push(error);
  const { slack, bot, dispatcher, logged } = await startBot(
    { clock: fastClock(8), botToken: tokens.botToken, mode: { mode: 'socket', appToken: tokens.appToken } },
    { seed: { ...homelab, app: { ...homelab.app, ...tokens } }, record: (each) => received.push(each) },
  );
  await slack.until(() => slack.connections === 2, 'two connections');
  const call = { signal: new AbortController().signal, requestId: 'r' };
  const place = { surface: 'slack', channel: channels.platform, user: people.requester };
  const card = { state: 'info', title: 'x' } as const;

  await slack.say({ ...robin, text: `/secret list ${typed}` });
  await slack.until(() => slack.history.length === 1, 'the answer');
  dispatcher.onRun = async () => {
    throw new Error(`a fault that quotes ${tokens.botToken} and ${typed}`);
  };
  await slack.say({ ...robin, text: `/secret list ${typed}` });
  await slack.until(() => visibleMessages(slack, robin.user, robin.channel).length === 2, 'the fault');
  expect(visibleMessages(slack, robin.user, robin.channel)[1]).toContain('Chatelaine hit an internal error');

  for (const failing of ['invalid_auth', 'not_in_channel', 'internal_error']) {
    slack.faults.failing['chat.postMessage'] = failing;
    await bot.surface.show({ ...place, channel: channels.media }, card, call).catch(keepError);
  }
  slack.faults.failing = {};
  slack.faults.loseAnswer = 1;
  await bot.surface.show(place, card, call).catch(keepError);
  slack.faults.rateLimited = 3;
  slack.disconnect('link_disabled', 'all');
  await slack.until(() => slack.connections === 2 && slack.faults.rateLimited === 0, 'connections');
  slack.faults.down = true;
  slack.dropSockets();
  await expect.poll(() => bot.health().problems.length).toBe(2);
  await bot.surface.show(place, card, { ...call, signal: timeoutSignal(20) }).catch(keepError);
  slack.faults.down = false;
  await bot.close();
  for (const spy of spies) spy.mockRestore();

  expect(errors.length).toBeGreaterThan(2);
  expect(logged.length).toBeGreaterThan(5);
  const all = {
    written: written.join('\n'),
    errors: everything(errors),
    logged: everything(logged),
    bot: everything(bot),
  };
  for (const text of Object.values(all)) {
    expect(text).not.toMatch(canaries);
    expect(text).not.toContain(typed);
  }
  expect(JSON.stringify(errors)).not.toMatch(canaries);
  expect(JSON.stringify(slack.history)).not.toMatch(canaries);
  expect(received.some(({ body }) => body.includes('in_channel'))).toBe(false);
});

test('a response URL that isn’t Slack’s is not used, and the person is answered another way', async () => {
  const asked: string[] = [];
  const { slack, requestUrl } = await startHttpBot(0, {
    fetch: async (url, init) => {
      asked.push(String(url instanceof Request ? url.url : url));
      return fetch(url, init);
    },
  });
  const http = { requestUrl, signingSecret: app.signingSecret };
  const payload = {
    command: '/secret',
    text: 'list',
    user_id: people.requester,
    team_id: homelab.team.id,
    channel_id: channels.platform,
    trigger_id: '1.2.3',
    response_url: 'http://127.0.0.1:9/commands/evil',
  };
  await postSigned(http, {
    type: 'slash_commands',
    payload,
    limit: 3_000,
    clock: fastClock(1),
    twice: false,
  });
  await slack.until(() => visibleMessages(slack, robin.user, robin.channel).length === 1, 'the answer');
  expect(slack.conversation(robin.user, robin.channel)[0]?.ephemeral).toBe(true);
  expect(asked.some((url) => url.endsWith('/chat.postEphemeral'))).toBe(true);
  expect(asked.every((url) => url.startsWith(slack.url))).toBe(true);
});

test('only the code of a library error is kept', () => {
  const body = '<html>xoxb-canary</html>';
  const errors = [
    { code: 'slack_webapi_platform_error', data: { error: body } },
    { code: 'slack_webapi_http_error', statusCode: 503, body, headers: { authorization: 'xoxb-canary' } },
    { code: 'slack_webapi_request_error', original: { cause: { code: 'ECONNREFUSED' }, message: body } },
    { code: 'slack_webapi_request_error', original: { cause: { code: body } } },
    { code: 'slack_webapi_rate_limited_error', retryAfter: 7 },
    new Error(body),
    undefined,
  ];
  expect(errors.map((error) => Object.fromEntries(Object.entries(toSlackError(error))))).toEqual([
    { name: 'SlackError', kind: 'unanswered', code: 'not_json', retryAfterMs: 0 },
    { name: 'SlackError', kind: 'unanswered', code: 'http_503', retryAfterMs: 0 },
    { name: 'SlackError', kind: 'unsent', code: 'ECONNREFUSED', retryAfterMs: 0 },
    { name: 'SlackError', kind: 'unanswered', code: 'no_answer', retryAfterMs: 0 },
    { name: 'SlackError', kind: 'limited', code: 'ratelimited', retryAfterMs: 7_000 },
    { name: 'SlackError', kind: 'unanswered', code: 'no_answer', retryAfterMs: 0 },
    { name: 'SlackError', kind: 'unanswered', code: 'no_answer', retryAfterMs: 0 },
  ]);
  for (const error of errors) expect(everything(toSlackError(error))).not.toContain('canary');
});

test('only the static text of Bolt’s messages is logged', () => {
  const lines: LogLine[] = [];
  const logger = createBoltLogger(recordLog(lines));
  logger.debug('payload: {"text":"canary"}');
  logger.info('Failed to retrieve a new WSS URL (error: canary)');
  logger.warn('{"body":"canary"}', 'canary');
  logger.error(new Error('canary'));
  logger.error('token xoxb-canary');
  expect(lines).toEqual([
    { level: 'info', message: 'bolt', reason: 'Failed to retrieve a new WSS URL' },
    { level: 'warn', message: 'bolt', reason: 'unlisted' },
    { level: 'error', message: 'bolt', reason: 'Error' },
    { level: 'error', message: 'bolt', reason: 'unlisted' },
  ]);
});

test('no call is made before the start', async () => {
  const asked: string[] = [];
  const bot = connectSlack({
    mode: { mode: 'socket', appToken: app.appToken },
    botToken: app.botToken,
    commands: {},
    clock: { now: () => 0, monotonic: () => 0, sleep: async () => undefined },
    log: recordLog([]),
    fetch: async (url) => {
      asked.push(String(url));
      throw new Error('no network');
    },
  });
  await bot.close();
  expect(asked).toEqual([]);
});
