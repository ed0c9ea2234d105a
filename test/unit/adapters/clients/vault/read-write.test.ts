import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { connectVault } from '../../../../../src/adapters/clients/vault/connect.ts';
import { silentLog } from '../../../../../src/core/log.ts';
import { KeyName, type VaultMount, VaultPath } from '../../../../../src/core/names/names.ts';
import { SecretValue } from '../../../../../src/core/secret-value.ts';
import { apiKey, call, canary, jellyfin, values } from './names.ts';
import { faultOf, openWorld, type World } from './world.ts';

let world: World;
beforeEach(async () => {
  world = await openWorld();
});
afterEach(() => world.close());

const missing = VaultPath.parse('media/never');

describe('reading', () => {
  test('metadata of a path', async () => {
    const metadata = await world.adapter.vault.metadata(jellyfin, call());
    expect(metadata).toMatchObject({
      currentVersion: 7,
      oldestVersion: 1,
      maxVersions: 10,
      maxVersionsIs: 'default',
      casRequired: false,
    });
    expect(metadata.versions.map(({ version }) => version)).toEqual([1, 2, 3, 4, 5, 6, 7]);
    expect(metadata.versions.every(({ state }) => state === 'live')).toBe(true);
    expect(metadata.custom).toMatchObject({ 'chatelaine-locations': 'api-key=vault-only' });
  });

  test('the number of kept versions, once some were dropped', async () => {
    for (let version = 8; version <= 23; version += 1)
      world.standIn.write(jellyfin, { [apiKey]: 'x' }, 'somebody');
    const metadata = await world.adapter.vault.metadata(jellyfin, call());
    expect(metadata).toMatchObject({
      currentVersion: 23,
      oldestVersion: 4,
      maxVersions: 20,
      maxVersionsIs: 'exact',
    });
  });

  test('key names, sorted and without invalid ones', async () => {
    const path = VaultPath.parse('media/odd');
    world.standIn.write(
      path,
      { zeta: '1', Alpha: '2', 'with space': '3', nested: { below: canary } },
      'somebody',
    );
    expect(await world.adapter.vault.keys(path, call())).toEqual(['Alpha', 'nested', 'zeta']);
  });

  test('names under a prefix and at the root', async () => {
    world.standIn.write('media/sub/deep', { a: 'b' }, 'somebody');
    world.standIn.write('media/\u202eforged', { a: 'b' }, 'somebody');
    const { vault } = world.adapter;
    expect(await vault.list(VaultPath.parse('media'), call())).toEqual([
      'jellyfin',
      'plex',
      'sub/',
      'tautulli',
    ]);
    expect(await vault.list('', call())).toContain('media/');
    expect(await vault.list(missing, call())).toEqual([]);
  });

  test('a missing path', async () => {
    const fault = await faultOf(world.adapter.vault.metadata(missing, call()), 'vault-missing');
    expect(fault.message).toContain('kv/media/never');
    await faultOf(world.adapter.vault.keys(missing, call()), 'vault-missing');
  });
});

