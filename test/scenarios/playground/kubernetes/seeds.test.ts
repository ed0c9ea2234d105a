import { afterEach, expect, test } from 'vitest';
import { isPodReady } from '../../../../playground/kubernetes/pods/pod-status.ts';
import { seedHomelab } from '../../../../playground/kubernetes/seed.ts';
import {
  seedSynthetic,
  syntheticPath,
  syntheticWorkloads,
} from '../../../../playground/kubernetes/seed-synthetic.ts';
import { type KubernetesStandIn, startKubernetes } from '../../../../playground/kubernetes/stand-in.ts';
import { homelab } from '../../../../playground/vault/seed.ts';
import { SyncedVault } from '../../../support/synced-vault.ts';
import { call, clusterSecretStore, quick, until } from './support.ts';

let kubernetes: KubernetesStandIn;
afterEach(() => kubernetes.close());

function notReady(): readonly string[] {
  const isReady = (conditions: unknown): boolean =>
    JSON.stringify(conditions ?? '').includes('"SecretSynced"');
  return kubernetes
    .objects('ExternalSecret')
    .filter(({ status }) => !isReady(status?.['conditions']))
    .map(({ metadata }) => `${metadata.namespace}/${metadata.name}`);
}

test('the homelab matches its Vault, so everything syncs except the intended failures', async () => {
  const vault = new SyncedVault();
  for (const { path, keys, version } of homelab) {
    const data = Object.fromEntries(Object.keys(keys).map((name) => [name, `value of ${name}`]));
    for (let count = 0; count < version; count += 1) vault.write(path, data);
  }
  kubernetes = await startKubernetes({ vault, seed: seedHomelab(), timing: quick });
  expect(notReady()).toEqual(['home/mealie']);
  const read = new Set(vault.reads.map((path) => path.replace('kv/data/', '')));
  expect(homelab.map(({ path }) => path).filter((path) => !read.has(path))).toEqual([]);
  expect(kubernetes.secretValue('media', 'sonarr-secret', 'SONARR__AUTH__APIKEY')).toBe(
    'value of SONARR_API_KEY',
  );
  expect(kubernetes.secretValue('media', 'recyclarr-secret', 'LOG_LEVEL')).toBe('info');
  const plex = kubernetes.objects('ExternalSecret').filter(({ metadata }) => metadata.name === 'plex');
  expect(plex.map(({ metadata }) => metadata.namespace)).toEqual(['home', 'media']);
});

test('synthetic secrets are synced without a read, and refresh on request', async () => {
  const vault = new SyncedVault();
  const seed = { objects: [clusterSecretStore, ...seedSynthetic(200).objects] };
  kubernetes = await startKubernetes({ vault, seed, timing: quick });
  expect(notReady()).toEqual([]);
  expect(vault.reads).toEqual([]);
  const { body } = await call(kubernetes, 'GET', '/apis/external-secrets.io/v1/externalsecrets');
  expect(body.items).toHaveLength(200);
  vault.write(syntheticPath(42), { password: 'new', 'api-key': 'new' });
  const path = '/apis/external-secrets.io/v1/namespaces/synthetic-42/externalsecrets/app-00042';
  await call(kubernetes, 'PATCH', path, { metadata: { annotations: { 'force-sync': 'a' } } });
  await until(() => kubernetes.secretValue('synthetic-42', 'app-00042-secret', 'password') === 'new');
});

test('synthetic workloads start out with ready pods, which their selectors find', async () => {
  const seed = { objects: [clusterSecretStore, ...seedSynthetic(100).objects, ...syntheticWorkloads(100)] };
  kubernetes = await startKubernetes({ vault: new SyncedVault(), seed, timing: quick });
  expect(kubernetes.objects('Pod').filter(isPodReady)).toHaveLength(100);
  const path = '/api/v1/namespaces/synthetic-42/pods?labelSelector=app.kubernetes.io/name%3Dapp-00042';
  expect((await call(kubernetes, 'GET', path)).body.items).toHaveLength(1);
});
