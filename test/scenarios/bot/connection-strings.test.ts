/** A password of a server that the bot doesn't know, next to a connection string that may contain it. */

import { expect, onTestFinished, test } from 'vitest';
import { startBotWorld } from '../../support/bot-world.ts';
import { withApps } from './apps.ts';
import { ask } from './ask.ts';

test('only a connection string for the same kind of server keeps a rotation from turning green', async () => {
  const keys = {
    REDIS_PASSWORD: 'vault-only',
    REDIS_ADMIN_TOKEN: 'vault-only',
    REDIS_URL: '?',
    REDIS_CONFIG: '?',
    DATABASE_URL: '?',
  };
  const world = await startBotWorld({ ...withApps([{ name: 'web', keys }]), limits: { pauseSeconds: 0 } });
  onTestFinished(() => world.close());
  const rotate = (key) => ask(world, `/secret rotate media/web ${key}`);

  const { state, text } = await rotate('REDIS_PASSWORD');
  expect(state).toBe('warning');
  expect(text).toContain('REDIS_URL may contain the old credential');
  expect(text).not.toMatch(/DATABASE_URL|REDIS_CONFIG/);
  expect((await rotate('REDIS_ADMIN_TOKEN')).state).toBe('success');

  await ask(world, '/secret policy media/web REDIS_URL --independent');
  expect((await rotate('REDIS_PASSWORD')).state).toBe('success');
});
