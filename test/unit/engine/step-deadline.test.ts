import { expect, onTestFinished, test } from 'vitest';
import { ServerClock } from '../../../src/adapters/clients/kubernetes/server-clock.ts';
import { silentLog } from '../../../src/core/log.ts';
import { clock, openHarness } from '../../support/harness.ts';
import { pauseProcess } from '../../support/pause-process.ts';
import { until } from '../../support/until.ts';

test('a step’s deadline passes by the engine’s clock, and not during a stall', async () => {
  const { cluster, operations, ask } = openHarness({ settings: { syncSeconds: 0.1 } });
  onTestFinished(() => operations.close());
  const aborted: boolean[] = [];
  cluster.awaitSync = async (_ticket, { signal }) => {
    pauseProcess(150);
    await clock.sleep(200);
    aborted.push(signal.aborted);
    await until('the deadline passes', () => signal.aborted);
    aborted.push(signal.aborted);
    return { state: 'late', reason: { code: 'not-synced-yet' } };
  };
  await ask('secret sync media/sonarr');
  expect(aborted).toEqual([false, true]);
});

test('the cluster’s clock, which a whole bot uses, has the same timers', () => {
  expect(new ServerClock(clock, silentLog).startTimer).toBe(clock.startTimer);
});
