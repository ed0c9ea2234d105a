import { describe, expect, test } from 'vitest';
import { argoDeployments } from '../../../../src/adapters/argo-cd/deployments.ts';
import { readApplication, readApplicationSet } from '../../../../src/adapters/argo-cd/objects.ts';
import { combineDeployments } from '../../../../src/adapters/cluster/deployers.ts';
import { fluxDeployments } from '../../../../src/adapters/flux/deployments.ts';
import { gitSource, kustomization, sightOf } from '../../../support/flux-objects.ts';
import {
  argoApplication,
  argoSet,
  everyApp,
  localServer,
  mainBranch,
  ownedBySet,
  repoURL,
  secretOfWeb,
  sourceAt,
} from './manifests.ts';

function deploymentsOf(...objects: readonly { kind: string }[]) {
  const ofKind = (kind: string) => objects.filter((each) => each.kind === kind);
  return argoDeployments({
    applications: ofKind('Application').flatMap((each) => readApplication(each) ?? []),
    sets: ofKind('ApplicationSet').flatMap((each) => readApplicationSet(each) ?? []),
  });
}

const file = { ...mainBranch, path: 'apps/web/secret.yaml' };
const listsSecret = { resources: [{ ...secretOfWeb, status: 'Synced' }] };
const root = argoApplication('root', { spec: { source: sourceAt('.') } });

describe('the unit that covers a file', () => {
  test('is the Application with the longest path, with the tool that Argo CD detected', () => {
    const source = sourceAt('./apps/web/');
    const status = { sourceType: 'Kustomize', sync: { comparedTo: { source } } };
    expect(
      deploymentsOf(root, argoApplication('web', { spec: { source }, status })).coverageOf(file),
    ).toMatchObject({
      unit: {
        id: { kind: 'Application', name: 'web' },
        path: 'apps/web',
        tool: 'kustomize',
        defaultNamespace: 'shop',
        decrypts: false,
      },
    });
  });

  test('has the value files that are in this repository', () => {
    const valueFiles = [
      'prod.yaml',
      '../shared.yaml',
      '/global.yaml',
      '$here/a.yaml',
      '$other/b.yaml',
      'https://example.org/c.yaml',
    ];
    const sources = [
      sourceAt('apps/web', { helm: { valueFiles } }),
      { repoURL, targetRevision: 'main', ref: 'here' },
      { repoURL: 'https://git.example.org/other/values', ref: 'other' },
    ];
    expect(
      deploymentsOf(argoApplication('web', { spec: { sources } })).unitsFollowing(mainBranch),
    ).toMatchObject([
      {
        tool: 'helm',
        releaseName: 'web',
        valueFiles: ['apps/web/prod.yaml', 'apps/shared.yaml', 'global.yaml', 'a.yaml'],
      },
    ]);
  });

  test('is the dry source of a hydrator', () => {
    const spec = { source: undefined, sourceHydrator: { drySource: sourceAt('apps/web') } };
    expect(deploymentsOf(argoApplication('web', { spec })).coverageOf(file).state).toBe('covered');
  });

  test.each([
    [
      'Application argocd/web tracks v1.2.0, not the branch main',
      { source: sourceAt('apps/web', { targetRevision: 'v1.2.0' }) },
    ],
    ['Application argocd/web deploys this directory to another cluster', { destination: { name: 'prod' } }],
    [
      'no Argo CD Application deploys',
      { source: sourceAt('apps/web', { repoURL: 'https://git.example.org/x/y' }) },
    ],
    ['no Argo CD Application deploys', { source: sourceAt('apps/we') }],
    ['no Argo CD Application deploys', { sources: [sourceAt('apps/other')] }],
  ])('is missing: %s', (why, spec) => {
    expect(deploymentsOf(argoApplication('web', { spec })).coverageOf(file)).toEqual({
      state: 'uncovered',
      why: expect.stringContaining(why),
    });
  });

  test('is unclear if two Applications build the directory', () => {
    const copy = argoApplication('copy', { spec: { source: sourceAt('apps/web') } });
    expect(deploymentsOf(argoApplication('web'), copy).coverageOf(file)).toMatchObject({
      why: 'argocd/web and argocd/copy both apply apps/web',
    });
  });

  test('tracks HEAD only if the branch is the default branch', () => {
    const web = deploymentsOf(
      argoApplication('web', { spec: { source: sourceAt('apps/web', { targetRevision: '' }) } }),
    );
    expect([true, false].map((isDefault) => web.coverageOf({ ...file, isDefault }).state)).toEqual([
      'covered',
      'uncovered',
    ]);
  });

  test('is the closer one if Flux applies a parent directory', () => {
    const flux = fluxDeployments(
      sightOf(
        [kustomization('flux-system/all', { path: '' })],
        [gitSource('flux-system/home-ops', mainBranch)],
      ),
    );
    const both = combineDeployments([flux, deploymentsOf(argoApplication('web'))]);
    expect(both.deployers).toEqual(['Flux', 'Argo CD']);
    expect(both.coverageOf(file)).toMatchObject({ unit: { id: { name: 'web' } } });
    // Earlier releases can't read a proposal whose unit has a kind.
    expect(both.coverageOf({ ...file, path: 'infra/a.yaml' })).toHaveProperty('unit.id', {
      namespace: 'flux-system',
      name: 'all',
    });
  });
});

