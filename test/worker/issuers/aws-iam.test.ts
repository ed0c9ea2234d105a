import { expect, test } from 'vitest';
import { awsError } from '../../contract/issuers/aws-mock.ts';
import type { Intercept } from '../../contract/issuers/entry.ts';
import {
  confirmedFirst,
  crashAfter,
  crashContract,
  isCreate,
  keyContract,
  openKeyEntry,
} from '../../contract/issuers/key-contract.ts';
import { useAwsMock } from '../../contract/issuers/mocks.ts';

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
