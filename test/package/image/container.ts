/** Runs a program in an image as the chart does: read-only, and as the image's user. It shares this machine's network. */

import { type ChildProcess, execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync } from 'node:fs';
import { join } from 'node:path';
import type { Image } from './build.ts';

export interface Container {
  readonly child: ChildProcess;
  readonly exitCode: Promise<number>;
  output(): string;
}

export function startContainer(
  image: Image,
  command: readonly string[],
  env: NodeJS.ProcessEnv = {},
): Container {
  const { root, User, Env, WorkingDir } = image;
  const [user, group = user] = User.split(':');
  // `buildah run` can't make the root file system read-only.
  const readOnly = [
    '--mount',
    'sh',
    '-ec',
    'mkdir -p "$0/proc"; mount -o bind,ro "$0" "$0"; exec "$@"',
    root,
  ];
  const enter = [
    '--mount-proc',
    `--root=${root}`,
    `--wd=${WorkingDir}`,
    `--setuid=${user}`,
    `--setgid=${group}`,
  ];
  const child = spawn('unshare', [...readOnly, 'env', ...Env, 'unshare', ...enter, ...command], { env });
  const chunks: Buffer[] = [];
  child.stdout.on('data', (chunk) => chunks.push(chunk));
  child.stderr.on('data', (chunk) => chunks.push(chunk));
  const exitCode = once(child, 'close').then(([code]) => code ?? 1);
  return { child, exitCode, output: () => Buffer.concat(chunks).toString() };
}

/** Makes one of this machine's directories readable at the same path in the image, like a volume. */
export function addVolume({ root }: Image, directory: string): void {
  cpSync(directory, join(root, directory), { recursive: true });
  execFileSync('chmod', ['-R', 'a+rX', join(root, directory)]);
}
