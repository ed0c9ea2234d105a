import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { Repository } from '../../../../playground/git-host/repository.ts';

/* Git reads the folder for one request while the next one writes to it. */

const lines = 'abcdefgh'.split('');
const listWith = (name: string): string =>
  lines.flatMap((each) => (name.startsWith(each) ? [each, name] : [each])).join('\n');

test('the mock merges several pull requests at once', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'merges-'));
  const git = new Repository(folder, () => 0);
  const commit = (path: string, text: string, parent?: string): string => {
    const tree = git.makeTree(parent, [{ path, text }]) ?? '';
    return git.makeCommit({ tree, parents: parent ? [parent] : [], message: 'x\n', author: 'a' }) ?? '';
  };
  const root = commit('list', lines.join('\n'));
  const ours = commit('list', listWith('a1'), root);
  const merges = Array.from({ length: 30 }, async (_, index) => {
    await new Promise((resolve) => setTimeout(resolve, index * 3));
    return git.mergeTree(ours, commit('list', listWith(`h${index}`), root));
  });
  expect((await Promise.all(merges)).filter((tree) => tree === undefined)).toEqual([]);
  rmSync(folder, { recursive: true });
});
