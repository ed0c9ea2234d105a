/** Checks that tests set no deadline that a busy machine could miss. It searches the text, because parsing is slow. */

import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';

const root = join(import.meta.dirname, '../..');

const rules = [
  {
    pattern: /AbortSignal\.timeout\(|setTimeout\([^;]*\.abort\(/,
    fix: 'use timeoutSignal from test/support/fast-clock.ts',
  },
  {
    pattern: /vi\.wait(?:For|Until)\(|playground\/wait-for\.ts|performance\.now\(\) [<>]/,
    fix: 'wait with a function from test/support/until.ts',
  },
  {
    pattern: /\btimeout: (?:[12]?\d_?)?\d{1,3}\b|slack\.until\([^;]*,\s*[12]?\d_?\d{3},?\s*\);/,
    fix: 'leave out a real timeout of less than 30 seconds',
  },
];

const exempt = new Set([
  // The explorer's budget only ends the search.
  'test/scenarios/model/explorer/search.ts',
  // It limits another process, and fails no test.
  'test/support/servers-reporter.ts',
]);

function problemsIn(text: string): readonly string[] {
  return rules.flatMap(({ pattern, fix }) => {
    const found = pattern.exec(text);
    return found === null ? [] : `${text.slice(0, found.index).split('\n').length}: ${fix}`;
  });
}

test('unit and scenario tests set their deadlines in simulated time', () => {
  const paths = globSync('test/{unit,scenarios,support}/**/*.ts', { cwd: root })
    .map((path) => path.replaceAll('\\', '/'))
    .filter((path) => !exempt.has(path));
  const problems = paths.flatMap((path) =>
    problemsIn(readFileSync(join(root, path), 'utf8')).map((problem) => `${path}:${problem}`),
  );
  expect(paths.length).toBeGreaterThan(500);
  expect(problems).toEqual([]);
});

test.each([
  'AbortSignal.timeout(300)',
  'setTimeout(() => controller.abort(reason), 300);',
  'await vi.waitFor(check);',
  "import { waitFor } from '../../playground/wait-for.ts';",
  'if (performance.now() > end) return;',
  'expect.poll(read, { timeout: 500 })',
  'expect.poll(read, { timeout: 20_000 })',
  "await slack.until(find, 'a card', 4_000);",
])('%s is found', (text) => {
  expect(problemsIn(text)).toHaveLength(1);
});
