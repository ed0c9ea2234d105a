/** Tests the example issuer's script against a real MinIO. A whole rotation runs in test/real/pods. */

import { mkdtemp, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { beforeAll, beforeEach, expect, test } from 'vitest';
import { SecretValue } from '../../src/core/secret-value.ts';
import { serveCommand } from '../scenarios/contract/issuers/custom-command.ts';
import { whyNot } from './servers/locate.ts';
import { type Minio, startMinio } from './servers/minio.ts';
import {
  addExampleAdmin,
  exampleVariables,
  minioExample,
  whyNoMinioExample,
} from './servers/minio-example.ts';
import { openProcesses, type Processes } from './servers/processes.ts';
import { s3Status } from './servers/s3.ts';
import { startService } from './servers/service.ts';

const missing = (await whyNot('minio')) || whyNoMinioExample();
let processes: Processes;
let minio: Minio;
let admin: object;

beforeAll(async () => {
  if (missing) return undefined;
  processes = await openProcesses();
  minio = await startMinio(processes);
  admin = await addExampleAdmin(minio);
  return () => processes.stop();
});

beforeEach(({ skip }) => skip(Boolean(missing), String(missing)));

async function openExample(entry: object, { secret = admin, url = minio.url, disables = true } = {}) {
  const folder = await mkdtemp(join(processes.folder, 'admin-'));
  for (const [key, value] of Object.entries(secret)) await writeFile(join(folder, key), value);
  const variables = { ...(await exampleVariables(url, disables)), ISSUER_ADMIN: folder };
  return (await serveCommand([minioExample], variables, entry)).issuer;
}

test('follows the contract for every verb', async () => {
  const first = await minio.createKey('photos');
  const issuer = await openExample({ identity: 'photos', lifetimeMs: 86_400_000 });
  const key = await issuer.create('photos-chatelaine-v2', first.id);
  expect(await issuer.works({ ...key, id: first.id })).toBe(false);
  await issuer.disable(key.id);
  expect(await issuer.works(key)).toBe(false);
  expect((await issuer.list()).toSorted((a, b) => a.name.localeCompare(b.name))).toEqual([
    { id: first.id, name: 'photos', state: 'active', hasExpiry: false },
    { id: key.id, name: 'photos-chatelaine-v2', state: 'disabled', hasExpiry: true },
  ]);
  await issuer.enable(key.id);
  expect(await issuer.works(key)).toBe(true);
  await issuer.delete(key.id);
  await issuer.delete(key.id);
  expect(await issuer.works(key)).toBe(false);
});

test('never gives a key more than its own policy allows', async () => {
  const first = await minio.createKey('reports');
  await s3Status(minio, first, 'reports/object', 'contents');
  const policy = join(processes.folder, 'read-only.json');
  const statement = { Effect: 'Allow', Action: ['s3:GetObject'], Resource: ['arn:aws:s3:::reports/*'] };
  await writeFile(policy, JSON.stringify({ Version: '2012-10-17', Statement: [statement] }));
  await minio.mc('admin', 'user', 'svcacct', 'edit', 'minio', first.id, '--policy', policy);
  const disabling = await openExample({ identity: 'reports' });
  await expect(disabling.create('reports-chatelaine-v2', first.id)).rejects.toThrow('invalid-settings');
  const issuer = await openExample({ identity: 'reports' }, { disables: false });
  const created = await issuer.create('reports-chatelaine-v2', first.id);
  expect(await issuer.works(created)).toBe(true);
  await expect(issuer.disable(created.id)).rejects.toThrow('invalid-settings');
  const key = { id: created.id, secret: created.secret.open() };
  expect([
    await s3Status(minio, key, 'reports/object'),
    await s3Status(minio, key, 'reports/object', 'new'),
  ]).toEqual([200, 403]);
});

test('tells a wrong admin, a missing Secret and an outage apart', async () => {
  const wrong = await openExample({}, { secret: { ...admin, password: 'a-wrong-password' } });
  await expect(wrong.list()).rejects.toThrow('issuer-denied');
  await expect((await openExample({}, { secret: {} })).list()).rejects.toThrow('admin-missing');
  const service = await startService(async () => undefined);
  const down = await openExample({}, { url: service.address });
  await expect(down.works({ id: 'some-key', secret: new SecretValue('some-secret') })).rejects.toThrow(
    'issuer-unreachable',
  );
  await service.close();
});
