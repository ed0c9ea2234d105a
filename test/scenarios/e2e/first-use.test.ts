/** What a newcomer tries in the playground, on a phone. */

import { execFile } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { promisify } from 'node:util';
import type { Browser } from 'playwright-core';
import { afterAll, beforeAll, expect, it } from 'vitest';
import { noChromium, openPage, say, startChromium } from './start-chromium.ts';
import { type Playground, startPlayground } from './start-playground.ts';

let browser: Browser | undefined;
let playground: Playground;

beforeAll(async () => {
  [browser, playground] = await Promise.all([startChromium(), startPlayground()]);
}, 120_000);

afterAll(() => Promise.all([browser?.close(), playground?.close()]));

const patience = { timeout: 60_000 };
const phone = { width: 390, height: 844 };

it('classifies the playground’s keys with the kubeconfig from its greeting', async () => {
  const env = { KUBECONFIG: /KUBECONFIG=(\S+)/.exec(playground.greeting)?.[1] ?? '/dev/null' };
  const { stdout } = await promisify(execFile)(process.execPath, ['src/main.ts', 'secret', 'classify'], {
    env,
  });
  expect(stdout).toMatch(/\b[1-9]\d+ keys/);
});

it('runs the manual’s script with the variables from its greeting', async () => {
  const [, exports] = /^ *(export .+)/m.exec(playground.greeting);
  const [, script] = /```bash\n([^`]+)```/.exec(readFileSync('docs/gate.md', 'utf8'));
  const cli = `chatelaine() { '${process.execPath}' src/main.ts "$@"; }`;
  const run = (text: string) =>
    promisify(execFile)('bash', ['-c', [exports, cli, text].join('\n')], {
      env: { PATH: process.env['PATH'] },
    });
  await expect(run(script.replace('restarts-anyway', 'no-way-back'))).rejects.toMatchObject({
    code: 1,
    stdout: expect.stringContaining('--no-restart --plan'),
  });
  expect((await run(script)).stdout).toContain('Rotated PROWLARR_API_KEY');
}, 240_000);

it('answers the README’s first command in green if nothing crashes', async (context) => {
  if (browser === undefined) return context.skip(noChromium);
  const [line = ''] = /\/secret rotate [^`]+/.exec(readFileSync('README.md', 'utf8')) ?? [];
  const { page } = await openPage(browser, playground.url, phone);
  await say(page, line);
  expect(await page.locator('article', { hasText: '✅' }).textContent(patience)).toContain('Rotated');
}, 120_000);

it('follows a key that a reviewer renames in the manifest', async (context) => {
  if (browser === undefined) return context.skip(noChromium);
  const { page, complaints } = await openPage(browser, playground.url, phone);
  await say(page, '/secret new media/jellyseerr api-key');
  await page.locator('article a', { hasText: 'Open pull request #1' }).click(patience);
  const file = page.locator('.file', { has: page.locator('summary', { hasText: 'externalsecret.yaml' }) });
  await file.getByRole('button', { name: 'Edit file' }).click();
  const field = file.getByRole('textbox');
  await field.fill((await field.inputValue()).replaceAll('api-key', 'web-token'));
  await page.keyboard.press('Escape');
  await file.getByRole('button', { name: 'Commit changes' }).click();
  await file.locator('.added', { hasText: 'web-token' }).first().waitFor(patience);
  await expect
    .poll(() => page.locator('article', { hasText: 'web-token' }).count(), patience)
    .toBeGreaterThan(0);
  expect(complaints).toEqual([]);
}, 120_000);
