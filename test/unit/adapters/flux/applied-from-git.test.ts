import { describe, expect, test } from 'vitest';
import { AppliedFromGit, readCachedKustomization } from '../../../../src/adapters/flux/applied-from-git.ts';
import type { GitSource, Kustomization } from '../../../../src/adapters/flux/objects.ts';
import { RepositoryName } from '../../../../src/core/names/git.ts';
import { objectName } from '../../../support/fake-cluster.ts';
import { gitSource, kustomization } from '../../../support/flux-objects.ts';
import { manifest, startCluster, until } from '../cluster.ts';
import { data, secretSummary } from '../manifests.ts';

const repository = { name: RepositoryName.parse('robin/home-ops'), branch: 'main' };
const secrets = (...names: readonly string[]) =>
  names.map((name) => ({ ...objectName(name), group: 'external-secrets.io', kind: 'ExternalSecret' }));
const children = (...names: readonly string[]) =>
  names.map((name) => ({ ...objectName(name), group: 'kustomize.toolkit.fluxcd.io', kind: 'Kustomization' }));

function sourcesOf(
  secret: string,
  kustomizations: readonly Kustomization[],
  sources: readonly GitSource[] = [gitSource('flux-system/home-ops')],
): readonly string[] {
  const applied = new AppliedFromGit(repository);
  for (const each of kustomizations) applied.putKustomization(each);
  for (const each of sources) applied.putSource(each);
  return applied.reviewedSources([{ kind: 'ExternalSecret', ...objectName(secret) }]);
}

describe('an ExternalSecret is applied from the reviewed repository', () => {
  const root = kustomization('flux-system/cluster', { inventory: children('media/jellyfin') });
  const app = kustomization('media/jellyfin', { inventory: secrets('media/jellyfin') });

  test('if it is in the inventory of one of that repository’s Kustomizations, or of a nested one', () => {
    expect(sourcesOf('media/jellyfin', [app, root])).toEqual(['flux-system']);
    expect(sourcesOf('media/other', [app, root])).toEqual([]);
  });

  test('but not if a tenant created the Kustomization', () => {
    const forged = kustomization('media/forged', { inventory: secrets('media/pointed') });
    expect(sourcesOf('media/pointed', [root, app, forged])).toEqual([]);
    // If tenants have their own source, the result is their namespace, which a grant for that
    // namespace doesn't accept.
    const own = { ...forged, source: { kind: 'GitRepository', ...objectName('media/copy') } };
    expect(sourcesOf('media/pointed', [own], [gitSource('media/copy')])).toEqual(['media']);
  });

  test('but not if a tenant Kustomization with its own source applies one that uses the shared source', () => {
    const own = kustomization('media/own', {
      source: { kind: 'GitRepository', ...objectName('media/copy') },
      inventory: children('media/patched'),
    });
    const patched = kustomization('media/patched', { inventory: secrets('media/pointed') });
    const sources = [gitSource('media/copy'), gitSource('flux-system/home-ops')];
    expect(sourcesOf('media/pointed', [own, patched], sources)).toEqual([]);
  });

  test.each([
    ['as Flux applied it', [{ 'f:path': {} }], ['media/jellyfin']],
    ['suspended for a while', [{ 'f:path': {} }, { 'f:suspend': {} }], ['media/jellyfin']],
    ['patched by hand', [{ 'f:path': {} }, { 'f:patches': {} }], []],
  ])('by a Kustomization in its own namespace that is %s: %j', (_words, fields, applied) => {
    const managers = ['kustomize-controller', 'kubectl-edit'];
    const read = readCachedKustomization({
      metadata: {
        namespace: 'media',
        name: 'jellyfin',
        uid: 'u',
        managedFields: fields.map((each, at) => ({
          manager: managers[at],
          operation: at === 0 ? 'Apply' : 'Update',
          fieldsV1: { 'f:spec': each },
        })),
      },
      spec: { sourceRef: { kind: 'GitRepository', name: 'home-ops', namespace: 'flux-system' } },
      status: { inventory: { entries: [{ id: 'media_jellyfin_external-secrets.io_ExternalSecret' }] } },
    });
    expect(read?.inventory.map(({ namespace, name }) => `${namespace}/${name}`)).toEqual(applied);
  });

  test.each<[string, Partial<GitSource>, Partial<Kustomization>]>([
    ['the source is another repository', { url: 'https://github.com/sam/home-ops' }, {}],
    ['the source follows another branch', { branch: 'next' }, {}],
    ['the Kustomization is suspended', {}, { suspended: true }],
  ])('but not if %s', (_words, source, changes) => {
    const only = kustomization('flux-system/apps', { inventory: secrets('media/jellyfin'), ...changes });
    expect(sourcesOf('media/jellyfin', [only], [gitSource('flux-system/home-ops', source)])).toEqual([]);
  });
});

const flux = { manager: 'kustomize-controller', operation: 'Apply' };
const reads = { fieldsV1: { 'f:spec': { 'f:data': {} } } };

