/** Checks what docs/alerts.md says about an installation that only has alerts. */

import { readFileSync } from 'node:fs';
import { expect, onTestFinished, test } from 'vitest';
import { parse } from 'yaml';
import { channels, people } from '../../../playground/slack/seed.ts';
import { namesOf, showEntry } from '../../../playground/text-client.ts';
import { type BotWorldOptions, startBotWorld } from '../../support/bot-world.ts';
import { sealVault, unsealVault } from '../../support/fleet-world.ts';

const blocks = [...readFileSync('docs/alerts.md', 'utf8').matchAll(/```yaml\n([^`]+)```/g)].map(
  ([, text = '']) => parse(text),
);

async function start(grants: readonly object[], outOfOrder?: BotWorldOptions['outOfOrder']) {
  const alerts = { channel: channels.media, mention: [people.admin] };
  const world = await startBotWorld({
    ...(outOfOrder && { outOfOrder }),
    configuration: { alerts, grants, git: undefined, recovery: undefined },
  });
  onTestFinished(() => world.close());
  const messages = (): string =>
    world.slack
      .conversation(people.admin, channels.media)
      .map((entry) => showEntry(entry, namesOf(world.slack)))
      .join('\n');
  return { world, alerting: (text: string) => expect.poll(messages, { timeout: 60_000 }).toContain(text) };
}

test('a bot without grants that starts during a seal reports it, and then the recovery', async () => {
  const { world, alerting } = await start([], ({ vault }) => sealVault(vault));
  await alerting('Vault is sealed and can’t serve secrets');
  unsealVault(world.vault);
  await alerting('Vault has recovered');
});

test('the page’s grant allows no change, and its ExternalSecret raises an alert', async () => {
  const [grant] = blocks.find(({ image }) => image !== undefined).config.grants;
  const { world, alerting } = await start([{ ...grant, to: [people.admin] }]);
  expect((await world.say('/vault status')).text).toContain('vault-2');
  expect((await world.say('/secret rotate media/jellyfin api-key')).text).toContain('don’t have permission');
  world.kubernetes.put(blocks.find(({ kind }) => kind === 'ExternalSecret'));
  await alerting('default/alert-test');
});
