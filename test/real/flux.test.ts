import { join } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import { channels, people } from '../../playground/slack/seed.ts';
import { converse } from '../../playground/text-client.ts';
import { type Bundle, buildBundle } from '../support/bundle.ts';
import { type BotSite, keepReplicas, startSite } from './bot-world.ts';
import type { Answer } from './servers/api.ts';
import { type BareRepository, makeBareRepository } from './servers/bare-repository.ts';
import { bot } from './servers/cluster.ts';
import { applyFolder, type FluxFolder, readyOf } from './servers/flux-folder.ts';
import { applyManifests } from './servers/manifests.ts';
import { type AgeKey, decrypt, encrypt, makeAgeKey } from './servers/sops.ts';
import { until } from './servers/until.ts';
import { policyInForce, vaultCall, writeBotFiles } from './support.ts';
import { useClusterWith } from './use-cluster-with.ts';

const secrets = '/api/v1/namespaces/media/secrets';
const deployment = '/apis/apps/v1/namespaces/media/deployments/jellyfin';
const url = 'https://git.example.org/home/cluster.git';
const cluster = useClusterWith({ flux: true });
let repository: BareRepository;
let key: AgeKey;
let apps: FluxFolder;

beforeAll(async () => {
  const { adminApi, folder } = cluster();
  repository = await makeBareRepository(join(folder, 'cluster.git'));
  cluster().flux.source.serve(url, repository.folder);
  key = await makeAgeKey();
  await repository.commit('main', 'Begin', {
    'apps/namespace.yaml': stringify({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'media' } }),
    'apps/deploy-key.sops.yaml': await encrypted('first'),
    'apps/deployment.yaml': stringify(newDeployment()),
    'README.md': 'not applied',
  });
  await adminApi.need('POST', '/api/v1/namespaces/flux-system/secrets', {
    metadata: { name: 'sops-age' },
    stringData: { 'identity.agekey': key.identity },
  });
  apps = await applyFolder(adminApi, {
    namespace: 'flux-system',
    name: 'apps',
    url,
    path: './apps',
    spec: { decryption: { provider: 'sops', secretRef: { name: 'sops-age' } } },
  });
});

function encrypted(text: string): Promise<string> {
  const secret = { metadata: { name: 'deploy-key', namespace: 'media' }, stringData: { identity: text } };
  return encrypt(cluster().folder, key.recipient, stringify({ apiVersion: 'v1', kind: 'Secret', ...secret }));
}

function newDeployment(image = 'jellyfin:1'): object {
  const labels = { app: 'jellyfin' };
  return {
    apiVersion: 'apps/v1',
    kind: 'Deployment',
    metadata: { name: 'jellyfin', namespace: 'media' },
    spec: {
      selector: { matchLabels: labels },
      template: { metadata: { labels }, spec: { containers: [{ name: 'app', image }] } },
    },
  };
}

async function deployKey(): Promise<string> {
  const { data } = await cluster().adminApi.need('GET', `${secrets}/deploy-key`);
  return Buffer.from(data.identity, 'base64').toString();
}

