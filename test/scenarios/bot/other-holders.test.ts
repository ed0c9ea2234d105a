import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { listAt, type Manifest, objectsAt } from '../../../playground/kubernetes/api/kube-object.ts';
import { type BotWorld, startBotWorld } from '../../support/bot-world.ts';
import { waitFor } from '../../support/until.ts';
import { manifest } from '../../unit/adapters/cluster.ts';
import { annotating, deployment, ownedBy, podUsing } from '../../unit/adapters/other-holders/objects.ts';

let world: BotWorld;

beforeAll(async () => {
  world = await startBotWorld();
});

afterAll(() => world.close());

/** Adds a secret that only Vault has, together with other objects, and waits until the bot knows it. */
async function addSecret(at: string, spec: object, objects: readonly object[]): Promise<void> {
  world.vault.write(at, { 'api-key': 'first-value-0001' }, 'setup');
  for (const object of [...objects, manifest(at, spec)]) world.kubernetes.put(object as Manifest);
  await waitFor(
    async () => (await world.say(`/secret status ${at}`)).text.includes(`${at}: Ready`),
    at,
    20_000,
  );
}

async function expectUnverified(at: string, holder: string): Promise<void> {
  expect((await world.say(`/secret uses ${at}`)).text).toContain(holder);
  for (const command of [`rotate ${at} api-key --location vault-only`, `sync ${at}`, `status ${at}`]) {
    const { text } = await world.say(`/secret ${command}`);
    expect(text, command).toContain(holder);
    expect(text, command).not.toContain('✅');
  }
  expect(world.vault.versions(at)).toHaveLength(2);
}

test('a Secret that Reflector copies is never reported as verified', async () => {
  const annotations = {
    'reflector.v1.k8s.emberstack.com/reflection-allowed': 'true',
    'reflector.v1.k8s.emberstack.com/reflection-auto-namespaces': 'spoke',
  };
  await addSecret('hub/bus', annotating(annotations), [deployment('spoke/worker', podUsing('bus'))]);
  await expectUnverified('hub/bus', 'Deployment spoke/worker');
});

test('a Flagger primary is never reported as verified', async () => {
  const metadata = ownedBy('flagger.app/v1beta1', 'Canary', 'front');
  await addSecret('store/front', {}, [
    deployment('store/front-primary', podUsing('front-primary'), { metadata }),
  ]);
  await expectUnverified('store/front', 'Deployment store/front-primary');
});

test('a Secret that Argo CD reads through the API is named with advice, and isn’t green', async () => {
  const data = [{ secretKey: 'api-key', remoteRef: { key: 'idp/clients', property: 'api-key' } }];
  await addSecret('idp/clients', {}, [
    { apiVersion: 'v1', kind: 'Secret', metadata: { namespace: 'cd', name: 'argocd-secret' }, data: {} },
    manifest('cd/sso', { data, target: { name: 'argocd-secret', creationPolicy: 'Merge' } }),
    deployment('idp/login', podUsing('clients')),
  ]);
  const advice = /Secret cd\/argocd-secret is used by Argo CD.* Restart argocd-server/;
  const rotated = await world.say('/secret rotate idp/clients api-key --location vault-only');
  expect(rotated.text).toMatch(/^🟠/m);
  expect(rotated.text).toMatch(advice);
  for (const command of ['status', 'sync', 'uses']) {
    const { text } = await world.say(`/secret ${command} idp/clients`);
    expect(text, command).toMatch(advice);
    expect(text, command).not.toContain('every app');
  }
});

test('a workload that started before its ExternalSecret synced another path isn’t up to date', async () => {
  const { kubernetes, vault } = world;
  await addSecret('media/notes', {}, []);
  const value = () => kubernetes.secretValue('media', 'notes', 'api-key');
  const old = value();
  kubernetes.faults.frozenExternalSecrets.add('media/notes');
  vault.write('media/notes-moved', { 'api-key': 'second-value-0002' }, 'setup');
  kubernetes.put(deployment('media/notes', podUsing('notes')));
  const startedAt = () =>
    kubernetes.objects('Pod', 'media').find(({ metadata }) => metadata.name.startsWith('notes-'))?.status
      ?.containerStatuses?.[0]?.state.running?.startedAt;
  await waitFor(
    () => Date.now() > Date.parse(startedAt()) + 2_000,
    'a pod that has run for a moment',
    20_000,
  );
  const data = [{ secretKey: 'api-key', remoteRef: { key: 'media/notes-moved', property: 'api-key' } }];
  kubernetes.put(manifest('media/notes', { data }));
  kubernetes.faults.frozenExternalSecrets.delete('media/notes');
  await waitFor(() => value() !== old, 'the sync', 20_000);
  await expect
    .poll(async () => (await world.say('/secret status media/notes')).text)
    .toContain('notes-moved');
  expect((await world.say('/secret status media/notes')).text).not.toMatch(/^✅/m);
});

