/** Lists the slow test files of each stage. */

import { globSync } from 'node:fs';
import { join } from 'node:path';
import { slowUnitTests } from '../support/slow-unit-tests.ts';

const cwd = join(import.meta.dirname, '../..');

function find(patterns: readonly string[], exclude: readonly string[] = []): readonly string[] {
  return globSync(patterns, { cwd, exclude }).toSorted();
}

/** `npm test` runs these scenarios, which cover a rotation, an undo and first values end to end. */
const mainJob = ['test/scenarios/bot/confirm-and-undo.test.ts', 'test/scenarios/bot/first-values.test.ts'];

const simulations = ['test/scenarios/model/{explorer,year}.test.ts'];

export const suites = {
  /** The slow tests that need no real server. Most start a whole bot with its mock servers, or several. */
  scenarios: find(
    [
      'test/scenarios/**/*.test.ts',
      'test/{load/storm,package/bundle,real/servers}/*.test.ts',
      ...slowUnitTests,
    ],
    [...mainJob, ...simulations],
  ),
  explorer: find(simulations),
  package: find(['test/package/*.test.ts']),
  real: find(['test/real/*.test.ts', 'test/real/shared-cluster/all.test.ts']),
  storm: ['test/load/storm/main.ts'],
  pods: find(['test/real/pods/{,smoke/}*.test.ts']),
} as const;

export const slowTests: readonly string[] = Object.values(suites).flat();
