/** Commits a copy of the working tree to a new repository, so that uncommitted changes are installed too. */

import { execFile } from 'node:child_process';
import { cp, readFile, writeFile } from 'node:fs/promises';
import { join, relative } from 'node:path';
import { promisify } from 'node:util';
import { isFullRun } from '../support/sample.ts';

/** The build doesn't use these packages, which are much of the work of `npm ci`. */
const testTools =
  /^(?:@biomejs\/|@octokit\/|@types\/|knip|oidc-provider|oxc-|oxlint|playwright|typescript|vitest)/;

/** Only a full run copies the tests and their tools. */
export async function createRepository(root: string, copy: string): Promise<void> {
  const omitted = ['.git', '.cache', 'node_modules', 'dist', ...(isFullRun ? [] : ['test'])];
  await cp(root, copy, { recursive: true, filter: (file) => !omitted.includes(relative(root, file)) });
  if (!isFullRun) await removeTestTools(join(copy, 'package.json'));
  const commit = 'git -c user.name=Test -c user.email=test@example.org commit -qm Copy';
  await promisify(execFile)('sh', ['-c', `git init --quiet && git add --all && ${commit}`], { cwd: copy });
}

async function removeTestTools(file: string): Promise<void> {
  const manifest = JSON.parse(await readFile(file, 'utf8'), (key, value) =>
    testTools.test(key) ? undefined : value,
  );
  await writeFile(file, JSON.stringify(manifest));
}
