/** Seals the Vault that the bot's pods use. Nothing else can run meanwhile. */

import { readFile } from 'node:fs/promises';
import { expect } from 'vitest';
import { vaultCall } from '../support.ts';
import { alertSeat, openChat } from './chat.ts';
import { scenario } from './scenario.ts';

export function sealedVault(): void {
  scenario('a seal is reported with the command that ends it', async ({ bot, chat }) => {
    const { address, rootToken, log } = bot.cluster.vault;
    const asRoot = vaultCall(address, rootToken);
    const [, key] = /Unseal Key: (\S+)/.exec(await readFile(log, 'utf8')) ?? [];
    const alerts = openChat(bot.slack, alertSeat);
    expect((await asRoot('PUT', 'sys/seal')).status).toBe(204);
    try {
      const alert = await alerts.message('the alert', ({ text }) => text.includes('bao operator unseal'));
      expect(alert.state, alert.text).toBe('failure');
      expect((await chat.ask('/vault status')).text).toContain('sealed');
    } finally {
      await asRoot('PUT', 'sys/unseal', { key });
    }
    await alerts.message('the all-clear', ({ text }) => text.includes('Vault has recovered'));
  });
}
