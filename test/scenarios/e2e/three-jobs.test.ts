/** Tries the README's three jobs in a new playground, and takes their pictures. */

import { expect, it, onTestFinished } from 'vitest';
import { messages, noChromium, openPage, say, startChromium, takePicture } from './start-chromium.ts';
import { startPlayground } from './start-playground.ts';

const nodes = ['vault-0', 'vault-1', 'vault-2'];

it('rotates a key, opens a pull request and reports a seal', async (context) => {
  const browser = await startChromium();
  if (browser === undefined) return context.skip(noChromium);
  onTestFinished(() => browser.close());
  const playground = await startPlayground();
  onTestFinished(() => playground.close());
  // The window is tall enough to show every message whole.
  const { page, complaints } = await openPage(browser, playground.url, { width: 1280, height: 1200 });

  await say(page, '/secret rotate media/jellyfin api-key');
  const rotation = messages(page).filter({ hasText: '✅ Rotated api-key in media/jellyfin' });
  await rotation.waitFor();
  // A default installation has no worker, so it can't test a login.
  expect(await rotation.innerText()).not.toContain('accepted');
  await takePicture(rotation, 'rotation');

  await say(page, '/secret new media/jellyseerr api-key --reason "movie requests"');
  const pullRequest = messages(page).filter({ hasText: 'media/jellyseerr: waiting for approval' });
  await pullRequest.waitFor();
  await takePicture(pullRequest, 'pull-request');

  await playground.untilSealIsSeparate();
  for (const node of nodes) await page.getByRole('button', { name: `Seal ${node}` }).click();
  const alert = messages(page).filter({ hasText: /🔴 Vault .*sealed/ });
  await alert.waitFor();
  await expect.poll(() => alert.innerText()).toMatch(/operator unseal/);
  await takePicture(alert, 'seal-alert');

  for (const node of nodes) await page.getByRole('button', { name: `Unseal ${node}` }).click();
  await messages(page).filter({ hasText: '✅ Vault has recovered' }).waitFor();
  expect(complaints).toEqual([]);
}, 120_000);
