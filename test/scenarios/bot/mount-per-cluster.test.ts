/** Clusters that share a Vault, and each list their own mount. */

import { expect, onTestFinished, test } from 'vitest';
import { valueAt } from '../../../playground/kubernetes/api/kube-object.ts';
import { seedHomelab } from '../../../playground/kubernetes/seed.ts';
import { startFleetWorld } from '../../support/fleet-world.ts';
import { ask } from './ask.ts';

const store = seedHomelab().objects.find(({ kind }) => kind === 'ClusterSecretStore');

function storeOf(name, settings) {
  const vault = { ...valueAt(store, 'spec', 'provider', 'vault'), ...settings };
  return { ...store, metadata: { name }, spec: { provider: { vault } } };
}

function externalSecret(name, storeName, key, property) {
  return {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name, namespace: 'media' },
    spec: {
      refreshInterval: '1h',
      secretStoreRef: { kind: 'ClusterSecretStore', name: storeName },
      target: { name },
      data: [{ secretKey: 'value', remoteRef: { key, property } }],
    },
  };
}

async function start() {
  const world = await startFleetWorld({ shape: 'mount-per-cluster', limits: { pauseSeconds: 0 } });
  onTestFinished(() => world.close());
  return world;
}

function untilShown(world, line, text) {
  return expect.poll(async () => (await ask(world, line)).text).toContain(text);
}

async function addRole(world, clusters) {
  world.vault.database.create('links', 'links_app');
  for (const { name, kubernetes } of clusters) {
    kubernetes.put(storeOf('database', { path: 'database', version: 'v1' }));
    kubernetes.put(externalSecret('links', 'database', 'static-creds/links', 'password'));
    await untilShown(world, '/secret list media', `${name}:media/links`);
  }
}

async function cutOffStaging(world) {
  world.staging.link.cut('refused');
  await untilShown(world, '/secret list', 'has no current data from cluster staging');
}

test('an unreachable cluster affects only its own mount and the Vault’s database roles', async () => {
  const world = await start();
  await addRole(world, [world.production]);
  await cutOffStaging(world);
  const rotated = await ask(world, '/secret rotate production:media/jellyfin api-key');
  expect(rotated.state, rotated.text).toBe('success');
  const password = await ask(world, '/secret rotate media/links');
  expect(password.state).toBe('failure');
  expect(password.text).toMatch(/cluster staging/i);
});

test.each(['rotate media/links', 'leaked media/links --confirm'])(
  'a database role that both clusters read is rotated once by %s',
  async (command) => {
    const world = await start();
    await addRole(world, [world.staging, world.production]);
    const answer = await ask(world, `/secret ${command}`);
    expect(
      world.transcript.filter(({ url }) => url.includes('/rotate-role/')),
      answer.text,
    ).toHaveLength(1);
    const logins = [world.staging, world.production].map(({ kubernetes }) =>
      world.vault.database.accepts('links_app', kubernetes.secretValue('media', 'links', 'value')),
    );
    expect(logins, answer.text).toEqual([true, true]);
  },
);

test('an ExternalSecret that reads a mount which its cluster doesn’t list still gets the value', async () => {
  const world = await start();
  const { kubernetes } = world.staging;
  kubernetes.put(storeOf('central', { path: 'kv' }));
  kubernetes.put(externalSecret('stray', 'central', 'media/jellyfin', 'api-key'));
  await expect.poll(() => kubernetes.secretValue('media', 'stray', 'value')).toBeDefined();
  const answer = await ask(world, '/secret rotate kv/media/jellyfin api-key');
  expect(kubernetes.secretValue('media', 'stray', 'value'), answer.text).toBe(
    world.vault.mount('kv').read('media/jellyfin')?.data['api-key'],
  );
});
