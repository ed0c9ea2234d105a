/** Tests the actions that all issuers of keys share, against the simulated Garage. */

import { expect, onTestFinished, test } from 'vitest';
import type { Received, Reply } from '../../../playground/http-stand-in.ts';
import { startVault } from '../../../playground/vault/stand-in.ts';
import { type Intercept, openEntry, type RunOptions } from '../../scenarios/contract/issuers/entry.ts';
import {
  before,
  confirmedFirst,
  crashAfter,
  crashContract,
  isCreate,
  isReceipt,
  isVaultWrite,
  keyContract,
  openKeyEntry,
} from '../../scenarios/contract/issuers/key-contract.ts';
import { useGarageMock } from '../../scenarios/contract/issuers/mocks.ts';

const rig = useGarageMock();

keyContract(rig);
crashContract(rig, () => true);

const calls =
  (endpoint: string) =>
  ({ url }: Received) =>
    url.startsWith(`/v2/${endpoint}`);

test.each<[RunOptions, string]>([
  [{ env: { ISSUER_PATH: 'another' } }, 'invalid-request'],
  [{ env: { ISSUER_KEY: 'other' } }, 'invalid-request'],
  [{ env: { ISSUER_MOUNT: 'other' } }, 'invalid-request'],
  [{ env: { ISSUER_VAULT: 'other' } }, 'invalid-request'],
  [{ env: { ISSUER_ACTION: 'apply' } }, 'invalid-request'],
  [{ env: { ISSUER_ACTION: 'constructor' } }, 'invalid-request'],
  [{ env: { ISSUER_ACTION: 'enable' } }, 'invalid-request'],
  [{ env: { ISSUER_CURRENT: '0' } }, 'invalid-request'],
  [{ issuer: { type: 'unknown' } }, 'invalid-settings'],
  [{ issuer: { options: { s3url: 'misspelled' } } }, 'invalid-settings'],
  [{ entry: { lifetime: 'soon' } }, 'invalid-settings'],
  [{ entry: { idKey: '' } }, 'invalid-settings'],
  [{ issuer: { admin: {} } }, 'admin-missing'],
])('reads and changes nothing for %j', async (options, reason) => {
  const { run } = await openKeyEntry(rig());
  const sent: string[] = [];
  const intercept = crashAfter(({ url }) => sent.push(url) > 0);
  expect([await run('issue', { ...options, intercept }), sent]).toEqual([reason, []]);
});

test.each<[Reply, string, number]>([
  [{ status: 503 }, 'issuer-unreachable', 3],
  [{ status: 429 }, 'issuer-rate-limited', 3],
  [{ status: 429, headers: { 'retry-after': '300' } }, 'issuer-rate-limited', 1],
  [{ status: 307, headers: { location: '/elsewhere' } }, 'issuer-unexpected', 1],
  [{ status: 200, body: '<html>Sign in</html>' }, 'issuer-unexpected', 1],
])('reports %j as %s', async (reply, reason, attempts) => {
  const { run } = await openKeyEntry(rig());
  const sent: Received[] = [];
  const intercept: Intercept = (call, forward) =>
    call.server === 'issuer' && sent.push(call) ? reply : forward();
  expect([await run('issue', { intercept }), sent.length]).toEqual([reason, attempts]);
});

test('takes no settings from Vault, and sends no malformed ID', async () => {
  const { run, ok, kv, write, first, works } = await openKeyEntry(rig());
  const planted = { url: `${rig().server.url}/elsewhere`, identity: 'admin', initialId: first.id };
  await kv('POST', 'metadata', { custom_metadata: planted });
  await write({ ...first, ...planted });
  await ok('issue');
  expect([await run('delete', { version: 2 }), await works(first)]).toEqual(['confirmation-required', true]);
  await write({ ...first, id: `${first.id}&search=admin` });
  expect(await run('issue', { intercept: crashAfter(calls('GetKeyInfo')) })).toBe('stored-invalid');
});

