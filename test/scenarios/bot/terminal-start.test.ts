import { expect, onTestFinished, test } from 'vitest';
import { stringify } from 'yaml';
import { freePort } from '../../../playground/free-port.ts';
import { startWorld } from '../../../playground/world.ts';
import { startTerminal } from '../../../src/app.ts';
import { systemClock } from '../../../src/core/clock.ts';
import { silentLog } from '../../../src/core/log.ts';
import { createTerminalSurface } from '../../../src/interfaces/terminal/terminal-surface.ts';
import { readConfiguration } from '../../../src/setup/config/load.ts';
import { timeoutSignal } from '../../support/fast-clock.ts';

test('the CLI doesn’t wait for its caches if the API server refuses connections', async () => {
  const world = await startWorld();
  onTestFinished(() => world.close());
  const kubernetes = { ...world.configuration.kubernetes, server: `http://127.0.0.1:${await freePort()}` };
  const loaded = readConfiguration(stringify({ ...world.configuration, kubernetes }), 'chatelaine.yaml', {
    env: {},
    readFile: () => '',
    terminal: true,
  });
  const runner = await startTerminal(
    { loaded, clock: systemClock, log: silentLog, version: 'test' },
    createTerminalSurface({ write: () => undefined }),
  );
  onTestFinished(() => runner.close());
  await expect(runner.ready(timeoutSignal(60_000))).resolves.toBeUndefined();
});
