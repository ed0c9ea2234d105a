import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it, type TestContext } from 'vitest';
import { pageOnLoopback } from '../../../playground/configuration.ts';
import { type PageServer, startPage } from '../../../playground/page/server.ts';
import { slackPanel } from '../../../playground/page/slack-panel.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { waitFor } from '../../support/until.ts';
import { noChromium, type Opened, openPage, say, startChromium, takePicture } from './start-chromium.ts';

/*
 * Tests the `/secret new` form and the one-time page against the whole bot, including keyboard use, disabled
 * scripts and reused links.
 */

const typed = 'CANARY-keyboard-91c4';
let browser: Browser | undefined;
let world: BotWorld;
let server: PageServer;
let slack: Opened | undefined;
/** A second tab in the same window, for opening the bot's links. */
let tab: Opened;

beforeAll(async () => {
  browser = await startChromium();
  if (browser === undefined) return;
  world = await startBotWorld({
    configuration: { ...(await pageOnLoopback()), operations: { leaseSeconds: 20 } },
  });
  server = await startPage({ slack: world.slack, panels: [slackPanel(world.slack)] });
  slack = await openPage(browser, server.url);
  tab = await openTab(slack.page);
});

afterAll(async () => {
  await browser?.close();
  if (browser === undefined) return;
  await server.close();
  await world.close();
});

function use(context: TestContext): Opened {
  return slack ?? context.skip(noChromium);
}

async function openTab(beside: Page): Promise<Opened> {
  const page = await beside.context().newPage();
  page.setDefaultTimeout(30_000);
  const complaints: string[] = [];
  page.on('pageerror', (error) => complaints.push(error.message));
  page.on('console', (message) => complaints.push(message.text()));
  return { page, complaints };
}

/** Sends a command as a user, and extracts the link from the private reply. */
async function link(context: TestContext, line = '/secret set media/jellyfin api-key'): Promise<string> {
  use(context);
  const { admin: user } = people;
  const links = (): readonly string[] =>
    world.slack
      .conversation(user, channels.platform)
      .flatMap((entry) => JSON.stringify(entry).match(/http:\/\/127\.0\.0\.1:\d+\/value\/[\w-]{43}/g) ?? []);
  const before = links();
  await world.slack.say({ user, channel: channels.platform, text: line });
  return world.slack.until(() => links().find((each) => !before.includes(each)), `a link for ${line}`);
}

function cards(): readonly string[] {
  return world.slack.history.map(({ versions }) => versions.at(-1)?.text ?? '');
}

/** The labels of the form's current fields. */
function labels(page: Page): Promise<readonly string[]> {
  return page.locator('dialog .input-block > .label').allTextContents();
}

/** Presses a key on a radio button, and waits until the bot's update of the form has replaced that button. */
async function chooseWith(page: Page, key: string): Promise<void> {
  const radio = await page.locator(':focus').elementHandle();
  await page.keyboard.press(key);
  await radio?.waitForElementState('hidden');
}

/** Approves and merges the latest pull request as someone other than the requester. */
async function approveAndMerge(): Promise<void> {
  const number = world.gitHost.pulls()[0]?.number ?? 0;
  world.gitHost.as('ada').review(number, 'approve');
  await world.gitHost.as('ada').merge(number, 'squash');
}

/** Runs basic accessibility checks in the page. */
const audit = `(() => {
  const wrong = [];
  for (const control of document.querySelectorAll('input:not([type=hidden]), textarea, button')) {
    const label = control.getAttribute('aria-label') || control.textContent || '';
    if (!(control.labels && control.labels.length) && label.trim() === '') wrong.push(control.outerHTML + ' has no name');
    for (const name of (control.getAttribute('aria-describedby') || '').split(' ').filter(Boolean))
      if (!document.getElementById(name)) wrong.push(control.id + ' is described by ' + name + ', which is not there');
  }
  const ids = [...document.querySelectorAll('[id]')].map(({ id }) => id);
  if (new Set(ids).size < ids.length) wrong.push('an id is there twice');
  if (document.documentElement.lang !== 'en' || document.title === '') wrong.push('no language, or no title');
  if (document.querySelectorAll('h1').length !== 1) wrong.push('not one heading');
  if (document.documentElement.scrollWidth > innerWidth) wrong.push('it is wider than the screen');
  if (document.querySelectorAll('[aria-live=polite]').length < 2) wrong.push('nothing is told while it changes');
  return wrong;
})()`;

