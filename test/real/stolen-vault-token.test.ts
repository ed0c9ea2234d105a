import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { rootCertificates } from 'node:tls';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { openProcesses, type Processes } from './servers/processes.ts';
import { setUpVault } from './servers/set-up-vault.ts';
import { startHashicorpVault, startVault, type Vault } from './servers/vault.ts';
import { type VaultCall, vaultCall } from './support.ts';

const folder = join(import.meta.dirname, '..', '..', 'manifests', 'vault');

/** Uses the address of a cluster that nothing logs in from in this test. */
async function setUp(vault: Vault, home: string): Promise<void> {
  const caFile = join(home, 'ca.crt');
  await writeFile(caFile, rootCertificates[0] ?? '');
  const plane = { url: 'https://127.0.0.1:1', caFile, adminFile: join(home, 'admin') };
  await setUpVault(join(folder, 'setup.sh'), vault, plane, 'e30.e30.e30');
}

/** Tests what an attacker can do with the bot's token, and which secrets survive. */
describe.each([
  ['OpenBao', (processes: Processes) => startVault(processes, join(folder, 'server.hcl'))],
  ['HashiCorp Vault', startHashicorpVault],
] as const)('with the bot’s token for %s', (_name, start) => {
  let processes: Processes;
  let vault: Vault;
  let asRoot: VaultCall;
  let asThief: VaultCall;

  beforeAll(async () => {
    processes = await openProcesses();
    vault = await start(processes);
    await setUp(vault, processes.folder);
    asRoot = vaultCall(vault.address, vault.rootToken);
    const { body } = await asRoot('POST', 'auth/token/create', {
      policies: ['chatelaine'],
      no_default_policy: true,
    });
    asThief = vaultCall(vault.address, body.auth.client_token);
    await asRoot('POST', 'kv/data/media/jellyfin', { options: { cas: 0 }, data: { 'api-key': 'good' } });
  });
  afterAll(() => processes?.stop());

  const patch = (cas: number, data: object) =>
    asThief('PATCH', 'kv/data/media/jellyfin', { options: { cas }, data });

  test('a secret can be emptied and overwritten, but its good version remains', async () => {
    expect((await patch(1, { 'api-key': null })).status).toBe(200);
    expect((await asRoot('GET', 'kv/data/media/jellyfin')).body.data.data).toEqual({});
    for (let version = 2; version < 30; version += 1) {
      expect((await patch(version, { 'api-key': 'bad' })).status).toBe(200);
    }
    const first = await asRoot('GET', 'kv/data/media/jellyfin?version=1');
    expect(first.body.data.data).toEqual({ 'api-key': 'good' });
  });

  test('the good version can be deleted, but an admin can restore it', async () => {
    const first = () => asRoot('GET', 'kv/data/media/jellyfin?version=1');
    expect((await asThief('POST', 'kv/delete/media/jellyfin', { versions: [1] })).status).toBe(204);
    expect((await first()).status).toBe(404);
    expect((await asThief('POST', 'kv/destroy/media/jellyfin', { versions: [1] })).status).toBe(403);
    await asRoot('POST', 'kv/undelete/media/jellyfin', { versions: [1] });
    expect((await first()).body.data.data).toEqual({ 'api-key': 'good' });
  });

  test('new versions of all paths count against one quota', async () => {
    const quota = 'sys/quotas/rate-limit/kv-data';
    const { rate, path } = (await asRoot('GET', quota)).body.data;
    expect({ rate, path }).toEqual({ rate: 6000, path: 'kv/data/*' });
    // Sending six thousand requests wouldn't test anything more.
    await asRoot('POST', quota, { path, rate: 2, interval: '1h' });
    expect((await patch(30, { 'api-key': 'bad' })).status).toBe(200);
    expect((await patch(31, { 'api-key': 'bad' })).status).toBe(200);
    expect((await patch(32, { 'api-key': 'bad' })).status).toBe(429);
    expect((await asThief('POST', 'kv/data/media/other', { options: { cas: 0 }, data: {} })).status).toBe(
      429,
    );
    expect((await asThief('GET', 'kv/metadata/media/jellyfin')).status).toBe(200);
  });

  test('running the setup again lowers no limit', async () => {
    await asRoot('POST', 'kv/config', { max_versions: 900 });
    await setUp(vault, processes.folder);
    expect((await asRoot('GET', 'kv/config')).body.data).toMatchObject({
      max_versions: 900,
      cas_required: true,
    });
    expect((await asRoot('GET', 'sys/quotas/rate-limit/kv-data')).body.data.rate).toBe(2);
  });
});
