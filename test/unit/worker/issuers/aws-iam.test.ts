import { expect, test } from 'vitest';
import { propagationMsAt } from '../../../../src/worker/issuers/types/aws-iam.ts';
import { awsError } from '../../../scenarios/contract/issuers/aws-mock.ts';
import type { Intercept } from '../../../scenarios/contract/issuers/entry.ts';
import {
  confirmedFirst,
  crashAfter,
  crashContract,
  isCreate,
  keyContract,
  openKeyEntry,
} from '../../../scenarios/contract/issuers/key-contract.ts';
import { useAwsMock } from '../../../scenarios/contract/issuers/mocks.ts';

const rig = useAwsMock();

keyContract(rig);
crashContract(rig);

test('makes room by pruning the key that it disabled, and removes its notes', async () => {
  const { run, ok, kv } = await openKeyEntry(rig());
  await ok('issue');
  await ok('disable', confirmedFirst);
  expect(await run('issue')).toBe('key-limit');
  await ok('prune');
  const { 'chatelaine-issuer-receipt': _receipt, ...notes } = (await kv('GET', 'metadata')).custom_metadata;
  expect(Object.keys(notes)).toHaveLength(1);
  await ok('issue');
});

test.each(['Active', 'Inactive'])('never touches a hand-made second key that is %s', async (status) => {
  const { run, ok, identity, clock, write, first } = await openKeyEntry(rig());
  // This leaves a note that announces a key.
  await run('issue', { intercept: crashAfter(({ method }) => method === 'PATCH') });
  const { id } = await rig().createKey(identity);
  Object.assign(rig().server.keysOf(identity)[1] ?? {}, { status, createdAt: Date.now() + 60_000 });
  clock.skip(180_000);
  await write({ id, secret: 'a-guess' });
  await write(first);
  await ok('prune');
  for (const action of ['enable', 'delete']) await run(action, { version: 2, confirmed: true });
  expect(await run('issue')).toBe('key-limit');
  expect(rig().server.keysOf(identity)).toMatchObject([{ id: first.id }, { id, status }]);
});

test('ignores a note that was changed to name another key', async () => {
  const { ok, kv, read, first, works } = await openKeyEntry(rig());
  await ok('issue');
  const [key, note] = Object.entries<string>((await kv('GET', 'metadata')).custom_metadata)[0] ?? ['', ''];
  const forged = note.replace((await read()).id, first.id);
  expect(forged).toContain(first.id);
  await kv('POST', 'metadata', { custom_metadata: { [key]: note, [`${key}0`]: forged } });
  await ok('delete');
  expect(await works(first)).toBe(true);
});

test('leaves a key disabled if its secret is wrong, and says that it can’t delete it without its note', async () => {
  const { run, ok, kv, read, write, first, works } = await openKeyEntry(rig());
  for (const action of ['issue', 'disable']) await ok(action, confirmedFirst);
  const second = await read();
  await write({ id: first.id, secret: 'a-guess' });
  expect([await run('enable', { version: 3 }), await works(first)]).toEqual(['stored-invalid', false]);
  await write(second);
  await kv('POST', 'metadata', { custom_metadata: { replaced: 'all' } });
  expect(await run('prune', confirmedFirst)).toBe('delete-by-hand');
});

test('refuses the admin’s own key', async () => {
  const { run, write } = await openKeyEntry(rig(), 'admin');
  await write(rig().server.admin);
  expect(await run('check')).toBe('wrong-identity');
});

test('deletes a new key that never starts to work', async () => {
  const { run, identity, count, version } = await openKeyEntry(rig());
  const intercept: Intercept = (_, forward) => {
    Object.assign(rig().server.keysOf(identity)[1] ?? {}, { delay: 1 });
    return forward();
  };
  expect([await run('issue', { intercept }), await count(), await version()]).toEqual(['new-invalid', 1, 1]);
});

test('recognises throttling', async () => {
  const { run } = await openKeyEntry(rig());
  const intercept: Intercept = (call, forward) => (isCreate(call) ? awsError(400, 'Throttling') : forward());
  expect(await run('issue', { intercept })).toBe('issuer-rate-limited');
});

test('replaces a key that someone has deactivated, and leaves its deletion to them', async () => {
  const { run, ok, identity, write, first } = await openKeyEntry(rig());
  await write({ ...first, secret: 'a-guess' });
  expect(await run('issue')).toBe('stored-invalid');
  Object.assign(rig().server.keysOf(identity)[0] ?? {}, { status: 'Inactive' });
  expect(await run('scheduled')).toBe('stored-invalid');
  await ok('issue');
  expect(await run('delete', confirmedFirst)).toBe('delete-by-hand');
});

test.each([1, 2])('revokes although the new key is rejected again at its use number %d', async (use) => {
  const { ok, read, count } = await openKeyEntry(rig());
  await ok('issue');
  const { id } = await read();
  let uses = 0;
  const intercept: Intercept = ({ headers }, forward) =>
    headers['authorization']?.includes(id) && ++uses === use
      ? awsError(403, 'InvalidClientTokenId')
      : forward();
  await ok('delete', { ...confirmedFirst, intercept });
  expect(await count()).toBe(1);
});

test('accepts a list without IsTruncated', async () => {
  const { ok } = await openKeyEntry(rig());
  const intercept: Intercept = async (_, forward) => {
    const reply = await forward();
    return { ...reply, body: reply.body?.replace('<IsTruncated>false</IsTruncated>', '') };
  };
  await ok('check', { intercept });
});

test.each([
  ['https://iam.amazonaws.com', 15_000],
  ['https://iam.cn-north-1.amazonaws.com.cn', 15_000],
  ['http://seaweedfs.storage:8333', 0],
])('a new key at %s needs %d ms to spread', (url, ms) => {
  expect(propagationMsAt(url)).toBe(ms);
});
