/** Says which slow tests were chosen and why, and which were left out. */

import { alwaysRun, type Demand, selectTests, testsByGroup } from './select.ts';
import { slowTests } from './suites.ts';

function listSome(files: readonly string[]): string {
  return files.slice(0, 2).join(', ') + (files.length > 2 ? ` and ${files.length - 2} more` : '');
}

export function describeSelection(demands: readonly Demand[]): string {
  const selected = selectTests(demands);
  const lines = [
    `Running ${selected.size} of the ${slowTests.length} slow test files. ${alwaysRun.length} always run.`,
  ];
  const unknown = demands.filter(({ isUnknown }) => isUnknown).map(({ file }) => file);
  if (unknown.length > 0) {
    return `${lines[0]}\nChose every group, because test/ci/groups.ts doesn't list ${listSome(unknown)}.`;
  }
  const covered = new Set(alwaysRun);
  const leftOut: string[] = [];
  for (const [name, tests] of testsByGroup) {
    const causes = demands.filter(({ groups }) => groups.includes(name)).map(({ file }) => file);
    const missing = tests.filter((test) => !selected.has(test)).length;
    if (causes.length > 0) {
      lines.push(`Chose ${name}, for ${listSome(causes)}`);
      for (const test of tests) covered.add(test);
    } else if (missing > 0) leftOut.push(`${name} (${missing} of ${tests.length} files)`);
  }
  for (const test of [...selected].filter((each) => !covered.has(each))) {
    const causes = demands.filter(({ users }) => users.includes(test)).map(({ file }) => file);
    lines.push(`Chose ${test}, for ${listSome(causes)}`);
  }
  return [...lines, `Left out: ${leftOut.join(', ') || 'nothing'}.`].join('\n');
}
