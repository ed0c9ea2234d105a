import { expect, test } from 'vitest';
import { DuplicateVaults } from '../../../../../src/adapters/clients/vault/duplicate-vaults.ts';

function setUp(ids, namespace?) {
  let now = 0;
  const asked = [];
  const duplicates = new DuplicateVaults({ monotonic: () => ++now });
  for (const name of ['main', 'second']) {
    const clusterId = async () => {
      asked.push(name);
      return ids[name];
    };
    duplicates.add({ name, namespace: name === 'second' ? namespace : undefined, clusterId });
  }
  return {
    asked,
    duplicates,
    check: () => duplicates.assertUnique('second', new AbortController().signal),
    advance(ms) {
      now += ms;
    },
  };
}

test('finds a duplicate that was sealed at the start', async () => {
  const ids = {};
  const { duplicates, check } = setUp(ids);
  duplicates.start();
  await check();
  Object.assign(ids, { main: 'a', second: 'a' });
  await expect(check()).rejects.toThrow('“second” and “main” are the same server');
});

test('waits before retrying an unreachable Vault', async () => {
  const ids = { second: 'a' };
  const { check, asked, advance } = setUp(ids);
  await check();
  await check();
  expect(asked).toEqual(['second', 'main']);
  ids.main = 'a';
  advance(30_000);
  await check().catch(() => undefined);
  await expect(check()).rejects.toThrow('the same server');
});

test.for([
  ['different IDs', { main: 'a', second: 'b' }, undefined],
  ['no IDs', { main: '', second: '' }, undefined],
  ['different namespaces of one server', { main: 'a', second: 'a' }, 'team'],
])('accepts Vaults with %s', async ([, ids, namespace]) => {
  await expect(setUp(ids, namespace).check()).resolves.toBeUndefined();
});
