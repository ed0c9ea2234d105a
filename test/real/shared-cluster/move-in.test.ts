import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { renderShellCommand } from '../../../src/core/cards/shell-command.ts';
import { copyCommand } from '../../../src/features/first-values/move-in/command.ts';
import { runCopy } from '../copy-secret.ts';
import { installedProgram } from '../servers/locate.ts';
import { vaultCall } from '../support.ts';
import { useSharedCluster } from './cluster.ts';

const namespace = 'moving';
const value = 'CANARY é "$(x)" \\n\r\n{"a":1}\n';
const secrets = {
  web: { A: value, 'b.pem': '', data: '007' },
  db: { PASSWORD: value },
  binary: { A: value, KEYSTORE: Buffer.from([0xff, 0xfe, 0x41]) },
};

const cluster = useSharedCluster(async ({ adminApi }) => {
  await adminApi.need('POST', '/api/v1/namespaces', { metadata: { name: namespace } });
  for (const [name, values] of Object.entries(secrets)) {
    const data = Object.entries(values).map(([key, each]) => [key, Buffer.from(each).toString('base64')]);
    await adminApi.need('POST', `/api/v1/namespaces/${namespace}/secrets`, {
      metadata: { name },
      data: Object.fromEntries(data),
    });
  }
});

async function copy(places: Record<string, object>, paths: readonly string[], shell?: string) {
  const command = copyCommand(
    {},
    {
      namespace,
      mount: 'kv',
      mappings: new Map(Object.entries(places).map(([name, each]) => [name, new Map(Object.entries(each))])),
      paths: paths.map((path) => ({ path, before: 0 })),
    },
  );
  const adminFile = join(cluster().folder, 'move-in.kubeconfig');
  writeFileSync(adminFile, cluster().admin.exportConfig());
  const { status, output } = await runCopy({ ...cluster(), adminFile }, renderShellCommand(command), shell);
  expect(output).not.toContain('CANARY');
  const asRoot = vaultCall(cluster().vault.address, cluster().vault.rootToken);
  const read = async (path: string) => (await asRoot('GET', `kv/data/${path}`)).body.data?.data;
  return { status, output, stored: await Promise.all(paths.map(read)) };
}

describe('the command that copies a Secret into Vault', () => {
  it.each(['bash', 'zsh', 'fish'].filter(installedProgram))('keeps every byte in %s', async (shell) => {
    const [own, db] = [`${shell}/web`, `${shell}/db`];
    const { status, stored } = await copy(
      { web: { '*': [own] }, db: { PASSWORD: [db, 'password'] } },
      [own, db],
      shell,
    );
    expect([status, ...stored]).toEqual([0, secrets.web, { password: value }]);
  });

  it.each([
    ['KEYSTORE is not UTF-8', { binary: { A: ['one', 'a'], KEYSTORE: ['two', 'b'] } }],
    ['a sync would drop b.pem', { web: { A: ['one', 'a'], data: ['two', 'b'] } }],
    ['Vault already has data', { web: { data: [], '*': ['one'] } }],
    ['two copies of a key differ', { web: { A: ['one', 'a'], data: ['one', 'a'], '*': ['two'] } }],
    ['not found', { gone: { '*': ['one'] } }],
    ['not found', { web: { '*': ['one'] }, gone: { '*': ['one'] } }],
  ])('writes nothing after “%s”', async (problem, places) => {
    const { status, output, stored } = await copy(places, ['one', 'two']);
    expect(output).toContain(problem);
    expect([status === 0, ...stored]).toEqual([false, undefined, undefined]);
  });

  it('leaves what someone has written since', async () => {
    await copy({ db: { '*': ['taken'] } }, ['taken']);
    const { status, stored } = await copy({ web: { '*': ['taken'] } }, ['taken']);
    expect([status === 0, ...stored]).toEqual([false, secrets.db]);
  });
});