it('requests a new secret by category, using only the keyboard', async (context) => {
  const { page, complaints } = use(context);
  await say(page, '/secret new');
  const dialog = page.getByRole('dialog');
  await dialog.waitFor();
  // Most secrets belong to an application, so those fields are shown by default.
  expect((await labels(page)).slice(0, 2)).toEqual(['Name', 'Keys']);
  await page.setViewportSize({ width: 1280, height: 1200 });
  await takePicture(dialog, 'new-secret-form');
  await page.setViewportSize({ width: 1280, height: 800 });
  await dialog.getByRole('button', { name: 'More options' }).press('Enter');
  await dialog.getByText('needed before Vault starts').waitFor();
  expect(await page.locator(':focus').getAttribute('value')).toBe('application');
  await dialog.getByRole('radio', { name: /^bootstrap/ }).focus();
  await chooseWith(page, 'Space');
  // The form was rendered again, and the focus hasn't moved.
  for (const category of ['infrastructure', 'application', 'certificate']) {
    await chooseWith(page, 'ArrowDown');
    await expect.poll(() => page.locator(':focus').getAttribute('value')).toBe(category);
    await expect
      .poll(() => labels(page).then((all) => all.includes('DNS names')))
      .toBe(category === 'certificate');
  }
  expect(await labels(page)).toEqual(['Name', 'DNS names', 'Reason (optional)', 'Category (optional)']);
  await chooseWith(page, 'ArrowUp');
  await dialog.getByRole('textbox', { name: 'Keys' }).waitFor();
  await dialog.getByRole('textbox', { name: 'Name', exact: true }).focus();
  await page.keyboard.type('media/jellyseerr');
  await page.keyboard.press('Tab');
  await page.keyboard.type('api-key');
  await page.keyboard.press('Tab');
  await page.keyboard.type('typed');
  await page.keyboard.press('Enter');
  // The length field only applies to generated values.
  await expect.poll(() => labels(page).then((all) => all.join())).not.toContain('Length');
  expect(await dialog.getByRole('textbox', { name: 'Name', exact: true }).inputValue()).toBe(
    'media/jellyseerr',
  );
  await page.keyboard.press('Tab');
  // Skip the location.
  await page.keyboard.press('Tab');
  await page.keyboard.type('API key for the new app');
  // Skip the category, the additional keys, the path, the store, the directory and Cancel.
  for (let stop = 0; stop < 7; stop += 1) await page.keyboard.press('Tab');
  expect(await page.locator(':focus').textContent()).toBe('Create pull request');
  await page.keyboard.press('Enter');
  await dialog.waitFor({ state: 'hidden' });
  await page
    .locator('article strong', { hasText: 'New secret media/jellyseerr: waiting for approval' })
    .waitFor();
  expect(world.vault.read('media/jellyseerr')).toBeUndefined();
  expect(complaints).toEqual([]);
});

it('asks for the value after the merge, and accepts it only on the one-time page', async (context) => {
  const { page } = use(context);
  await approveAndMerge();
  const question = page.locator('article', { hasText: 'needs a value for api-key' });
  await question.getByRole('button', { name: 'Enter the value' }).focus();
  await page.keyboard.press('Enter');
  const card = page.locator('article.ephemeral', { hasText: 'Enter api-key in media/jellyseerr' });
  const code = (await card.textContent())?.match(/[A-Z2-9]{3}-[A-Z2-9]{3}/)?.[0] ?? '';
  const url = await card.getByRole('link', { name: 'Open the one-time page' }).getAttribute('href');
  await page.setViewportSize({ width: 940, height: 800 });
  await page.getByRole('button', { name: 'Behind the scenes' }).click();
  await takePicture(page, 'enter-value');
  const own = tab.page;
  await own.goto(url ?? '');
  expect(await own.locator('h1').textContent()).toBe('Enter api-key in media/jellyseerr');
  expect(await own.locator('.check').textContent()).toBe(code);
  expect(await own.locator('dl').textContent()).toContain('kv/media/jellyseerr');
  await own.getByLabel('Value of api-key', { exact: true }).fill(typed);
  await own.keyboard.press('Enter');
  await own.getByRole('heading', { name: 'api-key in media/jellyseerr was written as v1' }).waitFor();
  await page
    .locator('article:not(.replies article) strong', { hasText: /^✅ media\/jellyseerr has been created/ })
    .waitFor();
  expect(world.vault.read('media/jellyseerr')?.data['api-key']).toBe(typed);
  expect(await page.content()).not.toContain(typed);
  expect(JSON.stringify(world.slack.history)).not.toContain(typed);
});

