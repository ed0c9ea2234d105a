/** Unpacks the container runtime from the distribution's packages into the cache. */

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { mkdir, readdir, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { cacheRoot, createOnce } from '../cache.ts';

const run = promisify(execFile);

const packages = ['containerd', 'runc', 'containernetworking-plugins', 'busybox-static'];

/** The root of the unpacked packages. Its name changes with the list of packages. */
export function runtimeFolder(): string {
  const hash = createHash('sha256').update(JSON.stringify([packages, process.arch]));
  return join(cacheRoot(), `container-runtime-${hash.digest('hex').slice(0, 12)}`);
}

/** The path of one of the packages' programs. Distributions differ in the directory that they use. */
export function runtimeProgram(name: string): string {
  const paths = ['usr/bin', 'usr/sbin', 'bin'].map((folder) => join(runtimeFolder(), folder, name));
  const found = paths.find((path) => existsSync(path));
  if (found === undefined) throw new Error(`${runtimeFolder()} has no program called ${name}`);
  return found;
}

/** Unpacks the packages instead of installing them, so that no service starts and the machine stays as it is. */
export async function installRuntime(): Promise<void> {
  await createOnce(runtimeFolder(), async (draft) => {
    console.error(`container runtime: unpacking ${packages.join(', ')}`);
    const apt = join(draft, 'apt');
    await mkdir(join(apt, 'lists', 'partial'), { recursive: true });
    const ownState = ['-o', `Dir::State::Lists=${join(apt, 'lists')}`, '-o', `Dir::Cache=${apt}`];
    const options = { cwd: apt, timeout: 15 * 60_000 };
    await run('apt-get', [...ownState, 'update'], options);
    await run('apt-get', [...ownState, 'download', ...packages], options);
    for (const file of await readdir(apt)) {
      if (file.endsWith('.deb')) await run('dpkg-deb', ['--extract', join(apt, file), draft]);
    }
    await rm(apt, { recursive: true });
  });
}
