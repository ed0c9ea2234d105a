/** A cluster that was unreachable for long enough that the bot rarely retries. */

import { expect, onTestFinished, test } from 'vitest';
import { startFleetWorld } from '../../support/fleet-world.ts';
import { ask } from './ask.ts';

test('the first command after a cluster comes back sees it', async () => {
  const world = await startFleetWorld();
  onTestFinished(() => world.close());
  const status = async () => (await ask(world, '/secret status media/jellyfin')).text;
  world.staging.link.cut('refused');
  await expect.poll(status).toContain('has no current data');
  // Each command causes a failed attempt, which doubles the pause before the next one.
  for (let attempt = 0; attempt < 7; attempt += 1) await status();
  await world.staging.link.restore();
  const synced = await ask(world, '/secret sync media/jellyfin');
  expect(synced.text).not.toContain('has no current data');
  expect(synced.state, synced.text).toMatch(/success|info/);
});
