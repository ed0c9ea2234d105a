/** Checks that a busy machine can't make a test miss a deadline. It searches the text, because parsing tests is slow. */

import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readSources, type Source, sourceOf } from './read-source.ts';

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

/** Ways to start a real timer, each with the files that may use it. */
const realTimers = [
  { pattern: /AbortSignal\.timeout\b/, allowed: [] },
  {
    pattern: /\bset(?:Timeout|Interval)\b/,
    allowed: [
      // Tests replace these two.
      'src/core/async/timer.ts',
      'src/core/clock.ts',
      // A pause, not a deadline.
      'src/interfaces/slack/receive/turn-queue.ts',
      // The signals and the exit of a real process.
      'src/interfaces/terminal/stop-signal.ts',
      'src/main.ts',
    ],
  },
  {
    // The options by which Node or a library starts its own timer.
    pattern: /\b(?:timeout|query_timeout|(?:connect|headers|body|request)Timeout)(?::| =) (?!'|new )/,
    allowed: [
      // Only undici can time the opening of a connection.
      'src/adapters/clients/kubernetes/connection.ts',
      'src/adapters/clients/pool.ts',
      'src/adapters/clients/proxy-forwarding.ts',
      'src/adapters/clients/proxy.ts',
      // Only Node can limit how slowly a client sends its request.
      'src/interfaces/slack/receive/receive.ts',
      'src/interfaces/web/monitoring.ts',
      'src/interfaces/web/page.ts',
      'src/interfaces/web/webhook.ts',
      // These wait for another process: a token helper or a database.
      'src/app/connect/vault-cli.ts',
      'src/worker/issuers/types/mariadb.ts',
      'src/worker/issuers/types/postgresql.ts',
    ],
  },
];

function pathsWith(pattern: RegExp, sources: readonly Source[]): readonly string[] {
  return sources.filter(({ code }) => pattern.test(code)).map(({ path }) => path);
}

test.each(realTimers)(
  'the source uses src/core/async/timer.ts instead of $pattern',
  ({ pattern, allowed }) => {
    expect(pathsWith(pattern, readSources('src', 'commands')).toSorted()).toEqual(allowed.toSorted());
  },
);

test.each([
  'const signal = AbortSignal.timeout(300);',
  'setTimeout(stop, 300);',
  "import { setTimeout as sleep } from 'node:timers/promises';",
  'socket.setTimeout(300);',
  'new WebClient(token, { timeout: options.timeoutMs });',
  'server.headersTimeout = 300;',
])('%s is found in the source', (text) => {
  const sources = [sourceOf('src/example.ts', text)];
  expect(realTimers.flatMap(({ pattern }) => pathsWith(pattern, sources))).toEqual(['src/example.ts']);
});
