/** Manages the cache directory that holds the real servers. */

import { createHash } from 'node:crypto';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { mkdir, open, readdir, readFile, rename, rm } from 'node:fs/promises';
import { homedir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { setTimeout as wait } from 'node:timers/promises';
import type { Target } from './targets.ts';

/** Longer than the slowest build on a small machine. After this time, the lock's owner is considered stuck. */
const lockDeadlineMs = 60 * 60_000;
const lockPollMs = 500;

/** The cache directory. All of a user's clones share it, so a second clone builds nothing. */
export function cacheRoot(env: NodeJS.ProcessEnv = process.env): string {
  // An empty variable counts as unset.
  return join(env['XDG_CACHE_HOME'] || join(homedir(), '.cache'), 'chatelaine', 'servers');
}

/** The local files that a target is built from: its go.mod, and its Go source if the program is our own. */
export function sourcesOf({ name, goModOf: other = name }: Target): readonly string[] {
  const folder = join(import.meta.dirname, other);
  return readdirSync(folder)
    .toSorted()
    .map((file) => join(folder, file));
}

/** The directory of a target's built programs. Its name changes whenever the build inputs change. */
export function cacheFolder(target: Target): string {
  const hash = createHash('sha256');
  for (const source of sourcesOf(target)) hash.update(readFileSync(source));
  hash
    .update(JSON.stringify([target.module, target.ldflags, target.programs.map((p) => p.package)]))
    .update(JSON.stringify([target.files, process.platform, process.arch]))
    .update(target.tags ?? '')
    .update(JSON.stringify(target.omits, (_, each) => (each instanceof RegExp ? each.source : each)) ?? '');
  return join(cacheRoot(), `${target.name}-${target.version}-${hash.digest('hex').slice(0, 12)}`);
}

/** Whether a target was built. The directory is created by an atomic rename, so it is never incomplete. */
export function isBuilt(target: Target): boolean {
  return target.module !== undefined && existsSync(cacheFolder(target));
}

/**
 * Creates a folder in the cache unless it exists. `fill` works in a draft folder, which is then renamed, so this is
 * safe to run twice at once and after a killed run.
 */
export async function createOnce(folder: string, fill: (draft: string) => Promise<void>): Promise<void> {
  await withLock(`${folder}.lock`, async () => {
    // The previous holder of the lock may have created it.
    if (existsSync(folder)) return;
    await removeDrafts(folder);
    const draft = `${folder}.building-${process.pid}`;
    try {
      await fill(draft);
      await rename(draft, folder);
    } finally {
      await rm(draft, { recursive: true, force: true });
    }
  });
}

/** Removes the drafts of killed runs. The caller holds the lock, so none of them is in use. */
async function removeDrafts(folder: string): Promise<void> {
  const prefix = `${basename(folder)}.building-`;
  for (const name of await readdir(dirname(folder))) {
    if (name.startsWith(prefix)) await rm(join(dirname(folder), name), { recursive: true });
  }
}

/**
 * Runs `work` while holding the lock file. Waits if another process holds the lock, and takes it over if that process
 * has died. Throws after waiting for an hour.
 */
export async function withLock(path: string, work: () => Promise<void>): Promise<void> {
  await mkdir(cacheRoot(), { recursive: true });
  const deadline = Date.now() + lockDeadlineMs;
  while (!(await tryLock(path))) {
    if (!ownerLives(await readOwner(path))) {
      // Two waiters may both take over the lock. That is harmless: both build, and the second rename is dropped.
      await rm(path, { force: true });
    } else if (Date.now() > deadline) {
      throw new Error(`waiting for another build: its lock ${path} is an hour old; remove it if none runs`);
    } else {
      await wait(lockPollMs);
    }
  }
  try {
    await work();
  } finally {
    await rm(path, { force: true });
  }
}

async function tryLock(path: string): Promise<boolean> {
  try {
    const file = await open(path, 'wx');
    await file.writeFile(String(process.pid));
    await file.close();
    return true;
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'EEXIST') return false;
    throw error;
  }
}

async function readOwner(path: string): Promise<number | undefined> {
  const text = await readFile(path, 'utf8').catch(() => '');
  const pid = Number.parseInt(text, 10);
  return Number.isInteger(pid) ? pid : undefined;
}

function ownerLives(pid: number | undefined): boolean {
  // The owner has just created the file and hasn't written its PID yet.
  if (pid === undefined) return true;
  try {
    process.kill(pid, 0);
    return true;
  } catch (error) {
    return (error as NodeJS.ErrnoException).code === 'EPERM';
  }
}
