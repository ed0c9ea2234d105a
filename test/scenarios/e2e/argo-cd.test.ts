import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it, type TestContext } from 'vitest';
import { noChromium, type Opened, openPage, say, startChromium } from './start-chromium.ts';
import { type Playground, startPlayground } from './start-playground.ts';

let browser: Browser | undefined;
let playground: Playground | undefined;
let shared: Opened | undefined;

beforeAll(async () => {
  browser = await startChromium();
  if (browser === undefined) return;
  playground = await startPlayground('--deployer', 'argocd');
  shared = await openPage(browser, playground.url);
}, 120_000);

afterAll(async () => {
  await browser?.close();
  await playground?.close();
});

function use(context: TestContext): Opened {
  return shared ?? context.skip(noChromium);
}

async function seeMessage(page: Page, text: RegExp): Promise<void> {
  await page.locator('article:not(.replies article)', { hasText: text }).waitFor({ timeout: 60_000 });
}

it('restarts an Argo Rollout after a rotation', async (context) => {
  const { page } = use(context);
  await page.getByRole('region', { name: 'Workloads' }).getByText('Rollout', { exact: true }).waitFor();
  await say(page, '/secret rotate media/jellyfin api-key');
  await seeMessage(page, /✅ Rotated .*Restarted media\/jellyfin/);
});

it('waits for a manual sync of a new key, and finishes after it', async (context) => {
  const { page, complaints } = use(context);
  await say(page, '/secret new home/paperless session-key --category application');
  await page.locator('article a', { hasText: 'Open pull request #1' }).click();
  const pull = page.getByRole('region', { name: 'Pull request', exact: true });
  await pull.getByRole('radio', { name: 'ada' }).check();
  await pull.getByRole('button', { name: 'Approve' }).click();
  await seeMessage(page, /ready to merge/);
  await pull.getByRole('button', { name: 'Merge' }).click();
  await seeMessage(page, /not applied yet.*argocd\/paperless/);
  await page.keyboard.press('Escape');
  await page.getByRole('button', { name: 'Sync paperless' }).click();
  await seeMessage(page, /✅ .*home\/paperless has been added/);
  expect(await page.locator('body').textContent()).not.toMatch(/flux/i);
  expect(complaints).toEqual([]);
}, 180_000);