test('leaves a receipt only for a version that it wrote, and succeeds even if it can’t', async () => {
  const { run, ok, kv, write, read, works } = await openKeyEntry(rig());
  await ok('issue');
  expect(await run('issue', { intercept: before(isVaultWrite, async () => write(await read())) })).toBe(
    'conflict',
  );
  await ok('issue', { intercept: (call, forward) => (isReceipt(call) ? { status: 403 } : forward()) });
  expect((await kv('GET', 'metadata')).custom_metadata).toEqual({ 'chatelaine-issuer-receipt': 'secret=v2' });
  expect(await works()).toBe(true);
});

test('lets one of two racing rotations win, and removes the other’s key', async () => {
  const { run, ok, works, count, version } = await openKeyEntry(rig());
  expect(await run('issue', { intercept: before(isVaultWrite, () => ok('issue')) })).toBe('conflict');
  expect([await works(), await count(), await version()]).toEqual([true, 2, 2]);
});

test.each([200, 500, 502, 503, 504])(
  'keeps a stored key if a proxy replaces Vault’s response with %i',
  async (status) => {
    const { run, works, version } = await openKeyEntry(rig());
    const intercept: Intercept = async (call, forward) => {
      const reply = await forward();
      return isVaultWrite(call) ? { status, body: '<html>' } : reply;
    };
    expect([await run('issue', { intercept }), await version(), await works()]).toEqual([
      'write-unanswered',
      2,
      true,
    ]);
  },
);

test('doesn’t take someone else’s version for that of an earlier pod', async () => {
  const { run, ok, write, read } = await openKeyEntry(rig());
  await ok('issue');
  await write(await read());
  expect(await run('issue', { current: 2 })).toBe('conflict');
});

test('doesn’t store a key that is old enough to be pruned', async () => {
  const { run, clock, version } = await openKeyEntry(rig());
  const intercept = before(calls('AllowBucketKey'), () => clock.skip(180_000));
  expect([await run('issue', { intercept }), await version()]).toEqual(['issuer-unreachable', 1]);
});

test('revokes nothing if the old version is restored in the meantime', async () => {
  const { run, ok, write, first, count } = await openKeyEntry(rig());
  await ok('issue');
  const intercept = before(calls('ListKeys'), () => write(first));
  expect([await run('delete', { ...confirmedFirst, intercept }), await count()]).toEqual(['conflict', 2]);
});

test.each([
  ['disable', 'UpdateKey', 'conflict', true],
  ['delete', 'DeleteKey', 'stored-invalid', false],
])(
  'handles a version that was restored during the last call of %s',
  async (action, endpoint, reason, isSaved) => {
    const { run, ok, write, first, works } = await openKeyEntry(rig());
    await ok('issue');
    const intercept = before(calls(endpoint), () => write(first));
    expect([await run(action, { ...confirmedFirst, intercept }), await works()]).toEqual([reason, isSaved]);
  },
);

test('reports a stored key that is disabled, and keeps the key that works', async () => {
  const { run, ok, write, first, count } = await openKeyEntry(rig());
  for (const action of ['issue', 'disable']) await ok(action, confirmedFirst);
  await write(first);
  expect(await run('scheduled')).toBe('stored-invalid');
  expect([await run('delete', { version: 2 }), await count()]).toEqual(['stored-invalid', 2]);
});

test('recognises its own write if a proxy sends it twice', async () => {
  const { ok, works } = await openKeyEntry(rig());
  await ok('issue', {
    intercept: (call, forward) => (isVaultWrite(call) ? forward().then(forward) : forward()),
  });
  expect(await works()).toBe(true);
});

test('doesn’t prune a key that an undo stored again, or is about to', async () => {
  const { run, ok, read, write, works } = await openKeyEntry(rig());
  await ok('issue');
  const second = await read();
  await ok('issue');
  await write(second);
  for (const action of ['issue', 'disable', 'prune']) await ok(action, { version: 3 });
  const intercept = before(calls('GetKeyInfo'), () => ok('enable', { version: 4 }));
  expect([await run('prune', { version: 4, intercept }), await works(second)]).toEqual([
    'still-in-use',
    true,
  ]);
});

test('revokes the new key after a rollback', async () => {
  const { ok, write, first, works, count } = await openKeyEntry(rig());
  await ok('issue');
  await write(first);
  await ok('delete', { version: 2 });
  expect([await works(), await count()]).toEqual([true, 1]);
});

