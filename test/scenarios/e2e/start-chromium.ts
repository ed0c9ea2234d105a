import { join } from 'node:path';
import { type Browser, type BrowserServer, chromium, type Locator, type Page } from 'playwright-core';
import { inject } from 'vitest';
import { findChromium } from './find-chromium.ts';

export { noChromium } from './find-chromium.ts';

/** Only the page may cause network requests. */
const flags = [
  '--no-sandbox',
  '--disable-gpu',
  '--disable-quic',
  '--no-first-run',
  '--disable-background-networking',
  '--disable-component-update',
  '--disable-sync',
  // Each of these costs a second of CPU time.
  '--renderer-process-limit=1',
];

/** Connects to this run's Chromium. Without one, the tests are skipped with a reason. */
export async function startChromium(): Promise<Browser | undefined> {
  const address = inject('chromium');
  return address === undefined ? undefined : chromium.connect(address);
}

/** Starts an installed Chromium, if there is one. */
export async function launchChromium(): Promise<BrowserServer | undefined> {
  const executablePath = findChromium();
  return executablePath === undefined ? undefined : chromium.launchServer({ executablePath, args: flags });
}

export interface Opened {
  readonly page: Page;
  /** Problems that the page reported: errors, blocked resources and policy violations. */
  readonly complaints: readonly string[];
}

const takesPictures = process.env['SCREENSHOTS'] !== undefined;

/** Opens the playground in a new window. */
export async function openPage(
  browser: Browser,
  url: string,
  viewport = { width: 1280, height: 800 },
): Promise<Opened> {
  const context = await browser.newContext({
    viewport,
    // Animations are expensive to render without a GPU.
    reducedMotion: 'reduce',
    deviceScaleFactor: takesPictures ? 1.5 : 1,
  });
  const page = await context.newPage();
  page.setDefaultTimeout(30_000);
  const complaints: string[] = [];
  page.on('pageerror', (error) => complaints.push(error.message));
  page.on('console', (message) => {
    if (message.type() === 'error' || message.type() === 'warning')
      complaints.push(`${message.text()} ${message.location().url}`);
  });
  await page.goto(url);
  await page.locator('#channels button').first().waitFor({ state: 'attached' });
  return { page, complaints };
}

/** Types a line into the composer and sends it. */
export async function say(page: Page, text: string): Promise<void> {
  const input = page.locator('#composer-input');
  await input.fill(text);
  await page.locator('#send').click();
}

/** The messages in the channel, without their threads. */
export const messages = (page: Page): Locator => page.locator('article:not(.replies article)');

/** Follows the newest link to the key’s one-time page, and submits a value for each key. */
export async function enterValue(page: Page, key: string, ...others: readonly string[]): Promise<void> {
  const link = messages(page).filter({ hasText: key }).getByRole('link', { name: 'Open the one-time page' });
  const [tab] = await Promise.all([page.context().waitForEvent('page'), link.last().click()]);
  for (const each of [key, ...others])
    await tab.getByLabel(`Value of ${each}`, { exact: true }).fill(`a-new-value-of-${each}-91c4`);
  await tab.keyboard.press('Enter');
  await tab.getByRole('heading', { name: /was written|Wrote \d+ values/ }).waitFor();
  await tab.close();
}

/** Takes a screenshot for the docs if SCREENSHOTS=1 is set. */
export async function takePicture(what: Page | Locator, name: string): Promise<void> {
  if (!takesPictures) return;
  const path = join(import.meta.dirname, '../../../docs/images', `${name}.png`);
  await what.screenshot({ path, animations: 'disabled' });
}
