import { globSync } from 'node:fs';
import { join } from 'node:path';
import { defineConfig } from 'vitest/config';
import { suites } from './test/ci/suites.ts';
import { LongestFirst } from './test/support/longest-first.ts';

// Every worker loads the same libraries and sources, so cache their compiled code between runs.
process.env['NODE_COMPILE_CACHE'] ??= join(import.meta.dirname, 'node_modules', '.cache', 'node');

/** all.test.ts runs these. */
const structure = globSync('test/structure/*.test.ts', {
  cwd: import.meta.dirname,
  exclude: ['**/all.test.ts'],
});

const onMocks = {
  globalSetup: ['test/support/bundle.ts', 'test/scenarios/e2e/browser-for-all.ts'],
  setupFiles: ['./test/support/simulate-deadlines.ts'],
  // Load the libraries once per worker, instead of once per file.
  isolate: false,
  // Concurrent tests mostly wait, so many can run at once.
  maxConcurrency: 16,
};

export default defineConfig({
  test: {
    reporters: [
      'minimal',
      './test/support/servers-reporter.ts',
      './test/support/budget-reporter.ts',
      './test/support/times-reporter.ts',
      './test/support/plain-reporter.ts',
    ],
    setupFiles: [
      './test/support/well-formed-payloads.ts',
      './test/support/seed-properties.ts',
      './test/support/command-equality.ts',
    ],
    maxWorkers: 5,
    // Mocks and bots allocate many short-lived objects, so a larger young generation saves garbage collections.
    // Optimising the WebAssembly that strips types and parses HTTP takes longer than it saves.
    execArgv: ['--max-semi-space-size=64', '--no-wasm-dynamic-tiering', '--no-wasm-tier-up'],
    sequence: { sequencer: LongestFirst },
    // The timeouts are generous so that tests don't fail on a busy machine. A passing test never waits for them.
    testTimeout: 180_000,
    hookTimeout: 120_000,
    expect: { poll: { timeout: 40_000 } },
    // Node runs the sources directly, because Vitest's module runner is slow. As a result, `vi.mock` isn't available.
    experimental: { viteModuleRunner: false, nodeLoader: false },
    projects: [
      {
        extends: true,
        test: {
          name: 'package',
          include: [...suites.package],
          hookTimeout: 600_000,
          testTimeout: 180_000,
        },
      },
      {
        extends: true,
        test: {
          ...onMocks,
          name: 'unit',
          setupFiles: [...onMocks.setupFiles, './test/support/measure-file.ts'],
          // Each worker loads the whole source, which costs as much as fifty test files.
          maxWorkers: 3,
          sequence: { groupOrder: 1 },
          include: ['test/**/*.test.ts'],
          exclude: [
            'test/{real,package}/*.test.ts',
            'test/real/{pods,reference,shared-cluster}/**',
            'test/load/bench/**',
            ...structure,
            ...suites.scenarios,
            ...suites.explorer,
          ],
        },
      },
      { extends: true, test: { ...onMocks, name: 'scenarios', include: [...suites.scenarios] } },
      { extends: true, test: { ...onMocks, name: 'explorer', include: [...suites.explorer] } },
      {
        extends: true,
        test: {
          name: 'real',
          include: [...suites.real],
          globalSetup: ['test/support/bundle.ts'],
          // Dozens of Go servers run at once. With one thread each, they need a quarter less CPU time.
          env: { GOMAXPROCS: '1' },
          // Each wait has its own, shorter deadline, whose error names the condition.
          testTimeout: 900_000,
          hookTimeout: 900_000,
          expect: { poll: { timeout: 80_000 } },
          // Each file starts its own servers, so files can share the modules that a worker has loaded.
          isolate: false,
          maxWorkers: 4,
        },
      },
      {
        extends: true,
        test: {
          name: 'pods',
          include: ['test/real/pods/*.test.ts'],
          testTimeout: 900_000,
          hookTimeout: 900_000,
          // All tests share one kubelet, which reports late if it has to start too many pods at once.
          maxConcurrency: 5,
        },
      },
      {
        extends: true,
        test: {
          name: 'smoke',
          include: ['test/real/pods/smoke/*.test.ts'],
          testTimeout: 900_000,
          hookTimeout: 900_000,
        },
      },
      {
        extends: true,
        test: { name: 'tutorial', include: ['test/real/pods/tutorial/*.test.ts'], testTimeout: 900_000 },
      },
      {
        extends: true,
        test: {
          name: 'reference',
          include: ['test/real/reference/*.test.ts'],
          testTimeout: 1_200_000,
          hookTimeout: 1_200_000,
        },
      },
    ],
  },
});
