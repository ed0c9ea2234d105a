import { afterEach, beforeEach, expect, test } from 'vitest';
import { app, homelab, people } from '../../../../playground/slack/seed.ts';
import { type SlackStandIn, startSlack } from '../../../../playground/slack/stand-in.ts';
import type { Finding } from '../../../../src/core/ports/doctor.ts';
import { createSlackDoctorCheck, type SlackCheckOptions } from '../../../../src/interfaces/slack/doctor.ts';
import { type LogLine, recordLog } from './start-bot.ts';

let slack: SlackStandIn;
let logged: LogLine[];
beforeEach(async () => {
  slack = await startSlack();
  logged = [];
});
afterEach(() => slack.close());

async function inspect(changes: Partial<SlackCheckOptions> = {}): Promise<readonly Finding[]> {
  const inspector = createSlackDoctorCheck({
    botToken: app.botToken,
    appToken: app.appToken,
    mode: 'socket',
    slackApiUrl: slack.apiUrl,
    people: new Map([[people.admin, 'groups.platform-admins']]),
    log: recordLog(logged),
    ...changes,
  });
  const found = await inspector.inspect({ signal: new AbortController().signal, requestId: 'r' });
  for (const token of [app.botToken, app.appToken])
    expect(JSON.stringify([found, logged])).not.toContain(token);
  return found;
}

function problemsIn(found: readonly Finding[]): readonly string[] {
  const wrong = found.filter(({ state }) => state === 'error' || state === 'warning');
  for (const { fix } of wrong) expect(fix).toBeDefined();
  return wrong.map(({ state, what, evidence }) => `${state}: ${what} (${evidence})`);
}

async function withScopes(...scopes: readonly string[]): Promise<readonly string[]> {
  await slack.close();
  slack = await startSlack({ seed: { ...homelab, app: { ...homelab.app, scopes } } });
  return problemsIn(await inspect());
}

const requiredScopes = [
  'commands',
  'chat:write',
  'users:read',
  'im:write',
  'app_mentions:read',
  'im:history',
];

test('an app made from the manifest has no findings, and inspecting it opens no connection', async () => {
  const found = await inspect();
  expect(problemsIn(found)).toEqual([]);
  expect(found.filter(({ state }) => state === 'ok').map(({ what }) => what)).toEqual([
    'the bot token is valid',
    'the bot token has all required scopes',
    'the app token can open Socket Mode connections',
    'all configured users are workspace members',
  ]);
  expect(slack.connections).toBe(0);
});

test('missing and excessive scopes are reported', async () => {
  expect(await withScopes(...requiredScopes.filter((scope) => scope !== 'im:write'))).toEqual([
    'error: the bot token lacks im:write (x-oauth-scopes: commands, chat:write, users:read, app_mentions:read, im:history)',
  ]);
  expect(await withScopes(...requiredScopes, 'channels:history')).toEqual([
    'warning: the bot token has scopes that it doesn’t need: channels:history (x-oauth-scopes: commands, chat:write, users:read, im:write, app_mentions:read, im:history, channels:history)',
  ]);
});

test('refused and swapped tokens are reported', async () => {
  expect(problemsIn(await inspect({ botToken: 'xoxb-revoked' }))).toEqual([
    'error: Slack rejected the bot token (Slack returned invalid_auth)',
  ]);
  expect(problemsIn(await inspect({ appToken: 'xapp-revoked' }))).toEqual([
    'error: Slack rejected the app token (Slack returned invalid_auth)',
  ]);
  expect(problemsIn(await inspect({ botToken: app.appToken, appToken: app.botToken }))).toEqual([
    'error: Slack rejected the bot token (Slack returned not_allowed_token_type)',
    'error: Slack rejected the app token (Slack returned not_allowed_token_type)',
  ]);
});

test('tokens that can’t be read are left to the configuration’s findings', async () => {
  expect(problemsIn(await inspect({ botToken: undefined, appToken: undefined }))).toEqual([]);
});

test('an open connection verifies the app token', async () => {
  const found = await inspect({ appToken: 'xapp-revoked', slackHealth: () => ({ connections: 2 }) });
  expect(found).toContainEqual(
    expect.objectContaining({
      state: 'ok',
      what: 'Socket Mode is connected',
      evidence: '2 connections are open',
    }),
  );
});

test('signed HTTP needs no app token, but a URL for menus', async () => {
  const found = await inspect({ mode: 'http', appToken: undefined });
  expect(found.filter(({ state }) => state === 'error' || state === 'warning')).toEqual([]);
  expect(JSON.stringify(found)).toContain('Options Load URL');
});

test('unknown users and users without access are reported', async () => {
  const named = [people.admin, people.deactivated, people.guest, 'U0000000001', people.otherBot];
  const found = await inspect({ people: new Map(named.map((id) => [id, 'grants[0]'])) });
  expect(problemsIn(found)).toEqual([
    'warning: the configuration lists users who can’t use the bot (U0GONE001 in grants[0] is deactivated, U0GUEST01 in grants[0] is a guest, U0000000001 in grants[0] doesn’t exist in Slack and 1 more)',
  ]);
});

test('an unreachable Slack is reported', async () => {
  slack.faults.down = true;
  const wrong = problemsIn(await inspect());
  expect(wrong[0]).toMatch(/^error: Slack isn’t responding \(\w+ when checking the bot token\)$/);
});

test('a user whom Slack couldn’t look up isn’t called a member', async () => {
  const found = await inspect({
    fetch: async (url, init) =>
      String(url).endsWith('users.info')
        ? Response.json({ ok: false, error: 'internal_error' })
        : fetch(url, init),
  });
  expect(found.filter(({ what }) => what.includes('configured users'))).toMatchObject([{ isNotRun: true }]);
});

test('a shared Slack app is only a note, which names dead connections as the other cause', async () => {
  const found = await inspect({ slackHealth: () => ({ connections: 2, isAppShared: true }) });
  expect(found.find(({ what }) => what.includes('another installation'))).toMatchObject({
    state: 'note',
    what: expect.stringContaining('dead connections'),
  });
});
