import type { App } from '@slack/bolt';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it, type TestContext } from 'vitest';
import { type PageServer, startPage } from '../../../playground/page/server.ts';
import { slackPanel, slackSwitches } from '../../../playground/page/slack-panel.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import { type SlackStandIn, startSlack } from '../../../playground/slack/stand-in.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { startEchoApp } from '../playground/slack/echo-app.ts';
import { noChromium, type Opened, openPage, say, startChromium } from './start-chromium.ts';

/* Tests the page independently of the app. playground.test.ts tests it with the real bot. */

let browser: Browser | undefined;
let shared: Opened | undefined;
let slack: SlackStandIn;
let server: PageServer;
let app: App;
const submitted: unknown[] = [];

const plain = (text: string) => ({ type: 'plain_text', text }) as const;
const mark = (text: string) => ({ type: 'mrkdwn', text }) as const;
const names = ['media/jellyfin', 'media/sonarr', 'home/paperless'];
const form = {
  type: 'modal',
  callback_id: 'form',
  title: plain('Rotate'),
  submit: plain('Rotate'),
  blocks: [
    {
      type: 'input',
      block_id: 'secret',
      dispatch_action: true,
      label: plain('Secret'),
      element: {
        type: 'external_select',
        action_id: 'target',
        min_query_length: 0,
        placeholder: plain('Type to search'),
      },
    },
    {
      type: 'input',
      block_id: 'properties',
      optional: true,
      label: plain('Properties'),
      element: { type: 'multi_external_select', action_id: 'names', min_query_length: 0 },
    },
    {
      type: 'input',
      block_id: 'kind',
      optional: true,
      label: plain('Kind'),
      element: { type: 'static_select', action_id: 'k', options: [{ text: plain('hex'), value: 'hex' }] },
    },
    {
      type: 'input',
      block_id: 'restart',
      optional: true,
      label: plain('Restart'),
      element: {
        type: 'radio_buttons',
        action_id: 'r',
        options: [
          { text: plain('Yes'), value: 'yes' },
          { text: plain('No'), value: 'no' },
        ],
      },
    },
    {
      type: 'input',
      block_id: 'reason',
      optional: true,
      label: plain('Reason'),
      element: { type: 'plain_text_input', action_id: 't', multiline: true },
    },
  ],
} as const;

beforeAll(async () => {
  browser = await startChromium();
  slack = await startSlack({ clock: fastClock(1), timeScale: 0.3 });
  app = await startEchoApp(slack, defineEcho);
  server = await startPage({
    slack,
    panels: [slackPanel(slack)],
    switches: slackSwitches(slack),
    examples: ['/secret card'],
  });
  if (browser !== undefined) shared = await openPage(browser, server.url);
});
afterAll(async () => {
  await browser?.close();
  await server.close();
  await app.stop();
  await slack.close();
});

function defineEcho(bolt: App): void {
  bolt.command('/secret', async ({ ack, client, command, respond }) => {
    if (command.text === 'silence') return;
    await ack();
    if (command.text === 'form')
      await client.views.open({ trigger_id: command.trigger_id, view: form as never });
    else if (command.text === 'thread') await postThread(client, command.channel_id);
    else if (command.text === 'alone')
      await respond('· only &lt;b&gt; for <@U0ROBIN01>, `code`, *bold since <!date^0^long ago|then>*');
    else await postCard(client, command.channel_id);
  });
  bolt.options(/.*/, async ({ ack, payload }) => {
    const found = names.filter((name) => name.includes(payload.value));
    await ack({ options: found.map((name) => ({ text: plain(name), value: name })) });
  });
  bolt.action('target', ({ ack }) => ack());
  bolt.action('more', async ({ ack, respond }) => {
    await ack();
    await respond('· more of it');
  });
  bolt.view('form', async ({ ack, view }) => {
    submitted.push(view.state.values);
    const chosen = view.state.values['secret']?.['target']?.selected_option?.value;
    if (chosen === 'home/paperless')
      await ack({ response_action: 'errors', errors: { secret: 'A database has it too.' } });
    else await ack();
  });
}

async function postCard(client: App['client'], channel: string): Promise<void> {
  const card = (text: string) => ({
    channel,
    text,
    blocks: [
      { type: 'header', text: plain(text) },
      { type: 'section', text: mark('✓ <https://a.example|written> as *v8*   _12 ms_') },
      { type: 'actions', elements: [{ type: 'button', action_id: 'more', text: plain('More'), value: 'x' }] },
    ],
  });
  const { ts } = (await client.apiCall('chat.postMessage', card('🔄 Rotating'))) as { ts?: string };
  await client.apiCall('chat.update', { ...card('✅ Version 8 is live'), ts });
}

