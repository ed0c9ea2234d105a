import { describe, expect, test } from 'vitest';
import { listAt, objectsAt } from '../../../../playground/kubernetes/api/kube-object.ts';
import { podSource } from '../../../../src/adapters/other-holders/unwatched-pods.ts';
import { withFreshReads } from '../../../../src/core/async/shared-reads.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { RoleName, VaultMount, VaultPath } from '../../../../src/core/names/names.ts';
import { reasonSaying } from '../../../support/reasons.ts';
import { call, manifest, name, startCluster, type TestCluster, until } from '../cluster.ts';
import { deployment, namesFound, ownedBy, podUsing, search } from './objects.ts';

function clusterWith(...objects: readonly object[]) {
  return startCluster({ objects: [manifest('media/jellyfin'), ...objects] });
}

/** Returns the result of the second of two searches that share their reads. */
function searchAgain(cluster: TestCluster) {
  return withFreshReads({ call: call() }, async (verdict) => {
    await search(cluster, name('media/sonarr'), verdict.call);
    return search(cluster, {}, verdict.call);
  });
}

function builderOf(apiVersion: string, kind: string) {
  return (at: string, spec: object, metadata = {}) => ({
    apiVersion,
    kind,
    metadata: { ...name(at), ...metadata },
    spec,
  });
}

const staticRole = (role: string) => ({ mount: VaultMount.parse('database'), name: RoleName.parse(role) });
const pod = builderOf('v1', 'Pod');
const pushSecret = builderOf('external-secrets.io/v1alpha1', 'PushSecret');
const providerClass = builderOf('secrets-store.csi.x-k8s.io/v1', 'SecretProviderClass');
const staticSecret = builderOf('secrets.hashicorp.com/v1beta1', 'VaultStaticSecret');

function withAgent(at: string, settings: Record<string, string>, prefix = 'vault.hashicorp.com') {
  const entries = Object.entries({ inject: 'true', ...settings });
  const annotations = Object.fromEntries(entries.map(([key, value]) => [`${prefix}/agent-${key}`, value]));
  return deployment(at, podUsing('unrelated'), { annotations });
}

test('finds the workloads for which an injected agent reads the path', async () => {
  const cluster = await clusterWith(
    withAgent('shop/by-path', { 'inject-secret-a': 'kv/media/jellyfin' }),
    withAgent('shop/by-template', {
      'inject-template-a': '{{ with secret "kv/data/media/jellyfin?version=2" }}',
    }),
    withAgent('shop/openbao', { 'inject-secret-a': 'kv/data/media/jellyfin' }, 'openbao.org'),
    withAgent('media/computed', { 'inject-template-a': '{{ with secret (env "SECRET_PATH") }}' }),
    withAgent('shop/computed', { configmap: 'agent' }),
    withAgent('shop/disabled', { inject: 'false', 'inject-secret-a': 'kv/media/jellyfin' }),
    withAgent('media/other-path', { 'inject-secret-a': 'kv/data/media/jellyfin-2' }),
  );
  expect((await namesFound(cluster)).toSorted()).toEqual([
    'Deployment media/computed',
    'Deployment shop/by-path',
    'Deployment shop/by-template',
    'Deployment shop/openbao',
  ]);
});

test('finds agents that read the password of a static role', async () => {
  const { adapter } = await clusterWith(
    withAgent('shop/web', { 'inject-secret-a': 'database/static-creds/web' }),
  );
  const find = (role: string) =>
    adapter.workloads.otherHolders({ secrets: [], roles: [staticRole(role)] }, call());
  expect(await find('web')).toMatchObject([{ name: 'web' }]);
  expect(await find('api')).toEqual([]);
});

