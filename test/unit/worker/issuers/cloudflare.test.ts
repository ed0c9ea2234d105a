import { describe, expect, test } from 'vitest';
import {
  confirmedFirst,
  crashContract,
  keyContract,
  openKeyEntry,
} from '../../../scenarios/contract/issuers/key-contract.ts';
import { useCloudflareMock } from '../../../scenarios/contract/issuers/mocks.ts';

describe('a user’s tokens', () => {
  const rig = useCloudflareMock();

  keyContract(rig);
  crashContract(rig);

  test('replaces a token that Cloudflare has revoked as exposed, which stays in the list', async () => {
    const { ok, first } = await openKeyEntry(rig());
    const { id } = await rig().createKey('other');
    for (const token of rig().server.tokens.filter((each) => each.id === id || each.secret === first.secret))
      Object.assign(token.definition, { status: 'revoked (exposed)' });
    for (const action of ['issue', 'delete', 'scheduled']) await ok(action, confirmedFirst);
  });

  test('reports the limit of 50 tokens', async () => {
    const { run } = await openKeyEntry(rig());
    while (rig().server.tokens.length < 50) await rig().createKey('other');
    expect(await run('issue')).toBe('key-limit');
  });

  test('refuses the admin token', async () => {
    const { run, write } = await openKeyEntry(rig(), 'admin');
    await write({ secret: rig().server.admin.secret });
    expect(await run('issue')).toBe('wrong-identity');
  });
});

describe('an account’s tokens', () => {
  const rig = useCloudflareMock('a'.repeat(32));

  test('replaces an expired token on the second page, and keeps the expiry of a disabled one', async () => {
    const { tokens } = rig().server;
    while (tokens.length < 60) await rig().createKey('other');
    const { ok } = await openKeyEntry(rig(), 'dns', { lifetime: '30d' });
    Object.assign(tokens[60]?.definition ?? {}, { status: 'expired', expires_on: '2020-01-01T00:00:00Z' });
    await ok('issue');
    await ok('delete', confirmedFirst);
    await ok('issue');
    await ok('disable');
    const { status, expires_on: expiry = '' } = tokens[60]?.definition ?? {};
    expect([status, Math.round((Date.parse(expiry) - Date.now()) / 86_400_000)]).toEqual(['disabled', 30]);
  });
});
