import { describe, expect, test } from 'vitest';
import { call, manifest, startCluster, until } from '../../cluster.ts';

const missing = { target: { creationPolicy: 'Merge', name: 'chart' } };

test('lists ExternalSecrets that fail, with the reason in the Events of 0.20.4, if they read the mount or their store is missing', async () => {
  const { adapter } = await startCluster({
    oldEvents: true,
    objects: [
      manifest('media/jellyfin'),
      manifest('media/gone'),
      manifest('media/renamed', {
        data: [{ secretKey: 'x', remoteRef: { key: 'kv/data/media/jellyfin', property: 'nope' } }],
      }),
      manifest('media/lost', { secretStoreRef: { kind: 'ClusterSecretStore', name: 'nope' } }),
      manifest('media/merges', {
        ...missing,
        data: [{ secretKey: 'x', remoteRef: { key: 'kv/data/media/jellyfin', property: 'api-key' } }],
      }),
    ],
  });
  const found = async () =>
    (await adapter.secretSync.failures(call()))
      .map(({ name, description, bySeal, noSecret }) => `${name}: ${description}, ${bySeal}, ${noSecret}`)
      .toSorted();
  await until(async () => (await found()).length === 4, 'four to fail');
  expect(await found()).toEqual([
    'gone: the secret does not exist, false, false',
    'lost: the secret store does not exist, false, false',
    'merges: the target Secret doesn’t exist (creationPolicy: Merge), false, true',
    'renamed: a required key is missing in Vault, false, false',
  ]);
  // Open incidents are stored under these keys, so the keys must not change when a description is reworded.
  expect((await adapter.secretSync.failures(call())).map(({ group }) => group).toSorted()).toEqual([
    'a key that it reads is missing in Vault',
    'its store does not exist',
    'the Secret that it adds to doesn’t exist (creationPolicy: Merge)',
    'the secret does not exist',
  ]);
});

describe.each([
  ['0.20.4', true],
  ['2.14', false],
])('with the Events of %s', (_release, oldEvents) => {
  const reads = (remoteRef: object) => ({
    data: [
      { secretKey: 'x', remoteRef: { key: 'kv/data/media/jellyfin', property: 'api-key', ...remoteRef } },
    ],
  });
  const template = { target: { template: { data: { y: '{{ (.x | fromJson).token }}' } } } };
  const noStore = { secretStoreRef: { kind: 'ClusterSecretStore', name: 'nope' } };

  test.each([
    ['a missing key', reads({ property: 'nope' }), [true, undefined]],
    ['a nested key', reads({ property: 'api-key.token' }), [true, true]],
    ['a decoding', reads({ decodingStrategy: 'Base64' }), [true, true]],
    ['a template', { ...reads({}), ...template }, [true, true], 'its template failed'],
    ['a missing store', noStore, [undefined, undefined], 'the secret store does not exist'],
  ])('%s leads to the same decisions', async (_what, spec, flags, description = expect.any(String)) => {
    const { adapter } = await startCluster({ oldEvents, objects: [manifest('media/app', spec)] });
    await until(async () => (await adapter.secretSync.failures(call())).length > 0, 'the failure');
    const [failure] = await adapter.secretSync.failures(call());
    expect([failure.hasReadyStore, failure.mayRejectValue]).toEqual(flags);
    expect(failure.description).toEqual(description);
  });
});

test('groups failures that Vault causes, and says that a seal explains them', async () => {
  const { adapter, vault } = await startCluster({
    objects: [manifest('media/jellyfin'), manifest('media/two')],
  });
  vault.write('media/two', { 'api-key': 'x' });
  vault.isSealed = true;
  for (const { namespace, name } of adapter.secretSync.externalSecrets())
    await adapter.secretSync.forceSync({ namespace, name }, 'op-1', call());
  const groups = async () =>
    (await adapter.secretSync.failures(call())).map(({ group, bySeal }) => `${group} ${bySeal}`);
  await until(
    async () => (await groups()).join() === 'ClusterSecretStore vault true,ClusterSecretStore vault true',
    'both to fail by the seal',
  );
});

test('reads no Events while nothing fails', async () => {
  const { adapter, received } = await startCluster({ objects: [manifest('media/jellyfin')] });
  const before = received.length;
  expect(await adapter.secretSync.failures(call())).toEqual([]);
  expect(received.slice(before).filter(({ url }) => url.includes('events'))).toEqual([]);
});
