import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { exemptPermit } from '../../../src/core/permit.ts';
import { copyCommand } from '../../../src/features/first-values/move-in/command.ts';
import { lineContextOf, runCopy } from '../copy-secret.ts';
import { vaultCall } from '../support.ts';
import { useSharedCluster } from './cluster.ts';

const namespace = 'moving';
const value = 'CANARY é "$(x)" \\n\r\n{"a":1}\n';
const secrets = {
  web: { A: value, 'b.pem': '', data: '007' },
  db: { PASSWORD: value },
  binary: { A: value, KEYSTORE: Buffer.from([0xff, 0xfe, 0x41]) },
};

const readers = [];

const cluster = useSharedCluster(async ({ adminApi }) => {
  await adminApi.need('POST', '/api/v1/namespaces', { metadata: { name: namespace } });
  for (const [name, values] of Object.entries(secrets)) {
    const data = Object.entries(values).map(([key, each]) => [key, Buffer.from(each).toString('base64')]);
    await adminApi.need('POST', `/api/v1/namespaces/${namespace}/secrets`, {
      metadata: { name },
      data: Object.fromEntries(data),
    });
  }
  // Their store doesn't exist, so they leave the Secrets alone.
  for (const name of ['app', 'another']) {
    const collection = `/apis/external-secrets.io/v1/namespaces/${namespace}/externalsecrets`;
    const { metadata } = await adminApi.need('POST', collection, {
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      metadata: { name },
      spec: { secretStoreRef: { name: 'none' }, dataFrom: [{ extract: { key: 'none' } }] },
    });
    readers.push({ name, uid: metadata.uid });
  }
});

/** A place is a path, a key and an encoding. */
async function copy(places: Record<string, object>, paths: readonly string[], reader = readers[0]) {
  const mappingOf = (each: object) =>
    new Map(Object.entries(each).map(([name, [path, key, encoding]]) => [name, { path, key, encoding }]));
  const line = await copyCommand(
    lineContextOf(cluster()),
    {
      namespace,
      readers: [reader],
      request: '1e5d55c6',
      mappings: new Map(Object.entries(places).map(([name, each]) => [name, mappingOf(each)])),
      paths: paths.map((path) => ({ path, before: 0 })),
    },
    exemptPermit('repair'),
  );
  const adminFile = join(cluster().folder, 'move-in.kubeconfig');
  writeFileSync(adminFile, cluster().admin.exportConfig());
  const { status, output } = await runCopy({ ...cluster(), adminFile }, line);
  expect(output).not.toContain('CANARY');
  const asRoot = vaultCall(cluster().vault.address, cluster().vault.rootToken);
  const read = async (path: string) => (await asRoot('GET', `kv/data/${path}`)).body.data?.data;
  return { status, output, stored: await Promise.all(paths.map(read)) };
}

describe('the command that copies a Secret into Vault', () => {
  it('keeps every byte', async () => {
    const [own, db] = ['moved/web', 'moved/db'];
    const { status, stored } = await copy({ web: { '*': [own] }, db: { PASSWORD: [db, 'password'] } }, [
      own,
      db,
    ]);
    expect([status, ...stored]).toEqual([0, secrets.web, { password: value }]);
  });

  it('encodes a keystore', async () => {
    const path = 'moved/java';
    const { stored } = await copy({ binary: { KEYSTORE: [path, 'store', 'base64'], '*': [path] } }, [path]);
    expect(stored).toEqual([{ A: value, store: secrets.binary.KEYSTORE.toString('base64') }]);
  });

  it('takes nothing if the line is for the same name in another cluster', async () => {
    const { output, stored } = await copy({ db: { '*': ['one'] } }, ['one'], { ...readers[1], name: 'app' });
    expect(output).toContain('isn’t the one that the line is for');
    expect(stored).toEqual([undefined]);
  });

  it.each([
    ['is binary', { binary: { A: ['one', 'a'], KEYSTORE: ['two', 'b'] } }],
    ['sync would drop “b.pem”', { web: { A: ['one', 'a'], data: ['two', 'b'] } }],
    ['Vault already has', { web: { data: [], A: ['two', 'a'], '*': ['one'] } }],
    ['copies of “a” differ', { web: { A: ['one', 'a'], data: ['one', 'a'], '*': ['two'] } }],
    ['doesn’t exist', { web: { '*': ['one'] }, gone: { '*': ['two'] } }],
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