test.each<[string, boolean, object]>([
  ['Flux alone set what it reads', true, { managedFields: [{ ...flux, ...reads }] }],
  [
    'others set other fields',
    true,
    {
      managedFields: [
        { ...flux, ...reads },
        {
          manager: 'external-secrets',
          operation: 'Update',
          fieldsV1: { 'f:spec': { 'f:refreshInterval': {} } },
        },
        { manager: 'chatelaine', operation: 'Update', fieldsV1: { 'f:metadata': {} } },
      ],
    },
  ],
  [
    'somebody added an entry',
    false,
    {
      managedFields: [
        { ...flux, ...reads },
        { manager: 'kubectl-edit', operation: 'Update', fieldsV1: { 'f:spec': { 'f:dataFrom': {} } } },
      ],
    },
  ],
  ['nobody knows who set it', false, {}],
  [
    'Flux is told to leave it alone',
    false,
    {
      managedFields: [{ ...flux, ...reads }],
      annotations: { 'kustomize.toolkit.fluxcd.io/reconcile': 'disabled' },
    },
  ],
])(
  'checks whether an ExternalSecret is unchanged since Flux applied it, if %s: %s',
  (_words, expected, metadata) => {
    expect(secretSummary('media/jellyfin', { metadata, spec: data('x') }).isAsApplied).toBe(expected);
  },
);

test('the cluster adapter reports the source of objects that Flux applies', async () => {
  const commit = 'a'.repeat(40);
  const inGit = JSON.stringify(manifest('media/jellyfin'));
  const byOwnStore = (name: string, store: string): string =>
    JSON.stringify(manifest(name, { secretStoreRef: { kind: 'SecretStore', name: store } }));
  const ownStore = (name: string) => ({
    apiVersion: 'external-secrets.io/v1',
    kind: 'SecretStore',
    metadata: { name, namespace: 'media' },
    spec: { provider: { vault: { server: 'http://vault.security.svc:8200', path: 'kv', version: 'v2' } } },
  });
  const generator = (name: string) => ({
    apiVersion: 'generators.external-secrets.io/v1alpha1',
    kind: 'VaultDynamicSecret',
    metadata: { name, namespace: 'media' },
    spec: {
      path: 'database/static-creds/x',
      provider: { server: 'http://vault.security.svc:8200', auth: { tokenSecretRef: { name: 'x' } } },
    },
  });
  const generated = (name: string, by: string): string => {
    const generatorRef = { kind: 'VaultDynamicSecret', name: by };
    return JSON.stringify(manifest(name, { data: [], dataFrom: [{ sourceRef: { generatorRef } }] }));
  };
  const { adapter } = await startCluster({
    objects: [
      { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'media' } },
      {
        apiVersion: 'source.toolkit.fluxcd.io/v1',
        kind: 'GitRepository',
        metadata: { name: 'home-ops', namespace: 'flux-system' },
        spec: { interval: '1h', url: 'https://github.com/robin/home-ops', ref: { branch: 'main' } },
      },
      {
        apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
        kind: 'Kustomization',
        metadata: { name: 'apps', namespace: 'flux-system' },
        spec: {
          interval: '1h',
          path: './apps',
          prune: true,
          sourceRef: { kind: 'GitRepository', name: 'home-ops' },
        },
      },
      manifest('media/by-hand'),
      ownStore('changed'),
      generator('changed'),
    ],
    standIn: {
      trees: async () => ({
        commit,
        files: new Map([
          ['apps/jellyfin.yaml', inGit],
          ['apps/store.yaml', JSON.stringify(ownStore('reviewed'))],
          ['apps/sonarr.yaml', byOwnStore('media/sonarr', 'reviewed')],
          ['apps/radarr.yaml', byOwnStore('media/radarr', 'changed')],
          ['apps/generator.yaml', JSON.stringify(generator('reviewed'))],
          ['apps/reports.yaml', generated('media/reports', 'reviewed')],
          ['apps/pointed.yaml', generated('media/pointed', 'changed')],
        ]),
      }),
    },
    options: { repository },
  });
  const sources = (name: string) =>
    adapter.deployer.reviewedSources(adapter.secretSync.definingObjects(objectName(name)));
  await until(() => sources('media/jellyfin').length > 0, 'the inventory to be seen');
  expect(sources('media/jellyfin')).toEqual(['flux-system']);
  expect(sources('media/by-hand')).toEqual([]);
  await until(() => sources('media/sonarr').length > 0, 'its store to be seen');
  expect(sources('media/radarr')).toEqual([]);
  await until(() => sources('media/reports').length > 0, 'its generator to be seen');
  expect(sources('media/pointed')).toEqual([]);
});

test.each([
  [{ paths: ['/spec/data'] }, 0],
  [{ paths: ['/spec/replicas', '/spec'], target: { kind: 'Deployment|ExternalSecret' } }, 0],
  [{ paths: ['/spec/dataFrom/0'], target: { kind: 'External.*' } }, 0],
  [{ paths: 'malformed' }, 0],
  [{ paths: ['/spec/replicas', '/metadata/annotations/force-sync'] }, 1],
  [{ paths: ['/spec'], target: { kind: 'Deployment' } }, 1],
])('with the ignore rule %j, %i ExternalSecrets count as applied from Git', (rule, count) => {
  const read = readCachedKustomization({
    metadata: { namespace: 'flux-system', name: 'apps', uid: 'u' },
    spec: { sourceRef: { kind: 'GitRepository', name: 'home-ops' }, ignore: [rule] },
    status: { inventory: { entries: [{ id: 'media_jellyfin_external-secrets.io_ExternalSecret' }] } },
  });
  expect(read?.inventory).toHaveLength(count);
});
