/** Tests that a failed sync is still explained if External Secrets leaves Vault's error out of its Events. */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { ask } from './ask.ts';

let world: BotWorld;

beforeAll(async () => {
  world = await startBotWorld();
  world.kubernetes.faults.sanitisedEvents = true;
});

afterAll(() => world.close());

test('a sync says what to check, and the status names the missing key', async () => {
  world.vault.write('media/jellyfin', { unrelated: 'value' }, 'admin');
  const { state, text } = await ask(world, '/secret sync media/jellyfin');
  expect(state).not.toBe('success');
  expect(text).toContain('for an unknown reason');
  expect(text).toContain('/vault status');
  expect((await ask(world, '/secret status media/jellyfin')).text).toContain('Vault has lost api-key');
});
