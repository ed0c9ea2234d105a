/** Starts a bot that a test will kill. */

import type { World } from '../../../playground/world.ts';
import type { Clock } from '../../../src/core/clock.ts';
import { startProxy } from '../../real/servers/record-proxy.ts';
import { startReplicaOf } from '../../support/bot-world.ts';
import { buildBundle } from '../../support/bundle.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { startBotProcess } from '../../support/start-bot.ts';
import { waitFor } from '../../support/until.ts';

/** A bot that is ready. The caller must block its requests until `kill` has resolved. */
export interface KillableBot {
  kill(): Promise<void>;
}

export async function startAsProcess({ configuration, env }: World): Promise<KillableBot> {
  const { program, ...bundle } = await buildBundle();
  const started = await startBotProcess({ configuration, env: { ...env, ...bundle.env }, program });
  await started.ready;
  return started;
}

/** To the servers, a bot that is cut off from all of them is dead. It starts much faster than a process. */
export async function startHere(world: World): Promise<KillableBot> {
  const fast = fastClock(5);
  let state: 'alive' | 'dying' | 'dead' = 'alive';
  const clock: Clock = {
    ...fast,
    async sleep(milliseconds, signal) {
      await fast.sleep(state === 'alive' ? milliseconds : milliseconds / 10, signal);
      // Stops retries that outlive `close`.
      if (state === 'dead') await new Promise(() => undefined);
    },
  };
  // Closing the bot doesn't cancel an edit that is already on its way to Slack.
  const { origin, pathname } = new URL(world.slack.apiUrl);
  const proxy = await startProxy({ name: 'slack', to: origin });
  const { slack } = world.configuration as { readonly slack: object };
  const configuration = { ...world.configuration, slack: { ...slack, apiUrl: proxy.url + pathname } };
  const bot = await startReplicaOf(
    { ...world, configuration },
    { clock, configuration: { operations: { leaseSeconds: 10 } } },
  );
  await waitFor(() => bot.problems().length === 0, 'the first bot to be ready', 120_000);
  return {
    async kill() {
      state = 'dying';
      proxy.down(true);
      world.slack.dropSockets();
      await bot.close();
      state = 'dead';
      await proxy.close();
    },
  };
}
