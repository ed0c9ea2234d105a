import { execFile } from 'node:child_process';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { programPath } from './servers/locate.ts';
import { decrypt, makeAgeKey } from './servers/sops.ts';
import { useClusterWith } from './use-cluster-with.ts';

/* Follows docs/runbooks/age-key.md with the real sops, age, git and kubectl. A commit counts as merged. */

const cluster = useClusterWith({});

const keyFile = 'bootstrap/sops-age.sops.yaml';
const secretFiles = ['bootstrap/github-deploy-key.sops.yaml', 'kubernetes/apps/cloudflare/secret.sops.yaml'];

const secret = (name: string, stringData: object) =>
  JSON.stringify({
    apiVersion: 'v1',
    kind: 'Secret',
    metadata: { name, namespace: 'flux-system' },
    stringData,
  });

test('Flux can decrypt every file after each step, and the old key never gets the new one', async () => {
  const { adminApi, folder } = cluster();
  const [old, talos] = await Promise.all([makeAgeKey(), makeAgeKey()]);
  const [home, clone] = [join(folder, 'home'), join(folder, 'home', 'clone')];
  const rules = `creation_rules:
  - path_regex: talos/.*\\.sops\\.ya?ml
    age: ${talos.recipient}
  - path_regex: (bootstrap|kubernetes)/.*\\.sops\\.ya?ml
    encrypted_regex: ^(data|stringData)$
    age: ${old.recipient}
`;
  const files = {
    '../age-keys/old.key': old.identity,
    '../.gitconfig': '[user]\nname = Ada\nemail = ada@example.org\n',
    '../variables': '',
    '.sops.yaml': rules,
    'talos/talsecret.sops.yaml': 'id: x\n',
    [keyFile]: secret('sops-age', { 'age.agekey': old.identity }),
    ...Object.fromEntries(secretFiles.map((path) => [path, secret('app', { token: 'x' })])),
  };
  for (const [path, text] of Object.entries(files)) {
    await mkdir(dirname(join(clone, path)), { recursive: true });
    await writeFile(join(clone, path), text);
  }
  const programs = await Promise.all(['sops', 'age-keygen', 'kubectl'].map(programPath));
  const PATH = [...programs.map((each) => dirname(each)), process.env['PATH']].join(':');
  const env = { PATH, HOME: home, KUBECONFIG: join(folder, 'admin.kubeconfig') };
  // Each step is a new shell, which gets the variables of the earlier ones.
  const shell = async (script: string): Promise<string> => {
    const whole = `set -ae -o pipefail; . ~/variables\n${script}\nexport -p >~/variables`;
    return (await promisify(execFile)('bash', ['-c', whole], { cwd: clone, env })).stdout;
  };
  await shell(`git init -q; for file in $(find . -name '?*.sops.yaml'); do sops encrypt -i "\${file#./}"; done
    git add .; git commit -qm Begin
    kubectl create namespace flux-system
    kubectl create secret generic sops-age -n flux-system --from-file=age.agekey="$HOME/age-keys/old.key"`);

  const inCluster = async (): Promise<string> => {
    const { data } = await adminApi.need('GET', '/api/v1/namespaces/flux-system/secrets/sops-age');
    return Buffer.from(data['age.agekey'], 'base64').toString();
  };
  const open = async (identity: string, path: string, commit = 'HEAD'): Promise<string | undefined> =>
    decrypt(home, { identity }, await shell(`git show ${commit}:${path}`)).catch(() => undefined);
  const page = await readFile(new URL('../../docs/runbooks/age-key.md', import.meta.url), 'utf8');
  const steps = page
    .split(/^##+ /m)
    .map((section) => [...section.matchAll(/^```sh\n(.*?)^```/gms)].map(([, code]) => code).join(''))
    .filter(Boolean);
  expect(steps).toHaveLength(8);
  for (const step of steps) {
    await shell(step);
    for (const path of [keyFile, ...secretFiles])
      expect(await open(await inCluster(), path), `${path} after ${step}`).toBeDefined();
  }

  const fresh = await readFile(join(home, 'age-keys', 'new.key'), 'utf8');
  expect(await inCluster()).toBe(fresh);
  expect(await open(talos.identity, 'talos/talsecret.sops.yaml')).toBeDefined();
  const commits = (await shell('git rev-list HEAD')).trim().split('\n');
  for (const path of [keyFile, ...secretFiles]) {
    expect(await open(old.identity, path)).toBeUndefined();
    // `sops updatekeys` alone would keep the data key, which the old key can unwrap from the first commit.
    const [metadata] = /^ +age:\n(?: {6,}.*\n)+/m.exec(await shell(`git show ${commits.at(-1)}:${path}`));
    for (const commit of commits.slice(0, path === keyFile ? -1 : 1)) {
      const grafted = (await shell(`git show ${commit}:${path}`)).replace(
        /^ +age:\n(?: {6,}.*\n)+/m,
        metadata,
      );
      await expect(decrypt(home, old, grafted)).rejects.toThrow(/Could not decrypt|cipher|MAC/i);
    }
  }
  const [newKey] = /AGE-SECRET-KEY-\w+/.exec(fresh);
  for (const commit of commits)
    expect((await open(old.identity, keyFile, commit)) ?? '').not.toContain(newKey);
});
