/** Follows docs/everyday.md in the playground: types its commands, presses its buttons and expects its samples. */

import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { expect, it, onTestFinished } from 'vitest';
import { isUpdating, updateSample } from './samples.ts';
import { enterValue, messages, noChromium, openPage, say, startChromium } from './start-chromium.ts';
import { startPlayground } from './start-playground.ts';

const instruction =
  /^(?<command>\/secret .+)|```text\n(?<sample>[^`]+)```|Press \*(?<action>Seal|Unseal)\* next to (?<nodes>[^.]+)|(?:[Pp]ress|then) \*(?<button>[^*…]+)…?\*|select \*\*(?<account>\w+)|turn on \*(?<toggle>[^*]+)\*/gm;

/** The replies that a reader waits for, but that the page doesn't show. */
const unshownReplies: Readonly<Record<string, RegExp>> = {
  '/secret rotate media/prowlarr PROWLARR_API_KEY': /✅ Rotated PROWLARR_API_KEY/,
  'I revoked': /✅ .*revo/,
  Approve: /approved by ada/,
  'Run this plan': /Deleted .*v1/,
};

/** The keys of each one-time page, in the order of the examples. */
const enteredKeys: [string, ...string[]][] = [['OPENAI_API_KEY', 'DB_USER'], ['claim-token']];

/** The size of each message that the reader has seen, by its ID and title. */
const sizes = new Map<string, { words: number; buttons: number }>();

/** Counts the words outside Details, including those on buttons. Skips messages that are in progress. */
async function measure(page: Page): Promise<void> {
  const shown = await messages(page).evaluateAll((articles) =>
    articles.map((article) => {
      const read = (selector: string) =>
        [...article.querySelectorAll<HTMLElement>(selector)].map((each) => each.innerText);
      const buttons = read('.slack-button').filter((label) => label !== 'Details');
      return {
        id: article.dataset['ts'],
        text: [...read('.block:not(.actions)'), ...buttons].join('\n'),
        buttons: buttons.length,
      };
    }),
  );
  for (const { id, text, buttons } of shown.filter((each) => !each.text.startsWith('🔄')))
    sizes.set(`${id} ${text.split('\n')[0]}`, { words: text.match(/\w\S*/g)?.length ?? 0, buttons });
}

/** Leaves its switch on, as a reader would. */
async function followReadme(page: Page): Promise<void> {
  const [, label = 'no switch', line = ''] =
    /switch on "([^"]+)",\s+and type `([^`]+)`/.exec(readFileSync('README.md', 'utf8')) ?? [];
  await page.getByText(label).click();
  await say(page, line);
  await messages(page).filter({ hasText: 'healthy again' }).waitFor();
}

async function press(page: Page, label: string): Promise<void> {
  const name = new RegExp(`^${label}`);
  const button = page.getByRole('button', { name }).or(page.getByRole('link', { name })).last();
  await button.waitFor();
  await measure(page);
  await (label === 'Open the one-time page' ? enterValue(page, ...enteredKeys.shift()) : button.click());
}

async function expectSample(page: Page, sample: string): Promise<void> {
  const conversation = async (): Promise<string> => (await messages(page).allTextContents()).join('\n');
  try {
    for (const line of sample.trim().split('\n')) await expect.poll(conversation).toContain(line);
  } catch (error) {
    if (!isUpdating) throw error;
    updateSample('docs/everyday.md', sample, (await messages(page).allInnerTexts()).join('\n').split('\n'));
  }
}

it('the everyday page works after the README’s example, in short messages', async (context) => {
  const browser = await startChromium();
  if (browser === undefined) return context.skip(noChromium);
  onTestFinished(() => browser.close());
  const playground = await startPlayground();
  onTestFinished(() => playground.close());
  const { page, complaints } = await openPage(browser, playground.url);
  const conversation = async (): Promise<string> => (await messages(page).allTextContents()).join('\n');
  const steps = [...readFileSync('docs/everyday.md', 'utf8').matchAll(instruction)];
  expect(steps.length).toBeGreaterThan(20);

  await followReadme(page);
  await playground.untilSealIsSeparate();
  for (const { groups: { command, sample, button, account, toggle, action, nodes } = {} } of steps) {
    if (toggle !== undefined) await page.getByText(toggle).click();
    if (command !== undefined) await say(page, command);
    if (button !== undefined) await press(page, button);
    for (const node of nodes?.match(/vault-\d/g) ?? []) await press(page, `${action} ${node}`);
    if (account !== undefined) await page.getByRole('radio', { name: account, exact: true }).check();
    if (sample !== undefined) await expectSample(page, sample);
    const reply = unshownReplies[command ?? button ?? ''];
    if (reply !== undefined) await expect.poll(conversation).toMatch(reply);
  }

  expect(await conversation()).not.toContain('🔴');
  expect(await messages(page).last().textContent()).not.toMatch(/media\/(?!jellyfin)/);
  expect(await conversation()).not.toContain('⏳ home/mealie needs');
  await measure(page);
  const words = [...sizes.values()].map((each) => each.words).toSorted((a, b) => a - b);
  expect(words[Math.floor(words.length / 2)]).toBeLessThanOrEqual(45);
  expect([...sizes].filter(([, { buttons }]) => buttons > 4)).toEqual([]);
  expect(complaints).toEqual([]);
}, 300_000);