test('prunes a key that was never stored, but none that an app may have', async () => {
  const { run, ok, kv, read, works, count } = await openKeyEntry(rig());
  await run('issue', { intercept: crashAfter(isCreate) });
  await ok('issue');
  const second = await read();
  await ok('issue');
  expect(await run('prune', { version: 2 })).toBe('still-in-use');
  await kv('POST', 'delete', { versions: [2] });
  await ok('prune');
  expect([await works(second), await count()]).toEqual([true, 3]);
  expect([await run('delete', { version: 2 }), await works(second)]).toEqual(['version-unavailable', false]);
});

test('keeps a disabled key of a later version than the one that is pruned', async () => {
  const { ok, count } = await openKeyEntry(rig());
  for (const action of ['issue', 'issue', 'disable', 'prune']) await ok(action, confirmedFirst);
  expect(await count()).toBe(2);
  await ok('enable', { version: 2 });
});

test('doesn’t report a revocation that had no effect', async () => {
  const { run, ok } = await openKeyEntry(rig());
  await ok('issue');
  const intercept: Intercept = (call, forward) => (calls('DeleteKey')(call) ? { status: 200 } : forward());
  expect(await run('delete', { ...confirmedFirst, intercept })).toBe('issuer-unexpected');
});

test('keeps the keys of another entry that started with the same key', async () => {
  const { run, ok, first, identity, works, count } = await openKeyEntry(rig());
  const other = await openEntry(rig().vault, rig().issuer, { identity, idKey: 'id' });
  await other.write(first);
  await ok('issue');
  expect(await run('delete', { ...confirmedFirst, otherEntries: [other.entry] })).toBe('shared-credential');
  expect(await other.run('issue')).toBe('ok');
  const shared = { entry: { initialId: first.id }, otherEntries: [other.entry] };
  expect(await run('delete', { version: 1, ...shared })).toBe('confirmation-required');
  await ok('delete', confirmedFirst);
  expect([await works(await other.read()), await count()]).toEqual([true, 2]);
});

test('keeps the keys of another installation with the same settings', async () => {
  const staging = await openKeyEntry(rig());
  await staging.ok('issue');
  const theirs = await staging.read();
  const { url, rootToken, close } = await startVault({ replicas: 1, now: () => Date.now() + 60_000 });
  onTestFinished(close);
  const vault = { address: url, rootToken, workerToken: rootToken };
  const production = await openEntry(vault, rig().issuer, staging.entry);
  await production.write(staging.first);
  for (const action of ['issue', 'delete']) expect(await production.run(action, confirmedFirst)).toBe('ok');
  expect(await staging.works(theirs)).toBe(true);
});

test('replaces an expired key, but never with a permanent one, and doesn’t revive it', async () => {
  const { run, ok, first, works } = await openKeyEntry(rig());
  const { url, adminToken } = rig().server;
  const body = JSON.stringify({ expiration: '2020-01-01T00:00:00Z' });
  await fetch(`${url}/v2/UpdateKey?id=${first.id}`, {
    method: 'POST',
    headers: { authorization: `Bearer ${adminToken}` },
    body,
  });
  expect(await run('issue')).toBe('lifetime-required');
  await ok('issue', { entry: { lifetime: '90d' } });
  expect(await run('check')).toBe('lifetime-required');
  await ok('disable', confirmedFirst);
  expect([await run('enable', { version: 1 }), await works(first), await works()]).toEqual([
    'stored-invalid',
    false,
    true,
  ]);
});

test('leaves a key disabled if the version has only its ID', async () => {
  const { run, ok, write, first, works } = await openKeyEntry(rig());
  await ok('issue');
  await ok('disable', confirmedFirst);
  await write({ id: first.id, secret: 'a-guess' });
  expect([await run('enable', { version: 3 }), await works(first)]).toEqual(['wrong-identity', false]);
});

test('checks every entry on the schedule', async () => {
  const { run, entry } = await openKeyEntry(rig());
  expect(await run('scheduled', { otherEntries: [{ ...entry, secretKey: 'secret2' }] })).toBe(
    'stored-invalid',
  );
});
