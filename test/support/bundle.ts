/** Builds the bot's bundle for tests that run it in a separate process. */

import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { withLock } from '../real/servers/cache.ts';
import { lazyCollector } from '../real/servers/go.ts';

/** The bot as one file. It starts several times as fast as the sources. */
export interface Bundle {
  readonly program: string;
  readonly env: Readonly<Record<string, string>>;
  remove(): Promise<void>;
}

const run = promisify(execFile);

const sharedFolder = 'CHATELAINE_TEST_BUNDLE';

/** Vitest global setup. Creates a shared directory, in which the first test that needs the bundle builds it. */
export async function setup(): Promise<() => Promise<void>> {
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-bundle-'));
  process.env[sharedFolder] = folder;
  return () => rm(folder, { recursive: true, force: true });
}

/** Builds the bundle into a temporary directory, once per test run. Throws if the build prints errors or warnings. */
export async function buildBundle(): Promise<Bundle> {
  const shared = process.env[sharedFolder];
  const folder = shared ?? (await mkdtemp(join(tmpdir(), 'chatelaine-bundle-')));
  const program = join(folder, 'program', 'chatelaine.js');
  const env = { NODE_COMPILE_CACHE: join(folder, 'cache') };
  await withLock(join(folder, 'lock'), async () => {
    const done = join(folder, 'done');
    if (existsSync(done)) return;
    const scripts = join(import.meta.dirname, '..', '..', 'scripts');
    const { stderr } = await run(process.execPath, [join(scripts, 'build.ts'), dirname(program)], {
      env: lazyCollector,
    });
    if (stderr !== '') throw new Error(`the build complained:\n${stderr}`);
    await writeFile(done, '');
  });
  const remove = async (): Promise<void> => {
    if (shared === undefined) await rm(folder, { recursive: true, force: true });
  };
  return { program, env, remove };
}
