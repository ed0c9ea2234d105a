import { expect, test } from 'vitest';
import { systemClock } from '../../../src/core/clock.ts';
import { silentLog } from '../../../src/core/log.ts';
import { supervise } from '../../../src/engine/loops.ts';
import { waitFor } from '../../support/until.ts';

test('a loop that fails is reported and restarted, and stops when it is closed', async () => {
  let runs = 0;
  let ended = false;
  const pause = Promise.withResolvers<void>();
  const loops = supervise(
    [
      {
        name: 'seal monitoring',
        async run(stop) {
          runs += 1;
          if (runs === 1) throw new Error('hvs.a-token-that-nobody-may-see');
          await systemClock.sleep(60_000, stop).catch(() => undefined);
          ended = true;
        },
      },
    ],
    { clock: { ...systemClock, sleep: () => pause.promise }, log: silentLog },
  );
  await waitFor(() => loops.problems().length > 0, 'a problem', 5_000);
  expect(loops.problems()).toEqual(['seal monitoring stopped (Error), and will restart within 1.0 s']);
  pause.resolve();
  await waitFor(() => runs === 2 && loops.problems().length === 0, 'a second run', 5_000);
  await loops.close();
  expect([runs, ended]).toEqual([2, true]);
});