test('a leak is not resolved while a Secret has no known user, as when a Helm chart copies it', async () => {
  await addSecret('vectors/db', {}, [deployment('vectors/db', podUsing('copied-by-helm'))]);
  const { text } = await world.say('/secret leaked vectors --location vault-only --confirm');
  expect(text).not.toContain('✅');
  expect(text).toMatch(/found no workload that uses Secret vectors\/db/);
  expect(world.vault.versions('vectors/db').map(({ state }) => state)).toEqual(['live', 'live']);
});

test('a leak is resolved if the Secret’s only user reads it on demand', async () => {
  const cloudflare = { apiTokenSecretRef: { name: 'dns', key: 'api-key' } };
  const issuer = {
    apiVersion: 'cert-manager.io/v1',
    kind: 'Issuer',
    metadata: { namespace: 'edge', name: 'acme' },
    spec: { acme: { solvers: [{ dns01: { cloudflare } }] } },
  };
  await addSecret('edge/dns', {}, [issuer]);
  const { text } = await world.say('/secret leaked edge --location vault-only --confirm');
  expect(text).toContain('✅');
  expect(text).toContain('Secret edge/dns is used by Issuer edge/acme');
});

test('a standalone pod that mounts the Secret is unverified, and leaves a leak unresolved', async () => {
  const spec = {
    containers: [{ name: 'app', image: 'app', volumeMounts: [{ name: 'v', mountPath: '/v' }] }],
    volumes: [{ name: 'v', secret: { secretName: 'app' } }],
  };
  const pod = { apiVersion: 'v1', kind: 'Pod', metadata: { namespace: 'lab', name: 'notebook' }, spec };
  await addSecret('lab/app', {}, [pod, deployment('lab/app', podUsing('app'))]);
  const rotated = await world.say('/secret rotate lab/app api-key --location vault-only');
  expect(rotated.text).toMatch(/🟠.*Pod lab\/notebook mounts the Secret/s);
  const { text } = await world.say('/secret leaked lab --confirm');
  expect(text).not.toContain('✅');
  expect(text).toContain('Pod lab/notebook');
  expect(world.vault.versions('lab/app').map(({ state }) => state)).toEqual(['live', 'live', 'live']);
});

test('a password isn’t rotated while the bot can’t see whether it initialized a database', async () => {
  const data = [{ secretKey: 'password', remoteRef: { key: 'wiki/db', property: 'api-key' } }];
  await addSecret('wiki/db', { data }, []);
  const rules = objectsAt(world.kubernetes.object('ClusterRole', undefined, 'chatelaine'), 'rules');
  const role = {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRole',
    metadata: { name: 'chatelaine' },
  };
  world.kubernetes.put({
    ...role,
    rules: rules.filter((rule) => !listAt(rule, 'resources').includes('clusters')),
  });
  onTestFinished(() => void world.kubernetes.put({ ...role, rules }));
  const { text } = await world.say('/secret rotate wiki/db api-key --location vault-only');
  expect(text).toContain('can’t list CloudNativePG Clusters');
  expect(world.vault.versions('wiki/db')).toHaveLength(1);
});

test('uses and rotate say that Reloader runs a CronJob at once', async () => {
  const metadata = {
    namespace: 'billing',
    name: 'invoices',
    annotations: { 'reloader.stakater.com/auto': 'true' },
  };
  const pod = podUsing('app', 'other-key');
  pod.containers[0].env[0].valueFrom.secretKeyRef.optional = true;
  const spec = {
    schedule: '0 0 1 * *',
    jobTemplate: { spec: { template: { spec: pod } } },
  };
  await addSecret('billing/app', {}, [{ apiVersion: 'batch/v1', kind: 'CronJob', metadata, spec }]);
  expect((await world.say('/secret uses billing/app')).text).toContain('Reloader starts an extra Job');
  const { text } = await world.say('/secret rotate billing/app api-key --location vault-only');
  expect(text).toMatch(/✅.*CronJob billing\/invoices has a Reloader annotation/s);
});

test('a restart that an operator reverts isn’t blamed on Git', async () => {
  const metadata = ownedBy('example.org/v1', 'Portal', 'main');
  await addSecret('portal/app', {}, [deployment('portal/app', podUsing('app'), { metadata })]);
  await waitFor(
    () => world.kubernetes.object('Deployment', 'portal', 'app')?.status?.['readyReplicas'] === 1,
    'the first pod',
    20_000,
  );
  world.kubernetes.setBehavior('portal/app', { revertsRestarts: true });
  const { text } = await world.say('/secret rotate portal/app api-key --location vault-only');
  expect(text).toContain('Portal main owns app, and its operator restores the pod template');
  expect(text).not.toMatch(/✅|Argo CD/);
});
