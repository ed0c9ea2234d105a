import { expect, onTestFinished, test } from 'vitest';
import { startVault } from '../../../playground/vault/stand-in.ts';
import { applyPassword } from '../../../src/worker/actions/apply.ts';
import { WorkerError } from '../../../src/worker/error.ts';
import { withVaultSession } from '../../../src/worker/vault-session.ts';

interface Database {
  readonly refusesChange?: true;
  readonly acceptsPassword: boolean;
  readonly isVaultWrittenMeanwhile?: true;
}

test.each<[string, Database, string | undefined]>([
  ['the login works', { acceptsPassword: true }, undefined],
  ['the change fails, but the login works', { refusesChange: true, acceptsPassword: true }, undefined],
  ['the change and the login fail', { refusesChange: true, acceptsPassword: false }, 'issuer-rate-limited'],
  ['the login fails', { acceptsPassword: false }, 'apply-unconfirmed'],
  [
    'Vault has a newer version',
    { acceptsPassword: true, isVaultWrittenMeanwhile: true },
    'apply-unconfirmed',
  ],
])('the result of setting a password if %s', async (_case, database, failure) => {
  const server = await startVault({ seed: [] });
  onTestFinished(() => server.close());
  const write = (): number => server.write('db', { password: 'a-throw-away-password' }, 'test');
  const current = write();
  const issuer = {
    async setPassword() {
      if (database.isVaultWrittenMeanwhile) write();
      if (database.refusesChange) throw new WorkerError('issuer-rate-limited');
    },
    canLogIn: async () => database.acceptsPassword,
  };
  const entry = { mount: 'kv', path: 'db', secretKey: 'password' };
  const access = { address: server.url, auth: () => server.rootToken };
  const result = await withVaultSession(access, new AbortController().signal, (vault) =>
    applyPassword({ issuer, vault, entry, current, settings: { options: {} } } as never),
  );
  expect(result).toBe(failure);
});
