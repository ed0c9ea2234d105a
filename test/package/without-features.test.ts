/** Deletes each feature from a copy of the source, and checks that the rest still works. */

import { execFile } from 'node:child_process';
import { cp, mkdtemp, readFile, rm, symlink, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { startWorld } from '../../playground/world.ts';
import { commandList, featureList, readLayout } from '../structure/feature-layout.ts';
import { importedPath, readSources } from '../structure/read-source.ts';

const root = join(import.meta.dirname, '../..');

const sources = readSources('src', 'commands');

const { names, ownerOf, usesOf } = readLayout(sources);

function withDependants(name: string): readonly string[] {
  return [name, ...names.filter((each) => usesOf(each).includes(name)).flatMap(withDependants)];
}

/** Deletes the features' folders and commands, and their lines in the two lists. */
async function deleteFeatures(copy: string, deleted: readonly string[]): Promise<void> {
  const isDeleted = (path: string): boolean => deleted.some((name) => name === ownerOf(path));
  await Promise.all(sources.filter(({ path }) => isDeleted(path)).map(({ path }) => rm(join(copy, path))));
  for (const list of [featureList, commandList]) {
    let text = await readFile(join(copy, list), 'utf8');
    for (const [line, name, request] of text.matchAll(/^import \{ (\w+) \} from '(.+)';\n/gm))
      if (isDeleted(importedPath(list, request))) text = text.replace(line, '').replace(`  ${name},\n`, '');
    await writeFile(join(copy, list), text);
  }
}

test.each(names)(
  'without %s, the source type-checks and rotates a secret',
  { timeout: 900_000 },
  async (name) => {
    const copy = await mkdtemp(join(tmpdir(), 'chatelaine-without-'));
    onTestFinished(() => rm(copy, { recursive: true }));
    for (const each of ['src', 'commands', 'package.json', 'tsconfig.json'])
      await cp(join(root, each), join(copy, each), { recursive: true });
    await symlink(join(root, 'node_modules'), join(copy, 'node_modules'));
    await deleteFeatures(copy, withDependants(name));
    await expect(readFile(join(copy, `src/features/${name}/feature.ts`))).rejects.toThrow('ENOENT');

    const run = promisify(execFile);
    const checked = await run(join(root, 'node_modules/.bin/tsc'), ['--checkers', '1'], { cwd: copy }).catch(
      (error) => error,
    );
    expect(checked).toEqual({ stdout: '', stderr: '' });

    const world = await startWorld({
      configuration: { limits: { pauseSeconds: 0, settleSeconds: 0, watchSeconds: 0 } },
    });
    onTestFinished(() => world.close());
    const value = () => world.kubernetes.secretValue('media', 'jellyfin-secret', 'api-key');
    const before = value();
    const words = ['--config', world.config, 'secret', 'rotate', 'media/jellyfin', 'api-key'];
    const { stdout } = await run(process.execPath, [join(copy, 'src/main.ts'), ...words], { env: world.env });
    expect(stdout).toContain('Rotated api-key in media/jellyfin');
    expect(value()).not.toBe(before);
  },
);
