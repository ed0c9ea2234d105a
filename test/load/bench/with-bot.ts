/** Runs the bundled bot in its own process against mock servers. */

import { freePort } from '../../../playground/free-port.ts';
import { startWorld, type World, type WorldOptions } from '../../../playground/world.ts';
import { type Child, startChild, untilReady } from './start-child.ts';

export interface BenchOptions extends WorldOptions {
  /** Runs before the bot starts. */
  readonly prepare?: (world: World) => unknown;
  /** The port in `configuration.web`, if that is given. */
  readonly port?: number;
  /** With metrics and an alerts channel, the bot reads the metadata of every path to count the open work. */
  readonly hasMetrics?: boolean;
}

export async function withBot<T>(
  bundle: string,
  { prepare, hasMetrics, port: given, configuration, ...options }: BenchOptions,
  measure: (world: World, bot: Child, startMs: number) => Promise<T>,
): Promise<T> {
  const port = given ?? (await freePort());
  const web = hasMetrics ? { port, metrics: { port: await freePort() } } : { port };
  const world = await startWorld({
    ...options,
    rateLimits: false,
    configuration: { web, ...configuration },
  });
  await prepare?.(world);
  const began = performance.now();
  const bot = startChild([bundle, '--config', world.config], { env: world.env });
  try {
    await untilReady(port, bot, 180_000);
    return await measure(world, bot, performance.now() - began);
  } finally {
    await bot.stop();
    await world.close();
  }
}
