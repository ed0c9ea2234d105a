import { expect, test } from 'vitest';
import type { HoldersContext } from '../../../../src/adapters/other-holders/context.ts';
import { explainUnusedSecrets } from '../../../../src/adapters/other-holders/secret-users.ts';
import { readWorkload } from '../../../../src/adapters/workloads/workload.ts';
import { WorkloadIndex } from '../../../../src/adapters/workloads/workload-index.ts';
import { describeReason } from '../../../../src/core/reasons/reason.ts';
import { call, name } from '../cluster.ts';

/** A Deployment `web` in the namespace `shop` names these Secrets, and an ExternalSecret makes `api-made`. */
function contextWith(...secrets: readonly string[]) {
  const workloads = new WorkloadIndex({ annotationsOf: () => ({}), watchedByFlux: () => false });
  const containers = [{ name: 'app', envFrom: secrets.map((each) => ({ secretRef: { name: each } })) }];
  const metadata = { ...name('shop/web'), uid: '1', resourceVersion: '1' };
  workloads.put(readWorkload('Deployment', { metadata, spec: { template: { spec: { containers } } } }));
  return {
    workloads,
    secrets: {
      isArgoCdCredential: (_namespace: string, secret: string) => secret === 'repository',
      targetsIn: () => ['api-made'],
    },
  } as unknown as HoldersContext;
}

/** Explains a Secret whose `token` changes, in a cluster with one object. Without a spec, its kind can't be listed. */
async function explain(secret: string, kind = '', spec?: object, more = {}): Promise<readonly string[]> {
  const namespace = kind.startsWith('Cluster') && kind !== 'Cluster' ? undefined : name(secret).namespace;
  const found = await explainUnusedSecrets(
    contextWith(),
    async (source) => {
      if (source.kind !== kind) return [];
      if (spec === undefined)
        return [{ kind: '', name: kind, reason: { code: 'kind-unlisted', error: 'denied' } }];
      source.inspect({ metadata: { name: 'one', namespace }, spec });
      return [];
    },
    [{ ...name(secret), keys: ['token'], ...more }],
    call(),
  );
  return found.map(({ reason }) => describeReason(reason));
}

const solver = (key: string) => ({
  acme: { solvers: [{ dns01: { cloudflare: { apiTokenSecretRef: { name: 'api', key } } } }] },
});

const storeAuth = (namespace: string) => ({
  provider: { vault: { auth: { tokenSecretRef: { name: 'api', key: 'token', namespace } } } },
});

const backup = { barmanObjectStore: { s3Credentials: { accessKeyId: { name: 'api', key: 'token' } } } };

test.each<[string, string, object, string]>([
  ['shop/api', 'Issuer', solver('token'), 'is used by Issuer shop/one. No restart is needed'],
  ['shop/api', 'Issuer', solver('other'), 'found no workload'],
  ['cert-manager/api', 'ClusterIssuer', solver('token'), 'is used by ClusterIssuer one'],
  ['shop/api', 'ClusterIssuer', solver('token'), 'found no workload'],
  ['shop/api', 'ClusterSecretStore', storeAuth('shop'), 'is used by ClusterSecretStore one'],
  ['shop/api', 'ClusterSecretStore', storeAuth('home'), 'found no workload'],
  ['shop/api', 'HelmRepository', { secretRef: { name: 'api' } }, 'is used by HelmRepository shop/one'],
  ['shop/api', 'GitRepository', { include: [{ repository: { name: 'api' } }] }, 'found no workload'],
  ['shop/api', 'Ingress', { tls: [{ secretName: 'api' }] }, 'is used by Ingress shop/one'],
  [
    'shop/api',
    'ReplicationSource',
    { restic: { repository: 'api' } },
    'is used by ReplicationSource shop/one',
  ],
  ['shop/api', 'Cluster', { backup }, 'Check in its status that CloudNativePG'],
  ['shop/api', 'Pod', { volumes: [{ secret: { secretName: 'api' } }] }, 'is used by Pod shop/one, which'],
  ['shop/api', 'Pod', { env: [{ configMapKeyRef: { name: 'api', key: 'token' } }] }, 'found no workload'],
  ['cd/repository', '', {}, 'is used by Argo CD. No restart is needed'],
])('Secret %s with a %s (%#)', async (secret, kind, spec, text) => {
  expect(await explain(secret, kind, spec)).toEqual([expect.stringContaining(text)]);
});

test('pods can be ignored', async () => {
  const spec = { volumes: [{ secret: { secretName: 'api' } }] };
  expect(await explain('shop/api', 'Pod', spec, { ignoresPods: true })).toEqual([
    expect.stringContaining('found no workload'),
  ]);
});

test('a database user accounts for its Secret', async () => {
  const managed = { roles: [{ name: 'shop', passwordSecret: { name: 'api' } }] };
  expect(await explain('shop/api', 'Cluster', { managed })).toEqual([]);
});

test('a kind that can’t be listed is named', async () => {
  expect(await explain('shop/api', 'Ingress')).toEqual([
    expect.stringContaining('couldn’t list Ingress objects'),
  ]);
});

test.each([
  ['shop/api', ['api-secret'], 'api-secret'],
  ['shop/api', ['api-a', 'apo'], 'apo'],
  ['shop/api', ['mail'], undefined],
  ['shop/api', ['api-made'], undefined],
  ['shop/api', ['api', 'api-tls'], undefined],
  ['home/api', ['api-secret'], undefined],
])('Secret %s, beside a workload that names %j, gets the hint %s', async (secret, named, hint) => {
  const [found] = await explainUnusedSecrets(contextWith(...named), async () => [], [name(secret)], call());
  expect(/Deployment web refers to Secret (\S+),/.exec(describeReason(found.reason))?.[1]).toBe(hint);
});
