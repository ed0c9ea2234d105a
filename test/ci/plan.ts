/**
 * `npm run test:plan -- [--since REVISION]`: says which slow tests `.ci/run` would run. For that script, `--into DIRECTORY`
 * writes one file for each stage with its tests, and one with the servers that they need.
 */

import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { smokeServers } from '../real/servers/targets.ts';
import { changedSince } from './changed-files.ts';
import { describeSelection } from './describe.ts';
import { alwaysRun, demandOf, selectTests } from './select.ts';
import { suites } from './suites.ts';

function writePlan(folder: string, selected: ReadonlySet<string>): void {
  const write = (name: string, lines: readonly string[]): void =>
    writeFileSync(join(folder, name), lines.map((line) => `${line}\n`).join(''));
  for (const [stage, tests] of Object.entries(suites)) {
    write(
      stage,
      tests.filter((test) => selected.has(test)),
    );
  }
  const needsAll = [...suites.real, ...suites.pods].some(
    (test) => selected.has(test) && !alwaysRun.includes(test),
  );
  // Without names, `npm run servers` prepares them all.
  write('server-names', needsAll ? [] : smokeServers);
}

try {
  const { since, into } = parseArgs({
    options: { since: { type: 'string' }, into: { type: 'string' } },
  }).values;
  const changed = since === undefined ? [] : changedSince(since, join(import.meta.dirname, '../..'));
  const demands = changed.map(demandOf);
  console.log(describeSelection(demands));
  if (into !== undefined) writePlan(into, selectTests(demands));
} catch (error) {
  console.error(error instanceof Error ? error.message : error);
  process.exitCode = 2;
}
