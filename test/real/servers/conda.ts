/** Installs a target's programs from conda-forge with micromamba, which takes seconds instead of minutes. */
import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { access, constants } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { cacheRoot, createOnce } from './cache.ts';
import type { Target } from './targets.ts';

const run = promisify(execFile);

/** A stalled download must not block the fallback to the Go build. */
const timeoutMs = 15 * 60_000;

/** The conda environment of a target. Its name changes with the pinned packages. */
export function condaFolder({ name, conda }: Target): string {
  const hash = createHash('sha256').update(JSON.stringify([conda, process.platform, process.arch]));
  return join(cacheRoot(), `${name}-conda-${hash.digest('hex').slice(0, 12)}`);
}

/** Whether the target was installed from conda-forge. */
export function isInstalled(target: Target): boolean {
  return target.conda !== undefined && existsSync(condaFolder(target));
}

/** Installs the target's pinned packages into the cache. Throws, and leaves nothing behind, if that fails. */
export async function installTarget(target: Target): Promise<void> {
  const folder = condaFolder(target);
  await createOnce(folder, async (draft) => {
    const channel = ['--override-channels', '--channel', 'conda-forge'];
    // Some packages embed their install path, which must be the path after the rename.
    const prefix = ['--prefix', draft, '--relocate-prefix', folder];
    const args = ['create', '--yes', '--quiet', ...channel, ...prefix, ...(target.conda ?? [])];
    await run('micromamba', args, { timeout: timeoutMs });
    for (const { name } of target.programs) await access(join(draft, 'bin', name), constants.X_OK);
  });
}
