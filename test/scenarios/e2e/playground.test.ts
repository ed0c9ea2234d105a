import { readFileSync } from 'node:fs';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it, type TestContext } from 'vitest';
import { noChromium, type Opened, openPage, say, startChromium, takePicture } from './start-chromium.ts';
import { type Playground, startPlayground } from './start-playground.ts';

/* Tests the playground as a user runs it: `node playground/main.ts`, opened in Chromium. */

let browser: Browser | undefined;
let playground: Playground | undefined;
let shared: Opened | undefined;

beforeAll(async () => {
  browser = await startChromium();
  if (browser === undefined) return;
  playground = await startPlayground();
  shared = await openPage(browser, playground.url);
}, 120_000);

afterAll(async () => {
  await browser?.close();
  await playground?.close();
});

/** All tests share one window, as a user would. */
function use(context: TestContext): Opened {
  return shared ?? context.skip(noChromium);
}

/** Long enough for the bot, Flux and External Secrets to finish, even on a busy machine. */
const patience = { timeout: 60_000 };

/** Excludes thread replies, which repeat the text of their message. */
const cards = 'article:not(.replies article)';

async function seeCard(page: Page, title: RegExp): Promise<void> {
  await page.locator(`${cards} strong`, { hasText: title }).waitFor(patience);
}

/** The message about the staged failure can arrive during any test. */
const unstaged = (page: Page) => page.locator('article', { hasNot: page.locator('.staged') });

const pull = (page: Page) => page.getByRole('region', { name: 'Pull request', exact: true });

/** Focuses the element and presses Enter, as a keyboard user would. */
async function pressKey(page: Page, button: string): Promise<void> {
  await pull(page).getByRole('button', { name: button }).focus();
  await page.keyboard.press('Enter');
}

/** The title of a verified rotation. */
const live = /^✅ Rotated .* in media\/(?:jellyfin|sonarr)\b/;

it('rotates and verifies a secret from a typed command', async (context) => {
  const { page, complaints } = use(context);
  await say(page, '/secret rotate media/sonarr SONARR_API_KEY');
  await seeCard(page, live);
  const all = unstaged(page);
  expect(await all.count()).toBe(1);
  expect(await all.textContent()).toMatch(/Version \d+ is live in media\/sonarr\. Restarted the workload\./);
  expect(await all.textContent()).toContain('accepted the new SONARR_API_KEY, and refused the old one');
  expect(complaints).toEqual([]);
});

it('prompts for missing arguments in a searchable form', async (context) => {
  const { page } = use(context);
  await say(page, '/secret rotate');
  const dialog = page.getByRole('dialog');
  await dialog.waitFor();
  const target = dialog.getByRole('combobox', { name: 'Secret' });
  await target.pressSequentially('jelly');
  await dialog.getByRole('option', { name: 'media/jellyfin' }).waitFor();
  await target.press('Enter');
  const keys = dialog.getByRole('combobox', { name: /^Keys/ });
  await keys.click();
  await dialog.getByRole('option', { name: 'api-key' }).click();
  const before = await page.locator('article strong', { hasText: live }).count();
  await dialog.getByRole('button', { name: 'Rotate' }).click();
  await dialog.waitFor({ state: 'hidden' });
  await expect
    .poll(() => page.locator('article strong', { hasText: live }).count(), { timeout: 30_000 })
    .toBe(before + 1);
});

it('shows the details when a message’s button is clicked', async (context) => {
  const { page } = use(context);
  await unstaged(page).last().getByRole('button', { name: 'Details' }).click();
  const dialog = page.getByRole('dialog');
  await dialog.getByText(/wrote v\d+ to Vault/).waitFor();
  await page.keyboard.press('Escape');
  await dialog.waitFor({ state: 'hidden' });
});

it('takes a new secret from the command to live after a second person approves', async (context) => {
  const { page, complaints } = use(context);
  await say(page, '/secret new media/jellyseerr api-key --reason "movie requests"');
  await seeCard(page, /New secret media\/jellyseerr: waiting for approval/);
  const inVault = page.getByRole('region', { name: 'Secrets in Vault' }).getByText('kv/media/jellyseerr');
  expect(await inVault.count()).toBe(0);
  await page.getByRole('region', { name: 'Pull requests' }).getByText('waiting').waitFor();
  await takePicture(page, 'playground');

  // The message links to the Git host's page, which opens next to the conversation.
  await page.locator('article a', { hasText: 'Open pull request #1' }).click();
  await pull(page).getByRole('heading', { name: 'Add the secret media/jellyseerr' }).waitFor();
  const added = await pull(page).locator('.diff .added').allTextContents();
  expect(added.map((line) => line.replace(/\s+/g, ' '))).toContain('+ - ./externalsecret.yaml');
  expect(complaints).toEqual([]);

  // The requester can't approve it.
  await pull(page).getByRole('radio', { name: 'robin' }).check();
  await pressKey(page, 'Approve');
  await pull(page)
    .getByText(/robin requested the change/)
    .waitFor(patience);

  // An approval applies to one commit, so a new commit dismisses it.
  await pull(page).getByRole('radio', { name: 'ada' }).check();
  await pressKey(page, 'Approve');
  await seeCard(page, /: approved by ada, ready to merge/);
  await pressKey(page, 'Push another commit');
  await seeCard(page, /waiting for approval/);
  await pull(page).getByText('approved an earlier commit').first().waitFor();
  await pressKey(page, 'Approve');
  await seeCard(page, /: approved by ada, ready to merge/);
  await pressKey(page, 'Merge');
  await seeCard(page, /^✅ media\/jellyseerr has been created/);
  await page
    .locator('article:not(.replies article)')
    .last()
    .evaluate((message) => message.scrollIntoView());
  await takePicture(page, 'new-secret');

  await page.keyboard.press('Escape');
  await page.getByRole('button', { name: 'Open pull request #1' }).waitFor();
  await page.getByRole('region', { name: 'ExternalSecrets' }).getByText('media/jellyseerr').waitFor();
  await inVault.waitFor();
}, 180_000);

