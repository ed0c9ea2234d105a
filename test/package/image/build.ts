/** Builds the Dockerfile with Buildah and without a registry, on stand-ins for its base images. */

import { execFileSync } from 'node:child_process';
import { cp, mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { addProgram, type ImageConfig } from '../../real/servers/pods/images.ts';

export interface Image extends Required<ImageConfig> {
  /** The directory with the image's files. */
  readonly root: string;
}

const checkout = join(import.meta.dirname, '../../..');

/** What the Dockerfile needs from each base image, by the start of its name. Distroless has no shell. */
const standIns: Readonly<Record<string, (root: string) => Promise<void>>> = {
  async 'node:'(root) {
    await addProgram(root, process.execPath, '/usr/bin/node');
    for (const program of ['/bin/sh', '/usr/bin/env']) await addProgram(root, program, program);
    const npm = process.env['npm_execpath'];
    if (npm === undefined) throw new Error('start this test with `npm run test:image`');
    await cp(join(npm, '../..'), join(root, 'npm'), { recursive: true, dereference: true });
    await symlink('/npm/bin/npm-cli.js', join(root, 'usr/bin/npm'));
    // The registry's URL is part of each key in the cache.
    await mkdir(join(root, 'usr/etc'));
    await writeFile(
      join(root, 'usr/etc/npmrc'),
      `offline=true\ncache=/cache\nregistry=${npmSetting('registry')}\n`,
    );
    await mkdir(join(root, 'tmp'));
  },
  'gcr.io/distroless/nodejs': (root) => addProgram(root, process.execPath, '/nodejs/bin/node'),
};

function npmSetting(name: string): string {
  return execFileSync('npm', ['config', 'get', name], { encoding: 'utf8' }).trim();
}

/** Keeps all of Buildah's files in `folder`. */
export async function buildImage(folder: string): Promise<Image> {
  const storage = ['--storage-driver=vfs', `--root=${folder}/images`, `--runroot=${folder}/state`];
  const buildah = (...args: string[]): string =>
    execFileSync('buildah', [...storage, ...args], { encoding: 'utf8' }).trim();
  const dockerfile = await readFile(join(checkout, 'Dockerfile'), 'utf8');
  const flags = ['--pull-never', '--isolation=chroot', `--volume=${npmSetting('cache')}:/cache`];
  for (const [index, [, base]] of [...dockerfile.matchAll(/^FROM --platform=\S+ (\S+)/gm)].entries()) {
    const fill = Object.entries(standIns).find(([start]) => base.startsWith(start))?.[1];
    if (fill === undefined) throw new Error(`there is no stand-in for ${base}`);
    const container = buildah('from', 'scratch');
    await fill(buildah('mount', container));
    buildah('config', '--env=PATH=/usr/bin:/bin', container);
    const name = `localhost/base-${index}`;
    buildah('commit', '--quiet', '--rm', container, name);
    flags.push(`--build-context=${base}=container-image://${name}`);
  }
  const tag = 'localhost/chatelaine';
  execFileSync('buildah', [...storage, 'build', ...flags, '--tag', tag, checkout], { stdio: 'inherit' });
  const { config } = JSON.parse(buildah('inspect', '--type=image', tag)).OCIv1;
  return { ...config, root: buildah('mount', buildah('from', '--pull-never', tag)) };
}
