import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { secretText, useOwnerShell } from './owner-shell.ts';
import { decrypt, makeAgeKey } from './servers/sops.ts';

/* Follows docs/runbooks/age-key.md word for word, with the real sops, age, git and kubectl. A push counts as a merge. */

const openShell = useOwnerShell();

const keyFile = 'bootstrap/sops-age.sops.yaml';
const secretFiles = ['bootstrap/github-deploy-key.sops.yaml', '-odd/app secret.yaml'];

const rules = (...keys) => `creation_rules:\n  - age: ${keys.map(({ recipient }) => recipient).join()}\n`;

const page = await readFile(new URL('../../docs/runbooks/age-key.md', import.meta.url), 'utf8');
const blocks = [...page.matchAll(/^```sh\n(.*?)^```/gms)].map(([, code]) => code);

const inlineCommand = (start: string) => new RegExp(`\`(${RegExp.escape(start)}[^\`\n]*)\``).exec(page)[1];

const inCluster = String.raw`kubectl get secret sops-age -o 'jsonpath={.data.age\.agekey}'`;

/** `layout` returns the rules files, and the keys that open Flux's files. */
async function openRepository(layout) {
  const [old, other] = await Promise.all([makeAgeKey(), makeAgeKey()]);
  const { files, keys = [old] } = layout(old, other);
  const shell = await openShell({
    '../age-keys/old.key': old.identity,
    'README.md': `recipient: ${old.recipient}\n`,
    'talos/talsecret.sops.yaml': 'id: x\n',
    [keyFile]: secretText('sops-age', { 'age.agekey': old.identity }),
    ...Object.fromEntries(secretFiles.map((path) => [path, secretText('app', { token: 'x' })])),
    ...files,
  });
  const encrypt = `sops --config /dev/null encrypt -i --encrypted-regex '^(stringData|id)$' --age`;
  await shell.run(`set -e; ${encrypt} ${other.recipient} talos/talsecret.sops.yaml
    for file in '${[keyFile, ...secretFiles].join("' '")}'; do ${encrypt} ${keys.map((each) => each.recipient).join()} "./$file"; done
    git add .; git commit -qm Begin; git push -q origin main
    kubectl delete secret sops-age --ignore-not-found
    kubectl create secret generic sops-age --from-file=age.agekey="$HOME/age-keys/old.key"`);
  const open = async (identity: string, path: string, commit = 'HEAD'): Promise<string | undefined> =>
    decrypt(shell.home, { identity }, await shell.run(`git show '${commit}:${path}'`)).catch(() => undefined);
  /** Returns the output of each block, and Flux's keys and the commit after it. */
  const follow = async (name = 'bash', merge = 'git push -q origin main') => {
    const after = `${merge}; echo "<<$(git rev-parse HEAD) $(${inCluster})>>"`;
    const output = await shell.run(`exec 2>&1\n${blocks.map((each) => each + after).join('\n')}`, name);
    return [...output.matchAll(/(.*?)<<(\w+) (\S*)>>/gs)]
      .slice(1)
      .map(([, text, commit, held]) => ({ text, commit, held: atob(held) }));
  };
  return { ...shell, old, other, keys, open, follow };
}

const rootRules = (old) => ({ files: { '.sops.yaml': rules(old) } });

