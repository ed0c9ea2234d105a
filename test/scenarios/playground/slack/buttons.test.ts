import type { App, BlockButtonAction } from '@slack/bolt';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { channels, people } from '../../../../playground/slack/seed.ts';
import { type SlackStandIn, startSlack } from '../../../../playground/slack/stand-in.ts';
import { fastClock } from '../../../support/fast-clock.ts';
import { callApi } from './call-api.ts';
import { startEchoApp } from './echo-app.ts';

let slack: SlackStandIn;
let app: App;
let pressed: BlockButtonAction[];
const user = people.requester;
const channel = channels.platform;
const blocks = [
  {
    type: 'actions',
    block_id: 'b',
    elements: [
      {
        type: 'button',
        action_id: 'history',
        value: 'secret history',
        text: { type: 'plain_text', text: 'History' },
      },
      { type: 'button', action_id: 'silent', text: { type: 'plain_text', text: 'Silent' } },
    ],
  },
];

beforeEach(async () => {
  pressed = [];
  slack = await startSlack({ clock: fastClock(1), timeScale: 0.05 });
  app = await startEchoApp(slack, (bolt) => {
    bolt.action<BlockButtonAction>('history', async ({ ack, body }) => {
      pressed.push(body);
      await ack();
    });
  });
});
afterEach(async () => {
  await app.stop();
  await slack.close();
});

const respond = (url: string | undefined, body: object) =>
  fetch(url ?? '', { method: 'POST', body: JSON.stringify(body) }).then(async (response) => ({
    status: response.status,
    text: await response.text(),
  }));

async function post(
  method = 'chat.postMessage',
  args: object = {},
): Promise<{ channel: string; ts: string }> {
  const { body } = await callApi(slack, method, { args: { channel, text: 'card', blocks, ...args } });
  return { channel, ts: String(body['ts'] ?? body['message_ts']) };
}

it('sends the user, channel, message and value with a click', async () => {
  const message = await post();
  expect((await slack.press({ user, message, actionId: 'history' })).kind).toBe('acknowledged');
  expect(pressed[0]).toMatchObject({
    user: { id: user, team_id: 'T0HOMELAB' },
    channel: { id: channel },
    container: { type: 'message', message_ts: message.ts, is_ephemeral: false },
    message: { ts: message.ts, text: 'card' },
    actions: [{ action_id: 'history', block_id: 'b', value: 'secret history', type: 'button' }],
  });
});

it('accepts a click from another workspace, and identifies it by the user’s team', async () => {
  const message = await post();
  await slack.press({ user: people.stranger, message, actionId: 'history' });
  expect(pressed[0]?.user.team_id).toBe('T0ELSEWHR');
  expect(pressed[0]?.team?.id).toBe('T0HOMELAB');
});

it('omits an ephemeral message from the payload, and lets only its recipient click', async () => {
  const message = await post('chat.postEphemeral', { user });
  await slack.press({ user, message, actionId: 'history' });
  expect(pressed[0]?.container['is_ephemeral']).toBe(true);
  expect(pressed[0]?.message).toBeUndefined();
  await expect(slack.press({ user: people.admin, message, actionId: 'history' })).rejects.toThrow(
    'no such message',
  );
});

it('rejects a click on a button that an edit removed', async () => {
  const message = await post();
  await callApi(slack, 'chat.update', { args: { ...message, text: '✅ done' } });
  await expect(slack.press({ user, message, actionId: 'history' })).rejects.toThrow(
    'nothing here has the action',
  );
});

it('delivers a click that raced with an edit of the message', async () => {
  const message = await post();
  await callApi(slack, 'chat.update', { args: { ...message, text: '✅ done' } });
  await slack.press({ user, message, actionId: 'history', blockId: 'b' });
  expect(pressed[0]?.actions[0]?.value).toBe('secret history');
});

it('reports an app that does not respond', async () => {
  const message = await post();
  expect((await slack.press({ user, message, actionId: 'silent' })).kind).toBe('operation_timeout');
});

it('a response_url can edit, add and delete messages, five times in total', async () => {
  const message = await post();
  await slack.press({ user, message, actionId: 'history' });
  const url = pressed[0]?.response_url;
  expect((await respond(url, { text: 'edited', replace_original: true })).text).toBe('ok');
  expect((await respond(url, { text: 'psst' })).text).toBe('ok');
  expect(slack.conversation(user, channel).map((each) => [each.text, each.ephemeral])).toEqual([
    ['edited', false],
    ['psst', true],
  ]);
  expect((await respond(url, { text: '' })).text).toContain('no_text');
  await respond(url, { delete_original: true });
  expect(slack.conversation(user, channel).map((each) => each.text)).toEqual(['psst']);
  await respond(url, { text: 'fifth' });
  expect(await respond(url, { text: 'sixth' })).toEqual({
    status: 404,
    text: '{"ok":false,"error":"used_url"}',
  });
});

it('rejects an unknown response_url', async () => {
  expect((await respond(`${slack.url}/actions/T1/1/x`, { text: 'x' })).status).toBe(404);
});