it('prefills the form from a typed command, and shows the public key of a pair', async (context) => {
  const { page, complaints } = use(context);
  await say(page, '/secret new media/jellyfin-vpn --kind wireguard');
  const dialog = page.getByRole('dialog');
  await dialog.waitFor();
  expect(await dialog.getByRole('textbox', { name: 'Name', exact: true }).inputValue()).toBe(
    'media/jellyfin-vpn',
  );
  expect(await dialog.getByRole('combobox', { name: /^Kind/ }).inputValue()).toBe('wireguard');
  await dialog.getByRole('textbox', { name: 'Keys' }).fill('wg');
  await dialog.getByRole('button', { name: 'Create pull request' }).click();
  await dialog.waitFor({ state: 'hidden' });
  await page
    .locator('article strong', { hasText: 'New secret media/jellyfin-vpn: waiting for approval' })
    .waitFor();
  await approveAndMerge();
  const card = page.locator('article', { hasText: 'Public key (wg.pub)' });
  await card.waitFor();
  const data = world.vault.read('media/jellyfin-vpn')?.data;
  expect(Object.keys(data ?? {})).toEqual(['wg', 'wg.pub']);
  expect(await card.textContent()).toContain(data?.['wg.pub']);
  expect(await page.content()).not.toContain(data?.['wg']);
  expect(complaints).toEqual([]);
});

it('accepts a value using only the keyboard, and reports it as live', async (context) => {
  const url = await link(context);
  const { page, complaints } = tab;
  const answers: string[] = [];
  page.on('response', (response) => {
    void response.text().then(
      (text) => answers.push(text),
      () => undefined,
    );
  });
  await page.goto(url);
  expect(await page.locator('h1').textContent()).toBe('Enter api-key in media/jellyfin');
  expect(await page.locator('dl').textContent()).toContain('kv/media/jellyfin');
  // Tab order: value, reveal, more options, submit.
  await page.keyboard.press('Tab');
  const field = page.getByLabel('Value of api-key', { exact: true });
  expect(await page.locator(':focus').getAttribute('id')).toBe('line-0');
  await page.keyboard.type(`${typed} `);
  expect(await field.getAttribute('type')).toBe('password');
  expect(await page.locator('#note-0').textContent()).toContain('ends with a space');
  await page.keyboard.press('Backspace');
  await page.keyboard.press('Tab');
  await page.keyboard.press('Space');
  expect(await field.getAttribute('type')).toBe('text');
  expect(
    await page.getByRole('button', { name: 'Show the value of api-key' }).getAttribute('aria-pressed'),
  ).toBe('true');
  await page.keyboard.press('Space');
  expect(await field.getAttribute('type')).toBe('password');
  await page.keyboard.press('Tab');
  expect(await page.locator('summary:focus').count()).toBe(1);
  await page.keyboard.press('Tab');
  expect(await page.locator(':focus').getAttribute('type')).toBe('date');
  // The date field has a stop for each of its parts.
  while ((await page.locator('input[type=date]:focus-within').count()) === 1)
    await page.keyboard.press('Tab');
  expect(await page.locator(':focus').textContent()).toBe('Write to Vault');
  await page.keyboard.press('Enter');
  await page.getByRole('heading', { name: /api-key in media\/jellyfin was written as v\d+/ }).waitFor();
  // The element that a screen reader moves to.
  expect(await page.locator(':focus').getAttribute('role')).toBe('alert');
  expect(answers.join()).not.toContain(typed);
  await waitFor(
    () => cards().some((text) => text.startsWith('✅ Set api-key in media/jellyfin')),
    'the card to be live',
    15_000,
  );
  expect(world.vault.read('media/jellyfin')?.data['api-key']).toBe(typed);

  await page.goBack();
  await page.getByRole('heading', { name: 'This link has already been used' }).waitFor();
  await page.goto(url);
  await page.getByRole('heading', { name: 'This link has already been used' }).waitFor();
  await page.reload();
  await page.getByRole('heading', { name: 'This link has already been used' }).waitFor();
  expect(complaints.filter((each) => !/status of 410|favicon/.test(each))).toEqual([]);
});