test('finds the CSI driver and Vault Secrets Operator objects that read the path', async () => {
  const objects = (path: string) => ({ objects: `- objectName: key\n  secretPath: "${path}"\n` });
  const cluster = await clusterWith(
    providerClass('shop/reads', { provider: 'vault', parameters: objects('kv/data/media/jellyfin') }),
    providerClass('shop/other-path', { provider: 'vault', parameters: objects('kv/data/shop/web') }),
    providerClass('shop/azure', { provider: 'azure', parameters: objects('kv/data/media/jellyfin') }),
    staticSecret('shop/v1', { mount: 'kv', type: 'kv-v1', path: 'data/media/jellyfin' }),
    staticSecret('shop/v2', { mount: 'kv', type: 'kv-v2', path: 'media/jellyfin' }),
    staticSecret('shop/other-mount', { mount: 'team', type: 'kv-v2', path: 'media/jellyfin' }),
    staticSecret('shop/weird', { mount: 'kv', path: 7 }),
  );
  expect(await namesFound(cluster)).toEqual([
    'SecretProviderClass shop/reads',
    'VaultStaticSecret shop/v1',
    'VaultStaticSecret shop/v2',
    'VaultStaticSecret shop/weird',
  ]);
});

test('finds the PushSecrets that push a changed key', async () => {
  const selector = { secret: { name: 'jellyfin' } };
  const data = (secretKey?: string) => [{ match: { secretKey, remoteRef: { remoteKey: 'copy' } } }];
  const cluster = await clusterWith(
    pushSecret('media/by-key', { selector, data: data('api-key') }),
    pushSecret('media/by-label', { selector: { secret: { selector: {} } }, data: data('api-key') }),
    pushSecret('media/by-template', { selector, data: data('url'), template: { data: {} } }),
    pushSecret('media/whole', { selector, data: data() }),
    pushSecret('media/other-key', { selector, data: data('url') }),
    pushSecret('media/other-secret', { selector: { secret: { name: 'sonarr' } }, data: data() }),
    pushSecret('media/generator', { selector: { generatorRef: { name: 'password' } }, data: data() }),
  );
  expect(await namesFound(cluster)).toEqual(
    ['by-key', 'by-label', 'by-template', 'whole'].map((each) => `PushSecret media/${each}`),
  );
});

describe('pods', () => {
  const uses = podUsing('jellyfin');

  test('count if they keep the value and no watched workload owns them', async () => {
    const labels = { 'rollouts-pod-template-hash': '77d9' };
    const cluster = await clusterWith(
      deployment('media/web', uses),
      pod('media/bare', uses),
      pod('media/kafka-0', uses, ownedBy('core.strimzi.io/v1beta2', 'StrimziPodSet', 'kafka')),
      pod('media/web-5f6c-a', uses, ownedBy('apps/v1', 'ReplicaSet', 'web-5f6c')),
      pod('media/web-77d9-a', uses, { ...ownedBy('apps/v1', 'ReplicaSet', 'web-77d9'), labels }),
      pod('media/other-key', podUsing('jellyfin', 'url')),
      { ...pod('media/finished', uses), status: { phase: 'Succeeded' } },
      pod('media/mounts', {
        containers: [{ name: 'app', image: 'app', volumeMounts: [{ name: 'v', mountPath: '/v' }] }],
        volumes: [{ name: 'v', secret: { secretName: 'jellyfin' } }],
      }),
    );
    expect(await namesFound(cluster)).toEqual([
      'Pod media/bare',
      'StrimziPodSet media/kafka',
      'Pod media/mounts',
      'ReplicaSet media/web-77d9',
    ]);
  });

  test('count if they use a Secret that their workload’s template doesn’t name', async () => {
    const cluster = await clusterWith(
      deployment('media/web', podUsing('unrelated')),
      pod('media/web-5f6c-a', uses, ownedBy('apps/v1', 'ReplicaSet', 'web-5f6c')),
    );
    expect(await namesFound(cluster)).toEqual(['ReplicaSet media/web-5f6c']);
  });

  test('count before a revocation if their workload was scaled to zero', async () => {
    const web = deployment('media/web', uses);
    const cluster = await clusterWith(
      { ...web, spec: { ...web.spec, replicas: 0 } },
      pod('media/web-5f6c-a', uses, ownedBy('apps/v1', 'ReplicaSet', 'web-5f6c')),
    );
    expect(await namesFound(cluster)).toEqual([]);
    expect(await namesFound(cluster, { includesEndingPods: true })).toEqual(['ReplicaSet media/web-5f6c']);
  });

  test.each([true, false])(
    'count while they terminate, but only before a revocation: %s',
    (includesEndingPods) => {
      const secret = { ...name('media/jellyfin'), keys: ['api-key'], includesEndingPods };
      const { inspect, summarise } = podSource({}, secret.namespace, { secrets: [secret] });
      const ending = pod('media/bare', uses, { deletionTimestamp: '2026-01-01T00:00:00Z' });
      expect(inspect(summarise(ending)) !== undefined).toBe(includesEndingPods);
    },
  );

  test.each([
    ['metadata', pod('media/odd', podUsing('unrelated'), { ownerReferences: [{ kind: 7 }] })],
    ['spec', pod('media/odd', { ...uses, volumes: 'none' })],
  ])('count if their %s can’t be parsed, also in a shared list', async (_part, odd) => {
    expect(await searchAgain(await clusterWith(odd))).toMatchObject([
      { kind: 'Pod', name: 'odd', reason: { code: 'resource-unparsable' } },
    ]);
  });

  test('don’t count if they were created after the Secret got the value', async () => {
    const cluster = await clusterWith(pod('media/bare', uses));
    expect(await namesFound(cluster, { currentSince: Date.now() - 600_000 })).toEqual([]);
    expect(await namesFound(cluster, { currentSince: Date.now() + 600_000 })).toEqual(['Pod media/bare']);
  });
});

