import { expect, test } from 'vitest';
import { derivedHolders } from '../../../../src/adapters/cluster/derived-secrets.ts';
import { SecretIndex } from '../../../../src/adapters/external-secrets/secret-index.ts';
import { readGenerator, readStore } from '../../../../src/adapters/external-secrets/stores/stores.ts';
import { readWorkload } from '../../../../src/adapters/workloads/workload.ts';
import { WorkloadIndex } from '../../../../src/adapters/workloads/workload-index.ts';
import { name } from '../cluster.ts';
import { identity, secretSummary } from '../manifests.ts';
import { deployment, podUsing } from '../other-holders/objects.ts';

const source = { ...name('login/client'), keys: ['token'] };
const stored = { uid: 'u', resourceVersion: '1' };

function open() {
  const secrets = new SecretIndex(identity);
  const workloads = new WorkloadIndex(secrets);
  return {
    secrets,
    workloads,
    store: (store: string, provider: object) =>
      secrets.putStore(readStore('ClusterSecretStore', { metadata: { name: store }, spec: { provider } })),
    reader: (at: string, store: string, spec: object) =>
      secrets.put(
        secretSummary(at, {
          spec: {
            secretStoreRef: { kind: 'ClusterSecretStore', name: store },
            data: [],
            target: {},
            ...spec,
          },
        }),
      ),
    app: (at: string, secret: string) =>
      workloads.put(readWorkload('Deployment', deployment(at, podUsing(secret), { metadata: stored }))),
    find: (locations: object = { secrets: [source] }) => [
      ...new Set(
        derivedHolders({ secrets, workloads }, { secrets: [], ...locations }).map(
          (each) => `${each.kind} ${each.namespace}/${each.name}`,
        ),
      ),
    ],
  };
}

const reads = (key: string, property?: string) => ({
  data: [{ secretKey: 'k', remoteRef: { key, property } }],
});

const fromTemplate = (secret: string, key: string) => ({
  target: { template: { templateFrom: [{ secret: { name: secret, items: [{ key }] } }] } },
});

test.each([
  ['the key', 'login', reads('client', 'token'), true],
  ['the whole Secret', 'login', { dataFrom: [{ extract: { key: 'client' } }] }, true],
  ['a matching name', 'login', { dataFrom: [{ find: { name: { regexp: '^cli' } } }] }, true],
  ['labels', 'login', { dataFrom: [{ find: { tags: { shared: 'yes' } } }] }, true],
  ['other names', 'login', { dataFrom: [{ find: { name: { regexp: '^tls' } } }] }, false],
  ['another key', 'login', reads('client', 'id'), false],
  ['another Secret', 'login', reads('server', 'token'), false],
  ['another namespace', 'shop', reads('client', 'token'), false],
])('the kubernetes provider, selecting %s', (_what, remoteNamespace, spec, isCopy) => {
  const { store, reader, app, find } = open();
  store('copy', { kubernetes: { remoteNamespace } });
  reader('portal/sso', 'copy', spec);
  app('portal/web', 'sso');
  expect(find()).toEqual(isCopy ? ['ExternalSecret portal/sso', 'Deployment portal/web'] : []);
});

test('only a store with a URL can copy from another cluster', () => {
  const { store, reader, find } = open();
  store('local', { kubernetes: { remoteNamespace: 'login', server: { url: 'kubernetes.default' } } });
  store('hub', { kubernetes: { remoteNamespace: 'login', server: { url: 'https://hub.example' } } });
  for (const each of ['local', 'hub']) reader(`portal/${each}`, each, reads('client'));
  expect(find({ remoteSecrets: [source] })).toEqual(['ExternalSecret portal/hub']);
});

test('follows templateFrom through a copy of a copy, and ends at a cycle', () => {
  const { store, reader, app, find } = open();
  store('copy', { kubernetes: { remoteNamespace: 'login' } });
  reader('login/config', 'vault', fromTemplate('client', 'token'));
  reader('login/other-key', 'vault', fromTemplate('client', 'id'));
  reader('portal/sso', 'copy', { ...reads('config'), ...fromTemplate('sso', 'k') });
  app('portal/web', 'sso');
  expect(find()).toEqual([
    'ExternalSecret login/config',
    'ExternalSecret portal/sso',
    'Deployment portal/web',
  ]);
});

const locations = { paths: ['login/client'], roles: [{ mount: 'database', name: 'web' }] };

test.each([
  ['/kv/data/login/client', identity.addresses[0], true],
  ['kv/data/login/other', identity.addresses[0], false],
  ['database/static-creds/web', 'https://ingress.example', true],
  // The delivery syncs and verifies this one.
  ['database/static-creds/web', identity.addresses[0], false],
])('a generator that reads %s from %s', (path, server, isHolder) => {
  const { secrets, reader, app, find } = open();
  secrets.putGenerator(readGenerator({ metadata: name('shop/read'), spec: { path, provider: { server } } }));
  reader('shop/login', 'vault', {
    dataFrom: [{ sourceRef: { generatorRef: { kind: 'VaultDynamicSecret', name: 'read' } } }],
  });
  app('shop/web', 'login');
  expect(find(locations)).toEqual(isHolder ? ['ExternalSecret shop/login', 'Deployment shop/web'] : []);
});

test('finds a store with an unknown URL that reads the static role', () => {
  const { store, reader, find } = open();
  store('ingress', { vault: { server: 'https://ingress.example', path: 'database', version: 'v1' } });
  for (const role of ['web', 'api']) reader(`shop/${role}`, 'ingress', reads(`static-creds/${role}`));
  expect(find(locations)).toEqual(['ExternalSecret shop/web']);
});

test.each([
  [undefined, ['Deployment shop/web']],
  [{ provider: 'sops' }, []],
])('the Secrets of a Kustomization that substitutes the value, with decryption %j', (decryption, holders) => {
  const { workloads, app, find } = open();
  const spec = { decryption, postBuild: { substituteFrom: [{ kind: 'Secret', name: 'client' }] } };
  const status = { inventory: { entries: [{ id: 'shop_filled__Secret' }, { id: 'shop_other__Service' }] } };
  workloads.put(
    readWorkload('Kustomization', { metadata: { ...name('login/apps'), ...stored }, spec, status }),
  );
  app('shop/web', 'filled');
  app('shop/api', 'other');
  expect(find()).toEqual(holders);
});
