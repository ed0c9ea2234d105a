import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { withDeadline } from '../../../../src/core/async/call.ts';
import { timeoutSignal } from '../../../../src/core/async/timer.ts';
import { fastClock } from '../../../support/fast-clock.ts';
import { pauseProcess } from '../../../support/pause-process.ts';
import { until } from '../../../support/until.ts';

const never = new AbortController().signal;

test.each([
  ['timeoutSignal', () => timeoutSignal(50), { name: 'TimeoutError' }],
  ['withDeadline', () => withDeadline(never, 50, 'waiting').signal, { code: 'deadline-passed' }],
])('in a test, %s outlasts a pause of the process, and then aborts', async (_name, start, reason) => {
  const signal = start();
  pauseProcess(100);
  await fastClock(1).sleep(10);
  expect(signal.aborted).toBe(false);
  await until('the deadline passes', () => signal.aborted);
  expect(signal.reason).toMatchObject(reason);
});

test('a script that only imports the test support keeps real deadlines', () => {
  const script = `
    import { setTimeout as sleep } from 'node:timers/promises';
    import { timeoutSignal } from '../../../../src/core/async/timer.ts';
    import { pauseProcess } from '../../../support/pause-process.ts';
    import '../../../support/until.ts';
    const signal = timeoutSignal(200);
    pauseProcess(250);
    await sleep(1);
    await sleep(1);
    console.log(signal.reason?.name);`;
  const options = { cwd: import.meta.dirname, encoding: 'utf8' } as const;
  expect(execFileSync(process.execPath, ['--input-type=module', '-e', script], options)).toBe(
    'TimeoutError\n',
  );
});
