import { expect, onTestFinished, test } from 'vitest';
import { channels, people } from '../../../playground/slack/seed.ts';
import { systemClock } from '../../../src/core/clock.ts';
import { appName, clusterSeed, vaultSeed } from '../../load/bench/seed-rotations.ts';
import { startBotWorld } from '../../support/bot-world.ts';
import { waitFor } from '../../support/until.ts';

const count = 32;

test('32 rotations that run at the same time all succeed', { timeout: 120_000 }, async () => {
  const world = await startBotWorld({
    seed: clusterSeed(count),
    vaultSeed: vaultSeed(count),
    clock: systemClock,
    limits: { syncSeconds: 60, rolloutSeconds: 60 },
    configuration: { operations: { leaseSeconds: 120 } },
    // Slow rollouts make the rotations overlap.
    timing: { rolloutMs: 2_000 },
  });
  onTestFinished(() => world.close());
  const where = { user: people.admin, channel: channels.platform };
  for (let index = 0; index < count; index += 1)
    await world.slack.say({ ...where, text: `/secret rotate bench/${appName(index)} api-key` });
  const finished = () =>
    world.slack.conversation(where.user, where.channel).filter(({ text }) => !text.startsWith('🔄'));
  await waitFor(() => finished().length >= count, 'all rotations to end', 100_000);
  expect(finished().filter(({ text }) => !text.startsWith('✅'))).toEqual([]);
});
