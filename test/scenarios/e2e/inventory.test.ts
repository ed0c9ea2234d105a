import type { Locator } from 'playwright-core';
import { expect, it, onTestFinished } from 'vitest';
import { startPage } from '../../../playground/page/server.ts';
import { slackPanel } from '../../../playground/page/slack-panel.ts';
import { homelab } from '../../../playground/vault/seed.ts';
import { startBotWorld } from '../../support/bot-world.ts';
import { noChromium, openPage, say, startChromium, takePicture } from './start-chromium.ts';

const screens = [
  { name: 'desktop', width: 1280, height: 800 },
  { name: 'phone', width: 390, height: 844 },
];

it.for(screens)(
  'a new user finds the oldest secrets, and classifies and schedules a namespace on a $name',
  async ({ name, ...size }, context) => {
    const browser = (await startChromium()) ?? context.skip(noChromium);
    const world = await startBotWorld({ vaultSeed: homelab.map((each) => ({ ...each, custom: {} })) });
    const server = await startPage({ slack: world.slack, panels: [slackPanel(world.slack)] });
    onTestFinished(async () => {
      await browser.close();
      await server.close();
      await world.close();
    });
    const { page, complaints } = await openPage(browser, server.url, size);
    const dialog = page.getByRole('dialog');
    const button = (label: string): Locator => page.getByRole('button', { name: label, exact: true }).last();
    const table = (text: RegExp): Locator => page.locator('pre', { hasText: text });

    // Typing the command and these eight presses are all that the user does.
    await say(page, '/secret list');
    await table(/^Secret +Age/).waitFor();
    for (const control of [
      button('Oldest first'),
      page
        .locator('.message', { has: table(/^Secret +Age/) })
        .nth(1)
        .getByRole('button', { name: 'Classify home' }),
      dialog.getByRole('combobox', { name: 'api-key in kv/home/plex' }),
      dialog.getByRole('option', { name: 'Stored only in Vault' }),
      dialog.getByRole('radio', { name: 'I have checked the suggested answers' }),
      button('Save answers'),
      button('Rotate every 90 days'),
      button('Save policy'),
    ])
      await control.click();
    await page
      .getByText(/✅ Scheduled \d+ keys in home every 90 days/)
      .first()
      .waitFor();

    const ages = (
      await table(/^Secret +Age/)
        .nth(1)
        .innerText()
    )
      .match(/\d+(?=d )/g)
      .map(Number);
    expect(ages).toEqual(ages.toSorted((a, b) => b - a));
    expect(world.vault.custom('home/plex')['chatelaine-every']).toMatch(/^api-key=90d\|U/);
    // The other key had no suggestion, and the user didn't answer it.
    expect(world.vault.custom('home/home-assistant')).toMatchObject({
      'chatelaine-locations': 'mqtt-password=shared',
      'chatelaine-every': expect.stringMatching(/recorder-key=90d$/),
    });

    await button('Show due dates').click();
    await table(/home\/plex .* yes/).waitFor();
    if (name === 'desktop') await takePicture(page.locator('.message').last(), 'inventory');
    await say(page, '/secret policy home/plex');
    await dialog.getByText('automatic rotation every 90 days').waitFor();
    expect(await dialog.getByRole('radio', { name: 'Rotate automatically' }).isChecked()).toBe(true);
    await dialog.getByRole('radio', { name: 'Remind me' }).check();
    await dialog.getByRole('button', { name: 'Save policy' }).click();
    await page.getByText('now has a rotation reminder every 90 days').first().waitFor();
    expect(world.vault.custom('home/plex')['chatelaine-every']).toBe('api-key=90d');
    expect(complaints).toEqual([]);
  },
);
