/** Follows the bot's buttons in Chromium from a leak in the playground to an empty to-do list. */

import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { enterValue, messages, noChromium, openPage, say, startChromium } from './start-chromium.ts';
import { startPlayground } from './start-playground.ts';

let browser: Browser | undefined;

beforeAll(async () => {
  browser = await startChromium();
});

afterAll(() => browser?.close());

const patience = { timeout: 90_000 };

const maxSteps = 11;

/** The newest version of each path in `media` when the playground starts. */
const leaked = {
  'media/jellyfin': 7,
  'media/plex': 1,
  'media/tautulli': 2,
  prowlarr: 1,
  radarr: 2,
  sonarr: 3,
};

/** On a phone, the side panel covers the conversation. */
async function behindTheScenes<T>(page: Page, act: () => Promise<T>): Promise<T> {
  const toggle = page.getByRole('button', { name: 'Behind the scenes' });
  await toggle.click();
  const result = await act();
  await toggle.click();
  return result;
}

function doOutside(page: Page, task: string): Promise<void> {
  return behindTheScenes(page, async () => {
    const button = page.getByRole('region', { name: 'Manual steps' }).getByRole('button', { name: task });
    await button.click();
    await button.waitFor({ state: 'detached' });
  });
}

function readableVersions(page: Page, path: string): Promise<readonly number[]> {
  return behindTheScenes(page, async () => {
    const row = page
      .getByRole('region', { name: 'Secrets in Vault' })
      .getByRole('listitem')
      .filter({ has: page.getByText(`kv/${path}`, { exact: true }) });
    return ((await row.locator('small').innerText()).match(/\d+/g) ?? []).map(Number);
  });
}

it('leads from a leak to an empty list in at most eleven steps, on a phone', async (context) => {
  if (browser === undefined) return context.skip(noChromium);
  const playground = await startPlayground();
  onTestFinished(() => playground.close());
  const { page, complaints } = await openPage(browser, playground.url, { width: 390, height: 844 });
  const isReplaced = async (path: keyof typeof leaked): Promise<boolean> => {
    const versions = await readableVersions(page, path);
    return versions.length > 0 && versions.every((version) => version > leaked[path]);
  };
  // A step is a command or one of the bot's buttons, with the manual task and the one-time page that it needs.
  let steps = 1;
  const press = async (name: RegExp, within = messages(page)): Promise<void> => {
    steps += 1;
    const button = within.getByRole('button', { name }).last();
    await button.waitFor(patience);
    await button.click(patience);
  };
  const finished = async (path: keyof typeof leaked): Promise<void> => {
    await expect.poll(() => isReplaced(path), patience).toBe(true);
    await expect.poll(() => messages(page).filter({ hasText: '🔄' }).count(), patience).toBe(0);
  };
  expect(await isReplaced('media/plex')).toBe(false);

  await say(page, '/secret leaked media');
  await press(/^Rotate/);
  await press(/^Show the to-do list/);
  // The report must not call versions deleted that are kept for the untested database password.
  const report = page.locator('.replies article', { hasText: 'Leak report' });
  expect(await report.textContent(patience)).toContain('(v4). Sonarr accepted');
  await doOutside(page, 'Revoke at the vendor');
  await press(/^I revoked claim-token/);
  await press(/^Set claim-token in/);
  await enterValue(page, 'claim-token');
  await finished('media/plex');
  await doOutside(page, 'Change in the database');
  await press(/^Set SONARR_DB_PASSWORD/);
  await enterValue(page, 'SONARR_DB_PASSWORD');
  // Running pods don't prove an entered password, so a person has to delete the leaked versions.
  const result = messages(page).filter({ hasText: '✅ Set SONARR_DB_PASSWORD' });
  await result.getByText('Nothing has tested the current').waitFor(patience);
  expect(await isReplaced('sonarr')).toBe(false);
  await press(/^Delete the leaked versions of media\/sonarr…/, result);
  await messages(page).getByText('Undo will no longer work').waitFor(patience);
  await press(/^Run this plan/);
  await finished('sonarr');
  await doOutside(page, 'Remove the pin');
  // The list offered no rotation while the version was pinned.
  await press(/^Diagnose media\/tautulli/);
  await press(/^Rotate media\/tautulli/);
  await finished('media/tautulli');
  // Only the leak's own button limits the list to `media`.
  await press(/^Show the to-do list/, messages(page).filter({ hasText: 'The leak is recorded' }));

  await messages(page).getByText('No open items').waitFor(patience);
  expect(steps).toBeLessThanOrEqual(maxSteps);
  for (const path of Object.keys(leaked) as (keyof typeof leaked)[])
    expect(await isReplaced(path), path).toBe(true);
  expect(await page.evaluate('document.documentElement.scrollWidth')).toBeLessThanOrEqual(390);
  expect(complaints).toEqual([]);
}, 300_000);
