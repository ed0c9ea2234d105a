import { expect, onTestFinished, test } from 'vitest';
import { startVault } from '../../../playground/vault/stand-in.ts';
import { SecretValue } from '../../../src/core/secret-value.ts';
import { checkIssue, issueKey } from '../../../src/worker/actions/issue.ts';
import { withVaultSession } from '../../../src/worker/vault-session.ts';
import { fastClock } from '../../support/fast-clock.ts';

test('a new key isn’t stored until it has had time to spread, even if it works', async () => {
  const server = await startVault({ seed: [] });
  onTestFinished(() => server.close());
  const current = server.write('s3', { id: 'old', secret: 'a-throw-away-secret' }, 'test');
  let now = 0;
  let storedBy = 0;
  const clock = {
    ...fastClock(1),
    monotonic: () => now,
    async sleep(ms: number) {
      now += ms;
      if (server.read('s3')?.version === current) storedBy = now;
    },
  };
  const issuer = {
    propagationMs: 15_000,
    list: async () => [{ id: 'old', name: 'app', state: 'active' }],
    identify: async () => 'old',
    works: async () => true,
    create: async () => ({ id: 'new', secret: new SecretValue('another-throw-away-secret') }),
  };
  const entry = { mount: 'kv', path: 's3', secretKey: 'secret', idKey: 'id', identity: 'app' };
  const { signal } = new AbortController();
  const metadata = { patch: async () => undefined };
  const result = await withVaultSession(
    { address: server.url, auth: () => server.rootToken },
    signal,
    (vault) => issueKey({ issuer, vault, entry, current, clock, signal, metadata } as never),
  );
  expect([result, storedBy, server.read('s3')?.version]).toEqual([undefined, 15_000, current + 1]);
});

test('the check of an entered key refuses one that is disabled', async () => {
  const server = await startVault({ seed: [] });
  onTestFinished(() => server.close());
  const current = server.write('s3', { id: 'old', secret: 'a-throw-away-secret' }, 'test');
  const issuer = {
    list: async () => [{ id: 'old', name: 'app', state: 'disabled' }],
    identify: async () => 'old',
  };
  const entry = { mount: 'kv', path: 's3', secretKey: 'secret', idKey: 'id', identity: 'app' };
  const checked = withVaultSession(
    { address: server.url, auth: () => server.rootToken },
    new AbortController().signal,
    (vault) => checkIssue({ action: 'check', issuer, vault, entry, current } as never),
  );
  expect(await checked).toBe('stored-invalid');
});
