/** Follows docs/everyday.md in the playground: types its commands, presses its buttons and expects its samples. */

import { readFileSync } from 'node:fs';
import type { Page } from 'playwright-core';
import { expect, it, onTestFinished } from 'vitest';
import { isUpdating, updateSample } from './samples.ts';
import { enterValue, messages, noChromium, openPage, say, startChromium } from './start-chromium.ts';
import { startPlayground } from './start-playground.ts';

const instruction =
  /^(?<command>\/secret .+)|```text\n(?<sample>[^`]+)```|(?:[Pp]ress|then) \*(?<button>[^*…]+)…?\*|select \*\*(?<account>\w+)|turn on \*(?<toggle>[^*]+)\*/gm;

/** The replies that a reader waits for, but that the page doesn't show. */
const unshownReplies: Readonly<Record<string, RegExp>> = {
  '/secret rotate media/jellyfin api-key': /✅ Rotated api-key in media\/jellyfin/,
  'I revoked': /✅ .*revo/,
  Approve: /approved by ada/,
  'Run this plan': /Deleted .*v1/,
};

/** The keys of each one-time page, in the order of the examples. */
const enteredKeys: [string, ...string[]][] = [['OPENAI_API_KEY', 'DB_USER'], ['claim-token']];

async function press(page: Page, label: string): Promise<void> {
  if (label === 'Open the one-time page') return enterValue(page, ...enteredKeys.shift());
  // The staged failure of home/mealie has a message with the same button.
  if (label === 'Provide the values')
    return messages(page).filter({ hasText: 'home/notebook' }).getByRole('button', { name: label }).click();
  const name = new RegExp(`^${label}`);
  await page.getByRole('button', { name }).or(page.getByRole('link', { name })).last().click();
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

it('the everyday page works from top to bottom, and leaves nothing to do in media', async (context) => {
  const browser = await startChromium();
  if (browser === undefined) return context.skip(noChromium);
  onTestFinished(() => browser.close());
  const playground = await startPlayground();
  onTestFinished(() => playground.close());
  const { page, complaints } = await openPage(browser, playground.url);
  const conversation = async (): Promise<string> => (await messages(page).allTextContents()).join('\n');
  const steps = [...readFileSync('docs/everyday.md', 'utf8').matchAll(instruction)];
  expect(steps.length).toBeGreaterThan(20);

  for (const { groups: { command, sample, button, account, toggle } = {} } of steps) {
    if (toggle !== undefined) await page.getByText(toggle).click();
    if (command !== undefined) await say(page, command);
    if (button !== undefined) await press(page, button);
    if (account !== undefined) await page.getByRole('radio', { name: account, exact: true }).check();
    if (sample !== undefined) await expectSample(page, sample);
    const reply = unshownReplies[command ?? button ?? ''];
    if (reply !== undefined) await expect.poll(conversation).toMatch(reply);
  }

  expect(await conversation()).not.toContain('🔴');
  expect(await messages(page).last().textContent()).not.toContain('media/');
  expect(complaints).toEqual([]);
}, 300_000);
