/** Tests that the mock External Secrets makes the same Secrets as the real one, for generated homelabs. */

import { isDeepStrictEqual } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { startWorld } from '../../playground/world.ts';
import { generateHomelab } from '../scenarios/homelabs/generate/generate.ts';
import { type Contents, databaseStore, vaultStore } from '../scenarios/homelabs/generate/objects.ts';
import { applyChanges, pending, readResults, secretsOf } from './differential/homelabs.ts';
import { group } from './differential/run-rounds.ts';
import { openApi } from './servers/api.ts';
import { until } from './servers/until.ts';
import { vaultCall } from './support.ts';
import { useClusterWith } from './use-cluster-with.ts';

const seed = Number(process.env['DIFFERENTIAL_SEED'] ?? 1);
const homelabs = Array.from({ length: 100 }, (_, index) => generateHomelab(seed, index));

function storeOf({ kind, name }: typeof vaultStore, provider: object) {
  return { apiVersion: 'external-secrets.io/v1', kind, metadata: { name }, spec: { provider } };
}

// Both stores have fixed tokens, because a login for each sync would take most of the time.
const cluster = useClusterWith({ vault: 'hashicorp' }, async ({ admin, adminApi, vault, url, ca }) => {
  const asRoot = vaultCall(vault.address, vault.rootToken);
  await asRoot('POST', 'sys/quotas/rate-limit/kv-data', { path: 'kv/data/*', rate: 1e7, interval: '1h' });
  const { body } = await asRoot('POST', 'auth/token/create', { policies: ['external-secrets'] });
  await adminApi.need('POST', '/api/v1/namespaces/default/secrets', {
    metadata: { name: 'tokens' },
    stringData: { vault: body.auth.client_token, kubernetes: admin.getCurrentUser()?.token },
  });
  const token = (key: string) => ({ namespace: 'default', name: 'tokens', key });
  const auth = { tokenSecretRef: token('vault') };
  const kubernetes = {
    remoteNamespace: databaseStore.name,
    server: { url, caBundle: btoa(ca) },
    auth: { token: { bearerToken: token('kubernetes') } },
  };
  await adminApi.call('DELETE', `${group}/clustersecretstores/${vaultStore.name}`);
  const stores = [
    storeOf(vaultStore, { vault: { server: vault.address, path: 'kv', version: 'v2', auth } }),
    storeOf(databaseStore, { kubernetes }),
  ];
  for (const store of stores) {
    const path = `${group}/clustersecretstores`;
    await until(() => adminApi.need('POST', path, store), { what: 'a new store' });
    const isReady = async () =>
      (await adminApi.need('GET', `${path}/${store.metadata.name}`)).status.conditions[0].status === 'True';
    await until(isReady, { what: `the store ${store.metadata.name} to be ready` });
  }
});

async function startMocks() {
  const objects = [
    storeOf(vaultStore, { vault: { server: 'http://vault:8200', path: 'kv', version: 'v2' } }),
    storeOf(databaseStore, { kubernetes: { remoteNamespace: databaseStore.name } }),
  ];
  const world = await startWorld({
    seed: { objects },
    timing: { reconcileMs: 2, spreadMs: 0, backoffMs: 5_000 },
  });
  const { kubernetes, vault } = world;
  const api = openApi({ url: kubernetes.url, ca: '', token: kubernetes.adminToken });
  onTestFinished(async () => {
    await api.close();
    await world.close();
  });
  return { api, vault: vaultCall(vault.url, vault.rootToken) };
}

test('the mock has the same readiness and Secrets, before and after each mistake', {
  timeout: 900_000,
}, async () => {
  const { adminApi, vault } = cluster();
  const both = [await startMocks(), { api: adminApi, vault: vaultCall(vault.address, vault.rootToken) }];
  let old: Contents = { objects: [], vault: {} };
  for (const stage of ['before', 'after'] as const) {
    const wanted = secretsOf(homelabs, stage);
    for (const each of both) await applyChanges(each, old, wanted);
    old = wanted;
    const read = () => Promise.all(both.map((each) => readResults(each, homelabs)));
    const waitFor = (
      what: string,
      holds: (results: Record<string, unknown>[]) => boolean,
      deadlineMs: number,
    ) => until(async () => holds(await read()), { what, deadlineMs, pollMs: 1_000 });
    await waitFor('every sync', (results) => !results.flatMap(Object.values).includes(pending), 300_000);
    // The real operator retries a sync that lost a race, and Kubernetes takes a while to delete what it owned.
    await waitFor('equal results', ([mock, real]) => isDeepStrictEqual(mock, real), 60_000).catch(
      () => undefined,
    );
    const [mock = {}, real = {}] = await read();
    const names = Object.keys({ ...mock, ...real });
    const differences = names
      .filter((name) => !isDeepStrictEqual(mock[name], real[name]))
      .map((name) => ({ name, mock: mock[name], real: real[name] }));
    process.stdout.write(`Homelabs, seed ${seed}, ${stage}: compared ${names.length} objects\n`);
    expect.soft(differences, stage).toEqual([]);
    expect(names.length).toBeGreaterThan(2 * homelabs.length);
  }
});