describe('a new directory under an ApplicationSet', () => {
  test.each([
    ['{{path}}', '{{path.basename}}'],
    ['{{ .path.path }}', '{{ .path.basenameNormalized }}'],
    ['apps/{{path[1]}}', '{{ index .path.segments 1 }}'],
  ])('is covered with the path %s and the namespace %s', (path, namespace) => {
    const set = argoSet({ source: sourceAt(path), destination: { server: localServer, namespace } });
    expect(deploymentsOf(root, set).coverageOf(file)).toMatchObject({
      unit: {
        id: { kind: 'ApplicationSet', name: 'apps' },
        path: 'apps/web',
        tool: 'auto',
        defaultNamespace: 'web',
      },
    });
  });

  test('belongs to its Application once that exists', () => {
    expect(deploymentsOf(argoSet(), argoApplication('web')).coverageOf(file)).toHaveProperty(
      'unit.id.kind',
      'Application',
    );
  });

  const matrix = { generators: [{ matrix: { generators: [{ clusters: {} }, everyApp] } }] };
  const excluding = {
    git: { ...everyApp.git, directories: [{ path: 'apps/web', exclude: true }, { path: 'apps/*' }] },
  };

  test.each([
    ['the directory is excluded', argoSet({}, { generators: [excluding] })],
    ['the template builds a subdirectory', argoSet({ source: sourceAt('{{path}}/prod') })],
    ['the path has an unknown expression', argoSet({ source: sourceAt('{{path | lower}}') })],
    ['the destination is another cluster', argoSet({ destination: { name: 'prod' } })],
    ['another generator has a say', argoSet({}, matrix)],
    ['a patch may change the template', argoSet({}, { templatePatch: 'spec: {}' })],
  ])('is not covered if %s', (_why, set) => {
    expect(deploymentsOf(set).coverageOf(file).state).toBe('uncovered');
  });

  test('is covered by a matrix that already deploys a sibling to this cluster', () => {
    const set = argoSet({ destination: { server: '{{server}}' } }, matrix);
    expect(deploymentsOf(set, argoApplication('api', { metadata: ownedBySet })).coverageOf(file).state).toBe(
      'covered',
    );
  });

  test('is not a file next to the directories', () => {
    expect(deploymentsOf(argoSet()).coverageOf({ ...file, path: 'apps/secret.yaml' }).state).toBe(
      'uncovered',
    );
  });
});

describe('the Application that applied an object', () => {
  test('has one unit for each source in the branch', () => {
    const sources = [
      { repoURL: 'https://charts.example.org', chart: 'web' },
      sourceAt('apps/web'),
      sourceAt('secrets/web'),
    ];
    expect(
      deploymentsOf(argoApplication('web', { spec: { sources }, status: listsSecret })).applierOf(
        secretOfWeb,
        mainBranch,
      ),
    ).toMatchObject({
      covering: { path: 'apps/web' },
      alsoCovering: [{ path: 'secrets/web' }],
    });
  });

  test('has no unit if it is pinned, and shows no credentials', () => {
    const source = sourceAt('apps/web', {
      repoURL: repoURL.replace('//', '//bot:token@'),
      targetRevision: 'v1',
    });
    expect(
      deploymentsOf(argoApplication('web', { spec: { source }, status: listsSecret })).applierOf(
        secretOfWeb,
        mainBranch,
      ),
    ).toMatchObject({
      source: `${repoURL} at v1`,
      covering: undefined,
    });
  });

  test.each([
    ['is ignored if it deploys to another cluster', 'other-root', undefined],
    ['may know this cluster by the name that its parent uses', 'root', 'web'],
  ])('%s', (_title, tracker, applier) => {
    const spec = { destination: { name: 'home' } };
    const resources = [{ group: 'argoproj.io', kind: 'Application', namespace: 'argocd', name: 'web' }];
    const annotations = { 'argocd.argoproj.io/tracking-id': `${tracker}:argoproj.io/Application:argocd/web` };
    const deployments = deploymentsOf(
      argoApplication('root', { spec, status: { resources } }),
      argoApplication('web', { metadata: { annotations }, spec, status: listsSecret }),
    );
    expect(deployments.applierOf(secretOfWeb)?.name).toBe(applier);
  });
});