describe('Flux', () => {
  test('applies a Secret from a file that sops encrypted with an age key', async () => {
    const head = await repository.resolve('main');
    const applied = await apps.applied(head);
    expect(readyOf(applied)).toMatchObject({
      status: 'True',
      reason: 'ReconciliationSucceeded',
      message: `Applied revision: main@sha1:${head}`,
    });
    expect(await deployKey()).toBe('first');
    const file = await repository.read('main', 'apps/deploy-key.sops.yaml');
    expect(file).not.toContain('first');
    expect(await decrypt(cluster().folder, key, file)).toContain('identity: first');
  });

  test('lists what it applied by namespace, name, group and kind', async () => {
    const { status } = await apps.read();
    const ids: string[] = status.inventory.entries.map(({ id }: { id: string }) => id);
    expect(ids.toSorted()).toEqual([
      '_media__Namespace',
      'media_deploy-key__Secret',
      'media_jellyfin_apps_Deployment',
    ]);
  });

  test('applies a new commit after reconciling the source and then the Kustomization', async () => {
    const before = (await apps.read()).status;
    const commit = await repository.commit('main', 'Rotate the deploy key', {
      'apps/deploy-key.sops.yaml': await encrypted('second'),
    });
    const source = await apps.ask(apps.source);
    expect(source.status.artifact.revision).toBe(`main@sha1:${commit}`);
    expect(before.lastHandledReconcileAt).toBeUndefined();
    await apps.ask(apps.kustomization);
    await apps.applied(commit);
    expect(await deployKey()).toBe('second');
  });

  test('applies nothing new until the source is reconciled', async () => {
    const before = await repository.resolve('main');
    await repository.commit('main', 'Wait', {
      'apps/waiting.yaml': stringify({
        apiVersion: 'v1',
        kind: 'ConfigMap',
        metadata: { name: 'waiting', namespace: 'media' },
      }),
    });
    const { status } = await apps.ask(apps.kustomization);
    expect(status.lastAppliedRevision).toBe(`main@sha1:${before}`);
  });

  test('acknowledges a request but applies nothing while suspended', async () => {
    const before = (await apps.read()).status;
    await cluster().adminApi.patch('merge', apps.kustomization, { spec: { suspend: true } });
    const commit = await repository.commit('main', 'Go', {
      'apps/deploy-key.sops.yaml': await encrypted('third'),
    });
    await apps.ask(apps.source);
    const answered = await apps.ask(apps.kustomization);
    expect(readyOf(answered)).toMatchObject({ status: 'True' });
    expect(answered.status.lastAppliedRevision).toBe(before.lastAppliedRevision);
    expect(await deployKey()).toBe('second');
    await cluster().adminApi.patch('merge', apps.kustomization, { spec: { suspend: false } });
    await apps.applied(commit);
    expect(await deployKey()).toBe('third');
  });

  test('reverts a kubectl restart annotation on the next apply, but keeps the bot’s', async () => {
    const { adminApi } = cluster();
    const restart = (manager: string, annotation: string): Promise<Answer> =>
      adminApi.patch('strategic', `${deployment}?fieldManager=${manager}`, {
        spec: { template: { metadata: { annotations: { [annotation]: 'now' } } } },
      });
    await restart('kubectl-rollout', 'kubectl.kubernetes.io/restartedAt');
    await restart('chatelaine', 'chatelaine.dev/restarted-by');
    const commit = await repository.commit('main', 'Upgrade', {
      'apps/deployment.yaml': stringify(newDeployment('jellyfin:2')),
    });
    await apps.ask(apps.source);
    await apps.applied(commit);
    const { spec } = await adminApi.need('GET', deployment);
    expect(spec.template.spec.containers[0].image).toBe('jellyfin:2');
    expect(spec.template.metadata.annotations).toEqual({ 'chatelaine.dev/restarted-by': 'now' });
  });

  test('reports the failed revision, and keeps the last applied one', async () => {
    const before = await repository.resolve('main');
    const broken = await repository.commit('main', 'Break', { 'apps/broken.yaml': 'kind: ConfigMap\n' });
    await apps.ask(apps.source);
    const failed = await apps.seen('it to fail', (object) => readyOf(object)?.status === 'False');
    expect(readyOf(failed)).toMatchObject({ status: 'False', reason: 'BuildFailed' });
    expect(failed.status).toMatchObject({
      lastAttemptedRevision: `main@sha1:${broken}`,
      lastAppliedRevision: `main@sha1:${before}`,
    });
    const fixed = await repository.commit('main', 'Fix', { 'apps/broken.yaml': null });
    await apps.ask(apps.source);
    await apps.applied(fixed);
  });

  test('removes what was removed from the repository', async () => {
    const { adminApi } = cluster();
    const path = '/api/v1/namespaces/media/configmaps/waiting';
    expect((await adminApi.call('GET', path)).status).toBe(200);
    const commit = await repository.commit('main', 'Prune', { 'apps/waiting.yaml': null });
    await apps.ask(apps.source);
    await apps.applied(commit);
    expect((await adminApi.call('GET', path)).status).toBe(404);
  });
});