it('leaves nothing behind if a pull request is closed', async (context) => {
  const { page } = use(context);
  await say(page, '/secret new media/jellyfin-vue token --category application --reason "a first try"');
  await seeCard(page, /New secret media\/jellyfin-vue: waiting for approval/);
  await page.getByRole('button', { name: 'Open pull request #2' }).click();
  await pull(page).getByRole('radio', { name: 'sam' }).check();
  await pressKey(page, 'Close');
  await seeCard(page, /media\/jellyfin-vue was not added/);
  expect(await page.locator(cards).last().textContent()).toContain('was closed without being merged');
  await page.keyboard.press('Escape');
  const secrets = page.getByRole('region', { name: 'Secrets in Vault' });
  await secrets.getByText('kv/media/jellyseerr').waitFor();
  expect(await secrets.getByText('kv/media/jellyfin-vue').count()).toBe(0);
}, 120_000);

it('rolls back a value that breaks an app, as the README says', async (context) => {
  const { page } = use(context);
  const [, label = 'no switch', line = ''] =
    /switch on "([^"]+)",\s+and type `([^`]+)`/.exec(readFileSync('README.md', 'utf8')) ?? [];
  const fault = page.getByText(label);
  await fault.click();
  await say(page, line);
  await seeCard(page, /^🟠 Undid the rotation of api-key in media\/jellyfin/);
  const card = page.locator(cards, { hasText: 'Undid' });
  expect(await card.textContent()).toContain('healthy again with the old value');
  await takePicture(card, 'rollback');
  await fault.click();
});

it('shows the effect of a fault and how to fix it', async (context) => {
  const { page } = use(context);
  const behind = page.getByRole('complementary', { name: 'Behind the scenes' });
  await behind
    .getByRole('button', { name: /^Seal / })
    .first()
    .click();
  await behind.getByText('sealed', { exact: true }).waitFor();
  await say(page, '/vault status');
  await page
    .locator('article', { hasText: /sealed/ })
    .last()
    .waitFor();
  await behind.getByRole('button', { name: /^Unseal / }).click();
  await behind.getByText('sealed', { exact: true }).waitFor({ state: 'detached' });
});

it('tells a user without permission whom to ask', async (context) => {
  const { page } = use(context);
  await page.getByRole('radio', { name: 'Sam' }).click();
  await say(page, '/secret rotate media/jellyfin api-key');
  await page.locator('article.ephemeral', { hasText: '🔴' }).last().waitFor();
});

it('starts with three commands to try, and labels messages about the staged failure', async (context) => {
  const { page } = use(context);
  await page.getByRole('radio', { name: 'Ada' }).click();
  await page.getByRole('heading', { name: 'Welcome to the playground, Ada' }).waitFor();
  expect(await page.locator('.welcome button').count()).toBe(3);
  await say(page, '/secret status home/mealie');
  await page.getByText('Staged example: home/mealie').first().waitFor(patience);
  expect(await page.locator('article', { hasText: 'jellyseerr' }).locator('.staged').count()).toBe(0);
});

it('never links outside the machine, even to a pull request that is not listed yet', async (context) => {
  const { page } = use(context);
  await page.locator('article a[data-url$="/pull/1"]').first().waitFor({ state: 'attached' });
  const hosts = await page.evaluate('[...document.links].map((link) => link.hostname)');
  expect(new Set(hosts as string[])).toEqual(new Set(['127.0.0.1']));

  // Empty the page's list of pull requests, as if the message had arrived first.
  await page.evaluate(`import('./pulls.js').then(({ drawPulls }) => {
    drawPulls({ pulls: [], accounts: [] });
    document.querySelector('article a[data-url$="/pull/1"]').click();
  })`);
  expect(page.context().pages()).toHaveLength(1);
  // Another pull request makes the server send the list again.
  await say(page, '/secret new media/jellystat token --category application --reason "statistics"');
  await pull(page).getByRole('heading', { name: /#1$/ }).waitFor(patience);
});

it('replaces an S3 key at its issuer, and disables the old one', async (context) => {
  const { page } = use(context);
  await say(page, '/secret rotate storage/backups');
  await seeCard(page, /^✅ .*storage\/backups/);
  await page.getByText('disabled', { exact: true }).waitFor({ ...patience, state: 'attached' });
}, 120_000);

it('shows each secret’s age and due date on a phone, without scrolling sideways', async (context) => {
  if (browser === undefined || playground === undefined) return context.skip(noChromium);
  const { page } = await openPage(browser, playground.url, { width: 390, height: 844 });
  await say(page, '/secret list');
  const table = page.locator('pre', { hasText: /^Secret +Age +Due/ }).last();
  const lines = (await table.innerText()).split('\n');
  expect(lines.join('\n')).toMatch(/home\/homarr ! +\d+d +\d+d ago/);
  expect(lines.join('\n')).toMatch(/media\/plex ! +\d+d +expires \dd/);
  expect(lines.join('\n')).toMatch(/media\/plex !.*\n +└ \S/);
  const [visible, whole] = await table.evaluate((pre) => [pre.clientWidth - 10, pre.scrollWidth - 20]);
  const characterWidth = whole / Math.max(...lines.map(({ length }) => length));
  expect((lines[0]?.indexOf('  Auto') ?? Number.NaN) * characterWidth).toBeLessThan(visible);
});
