/** Connects the real adapters to the mock servers, until the test ends. */

import { readFileSync } from 'node:fs';
import { onTestFinished } from 'vitest';
import { stringify } from 'yaml';
import type { World } from '../../../../playground/world.ts';
import { connectFleet } from '../../../../src/app/connect/fleet.ts';
import { openFleet } from '../../../../src/app/connect/views.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { viewOfMount } from '../../../../src/core/ports/fleet.ts';
import { readConfiguration } from '../../../../src/setup/config/load.ts';
import { fastClock } from '../../../support/fast-clock.ts';

export async function connect(world: World) {
  const readFile = (file: string): string => readFileSync(file, 'utf8');
  const loaded = readConfiguration(stringify(world.configuration), world.config, {
    env: world.env,
    readFile,
  });
  const connections = await connectFleet({ loaded, clock: fastClock(10), log: silentLog, version: 'test' });
  onTestFinished(async () => {
    await connections.close();
    await world.close();
  });
  const fleet = openFleet({ loaded, connections, gitHost: undefined });
  return { loaded, connections, views: fleet.mounts.map((mount) => fleet.viewOf(viewOfMount(mount))) };
}
