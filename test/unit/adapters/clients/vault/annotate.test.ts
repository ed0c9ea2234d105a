import { expect, onTestFinished, test, vi } from 'vitest';
import { systemClock } from '../../../../../src/core/clock.ts';
import { VaultPath } from '../../../../../src/core/names/names.ts';
import { shortLock } from '../../../../../src/engine/short-lock.ts';
import { FakeLeases } from '../../../../support/fake-leases.ts';
import { openWorld, type WorldOptions } from './world.ts';

const call = { signal: new AbortController().signal, requestId: 'r-1' };
const path = VaultPath.parse('media/jellyfin');
const hashicorp = { release: { product: 'hashicorp', version: '2.0.1' } } as const;

const policyWithoutCas = `path "kv/metadata/*" {
  capabilities = ["read", "patch"]
  allowed_parameters = { "custom_metadata" = [] }
}`;

async function open(standIn: WorldOptions['standIn'], policy?: string) {
  const lock = vi.fn(shortLock(new FakeLeases(), systemClock));
  const world = await openWorld({ standIn, vault: { lock } });
  onTestFinished(() => world.close());
  if (policy !== undefined)
    await fetch(`${world.standIn.url}/v1/sys/policies/acl/chatelaine`, {
      method: 'PUT',
      headers: { 'x-vault-token': world.standIn.rootToken },
      body: JSON.stringify({ policy }),
    });
  return { world, vault: world.adapter.vault, lock };
}

test.each([
  ['OpenBao', {}, undefined, 0],
  ['HashiCorp Vault', hashicorp, undefined, 4],
  ['OpenBao with a policy that forbids metadata_cas', {}, policyWithoutCas, 4],
])('concurrent changes to one entry are all saved on %s', async (_name, standIn, policy, locks) => {
  const { world, vault, lock } = await open(standIn, policy);
  await Promise.all(
    ['a', 'b', 'c', 'd'].map((item) =>
      vault.annotate(path, ({ custom }) => ({ list: `${custom['list'] ?? ''}${item}` }), call),
    ),
  );
  expect(world.standIn.custom(path)?.['list']?.split('').toSorted()).toEqual(['a', 'b', 'c', 'd']);
  expect(lock).toHaveBeenCalledTimes(locks);
});

test.each([
  ['OpenBao', {}],
  ['HashiCorp Vault', hashicorp],
])('on %s, only a change that depends on the metadata reads it, and only once', async (_name, standIn) => {
  const { world, vault } = await open(standIn);
  await vault.metadata(path, call);
  await vault.annotate(path, { a: '1' }, call);
  await vault.annotate(path, () => ({ b: '1' }), call);
  expect(world.count('GET', `metadata/${path}`)).toBe(2);
  expect(world.count('PATCH', `metadata/${path}`)).toBe(2);
});
