/** Makes container images from local files, because the sandbox can't reach a registry. */

import { execFile, execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { chmod, cp, mkdir, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { promisify } from 'node:util';
import { runtimeProgram } from './runtime.ts';

const run = promisify(execFile);

/** The images that every node has. `busybox` has a shell, `httpd`, `nc` and the usual tools. */
export const images = { pause: 'images.test/pause:1', busybox: 'images.test/busybox:1' } as const;

/** The `config` object of an OCI image. */
export interface ImageConfig {
  readonly Entrypoint?: readonly string[];
  readonly Env?: readonly string[];
  readonly User?: string;
  readonly WorkingDir?: string;
}

/** Gives containerd an image with one layer, whose files `fill` writes. */
export async function importImage(
  name: string,
  config: ImageConfig,
  fill: (root: string) => Promise<void>,
): Promise<void> {
  const folder = await mkdtemp(join(tmpdir(), 'image-'));
  const at = (file: string): string => join(folder, file);
  try {
    await mkdir(at('root'));
    await fill(at('root'));
    // The image's user must be able to read the files, whatever the umask is.
    await run('tar', ['-cf', at('layer.tar'), '--mode=a+rX', '-C', at('root'), '.']);
    const digest = createHash('sha256').update(await readFile(at('layer.tar')));
    const rootfs = { type: 'layers', diff_ids: [`sha256:${digest.digest('hex')}`] };
    const architecture = process.arch === 'x64' ? 'amd64' : process.arch;
    await writeFile(at('config.json'), JSON.stringify({ architecture, os: 'linux', config, rootfs }));
    const manifest = [{ Config: 'config.json', RepoTags: [name], Layers: ['layer.tar'] }];
    await writeFile(at('manifest.json'), JSON.stringify(manifest));
    await run('tar', ['-cf', at('image.tar'), '-C', folder, 'layer.tar', 'config.json', 'manifest.json']);
    await run(runtimeProgram('ctr'), ['--namespace', 'k8s.io', 'images', 'import', at('image.tar')]);
  } finally {
    await rm(folder, { recursive: true });
  }
}

const imported = new Map<string, Promise<void>>();

/** Returns the name of an image that has BusyBox and one of this machine's programs. */
export async function imageWith(program: string): Promise<string> {
  const name = `images.test/${basename(program)}:1`;
  const fill = async (root: string): Promise<void> => {
    await addBusybox(root);
    await addProgram(root, program, `/bin/${basename(program)}`);
  };
  if (!imported.has(name)) imported.set(name, importImage(name, { Env: ['PATH=/bin'] }, fill));
  await imported.get(name);
  return name;
}

/** Copies one of this machine's programs to `path` in an image, with the libraries that it needs. */
export async function addProgram(root: string, program: string, path: string): Promise<void> {
  await cp(program, join(root, path), { dereference: true });
  const { stdout } = await run('ldd', [program]).catch((error) => {
    if (!/not a dynamic executable/.test(error.message)) throw error;
    return { stdout: '' };
  });
  for (const [library] of stdout.matchAll(/\/\S+/g)) {
    await cp(library, join(root, library), { dereference: true });
  }
}

/** Adds BusyBox's commands and a /tmp directory to an image. */
export async function addBusybox(root: string): Promise<void> {
  const busybox = runtimeProgram('busybox');
  await cp(busybox, join(root, 'bin', 'busybox'));
  for (const name of execFileSync(busybox, ['--list'], { encoding: 'utf8' }).trim().split('\n')) {
    if (name !== 'busybox') await symlink('busybox', join(root, 'bin', name));
  }
  await mkdir(join(root, 'tmp'));
  await chmod(join(root, 'tmp'), 0o1777);
}
