import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { connectVault, type VaultAdapter } from '../../../../src/adapters/clients/vault/connect.ts';
import type { Call } from '../../../../src/core/async/call.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { KeyName, VaultMount, VaultPath } from '../../../../src/core/names/names.ts';
import type { SecretValues, Vault } from '../../../../src/core/ports/vault.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import type { ContractServer } from './run-contract.ts';

const call: Call = { signal: new AbortController().signal, requestId: 'r-contract' };
const path = VaultPath.parse('adapter/secret');
const never = VaultPath.parse('adapter/never');

function values(of: Readonly<Record<string, string>>): SecretValues {
  return new Map(Object.entries(of).map(([name, text]) => [KeyName.parse(name), new SecretValue(text)]));
}

/** Runs the bot's own adapter against a server, one step after the other. */
export function runAdapterContract(name: string, getServer: () => ContractServer): void {
  describe(`the adapter on ${name}`, () => {
    let folder: string;
    let adapter: VaultAdapter;
    let vault: Vault;

    beforeAll(async () => {
      folder = await mkdtemp(join(tmpdir(), 'chatelaine-adapter-'));
      const tokenFile = join(folder, 'token');
      await writeFile(tokenFile, getServer().jwts.bot);
      adapter = connectVault({
        address: getServer().address,
        mount: VaultMount.parse('kv'),
        auth: { kind: 'kubernetes', mount: 'kubernetes', role: 'chatelaine', tokenFile },
        log: silentLog,
      });
      ({ vault } = adapter);
    });
    afterAll(async () => {
      await adapter.close();
      await rm(folder, { recursive: true });
    });

    test('writes a new path and changes one of its keys', async () => {
      expect(await vault.create(path, values({ password: 'one', user: 'two' }), call)).toMatchObject({
        version: 1,
      });
      expect(await vault.patch(path, values({ password: 'three' }), 1, call)).toMatchObject({ version: 2 });
      expect(await vault.keys(path, call)).toEqual(['password', 'user']);
      expect(vault.session()).toMatchObject({ state: 'logged-in', policies: ['chatelaine'] });
    });

    test('reports the conflicting version', async () => {
      await expect(vault.patch(path, values({ password: 'x' }), 1, call)).rejects.toMatchObject({
        code: 'vault-conflict',
        problem: expect.stringMatching(
          /^(?:someone else|the Vault user .*) wrote v2 \(.*\) while this request was in progress$/,
        ),
      });
      await expect(vault.create(path, values({ password: 'x' }), call)).rejects.toMatchObject({
        code: 'vault-conflict',
      });
    });

    test('reads and writes custom metadata', async () => {
      await vault.annotate(path, { 'chatelaine-proven': 'v2', other: 'x' }, call);
      await vault.annotate(path, { other: null }, call);
      const metadata = await vault.metadata(path, call);
      expect(metadata).toMatchObject({ currentVersion: 2, oldestVersion: 1, casRequired: false });
      expect(metadata.versions.map(({ version, state }) => [version, state])).toEqual([
        [1, 'live'],
        [2, 'live'],
      ]);
      expect(metadata.custom).toEqual({ 'chatelaine-proven': 'v2' });
      expect(await vault.list(VaultPath.parse('adapter'), call)).toEqual(['secret']);
    });

    test('deletes versions so that they can be undeleted', async () => {
      await vault.deleteVersions(path, [1], call);
      await vault.deleteVersions(path, [1], call);
      await vault.deleteVersions(never, [1], call);
      const { versions } = await vault.metadata(path, call);
      expect(versions.map(({ version, state }) => [version, state])).toEqual([
        [1, 'deleted'],
        [2, 'live'],
      ]);
    });

    test('treats a version as live until delete_version_after has passed', async () => {
      const expiring = VaultPath.parse('expiring/secret');
      const expireAfter = (duration: string): Promise<Response> =>
        fetch(`${getServer().address}/v1/kv/metadata/${expiring}`, {
          method: 'POST',
          headers: { 'x-vault-token': getServer().rootToken },
          body: JSON.stringify({ delete_version_after: duration }),
        });
      const states = async (): Promise<readonly string[]> =>
        (await vault.metadata(expiring, call)).versions.map(({ state }) => state);
      await vault.create(expiring, values({ token: 'one' }), call);
      await expireAfter('1h');
      const { createdTime } = await vault.patch(expiring, values({ token: 'two' }), 1, call);
      expect((await vault.metadata(expiring, call)).versions[1]).toMatchObject({
        state: 'live',
        expiresAt: Date.parse(createdTime) + 3_600_000,
      });
      await vault.deleteVersions(expiring, [2], call);
      expect(await states()).toEqual(['live', 'deleted']);
    });

    test('lists the nested keys of an old version', async () => {
      const nested = VaultPath.parse('nested/secret');
      for (const [cas, data] of [
        { smtp: { user: 'a', hosts: ['b'] }, token: 'c' },
        { token: 'd' },
      ].entries()) {
        await fetch(`${getServer().address}/v1/kv/data/${nested}`, {
          method: 'POST',
          headers: { 'x-vault-token': getServer().rootToken },
          body: JSON.stringify({ options: { cas }, data }),
        });
      }
      const keys = await vault.versionKeys(nested, 1, call);
      expect(keys.map((key) => key.join(' ')).toSorted()).toEqual(['smtp hosts', 'smtp user', 'token']);
      await vault.deleteVersions(nested, [1], call);
      await expect(vault.versionKeys(nested, 1, call)).rejects.toMatchObject({ code: 'vault-deleted' });
    });

    test('distinguishes missing, deleted and forbidden paths', async () => {
      const missing = [
        () => vault.metadata(never, call),
        () => vault.keys(never, call),
        () => vault.patch(never, values({ a: 'b' }), 1, call),
        () => vault.annotate(never, { a: 'b' }, call),
      ];
      for (const ask of missing) await expect(ask()).rejects.toMatchObject({ code: 'vault-missing' });
      const { address, rootToken } = getServer();
      const headers = { 'x-vault-token': rootToken };
      await fetch(`${address}/v1/kv/data/${path}`, { method: 'DELETE', headers });
      const deleted = [() => vault.keys(path, call), () => vault.patch(path, values({ a: 'b' }), 2, call)];
      for (const ask of deleted) {
        await expect(ask()).rejects.toMatchObject({ code: 'vault-deleted' });
      }
      const elsewhere = connectVault({
        address,
        mount: VaultMount.parse('elsewhere'),
        auth: {
          kind: 'kubernetes',
          mount: 'kubernetes',
          role: 'chatelaine',
          tokenFile: join(folder, 'token'),
        },
        log: silentLog,
      });
      await expect(elsewhere.vault.metadata(path, call)).rejects.toMatchObject({ code: 'vault-denied' });
      await elsewhere.close();
    });

    test('predicts how many versions a write leaves', async () => {
      const limited = VaultPath.parse('limited/secret');
      await vault.create(limited, values({ token: 'first' }), call);
      for (const cas of [1, 2]) await vault.patch(limited, values({ token: 'next' }), cas, call);
      await fetch(`${getServer().address}/v1/kv/metadata/${limited}`, {
        method: 'POST',
        headers: { 'x-vault-token': getServer().rootToken },
        body: JSON.stringify({ max_versions: 2 }),
      });
      const { maxVersions } = await vault.versionLimit(await vault.metadata(limited, call), call);
      await vault.patch(limited, values({ token: 'last' }), 3, call);
      expect((await vault.metadata(limited, call)).versions).toHaveLength(Math.min(4, maxVersions));
    });

    test('sees a change of the mount’s limit at once', async () => {
      const metadata = { maxVersions: 10, maxVersionsIs: 'default' } as const;
      for (const limit of [3, 20]) {
        await fetch(`${getServer().address}/v1/kv/config`, {
          method: 'POST',
          headers: { 'x-vault-token': getServer().rootToken },
          body: JSON.stringify({ max_versions: limit }),
        });
        expect((await vault.versionLimit(metadata, call)).maxVersions).toBe(limit);
      }
    });

    test('reports a single node as active', async () => {
      expect(await vault.replicas(call)).toMatchObject([{ state: 'active', version: expect.any(String) }]);
    });
  });
}
