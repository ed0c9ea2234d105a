/* Follows the variants in steps 2 to 6 of docs/runbooks/restore.md, on three real Raft nodes. */

import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import { isFullRun } from '../support/sample.ts';
import { startTransit } from './outage-site.ts';
import { followRestoreRunbook, readRestoreRunbook, sectionOf } from './restore-runbook.ts';
import { openProcesses, type Processes } from './servers/processes.ts';
import { type RaftVault, startEmptyRaft, startRaftVault } from './servers/raft-vault.ts';
import { until } from './servers/until.ts';
import { vaultCall } from './support.ts';

const value = { password: 'from-before-the-loss' };

async function openVault(cli: 'bao' | 'vault', autoUnseals: boolean) {
  const [before, after] = await Promise.all([openProcesses(), openProcesses()]);
  onTestFinished(async () => void (await Promise.all([before.stop(), after.stop()])));
  const { folder } = after;
  const [configuration, snapshot] = [join(folder, 'common.hcl'), join(folder, 'vault.snap')];
  const seal = autoUnseals ? await startTransit(after) : '';
  await writeFile(configuration, `${cli === 'vault' ? 'disable_mlock = true\n' : ''}${seal}`);
  const vault = await startRaftVault(before, configuration, cli, { autoUnseals });
  const asRoot = vaultCall(vault.address, vault.rootToken);
  await asRoot('POST', 'sys/mounts/kv', { type: 'kv' });
  await asRoot('POST', 'kv/app', value);
  const restarts = new Map<string, () => Promise<unknown>>();
  const restartable: Processes = {
    ...after,
    start(what) {
      const server = after.start(what);
      restarts.set(what.name, () => server.stop('SIGTERM').then(() => after.start(what)));
      return server;
    },
  };
  return {
    vault,
    asRoot,
    restart: (node: string) => restarts.get(node)?.(),
    /** Takes a snapshot with this token, and returns three empty nodes in place of the cluster. */
    async lose(token: string, afterSnapshot: () => Promise<Partial<RaftVault>> = async () => ({})) {
      const env = { HOME: folder, VAULT_ADDR: vault.address, VAULT_TOKEN: token };
      await promisify(execFile)(vault.program, ['operator', 'raft', 'snapshot', 'save', snapshot], { env });
      const lost = { ...vault, ...(await afterSnapshot()) };
      await vault.close();
      await before.stop();
      return { lost, nodes: await startEmptyRaft(restartable, configuration, cli), snapshot, folder };
    },
  };
}

async function expectRestored(address: string, token: string): Promise<void> {
  const asAdmin = vaultCall(address, token);
  expect((await asAdmin('GET', 'kv/app')).body.data).toEqual(value);
  const hasThreeVoters = async (): Promise<boolean> => {
    const { servers } = (await asAdmin('GET', 'sys/storage/raft/configuration')).body.data.config;
    return servers.filter(({ voter }: { readonly voter: boolean }) => voter).length === 3;
  };
  await until(hasThreeVoters, { what: 'three voters' });
}

describe.runIf(isFullRun)('the restore runbook', () => {
  test.each(['vault', 'bao'] as const)('works with auto-unseal, on %s', async (cli) => {
    const { vault, lose, restart } = await openVault(cli, true);
    const restore = await lose(vault.rootToken);
    const page = await readRestoreRunbook();
    const initialise = sectionOf(page, '2.').replace(/```sh.*With auto-unseal.*?```\n/s, '```sh\n');
    await followRestoreRunbook(restore, initialise + sectionOf(page, '3.'));
    expect(sectionOf(page, '3.')).toMatch(/With auto-unseal.*kubectl delete pod -n security vault-0/);
    await restart('vault-0');
    expect(sectionOf(page, '5.')).toContain('With auto-unseal,** leave out the `unseal` commands');
    const rejoin = sectionOf(page, '5.').replaceAll(/^.* operator unseal .*\n/gm, '');
    expect(await followRestoreRunbook(restore, rejoin + sectionOf(page, '6.'))).toContain('kv/');
    await expectRestored(restore.nodes[0].address, vault.rootToken);
  });

  test('works after the root token was revoked', async () => {
    const { vault, asRoot, lose } = await openVault('vault', false);
    const password = 'password-of-ada';
    const policy = 'path "*" { capabilities = ["read", "update", "sudo"] }';
    await asRoot('POST', 'sys/policies/acl/admin', { policy });
    await asRoot('POST', 'sys/auth/userpass', { type: 'userpass' });
    await asRoot('POST', 'auth/userpass/users/ada', { password, token_policies: 'admin' });
    expect((await asRoot('POST', 'auth/token/revoke-self')).status).toBe(204);
    const logIn = async (address: string): Promise<string> =>
      (await vaultCall(address)('POST', 'auth/userpass/login/ada', { password })).body.auth.client_token;
    const restore = await lose(await logIn(vault.address), async () => ({
      rootToken: await logIn(vault.address),
    }));
    const page = (await readRestoreRunbook()).replace(/```\n(export ADMIN_TOKEN=.*)NAME/, '```sh\n$1ada');
    expect(await followRestoreRunbook({ ...restore, password }, page)).toContain('kv/');
    const [{ address }] = restore.nodes;
    expect((await vaultCall(address, restore.lost.rootToken)('GET', 'kv/app')).status).toBe(403);
    await expectRestored(address, await logIn(address));
  });
});