/** Posts a message with three thread replies, then deletes one of the replies. */
async function postThread(client: App['client'], channel: string): Promise<void> {
  const post = async (text: string, thread_ts?: string): Promise<string> => {
    const answer = await client.apiCall('chat.postMessage', { channel, text, thread_ts });
    return (answer as { ts?: string }).ts ?? '';
  };
  const ts = await post('🟠 vault-1 is sealed');
  await post('vault-1 was given 1 of 3 shares', ts);
  const mistaken = await post('mistaken', ts);
  await post('vault-1 was unsealed', ts);
  await client.apiCall('chat.delete', { channel, ts: mistaken });
}

/** All tests share one window, as a user would. */
function use(context: TestContext): Opened {
  return shared ?? context.skip(noChromium);
}

it('edits a message in place, handles its button, and announces the final state to a screen reader', async (context) => {
  const { page, complaints } = use(context);
  await page.locator('.examples button').first().click();
  const card = page.locator('article', { hasText: 'Version 8 is live' });
  await card.waitFor();
  expect(await page.locator('article').count()).toBe(1);
  expect(await card.locator('a').getAttribute('data-url')).toBe('https://a.example/');
  await expect.poll(() => page.locator('#announcer').textContent()).toBe('Chatelaine: ✅ Version 8 is live');
  await card.getByRole('button', { name: 'More' }).click();
  await page.locator('article.ephemeral', { hasText: 'more of it' }).waitFor();
  expect(complaints).toEqual([]);
});

it('wraps a command only between its words', async (context) => {
  const { page } = use(context);
  const lineTops =
    await page.evaluate(`import(new URL('mrkdwn.js', document.querySelector('script[src]').src).href).then(({ mrkdwn }) => {
    const box = document.body.appendChild(document.createElement('div'));
    box.style.width = '62px';
    box.append(...[mrkdwn('\`exec -it\`')].flat());
    const range = document.createRange();
    range.selectNodeContents(box.querySelector('.word').firstChild);
    const tops = [...range.getClientRects()].map(({ top }) => top);
    box.remove();
    return tops;
  })`);
  expect(lineTops).toHaveLength(1);
});

it('shows a private message only to its recipient, and renders markup as text', async (context) => {
  const { page } = use(context);
  await say(page, '/secret alone');
  const message = page.locator('article.ephemeral').last();
  await page.locator('article', { hasText: 'for @robin' }).waitFor();
  await message.waitFor();
  expect(await message.textContent()).toContain('Only visible to you');
  expect(await message.locator('.text').textContent()).toBe(
    '· only <b> for @robin, code, bold since long ago',
  );
  expect(await message.locator('strong time').textContent()).toBe('long ago');
  expect(await message.locator('.mention.me, code, strong').count()).toBeGreaterThanOrEqual(3);
  await page.getByRole('radio', { name: 'Ada' }).click();
  await page.locator('article').first().waitFor();
  expect(await page.locator('article.ephemeral').count()).toBe(0);
  await page.getByRole('radio', { name: 'Robin' }).click();
  await message.waitFor();
});

it('collapses thread replies under their message, also after a redraw', async (context) => {
  const { page } = use(context);
  await say(page, '/secret thread');
  const thread = page
    .locator('article', { hasText: 'vault-1 is sealed' })
    .locator('xpath=following-sibling::details');
  const readThread = async (): Promise<void> => {
    await thread.locator('summary', { hasText: '2 replies last reply at' }).waitFor();
    expect(await thread.getByText('was given 1 of 3 shares').isVisible()).toBe(false);
    await thread.locator('summary').click();
    expect(await thread.locator('article').allTextContents()).toEqual([
      expect.stringContaining('was given 1 of 3 shares'),
      expect.stringContaining('was unsealed'),
    ]);
    expect(await thread.getByText('was unsealed').isVisible()).toBe(true);
  };
  await readThread();
  await page.locator(`[data-channel="${channels.random}"]`).click();
  await thread.waitFor({ state: 'detached' });
  await page.locator(`[data-channel="${channels.platform}"]`).click();
  await readThread();
});

it('reports that the app didn’t respond, as Slack does', async (context) => {
  const { page } = use(context);
  await say(page, '/secret silence');
  await page
    .locator('article.notice', { hasText: '/secret failed with the error "operation_timeout"' })
    .waitFor();
  await say(page, '/unknown');
  await page.locator('article.notice', { hasText: '/unknown is not a valid command.' }).waitFor();
});