test('finds the objects that the cache can’t parse, if they mention the value', async () => {
  const release = (at: string, secret: string, suspend: unknown = 'no') =>
    builderOf('helm.toolkit.fluxcd.io/v2', 'HelmRelease')(at, {
      suspend,
      valuesFrom: [{ kind: 'Secret', name: secret }],
    });
  const reader = (at: string, key: string) =>
    manifest(at, { target: { manifest: {} }, data: [], dataFrom: [{ extract: { key } }] });
  const cluster = await clusterWith(
    release('media/odd', 'jellyfin'),
    release('media/later', 'jellyfin', false),
    release('media/other-secret', 'sonarr'),
    release('shop/other-namespace', 'jellyfin'),
    reader('shop/odd', 'media/jellyfin'),
    reader('shop/other-path', 'shop/web'),
  );
  expect(await namesFound(cluster)).toEqual(['ExternalSecret shop/odd', 'HelmRelease media/odd']);

  cluster.standIn.put(release('media/later', 'jellyfin'));
  cluster.standIn.put(release('media/odd', 'jellyfin', false));
  const { namespace, name: secret } = name('media/jellyfin');
  const cached = () => cluster.adapter.workloads.workloadsUsing(namespace, secret).map((each) => each.name);
  await until(() => cached().join() === 'odd', 'both changes');
  expect(await namesFound(cluster)).toEqual(['ExternalSecret shop/odd', 'HelmRelease media/later']);
});

const searchJobs = ({ adapter }: TestCluster) =>
  adapter.workloads.otherHolders(
    { secrets: [{ ...name('media/jellyfin'), keys: ['api-key'] }], includesReloadedJobs: true },
    call(),
  );

test('finds the Jobs that Reloader runs again, and doesn’t ask for a restart of a running one', async () => {
  const job = (at: string, secret: string, metadata = {}) =>
    builderOf('batch/v1', 'Job')(
      at,
      { suspend: true, template: { spec: podUsing(secret, 'url') } },
      metadata,
    );
  const annotations = { 'reloader.stakater.com/auto': 'true' };
  const cluster = await clusterWith(
    job('media/seed', 'jellyfin', { annotations }),
    job('media/plain', 'jellyfin'),
    job('media/other-secret', 'sonarr', { annotations }),
    job('media/nightly-1', 'jellyfin', { annotations, ...ownedBy('batch/v1', 'CronJob', 'nightly') }),
    pod('media/import-a', podUsing('jellyfin'), ownedBy('batch/v1', 'Job', 'import')),
  );
  expect(await searchJobs(cluster)).toMatchObject([
    { name: 'import', reason: { code: 'unwatched-pods', isJob: true } },
    { name: 'seed', reason: { code: 'rerun-by-reloader' } },
  ]);
});

