/** Records the CPU time of each file's tests for budget-reporter.ts. Loading the source isn't counted. */

import { beforeAll, TestRunner } from 'vitest';

const { file } = TestRunner.getCurrentSuite();

beforeAll(() => {
  const before = process.threadCpuUsage();
  return () => {
    const { user, system } = process.threadCpuUsage(before);
    Object.assign(file.meta, { cpuSeconds: (user + system) / 1e6 });
  };
});
