import { describe, expect, test } from 'vitest';
import type { StoreName } from '../../../../../src/core/ports/secret-sync.ts';
import { call, codeOf, startCluster, type TestCluster, until, vaultStore } from '../../cluster.ts';

const vault: StoreName = { kind: 'ClusterSecretStore', name: 'vault' };
const own = { ...vaultStore, kind: 'SecretStore', metadata: { name: 'own', namespace: 'media' } };

const patchesIn = (received: TestCluster['received']) =>
  received.filter(({ method, url }) => method === 'PATCH' && !url.includes('dryRun=All'));

describe('store revalidation', () => {
  test('annotates the store once per marker, and makes it Ready soon after an unseal', async () => {
    const world = await startCluster();
    const { secretSync } = world.adapter;
    const ready = () => secretSync.stores()[0]?.ready;
    await until(() => ready()?.status === 'True', 'the store to be well');
    world.vault.isSealed = true;
    await secretSync.revalidateStore(vault, 'seal-1', call());
    await until(() => ready()?.status === 'False', 'the store to see the seal');
    expect(ready()?.reason).toBe('InvalidProviderConfig');
    world.vault.isSealed = false;
    await secretSync.revalidateStore(vault, 'seal-2', call());
    await until(() => ready()?.status === 'True', 'the store to recover');
    await secretSync.revalidateStore(vault, 'seal-2', call());
    expect(patchesIn(world.received)).toHaveLength(2);
    const [first] = patchesIn(world.received);
    expect(first?.url).toMatch(/clustersecretstores\/vault\?fieldManager=chatelaine$/);
    expect(JSON.parse(first?.body ?? '')).toMatchObject({
      metadata: { annotations: { 'chatelaine.dev/look-again': 'seal-1' } },
    });
    expect(Object.keys(JSON.parse(first?.body ?? ''))).toEqual(['metadata']);
  });

  test('can list the stores for the other mounts of the same Vault', async () => {
    const provider = { vault: { ...vaultStore.spec.provider.vault, path: 'database', version: 'v1' } };
    const { secretSync } = (await startCluster({ objects: [{ ...own, spec: { provider } }] })).adapter;
    expect(secretSync.stores().map(({ name }) => name)).toEqual(['vault']);
    expect(secretSync.stores('any-mount').map(({ name }) => name)).toEqual(['vault', 'own']);
  });

  test('supports namespaced stores', async () => {
    const { adapter, standIn } = await startCluster({ objects: [own] });
    const [, store] = adapter.secretSync.stores();
    if (store === undefined) throw new Error('there is no second store');
    await adapter.secretSync.revalidateStore(store, 'one', call());
    const annotations = standIn.object('SecretStore', 'media', 'own')?.metadata.annotations;
    expect(annotations).toEqual({ 'chatelaine.dev/look-again': 'one' });
  });

  test('does not annotate a store that is gone, or while the policy is not enforced', async () => {
    const { adapter, standIn } = await startCluster();
    expect(await codeOf(adapter.secretSync.revalidateStore({ ...vault, name: 'nope' }, 'one', call()))).toBe(
      'kubernetes-missing',
    );
    const open = await startCluster();
    open.standIn.faults.noAdmissionPolicy = true;
    const before = standIn.object('ClusterSecretStore', undefined, 'vault')?.metadata.annotations;
    expect(await codeOf(open.adapter.secretSync.revalidateStore(vault, 'one', call()))).toBe(
      'policy-not-enforced',
    );
    expect(open.standIn.object('ClusterSecretStore', undefined, 'vault')?.metadata.annotations).toEqual(
      before,
    );
  });
});