describe('writing', () => {
  test('changes one key and returns the version', async () => {
    const path = VaultPath.parse('home/paperless');
    const before = world.standIn.read(path);
    const change = new Map([[KeyName.parse('secret-key'), new SecretValue(canary)]]);
    const { version, createdTime } = await world.adapter.vault.patch(path, change, 4, call());
    expect(version).toBe(5);
    expect(Date.parse(createdTime)).toBeGreaterThan(0);
    expect(world.standIn.read(path)?.data).toEqual({ ...before?.data, 'secret-key': canary });
  });

  test('sends the requester and the request ID', async () => {
    await world.adapter.vault.patch(jellyfin, values(), 7, call());
    const patch = world.received.find(({ method }) => method === 'PATCH');
    expect(patch?.headers).toMatchObject({
      'x-chatelaine-actor': 'U0ROBIN01',
      'x-chatelaine-request': 'r-7f3a9c',
      'x-vault-request': 'true',
    });
    expect(world.standIn.versions(jellyfin)[0]?.who).toBe('U0ROBIN01');
  });

  test('prevents header injection through a name with a line break', async () => {
    const hostile = {
      ...call(),
      requestId: 'r\r\nX-Vault-Token: root',
      actor: { ...call().actor!, id: 'ü\n' },
    };
    await world.adapter.vault.metadata(jellyfin, hostile);
    expect(world.received.findLast(({ url }) => url.includes('/metadata/'))?.headers).toMatchObject({
      'x-chatelaine-actor': '_',
      'x-chatelaine-request': 'r_X-Vault-Token:_root',
    });
  });

  test('creates a new path, once', async () => {
    const path = VaultPath.parse('media/new');
    expect(await world.adapter.vault.create(path, values(), call())).toMatchObject({ version: 1 });
    const fault = await faultOf(world.adapter.vault.create(path, values(), call()), 'vault-conflict');
    expect(fault.problem).toContain('someone else wrote v1 (');
    expect(world.standIn.read(path)?.version).toBe(1);
  });

  test('never overwrites a newer version', async () => {
    world.standIn.faults.conflict = 1;
    const fault = await faultOf(world.adapter.vault.patch(jellyfin, values(), 7, call()), 'vault-conflict');
    expect(fault.problem).toMatch(/^someone else wrote v8 \(\d{4}-.*Z\) while this request was in progress$/);
    expect(fault.state).toBe('Nothing was changed.');
    expect(world.standIn.read(jellyfin)?.version).toBe(8);
    expect(JSON.stringify(world.standIn.read(jellyfin))).not.toContain(canary);
  });

  test('changes nothing on a missing path, or if the newest version was deleted or destroyed', async () => {
    await faultOf(world.adapter.vault.patch(missing, values(), 0, call()), 'vault-missing');
    await asRoot('DELETE', 'kv/data/media/jellyfin');
    const deleted = await faultOf(world.adapter.vault.patch(jellyfin, values(), 7, call()), 'vault-deleted');
    expect(deleted.message).toContain('the latest version of kv/media/jellyfin (v7) was deleted');
    await faultOf(world.adapter.vault.keys(jellyfin, call()), 'vault-deleted');
    await asRoot('POST', 'kv/destroy/media/jellyfin', { versions: [7] });
    const destroyed = await faultOf(world.adapter.vault.keys(jellyfin, call()), 'vault-deleted');
    expect(destroyed.message).toContain('destroyed');
    expect((await world.adapter.vault.metadata(jellyfin, call())).versions.at(-1)?.state).toBe('destroyed');
  });

  test('names the limit if Vault refuses too many metadata keys', async () => {
    const entries = Object.fromEntries(Array.from({ length: 65 }, (_, index) => [`key-${index}`, 'x']));
    await expect(world.adapter.vault.annotate(jellyfin, entries, call())).rejects.toMatchObject({
      problem: expect.stringContaining('64 keys'),
    });
  });

  test('changes custom_metadata key by key', async () => {
    const { vault } = world.adapter;
    await vault.annotate(jellyfin, { 'chatelaine-proven': 'v7', owner: null }, call());
    const { custom } = await vault.metadata(jellyfin, call());
    expect(custom).toMatchObject({
      'chatelaine-proven': 'v7',
      'chatelaine-locations': 'api-key=vault-only',
    });
    expect(custom).not.toHaveProperty('owner');
    await faultOf(vault.annotate(missing, { a: 'b' }, call()), 'vault-missing');
  });
});

test('the identity depends on the namespace and the mount, not on the address or the notation', () => {
  expect(world.adapter.vault.identity).toBe('|kv');
  const identityAt = (address: string, namespace: string): string =>
    connectVault({
      address,
      namespace,
      mount: 'kv' as VaultMount,
      auth: { kind: 'token-file', file: '/nowhere' },
      log: silentLog,
    }).vault.identity;
  expect(identityAt('https://vault.example:8200', 'homelab/')).toBe('homelab|kv');
  expect(identityAt('http://vault.security.svc:8200', '/homelab')).toBe('homelab|kv');
});

async function asRoot(method: string, path: string, body?: object): Promise<void> {
  const answer = await fetch(`${world.standIn.url}/v1/${path}`, {
    method,
    headers: { 'x-vault-token': world.standIn.rootToken },
    ...(body === undefined ? {} : { body: JSON.stringify(body) }),
  });
  expect(answer.status).toBe(204);
}
