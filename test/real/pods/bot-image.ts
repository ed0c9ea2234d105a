/** Builds an image of the bot with the layout and settings of the Dockerfile's last stage. */

import { randomBytes } from 'node:crypto';
import { cp, glob, readFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { buildBundle } from '../../support/bundle.ts';
import { addProgram, type ImageConfig, importImage } from '../servers/pods/images.ts';

/** Returns the chart's `image` values. The base image can't be pulled, so this process's Node.js takes its place. */
export async function importBotImage(
  // A cluster that is kept between runs must not reuse the image of an earlier run.
  tag = `build-${randomBytes(4).toString('hex')}`,
  /** The built `chatelaine.js` of another release. */
  release?: string,
): Promise<{ readonly repository: string; readonly tag: string }> {
  const image = { repository: 'images.test/chatelaine', tag };
  const bundle = release === undefined ? await buildBundle() : { program: release, remove: async () => {} };
  await importImage(`${image.repository}:${image.tag}`, await readLastStage(), async (root) => {
    await addProgram(root, process.execPath, '/nodejs/bin/node');
    await cp(dirname(bundle.program), join(root, 'app'), { recursive: true });
    const cwd = join(import.meta.dirname, '../../..');
    for await (const name of glob(['*.md', 'docs', 'manifests'], { cwd }))
      await cp(join(cwd, name), join(root, name), { recursive: true });
  });
  await bundle.remove();
  return image;
}

async function readLastStage(): Promise<ImageConfig> {
  const dockerfile = await readFile(join(import.meta.dirname, '../../../Dockerfile'), 'utf8');
  const lines = dockerfile.slice(dockerfile.lastIndexOf('\nFROM ')).split('\n');
  const all = (instruction: string): readonly string[] =>
    lines
      .filter((line) => line.startsWith(`${instruction} `))
      .map((line) => line.slice(instruction.length + 1));
  const last = (instruction: string): string => {
    const found = all(instruction).at(-1);
    if (found === undefined) throw new Error(`the Dockerfile's last stage has no ${instruction}`);
    return found;
  };
  return {
    Entrypoint: JSON.parse(last('ENTRYPOINT')),
    Env: all('ENV').flatMap((line) => line.split(' ')),
    User: last('USER'),
    WorkingDir: last('WORKDIR'),
  };
}
