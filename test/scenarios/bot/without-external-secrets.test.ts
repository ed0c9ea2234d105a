/** The bot in a cluster whose External Secrets is too old, or that has Vault Secrets Operator instead. */

import { expect, onTestFinished, test } from 'vitest';
import type { KubernetesFaults } from '../../../playground/kubernetes/faults.ts';
import { channels, people } from '../../../playground/slack/seed.ts';
import { startBotWorld } from '../../support/bot-world.ts';
import { waitFor } from '../../support/until.ts';
import { ask } from './ask.ts';

test.each<[string, (faults: KubernetesFaults) => unknown]>([
  ['External Secrets is too old', (faults) => Object.assign(faults, { oldExternalSecrets: true })],
  ['Vault Secrets Operator is not supported', (faults) => faults.missingGroups.add('external-secrets.io')],
])('%s: the bot becomes ready, says so, and alerts on a sealed Vault', async (reason, breakCluster) => {
  const world = await startBotWorld({
    configuration: { alerts: { channel: channels.media, pollSeconds: 5 } },
    outOfOrder: ({ kubernetes }) => void breakCluster(kubernetes.faults),
  });
  onTestFinished(() => world.close());
  await waitFor(() => world.bot.problems().length === 0, 'the bot to be ready', 20_000);

  for (const command of ['/secret list', '/secret rotate media/jellyfin', '/vault doctor']) {
    const card = await ask(world, command);
    expect(card, command).toMatchObject({ state: 'failure', text: expect.stringContaining(reason) });
  }
  expect((await ask(world, '/vault status')).text).toContain(reason);
  expect(world.vault.read('media/jellyfin')?.version).toBe(7);

  for (const { name } of world.vault.replicas) world.vault.seal(name);
  const hasAlert = (): boolean =>
    world.slack.conversation(people.admin, channels.media).some(({ text }) => /sealed/.test(text));
  await world.slack.until(hasAlert, 'the alert that Vault is sealed', 40_000);
});