it('works without scripts, with multiline values and an optional trailing newline', async (context) => {
  const url = await link(context);
  const plain = await browser?.newContext({ javaScriptEnabled: false });
  if (plain === undefined) return;
  const page = await plain.newPage();
  await page.goto(url);
  expect(await page.getByRole('button', { name: /^Show/ }).count()).toBe(0);
  await page.locator('summary').click();
  await page.getByLabel('Multi-line value of api-key').fill(`one ${typed}\ntwo\n`);
  await page.getByRole('button', { name: 'Write to Vault' }).click();
  await page.getByText('api-key ends with a line break').waitFor();
  expect(await page.content()).not.toContain(typed);
  expect(await page.getByLabel('Multi-line value of api-key').inputValue()).toBe('');
  await page.getByLabel('Multi-line value of api-key').fill(`one ${typed}\ntwo\n`);
  await page.getByLabel('Remove it').check();
  await page.getByRole('button', { name: 'Write to Vault' }).click();
  await page.getByRole('heading', { name: /was written as v\d+/ }).waitFor();
  expect(world.vault.read('media/jellyfin')?.data['api-key']).toBe(`one ${typed}\ntwo`);
});

it('keeps a pasted value in its field while the server would refuse the form', async (context) => {
  const { page } = tab;
  await page.goto(await link(context, '/secret set home/paperless secret-key db-password'));
  const first = page.locator('#line-0');
  async function expectStopped(note: string): Promise<void> {
    await first.press('Enter');
    expect(await page.locator('#note-1').textContent()).toContain(note);
    expect(await page.locator(':focus').getAttribute('id')).toBe('line-1');
    expect(await first.inputValue()).toBe(typed);
  }
  await first.fill(typed);
  await expectStopped('Enter this value');
  await page.locator('summary').last().click();
  await page.locator('#lines-1').fill('one\n');
  await expectStopped('ends with a line break');
  await page.locator('#line-1').fill('two');
  await expectStopped('more than one field');
});

it('explains a used, an invalid and a reloaded link', async (context) => {
  const url = await link(context);
  const { page } = tab;
  await page.goto(`${url.slice(0, -43)}${'x'.repeat(43)}`);
  await page.getByRole('heading', { name: 'This link is not valid' }).waitFor();
  // Viewing or reloading the page doesn't consume the link.
  await page.goto(url);
  await page.reload();
  await page.getByLabel('Value of api-key', { exact: true }).fill(typed);
  await page.getByRole('button', { name: 'Write to Vault' }).click();
  await page.getByRole('heading', { name: /was written as v\d+/ }).waitFor();
  // Submit again, as a browser does when it reloads a form response.
  await page.reload();
  await page.getByRole('heading', { name: 'This link has already been used' }).waitFor();
});

it('labels every control, and works on a small screen and in dark mode', async (context) => {
  const url = await link(context, '/secret set home/paperless secret-key db-password');
  const { page } = tab;
  await page.setViewportSize({ width: 360, height: 740 });
  await page.emulateMedia({ colorScheme: 'dark' });
  const complaints = tab.complaints.length;
  await page.goto(url);
  expect(await page.evaluate(audit)).toEqual([]);
  expect(await page.evaluate('getComputedStyle(document.body).backgroundColor')).toBe('rgb(20, 24, 29)');
  expect(await page.evaluate("performance.getEntriesByType('resource').length")).toBe(0);
  expect(tab.complaints.slice(complaints)).toEqual([]);
  await page.setViewportSize({ width: 820, height: 1200 });
  await page.emulateMedia({ colorScheme: 'light' });
  await page.getByLabel('Value of secret-key', { exact: true }).fill('not a real value');
  await takePicture(page, 'one-time-page');
});

it('sends the same value again with a reload, after Vault was unavailable', async (context) => {
  const { page } = tab;
  await page.goto(await link(context, '/secret set home/paperless secret-key'));
  await page.getByLabel('Value of secret-key', { exact: true }).fill(typed);
  for (const { name } of world.vault.replicas) world.vault.seal(name);
  await page.getByRole('button', { name: 'Write to Vault' }).click();
  await page.getByText('This link still works').waitFor();
  expect(await page.content()).not.toContain(typed);
  for (const { name } of world.vault.replicas) world.vault.unseal(name);
  await expect.poll(async () => (await page.reload())?.status()).toBe(200);
  expect(world.vault.read('home/paperless')?.data['secret-key']).toBe(typed);
});