it('completes commands, and recalls earlier input', async (context) => {
  const { page } = use(context);
  const input = page.locator('#composer-input');
  await input.pressSequentially('/va');
  await page.getByRole('option', { name: '/vault' }).waitFor();
  await input.press('Tab');
  expect(await input.inputValue()).toBe('/vault ');
  await input.fill('');
  await say(page, 'first');
  await say(page, 'second');
  await page.locator('article', { hasText: 'second' }).waitFor();
  await input.press('ArrowUp');
  await input.press('ArrowUp');
  expect(await input.inputValue()).toBe('first');
  await input.press('ArrowDown');
  expect(await input.inputValue()).toBe('second');
});

it('fills in a form by keyboard, shows errors next to their fields, and submits it', async (context) => {
  const { page, complaints } = use(context);
  await say(page, '/secret form');
  const dialog = page.getByRole('dialog');
  await dialog.waitFor();
  await dialog.getByRole('button', { name: 'Rotate' }).click();
  await dialog.getByText('Please complete this required field.').waitFor();
  const target = dialog.getByRole('combobox', { name: 'Secret' });
  await target.pressSequentially('paper');
  await dialog.getByRole('option', { name: 'home/paperless' }).waitFor();
  await target.press('Enter');
  await dialog.getByRole('button', { name: 'Rotate' }).click();
  await dialog.getByText('A database has it too.').waitFor();
  await target.fill('jelly');
  await dialog.getByRole('option', { name: 'media/jellyfin' }).click();
  await dialog.getByRole('combobox', { name: 'Properties' }).click();
  await dialog.getByRole('option', { name: 'media/sonarr' }).click();
  await dialog.getByRole('option', { name: 'media/jellyfin' }).click();
  await dialog.getByRole('combobox', { name: 'Kind' }).click();
  await dialog.getByRole('option', { name: 'hex' }).click();
  await dialog.getByLabel('No', { exact: true }).check();
  await dialog.getByRole('textbox', { name: 'Reason' }).fill('because\nof it');
  await dialog.getByRole('button', { name: 'Rotate' }).click();
  await dialog.waitFor({ state: 'hidden' });
  expect(submitted.at(-1)).toMatchObject({
    secret: { target: { selected_option: { value: 'media/jellyfin' } } },
    properties: { names: { selected_options: [{ value: 'media/sonarr' }, { value: 'media/jellyfin' }] } },
    kind: { k: { selected_option: { value: 'hex' } } },
    restart: { r: { selected_option: { value: 'no' } } },
    reason: { t: { value: 'because\nof it' } },
  });
  expect(complaints).toEqual([]);
});

it('closes a form with its button or with Escape', async (context) => {
  const { page } = use(context);
  const dialog = page.getByRole('dialog');
  await say(page, '/secret form');
  await dialog.getByRole('button', { name: 'Cancel' }).click();
  await dialog.waitFor({ state: 'hidden' });
  await say(page, '/secret form');
  await dialog.waitFor();
  await page.keyboard.press('Escape');
  await dialog.waitFor({ state: 'hidden' });
  expect(slack.modal(people.requester)).toBeUndefined();
});

it('keeps the scroll position while the user reads earlier messages', async (context) => {
  const { page } = use(context);
  for (let count = 0; count < 40; count += 1) {
    await slack.say({ user: people.admin, channel: channels.platform, text: `line ${count}` });
  }
  const log = page.locator('#log');
  await page.locator('article', { hasText: 'line 39' }).waitFor();
  await log.evaluate((element) => {
    element.scrollTop = 0;
  });
  await slack.say({ user: people.admin, channel: channels.platform, text: 'the newest' });
  await page.locator('article', { hasText: 'the newest' }).waitFor({ state: 'attached' });
  expect(await log.evaluate((element) => element.scrollTop)).toBe(0);
});

it('supports a narrow window and dark mode', async (context) => {
  const { page, complaints } = use(context);
  await page.setViewportSize({ width: 390, height: 780 });
  await page.emulateMedia({ colorScheme: 'dark' });
  await page.reload();
  await say(page, '/secret card');
  await page.locator('article', { hasText: 'Version 8 is live' }).last().waitFor();
  expect(await page.locator('body').evaluate((body) => body.scrollWidth - body.clientWidth)).toBe(0);
  await page.getByRole('button', { name: 'Behind the scenes' }).click();
  await page.getByText('Simulate a failure').waitFor();
  expect(complaints).toEqual([]);
  await page.setViewportSize({ width: 1280, height: 800 });
});

it('toggles faults, and updates the behind-the-scenes view', async (context) => {
  const { page } = use(context);
  const behind = page.getByRole('complementary', { name: 'Behind the scenes' });
  await behind.getByText('1 bot connection').waitFor();
  await behind.getByText('Deliver twice').click();
  await expect.poll(() => slack.faults.duplicate).toBe('other');
  await behind.getByRole('button', { name: 'Drop Socket Mode' }).click();
  await behind.getByText('not connected').waitFor();
});
