/** Tests what the bot shows to users of HashiCorp Vault. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { channels, people } from '../../../playground/slack/seed.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { ask } from './ask.ts';

let world: BotWorld;

beforeAll(async () => {
  world = await startBotWorld({ vaultRelease: { product: 'hashicorp', version: '2.0.1' } });
});

afterAll(() => world.close());

test.each([
  ['/vault doctor --all', 'vault policy read chatelaine'],
  ['/secret get media/jellyfin', 'vault kv get -mount=kv media/jellyfin'],
])('%s shows commands for the vault CLI', async (line, command) => {
  const { text } = await ask(world, line);
  expect(text).toContain(command);
  expect(text).not.toMatch(/\bbao /);
});

test('the message of a waiting operation shows commands for the vault CLI', async () => {
  await ask(world, '/secret rotate media/jellyfin api-key');
  await world.slack.say({
    user: people.admin,
    channel: channels.platform,
    text: '/secret undo media/jellyfin',
  });
  const shown = (): string =>
    JSON.stringify(world.slack.conversation(people.admin, channels.platform).at(-1));
  await expect.poll(shown).toContain('vault kv rollback -mount=kv');
});

test.each(['history', 'status'])(
  '/secret %s names the author of a version written outside the bot',
  async (command) => {
    world.vault.write('sonarr', world.vault.read('sonarr')?.data ?? {}, 'oidc-kim');
    expect((await ask(world, `/secret ${command} media/sonarr`)).text).toContain('the Vault user “oidc-kim”');
  },
);
