import { execFile } from 'node:child_process';
import { existsSync } from 'node:fs';
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { withLock } from '../servers/cache.ts';
import { lazyCollector } from '../servers/go.ts';

/** The bot as one file with a compile cache: it starts in an eighth of the time that the sources take. */
export interface Bundle {
  readonly program: string;
  readonly env: Readonly<Record<string, string>>;
  remove(): Promise<void>;
}

const run = promisify(execFile);

const sharedFolder = 'CHATELAINE_TEST_BUNDLE';

/** For Vitest, before all files: makes the folder in which whoever needs the bundle first builds it for the others. */
export async function setup(): Promise<() => Promise<void>> {
  const folder = await mkdtemp(join(tmpdir(), 'chatelaine-bundle-'));
  process.env[sharedFolder] = folder;
  return () => rm(folder, { recursive: true, force: true });
}

/** Builds the bundle into a temporary folder, in a test run once for all files. Throws what the build complains of. */
export async function buildBundle(): Promise<Bundle> {
  const shared = process.env[sharedFolder];
  const folder = shared ?? (await mkdtemp(join(tmpdir(), 'chatelaine-bundle-')));
  const program = join(folder, 'program', 'chatelaine.js');
  const env = { NODE_COMPILE_CACHE: join(folder, 'cache') };
  await withLock(join(folder, 'lock'), async () => {
    const done = join(folder, 'done');
    if (existsSync(done)) return;
    const script = join(import.meta.dirname, '..', '..', 'scripts', 'build.ts');
    const { stderr } = await run(process.execPath, [script, join(folder, 'program')], { env: lazyCollector });
    if (stderr !== '') throw new Error(`the build complained:\n${stderr}`);
    // The cache is written when a process ends by itself: bots that tests kill would never fill it.
    await run(process.execPath, [program, '--version'], { env });
    await writeFile(done, '');
  });
  const remove = async (): Promise<void> => {
    if (shared === undefined) await rm(folder, { recursive: true, force: true });
  };
  return { program, env, remove };
}
