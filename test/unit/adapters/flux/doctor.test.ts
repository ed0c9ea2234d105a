import { expect, test } from 'vitest';
import type { Manifest } from '../../../../playground/kubernetes/api/kube-object.ts';
import type { Finding } from '../../../../src/core/ports/doctor.ts';
import { call, startCluster, type TestCluster } from '../cluster.ts';

const ready = { type: 'Ready', status: 'True', reason: 'ReconciliationSucceeded', message: '' };

function kustomization(name: string, more: { spec?: object; status?: object } = {}): Manifest {
  return {
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { name, namespace: 'flux-system' },
    spec: { prune: true, sourceRef: { kind: 'GitRepository', name: 'home' }, ...more.spec },
    status: { conditions: [ready], ...more.status },
  };
}

const source: Manifest = {
  apiVersion: 'source.toolkit.fluxcd.io/v1',
  kind: 'GitRepository',
  metadata: { name: 'home', namespace: 'flux-system' },
  spec: { url: 'https://git.example.org/home' },
  status: { conditions: [ready] },
};
const own = kustomization('chatelaine', {
  status: { inventory: { entries: [{ id: 'chatelaine_chatelaine_apps_Deployment', v: 'v1' }] } },
});

async function wordsOf(cluster: TestCluster, area: string): Promise<readonly string[]> {
  const inspectors = cluster.adapter.inspectors({ replicas: async () => [] });
  const found: readonly Finding[] = (
    await Promise.all(inspectors.map((each) => each.inspect(call())))
  ).flat();
  return found
    .filter((each) => each.area === area)
    .map(({ state, what, evidence }) => `${state}: ${what} (${evidence})`);
}

test('reports no problem if Flux is healthy', async () => {
  const cluster = await startCluster({ objects: [source, own] });
  expect(await wordsOf(cluster, 'Flux')).toEqual([
    'ok: Kustomization flux-system/chatelaine, which applies the bot, is Ready (ReconciliationSucceeded)',
    'ok: Flux is applying changes from Git (1 Kustomizations, 0 with decryption; 1 GitRepositories)',
  ]);
});

test('reports suspended and failing objects, and Secrets without decryption', async () => {
  const failing = { ...ready, status: 'False', reason: 'BuildFailed', message: 'no such file' };
  const secret = { inventory: { entries: [{ id: 'media_key__Secret', v: 'v1' }] } };
  const cluster = await startCluster({
    objects: [
      source,
      { ...own, spec: { ...(own['spec'] as object), suspend: true } },
      kustomization('broken', { status: { conditions: [failing] } }),
      kustomization('open', { status: secret }),
      kustomization('sealed', { status: secret, spec: { decryption: { provider: 'sops' } } }),
    ],
  });
  expect(await wordsOf(cluster, 'Flux')).toEqual([
    'warning: Kustomization flux-system/chatelaine, which applies the bot, is suspended (flux-system/chatelaine)',
    'warning: some Flux objects are suspended (flux-system/chatelaine)',
    'warning: some Flux objects are failing, so merged changes may not be applied (flux-system/broken (BuildFailed))',
    'warning: some Kustomizations apply Secrets without decryption, so the values may be in Git in plaintext (flux-system/open)',
  ]);
});

test('reports ExternalSecrets whose annotation Flux would revert', async () => {
  const managedFields = [
    {
      manager: 'kustomize-controller',
      fieldsV1: { 'f:metadata': { 'f:annotations': { 'f:force-sync': {} } } },
    },
  ];
  const cluster = await startCluster({
    objects: [
      own,
      source,
      {
        apiVersion: 'external-secrets.io/v1',
        kind: 'ExternalSecret',
        metadata: { name: 'jellyfin', namespace: 'media', managedFields },
        spec: { secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' }, data: [] },
      },
    ],
  });
  expect(await wordsOf(cluster, 'Flux')).toContain(
    'warning: Flux manages force-sync on some ExternalSecrets, and reverts the bot’s changes to it (media/jellyfin)',
  );
});

test('says nothing about a Flux that is not installed, and accepts a missing cert-manager', async () => {
  const cluster = await startCluster();
  cluster.standIn.faults.missingGroups.add('kustomize.toolkit.fluxcd.io').add('cert-manager.io');
  expect(await wordsOf(cluster, 'Flux')).toEqual([]);
  expect(await wordsOf(cluster, 'Certificates')).toEqual([
    'ok: cert-manager is not installed (the API server has no Certificate resource type)',
  ]);
});

test('reports failing issuers and expired certificates', async () => {
  const cluster = await startCluster({
    objects: [
      {
        apiVersion: 'cert-manager.io/v1',
        kind: 'ClusterIssuer',
        metadata: { name: 'home' },
        spec: { ca: {} },
        status: { conditions: [{ ...ready, status: 'False', reason: 'ErrGetKeyPair' }] },
      },
      {
        apiVersion: 'cert-manager.io/v1',
        kind: 'Certificate',
        metadata: { name: 'web', namespace: 'media' },
        spec: { secretName: 'web-tls', issuerRef: { kind: 'ClusterIssuer', name: 'home' } },
        status: {
          conditions: [{ ...ready, status: 'False', reason: 'Expired' }],
          notAfter: '2020-01-01T00:00:00Z',
        },
      },
    ],
  });
  expect(await wordsOf(cluster, 'Certificates')).toEqual([
    'warning: some cert-manager Issuers are not Ready, so they can’t renew certificates (ClusterIssuer home (ErrGetKeyPair))',
    'warning: some certificates are not Ready or have expired (media/web)',
  ]);
});

test('a Kustomization without a status doesn’t show that Flux works', async () => {
  const cluster = await startCluster({ objects: [kustomization('new', { status: { conditions: [] } })] });
  expect(await wordsOf(cluster, 'Flux')).toContainEqual(expect.stringMatching(/^unknown: whether Flux is/));
});