test.each([
  ['rules at the root', 'bash', rootRules],
  [
    'narrower rules in a directory',
    'zsh',
    (old, other) => ({ files: { '.sops.yaml': rules(old, other), 'bootstrap/.sops.yaml': rules(old) } }),
  ],
  ['no rules at the root', 'bash', (old) => ({ files: { 'bootstrap/.sops.yaml': rules(old) } })],
  ['a spare key', 'bash', (old, other) => ({ ...rootRules(old), keys: [old, other] })],
])(
  'with %s, only the old key’s access changes, and Flux never loses its own (%s)',
  async (_what, shell, layout) => {
    const { home, run, old, other, keys, open, follow } = await openRepository(layout);
    const steps = await follow(shell);
    expect(steps).toHaveLength(8);
    for (const { text } of steps) expect(text).toContain('Done');
    // Flux stalls between the merge of step 4 and step 5, as the page says.
    for (const { commit, held } of steps.toSpliced(3, 1))
      for (const path of [keyFile, ...secretFiles])
        expect(await open(held, path, commit), path).toBeDefined();

    const fresh = await readFile(join(home, 'age-keys', 'new.key'), 'utf8');
    expect(steps.at(-1).held).toBe(fresh);
    expect(await run(`git grep -lF ${old.recipient}; git status --porcelain`)).toBe('README.md\n');
    expect(await open(other.identity, 'talos/talsecret.sops.yaml')).toBeDefined();
    expect(await open(fresh, 'talos/talsecret.sops.yaml')).toBeUndefined();
    const commits = (await run('git rev-list HEAD')).trim().split('\n');
    const wrapped = /^ +age:\n(?: {6,}.*\n)+/m;
    for (const path of [keyFile, ...secretFiles]) {
      expect(await open(old.identity, path)).toBeUndefined();
      expect((await open(other.identity, path)) !== undefined).toBe(keys.includes(other));
      // The old key can unwrap the first commit's data key, so no later value may be encrypted with it.
      const [metadata] = wrapped.exec(await run(`git show '${commits.at(-1)}:${path}'`));
      for (const commit of commits.slice(0, path === keyFile ? -1 : 1)) {
        const grafted = (await run(`git show '${commit}:${path}'`)).replace(wrapped, metadata);
        await expect(decrypt(home, old, grafted)).rejects.toThrow(/Could not decrypt|cipher|MAC/i);
      }
    }
    const [newKey] = /AGE-SECRET-KEY-\w+/.exec(fresh);
    for (const commit of commits)
      expect((await open(old.identity, keyFile, commit)) ?? '').not.toContain(newKey);
  },
);

test('a file with several key groups stops every step', async () => {
  const { run, write, old, other, follow } = await openRepository(rootRules);
  const groups = [old, other].map(({ recipient }) => ({ age: [recipient] }));
  await write('../groups.yaml', JSON.stringify({ creation_rules: [{ key_groups: groups }] }));
  await write('split.env', 'A=b\n');
  await run('sops --config ~/groups.yaml encrypt -i split.env && git add . && git commit -qm Split');
  const before = await run('git rev-parse HEAD');
  const steps = await follow();
  expect(steps[0].text).toContain('split.env');
  for (const { text } of steps) expect(text).not.toContain('Done');
  expect(await run('git rev-parse HEAD; git status --porcelain')).toBe(before);

  // The page's way out.
  const output = await run(`set -e; ${blocks[0]}
    age-keygen -o "$KEYS/new.key"; sed -i "s/${old.recipient}/$(age-keygen -y "$KEYS/new.key")/" ~/groups.yaml
    export SOPS_AGE_KEY='${other.identity}' SOPS_AGE_KEY_FILE="$KEYS/old.key"
    sops --config ~/groups.yaml updatekeys -y split.env
    ${inlineCommand('(umask')}
    sops rotate -i split.env; sops decrypt split.env`);
  expect(output).toContain('A=b');
});

test('a key that isn’t in a SOPS file stays until the base branch has no file for it', async () => {
  const { run } = await openRepository(rootRules);
  const check = `${inlineCommand('begin 7')} || echo Stopped`;
  const [settings, one, two, , , , six] = blocks;
  const output = await run(`${settings}${one}${two}${six}${check}; git push -q origin main; ${check}`);
  expect(output).toMatch(/Stopped\nDone\n$/);
});

test('Flux keeps the old key if a file can’t be re-encrypted', async () => {
  const { run, old, follow } = await openRepository(rootRules);
  await run(`sed -i 's/token: ENC.AES256_GCM,data:/&AAAA/' ${secretFiles[0]} && git commit -qam Damage`);
  const steps = await follow();
  expect(steps.map(({ text }) => text.includes('Done')).lastIndexOf(true)).toBe(4);
  expect(steps.at(-1).held).toContain(old.identity);
});

test('nothing is applied or re-encrypted before the new key is merged', async () => {
  const { old, follow } = await openRepository(rootRules);
  const steps = await follow('bash', ':');
  expect(steps.map(({ text }) => text.includes('Done')).lastIndexOf(true)).toBe(3);
  expect(steps.at(-1).held).toBe(old.identity);
});
