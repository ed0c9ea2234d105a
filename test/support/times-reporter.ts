/** A Vitest reporter that prints each slow file's time. With `UPDATE_TIMES=1`, it also stores them. */

import type { Reporter, TestModule } from 'vitest/node';
import { updateFileTimes } from './file-times.ts';

export default class TimesReporter implements Reporter {
  onTestRunEnd(modules: readonly TestModule[]): void {
    const times = modules
      .filter(({ project }) => project.name !== 'unit')
      .map((module): [string, number] => {
        const { collectDuration, duration } = module.diagnostic();
        return [module.relativeModuleId, Math.ceil((collectDuration + duration) / 1000)];
      })
      .toSorted(([, a], [, b]) => b - a);
    if (times.length === 0) return;
    console.log('\nElapsed time of each file:');
    for (const [path, seconds] of times) console.log(`${String(seconds).padStart(6)} s  ${path}`);
    if (process.env['UPDATE_TIMES'] === '1') updateFileTimes(Object.fromEntries(times));
  }
}
