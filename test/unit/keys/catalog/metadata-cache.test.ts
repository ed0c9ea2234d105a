import { describe, expect, test } from 'vitest';
import type { Call } from '../../../../src/core/async/call.ts';
import { type Clock, systemClock } from '../../../../src/core/clock.ts';
import { VaultPath } from '../../../../src/core/names/names.ts';
import { MetadataCache } from '../../../../src/keys/catalog/metadata-cache.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { FakeVault, fault } from '../../../support/fake-vault.ts';
import { recordsIn } from '../../../support/records.ts';

const call: Call = { signal: new AbortController().signal, requestId: 'test' };
const yearAgo = (): number => Date.now() - 365 * 24 * 3_600_000;

const records = recordsIn(new FakeLeases());

describe('the metadata cache', () => {
  test('of a thousand paths reads a few in parallel, and reads one again after the bot has written to it', async () => {
    const vault = new FakeVault(yearAgo);
    const secrets = Array.from({ length: 1_200 }, (_, index) => {
      vault.put(`apps/a${index}`, { key: 'x' }, index % 100 === 0 ? { 'chatelaine-every': '*=90d' } : {}, 1);
      return externalSecret(`apps/a${index}`, [`apps/a${index}#key`]);
    });
    let [running, most, asked] = [0, 0, 0];
    const slow = {
      staticRole: vault.staticRole.bind(vault),
      versionKeys: vault.versionKeys.bind(vault),
      writeCount: vault.writeCount.bind(vault),
      metadata: async (...given: Parameters<FakeVault['metadata']>) => {
        running += 1;
        asked += 1;
        most = Math.max(most, running);
        await new Promise((resolve) => setImmediate(resolve));
        running -= 1;
        return vault.metadata(...given);
      },
    };
    const metadataCache = new MetadataCache({ vault: slow, clock: systemClock, records });
    const found = await metadataCache.overdue(secrets, call);
    expect(found).toMatchObject({ checked: 1_200, unreadable: 0 });
    expect(found.overdue).toHaveLength(12);
    expect(most).toBeLessThanOrEqual(8);
    await metadataCache.overdue(secrets, call);
    expect(asked).toBe(1_200);
    await vault.annotate(VaultPath.parse(found.overdue[0]!.path), { 'chatelaine-every': null });
    expect((await metadataCache.overdue(secrets, call)).overdue).toHaveLength(11);
    expect(asked).toBe(1_201);
  });

  test('has the ten newest versions of every path, and rereads a path once an app has synced', async () => {
    let now = Date.parse('2026-11-01T00:00:00Z');
    const vault = new FakeVault(() => now);
    const write = (path: string): void => {
      now += 1_000;
      vault.overwrite(path, { key: 'x' });
    };
    for (let version = 1; version <= 9; version += 1) {
      write('media/a');
      write('media/b');
    }
    const metadataCache = new MetadataCache({ vault, clock: systemClock, records });
    const secrets = ['a', 'b'].map((each) => externalSecret(`media/${each}`, [`media/${each}#key`]));
    const newest = async (of = secrets): Promise<readonly string[]> =>
      (await metadataCache.latest(of, call)).versions.map(({ path, version }) => `${path} v${version}`);
    const before = await newest();
    expect(before).toHaveLength(10);
    expect(before.slice(0, 3)).toEqual(['media/b v9', 'media/a v9', 'media/b v8']);
    write('media/a');
    expect(await newest()).toEqual(before);
    const synced = secrets.map((each) => ({ ...each, syncedResourceVersion: '2-new' }));
    expect((await newest(synced))[0]).toBe('media/a v10');
  });

  test('reports what could not be read, and skips empty paths', async () => {
    const vault = new FakeVault(yearAgo);
    vault.put('media/a', { key: 'x' }, { 'chatelaine-every': 'key=7d' });
    const secrets = ['a', 'gone'].map((each) => externalSecret(`media/${each}`, [`media/${each}#key`]));
    const both = new MetadataCache({ vault, clock: systemClock, records });
    expect(await both.overdue([...secrets, externalSecret('home/b', ['media/a#key'])], call)).toMatchObject({
      checked: 2,
      unreadable: 0,
      overdue: [{ names: ['media/a', 'home/b'], key: 'key', days: 7 }],
    });
    vault.fails.set('metadata', fault('vault-sealed', 'Vault is sealed'));
    const sealed = new MetadataCache({ vault, clock: systemClock, records });
    expect(await sealed.overdue(secrets, call)).toEqual({
      overdue: [],
      checked: 0,
      unreadable: 2,
      why: 'Vault is sealed',
    });
  });

  test('stops after a few requests if Vault is sealed', async () => {
    let asked = 0;
    const sealed = {
      writeCount: () => 0,
      versionKeys: async () => [],
      staticRole: async () => {
        throw fault('vault-sealed', 'Vault is sealed');
      },
      metadata: async () => {
        asked += 1;
        throw fault('vault-sealed', 'Vault is sealed');
      },
    };
    const secrets = Array.from({ length: 1_000 }, (_, index) =>
      externalSecret(`apps/a${index}`, [`apps/a${index}#key`]),
    );
    const found = await new MetadataCache({ vault: sealed, clock: systemClock, records }).overdue(
      secrets,
      call,
    );
    expect(found).toEqual({ overdue: [], checked: 0, unreadable: 1_000, why: 'Vault is sealed' });
    expect(asked).toBeLessThan(32);
  });

  test('determines what is due from the current time, not the time of the read', async () => {
    const vault = new FakeVault(() => Date.parse('2026-11-01T00:00:00Z'));
    vault.put('media/a', { key: 'x' }, { 'chatelaine-every': '*=10d' });
    let now = Date.parse('2026-11-10T00:00:00Z');
    const clock: Clock = { ...systemClock, now: () => now };
    const metadataCache = new MetadataCache({ vault, clock, records });
    const secrets = [externalSecret('media/a', ['media/a#key'])];
    expect((await metadataCache.overdue(secrets, call)).overdue).toEqual([]);
    now = Date.parse('2026-11-12T00:00:00Z');
    expect((await metadataCache.overdue(secrets, call)).overdue).toHaveLength(1);
  });
});