describe('a kind that the bot may not list', () => {
  function revoke({ standIn }: TestCluster, resource: string): void {
    const role = standIn.object('ClusterRole', undefined, 'chatelaine');
    const rules = objectsAt(role, 'rules').filter((rule) => !listAt(rule, 'resources').includes(resource));
    standIn.put({
      apiVersion: 'rbac.authorization.k8s.io/v1',
      kind: 'ClusterRole',
      metadata: { name: 'chatelaine' },
      rules,
    });
  }

  test('is reported to every search that shares the list', async () => {
    const cluster = await clusterWith();
    revoke(cluster, 'pods');
    expect(await searchAgain(cluster)).toMatchObject([{ name: 'Pod objects' }]);
  });

  test('is left out if it is Jobs', async () => {
    const cluster = await clusterWith();
    revoke(cluster, 'jobs');
    expect(await searchJobs(cluster)).toEqual([]);
  });

  test.each([
    ['pods', 'Pod objects'],
    ['vaultstaticsecrets', 'VaultStaticSecret objects'],
  ])('is reported with the fix: %s', async (resource, label) => {
    const cluster = await clusterWith();
    expect(await search(cluster)).toEqual([]);
    revoke(cluster, resource);
    expect(await search(cluster)).toEqual([
      { kind: '', name: label, reason: reasonSaying(`add \`list\` on \`${resource}\``) },
    ]);
  });

  test.each([
    ['helmreleases', 'HelmRelease objects'],
    ['kustomizations', 'Kustomization objects'],
    ['vaultdynamicsecrets', 'VaultDynamicSecret objects'],
  ])('is reported although the cache works without it: %s', async (resource, label) => {
    const cluster = await clusterWith();
    revoke(cluster, resource);
    const adapter = await cluster.connect();
    await adapter.ready(call().signal);
    expect(await search({ ...cluster, adapter })).toContainEqual({
      kind: '',
      name: label,
      reason: reasonSaying(`add \`list\` on \`${resource}\``),
    });
  });

  test('is reported if it declares database users', async () => {
    const cluster = await clusterWith();
    const { databases, secretSync } = cluster.adapter;
    const change = { readers: secretSync.externalSecrets(), path: VaultPath.parse('media/jellyfin') };
    expect((await databases.databaseUsers(change, call())).unchecked).toEqual([]);
    revoke(cluster, 'clusters');
    expect((await databases.databaseUsers(change, call())).unchecked).toMatchObject([
      { name: 'Cluster objects', reason: { code: 'kind-unlisted', deniedResource: 'clusters' } },
      { name: 'DatabaseRole objects' },
    ]);
  });

  test('is skipped for five seconds if it isn’t installed, and is then listed again', async () => {
    let now = 0;
    const cluster = await startCluster({
      objects: [
        providerClass('shop/vault', { provider: 'vault', parameters: { objects: 'secretPath: kv/data/a' } }),
      ],
      options: { clock: { ...systemClock, monotonic: () => now } },
    });
    const find = () =>
      cluster.adapter.workloads.otherHolders({ secrets: [], paths: [VaultPath.parse('a')] }, call());
    cluster.standIn.faults.missingGroups.add('secrets-store.csi.x-k8s.io');
    await find();
    cluster.standIn.faults.missingGroups.clear();
    expect(await find()).toEqual([]);
    now += 5_000;
    expect(await find()).toMatchObject([{ kind: 'SecretProviderClass', name: 'vault' }]);
  });

  test('has no holders if it isn’t installed', async () => {
    const cluster = await clusterWith();
    cluster.standIn.faults.missingGroups.add('secrets-store.csi.x-k8s.io');
    // The mock doesn't serve this kind, and denies the request like a real API server.
    revoke(cluster, 'vaultdynamicsecrets');
    const locations = { secrets: [], roles: [staticRole('web')] };
    expect(await cluster.adapter.workloads.otherHolders(locations, call())).toEqual([]);
  });
});
