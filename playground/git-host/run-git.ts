/** Runs the git CLI on an on-disk copy of the in-memory repository. */

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdir, rename, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { deflate } from 'node:zlib';

export interface GitResult {
  readonly code: number;
  readonly out: Buffer;
}

const compress = promisify(deflate);

/** Writes loose objects, along with the minimum that git needs to recognize a repository. */
export async function writeObjects(
  folder: string,
  objects: readonly (readonly [string, Buffer])[],
): Promise<void> {
  await mkdir(join(folder, 'refs'), { recursive: true });
  await writeAtomically(join(folder, 'HEAD'), 'ref: refs/heads/main\n');
  await Promise.all(
    objects.map(async ([sha, whole]) => {
      const below = join(folder, 'objects', sha.slice(0, 2));
      await mkdir(below, { recursive: true });
      await writeAtomically(join(below, sha.slice(2)), await compress(whole));
    }),
  );
}

/** Writes a file atomically. Another git process may be reading it, and finds no repository if HEAD is incomplete. */
async function writeAtomically(file: string, content: string | Buffer): Promise<void> {
  await writeFile(`${file}.new`, content);
  await rename(`${file}.new`, file);
}

const isolatedEnv = { GIT_CONFIG_GLOBAL: '/dev/null', GIT_CONFIG_NOSYSTEM: '1', GIT_TERMINAL_PROMPT: '0' };

/**
 * Arguments for `env` that unset the variables that git sets for its hooks. If this code runs inside a Git hook, the
 * inherited variables would point to the wrong repository.
 */
const unset = ['GIT_DIR', 'GIT_INDEX_FILE', 'GIT_WORK_TREE'].flatMap((name) => ['-u', name]);

/**
 * Runs git on a bare repository, ignoring user and system configuration. `env` finds git on the PATH as a shell
 * would.
 */
export async function runGit(folder: string, args: readonly string[]): Promise<GitResult> {
  const variables = Object.entries(isolatedEnv).map(([name, text]) => `${name}=${text}`);
  const child = spawn('env', [...unset, ...variables, 'git', '--git-dir', folder, ...args], {
    stdio: ['ignore', 'pipe', 'ignore'],
  });
  const out: Buffer[] = [];
  child.stdout.on('data', (chunk: Buffer) => out.push(chunk));
  const [code] = (await once(child, 'close')) as [number | null];
  return { code: code ?? 1, out: Buffer.concat(out) };
}