describe('a rotated value that Flux substitutes into manifests', () => {
  let bundle: Bundle;
  let site: BotSite;

  beforeAll(async () => {
    const { adminApi, vault } = cluster();
    // The manifests include their namespace.
    await apps.applied(await repository.resolve('main'));
    const asRoot = vaultCall(vault.address, vault.rootToken);
    await asRoot('POST', 'kv/data/media/words', { options: { cas: 0 }, data: { word: 'before' } });
    await adminApi.need('POST', '/apis/external-secrets.io/v1/namespaces/media/externalsecrets', {
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      metadata: { name: 'words' },
      spec: {
        refreshInterval: '1h',
        secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
        data: [{ secretKey: 'WORD', remoteRef: { key: 'kv/data/media/words', property: 'word' } }],
      },
    });
    const filled = {
      apiVersion: 'v1',
      kind: 'ConfigMap',
      metadata: { name: 'filled' },
      data: { word: '${WORD}' },
    };
    const commit = await repository.commit('main', 'Fill in', { 'words/filled.yaml': stringify(filled) });
    const postBuild = { substituteFrom: [{ kind: 'Secret', name: 'words' }] };
    const words = await applyFolder(adminApi, {
      namespace: 'media',
      name: 'words',
      url,
      path: './words',
      spec: { targetNamespace: 'media', retryInterval: '1s', postBuild },
    });
    await words.applied(commit);
    await policyInForce(await cluster().apiOf(bot));
    bundle = await buildBundle();
    site = await startSite({ cluster: cluster(), files: await writeBotFiles(cluster()), bundle });
    await keepReplicas().start(site);
  });
  afterAll(async () => {
    await site?.close();
    await bundle?.remove();
  });

  test('is in the manifests when the bot reports success', async () => {
    const { adminApi } = cluster();
    let said = '';
    const write = (line: string): void => {
      said += `${line}\n`;
    };
    const person = { slack: site.slack, user: people.admin, channel: channels.platform, write };
    await converse(person, '/secret rotate media/words word --location vault-only');
    expect(said).toContain('✅');
    expect(said).toContain('Flux reconciled Kustomization media/words');
    const { data } = await adminApi.need('GET', '/api/v1/namespaces/media/secrets/words');
    const filled = await adminApi.need('GET', '/api/v1/namespaces/media/configmaps/filled');
    expect(filled.data.word).not.toBe('before');
    expect(filled.data.word).toBe(Buffer.from(data.WORD, 'base64').toString());
  });
});

test('a Kustomization with `wait` isn’t Ready while an ExternalSecret lacks its value', async () => {
  const { adminApi, flux, folder } = cluster();
  const address = 'https://git.example.org/home/waiting.git';
  const own = await makeBareRepository(join(folder, 'waiting.git'));
  flux.source.serve(address, own.folder);
  const externalSecret = {
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name: 'pending', namespace: 'waiting' },
    spec: {
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      data: [{ secretKey: 'a', remoteRef: { key: 'kv/data/nowhere', property: 'a' } }],
    },
  };
  await own.commit('main', 'Begin', {
    'apps/namespace.yaml': stringify({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'waiting' } }),
    'apps/externalsecret.yaml': stringify(externalSecret),
  });
  const { namespace } = flux;
  const spec = { wait: true, timeout: '10s' };
  // Flux treats an ExternalSecret as healthy until External Secrets has reconciled it.
  await applyManifests(adminApi, [{ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'waiting' } }]);
  await applyManifests(adminApi, [externalSecret]);
  const path = '/apis/external-secrets.io/v1/namespaces/waiting/externalsecrets/pending';
  const isSeen = async (): Promise<boolean> =>
    (await adminApi.need('GET', path)).status?.conditions?.[0]?.status === 'False';
  await until(isSeen, { what: 'External Secrets to miss the value' });
  const waiting = await applyFolder(adminApi, {
    namespace,
    name: 'waiting',
    source: 'waiting',
    url: address,
    path: './apps',
    spec,
  });
  const failed = await waiting.seen(
    'its health check to end',
    (object) => readyOf(object)?.status === 'False',
  );
  expect(readyOf(failed).reason).toBe('HealthCheckFailed');
  expect(failed.status.lastAppliedRevision).toBeUndefined();
});
