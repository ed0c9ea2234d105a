/** `chatelaine playground --clusters 2` in Chromium. */

import { expect, it, onTestFinished } from 'vitest';
import { noChromium, openPage, say, startChromium } from './start-chromium.ts';
import { startPlayground } from './start-playground.ts';

const patience = { timeout: 60_000 };

it('rotates a secret in staging and production, and shows when staging is cut off', {
  timeout: 180_000,
}, async (context) => {
  const browser = (await startChromium()) ?? context.skip(noChromium);
  onTestFinished(() => browser.close());
  const playground = await startPlayground('--clusters', '2');
  onTestFinished(() => playground.close());
  const { page, complaints } = await openPage(browser, playground.url);
  for (const cluster of ['staging', 'production'])
    await page
      .getByRole('region', { name: `ExternalSecrets in ${cluster}` })
      .getByText('media/jellyfin')
      .waitFor();

  await say(page, '/secret rotate media/jellyfin api-key');
  const rotated = page.locator('article', { hasText: /✅ Rotated api-key in media\/jellyfin/ });
  await rotated.waitFor(patience);
  expect(await rotated.textContent()).toMatch(/staging.*production/);

  await page.getByText('Unreachable (connection refused)').click();
  const warnings = async (): Promise<number> => {
    await say(page, '/secret status media/jellyfin');
    return page.locator('article', { hasText: /🟠.*cluster staging/ }).count();
  };
  await expect.poll(warnings, { ...patience, interval: 1_000 }).toBeGreaterThan(0);
  // Reaching the switches must scroll only their own column.
  expect(await page.evaluate('window.scrollY')).toBe(0);
  expect(complaints).toEqual([]);
});
