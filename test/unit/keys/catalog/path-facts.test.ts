import { expect, test, vi } from 'vitest';
import { systemClock } from '../../../../src/core/clock.ts';
import { MetadataCache } from '../../../../src/keys/catalog/metadata-cache.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { FakeVault, fault } from '../../../support/fake-vault.ts';
import { recordsIn } from '../../../support/records.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };
const path = 'apps/web';
const extracting = externalSecret(path, [path]);
const naming = { ...externalSecret('apps/job', [`${path}#a`]), uid: 'job' };
const again = { maxAgeMs: 0 };
const dropped = [{ key: 'DATA_KEY', version: 2 }];

/** The bot has never delivered the path, whose third version lacks a key. */
function openCache() {
  const vault = new FakeVault(Date.now);
  vault.put(path, { a: 'x', DATA_KEY: 'x' }, {}, 2);
  vault.overwrite(path, { a: 'y' });
  const listing = vi.spyOn(vault, 'versionKeys');
  const cache = new MetadataCache({ vault, clock: systemClock, records: recordsIn(new FakeLeases()) });
  async function read(secret, freshness?: object) {
    listing.mockClear();
    const { paths } = await cache.catalog([secret], call, freshness);
    return { former: paths[0].facts.formerKeys, listed: listing.mock.calls.map(([, version]) => version) };
  }
  return { vault, listing, read };
}

test('each version’s keys are listed once, however often the metadata is read or changed', async () => {
  const { vault, read } = openCache();
  expect(await read(extracting)).toEqual({ former: dropped, listed: ['current', 1, 2] });
  expect(await read(extracting, again)).toEqual({ former: dropped, listed: [] });
  await vault.annotate(path, { 'chatelaine-every': '*=90d' });
  expect(await read(extracting, again)).toEqual({ former: dropped, listed: [] });
});

test('a comparison that found nothing isn’t repeated either', async () => {
  const { vault, read } = openCache();
  vault.overwrite(path, { a: 'y', DATA_KEY: 'x' });
  await read(extracting);
  expect(await read(extracting, again)).toEqual({ former: [], listed: [] });
});

test('older versions are only listed for an ExternalSecret that takes the whole path', async () => {
  const { read } = openCache();
  expect(await read(naming)).toEqual({ former: undefined, listed: ['current'] });
  expect(await read(extracting)).toEqual({ former: dropped, listed: [1, 2, 3] });
});

test('an ExternalSecret that was edited to take the whole path gets the comparison before it syncs', async () => {
  const { read } = openCache();
  await read(naming);
  expect((await read({ ...naming, reads: extracting.reads })).former).toEqual(dropped);
});

test('a user who sees other ExternalSecrets keeps the comparison up to date', async () => {
  const { vault, read } = openCache();
  await read(extracting);
  vault.overwrite(path, { a: 'z' });
  expect((await read(naming)).former).toEqual(dropped);
});

test('the versions are compared again once an older one is destroyed', async () => {
  const { vault, read } = openCache();
  await read(extracting);
  Object.assign(vault.store.entry(path).versions.get(2), { destroyed: true });
  expect((await read(extracting, again)).former).toEqual([{ key: 'DATA_KEY', version: 1 }]);
});

test('a comparison that Vault partly refused is repeated', async () => {
  const { listing, read } = openCache();
  await read(naming);
  listing.mockRejectedValueOnce(fault('vault-denied')).mockRejectedValueOnce(fault('vault-denied'));
  expect((await read(extracting)).former).toEqual([]);
  expect((await read(extracting, again)).former).toEqual(dropped);
});
