import { expect, test } from 'vitest';
import { plainText } from '../../src/core/cards/card.ts';
import { renderShellCommand } from '../../src/core/cards/shell-command.ts';
import { editCard } from '../../src/features/pull-requests/edit-cards.ts';
import { applyByHandLines } from '../../src/features/pull-requests/encrypted/steps.ts';
import { secretText, useOwnerShell } from './owner-shell.ts';
import { makeAgeKey } from './servers/sops.ts';

/* Runs the commands that edit a SOPS file or apply a merged one, from a clone that doesn't have the merge. */

const openShell = useOwnerShell();

async function withMerge(path: string, shape: string) {
  const { identity, recipient } = await makeAgeKey();
  const { run } = await openShell({ '../.config/sops/age/keys.txt': identity, 'sub/a': '' });
  const commitValue = (token: string) => `mkdir -p "$(dirname ./${path})"
    echo '${secretText('app', { token })}' >./${path}
    sops encrypt -i --age ${recipient} --encrypted-regex '^stringData$' ./${path}
    git add . && git commit -qm Change && git push -q origin main && git rev-parse HEAD`;
  await run(
    `${commitValue('leaked')}; git clone -q ~/origin ~/other; kubectl delete secret app --ignore-not-found`,
  );
  const merge = async (token: string) => (await run(`cd ~/other; ${commitValue(token)}`)).trim();
  const merged = { object: { path }, commit: await merge('fresh'), baseBranch: 'main' };
  const lines = applyByHandLines(merged, shape);
  const command = lines.flat().find((each) => each.shell);
  return {
    run,
    merge,
    lines,
    follow: (shell = 'bash') =>
      run(`talhelper() { echo "ran $1"; }; cd sub; ${renderShellCommand(command)}; echo "exit $?"`, shell),
    applied: async () =>
      atob(await run('kubectl get secret app --ignore-not-found -o jsonpath={.data.token}')),
  };
}

test.each([
  ['bash', 'bootstrap/key.sops.yaml'],
  ['bash', '-key.sops.yaml'],
  ['zsh', '~/key.sops.json'],
])('%s applies the merged %s, and leaves the working tree', async (shell, path) => {
  const { run, follow, applied } = await withMerge(path, 'secret');
  const before = await run('git rev-parse HEAD');
  expect(await follow(shell)).toContain('exit 0');
  expect(await applied()).toBe('fresh');
  expect(await run('git rev-parse HEAD; git status --porcelain')).toBe(before);
});

test('nothing is applied after a later change, and the shell stays open', async () => {
  const { merge, follow, applied } = await withMerge('bootstrap/key.sops.yaml', 'secret');
  await merge('later');
  expect(await follow()).toContain('exit 1');
  expect(await applied()).toBe('');
});

test('an edit starts from the merged file, and is pushed', async () => {
  const path = 'key.sops.yaml';
  const { run } = await withMerge(path, 'secret');
  const progress = { change: 'edit', target: 'default/app', properties: ['token'], notes: [] };
  const card = editCard({ branch: 'edit', edit: { base: 'main', url: '' }, progress, object: { path } });
  const commands = card.lines.map(plainText).filter((line) => /^(?:git|sops) /.test(line));
  await run(['export EDITOR="sed -i s/fresh/fresh-edited/"', ...commands].join('\n'));
  const pushed = `cd ~/other && git pull -q origin edit && sops decrypt --extract '["stringData"]["token"]' ${path}`;
  expect(await run(pushed)).toBe('fresh-edited');
});

test('talhelper only runs once the clone has the merged file', async () => {
  const { run, follow, lines } = await withMerge('talos/talsecret.sops.yaml', 'other');
  expect(await follow()).not.toContain('ran genconfig');
  await run('git pull -q origin main');
  expect(await follow()).toContain('ran genconfig');
  expect(lines.at(-1)).toMatch(/only prints a talosctl command.*Run those/);
});
