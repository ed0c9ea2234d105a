import { expect, test, vi } from 'vitest';
import { observeOperators } from '../../../../src/changes/holders/pending-passwords.ts';
import { seenSecretsPatch } from '../../../../src/keys/metadata/seen-secrets.ts';

const user = { kind: 'Cluster', namespace: 'media', name: 'pg', user: 'app', password: [] };
const silent = { state: 'late', reason: { code: 'api-server-not-responding' } };
const unchanged = { state: 'late', reason: { code: 'operator-idle' } };

test.each([
  ['a decision asks again after silence', true, silent, 'applied'],
  ['a view doesn’t', undefined, silent, 'unknown'],
  ['a decision doesn’t wait for an operator that has answered', true, unchanged, 'unapplied'],
])('%s', async (_name, isDeciding, first, expected) => {
  const databases = {
    databaseUsers: async () => ({ users: [user], unchecked: [] }),
    passwordsSetAtStart: async () => [],
    awaitPassword: vi.fn().mockResolvedValueOnce(first).mockResolvedValue({ state: 'set' }),
  };
  const call = { signal: new AbortController().signal, requestId: 'r', isDeciding };
  const metadata = { custom: seenSecretsPatch({ custom: {} }, 2, [{ ...user, before: '1' }]) };
  const change = { path: 'media/pg', keys: ['password'], readers: [], metadata };
  expect(await observeOperators({ databases, call }, change)).toBe(expected);
});
