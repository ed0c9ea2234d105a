import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { buildFolder } from '../../playground/kubernetes/flux/build.ts';
import type { Namespace } from '../../src/core/names.ts';
import type { Checkout } from '../../src/init/checkout.ts';
import type { AppLayout } from '../../src/init/layout.ts';
import { readLayout } from '../../src/init/layout.ts';
import { planFiles } from '../../src/init/plan.ts';
import { chooseLocation } from '../../src/init/release.ts';
import { fluxDeployments } from '../../src/integrations/flux/deployments.ts';
import type { FluxStatus } from '../../src/integrations/flux/status.ts';

/* Repositories in miniature, in the shapes that homelabs have. The tree is built afterwards as Flux would. */

const source = { url: 'https://github.com/homelab/cluster', branch: 'main' };

const list = (resources: readonly string[], more = ''): string =>
  `apiVersion: kustomize.config.k8s.io/v1beta1\nkind: Kustomization\n${more}resources:\n${resources.map((each) => `  - ${each}\n`).join('')}`;

const namespace = (name: string): string => `apiVersion: v1\nkind: Namespace\nmetadata:\n  name: ${name}\n`;

const release = (name: string): string =>
  `apiVersion: helm.toolkit.fluxcd.io/v2\nkind: HelmRelease\nmetadata:\n  name: ${name}\nspec:\n  interval: 30m\n`;

const fluxKustomization = (name: string, path: string, at: string): string => `---
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata:
  name: ${name}
  namespace: flux-system
spec:
  interval: 45m
  path: ./${path}
  prune: true
  targetNamespace: ${at}
  sourceRef: { kind: GitRepository, name: home }
`;

/** Flux as it applies these folders from the repository, with or without the age key. */
function fluxOf(paths: readonly string[], decrypts = true): FluxStatus {
  const at = { namespace: 'flux-system', name: 'home' };
  const ready = { status: 'True', reason: '', message: '' };
  const kustomizations = paths.map((path) => ({
    ...at,
    name: path.replaceAll('/', '-'),
    path,
    source: { kind: 'GitRepository', ...at },
    inventory: [],
    components: [],
    ready,
    ...(decrypts && { decryption: { provider: 'sops', secret: 'sops-age' } }),
  }));
  return {
    state: 'installed',
    sources: [{ ...at, ...source, kind: 'GitRepository', folders: [], ready }],
    kustomizations,
  } as unknown as FluxStatus;
}

/** What a plan for a new release changes, and the repository with it. */
function plan(files: Readonly<Record<string, string>>, flux: FluxStatus, name = 'chatelaine') {
  const checkout: Checkout = { folder: '/clone', files: new Map(Object.entries(files)) };
  const layout: AppLayout = readLayout(checkout, fluxDeployments(flux), source);
  const changes = planFiles({
    checkout,
    layout,
    location: chooseLocation(checkout, layout, name as Namespace),
    chart: { url: 'oci://registry.example.org/chatelaine', version: '1.2.3' },
    configuration: { vault: { address: 'http://vault.security.svc:8200' } },
  });
  const after = new Map([...checkout.files, ...changes.map(({ path, text }) => [path, text] as const)]);
  const build = (folder: string): readonly string[] =>
    buildFolder({ commit: 'a'.repeat(40), files: after }, folder)
      .filter(({ metadata }) => metadata.name === 'chatelaine')
      .map(({ kind, metadata }) => `${kind} ${metadata.namespace ?? ''}`.trim())
      .toSorted();
  return { layout, build, after, changed: changes.map(({ path }) => path).toSorted() };
}

describe('where all apps of a namespace share a folder', () => {
  const files = {
    'apps/kustomization.yaml': list(['media']),
    'apps/media/kustomization.yaml': list(
      ['jellyfin.yaml', 'namespace.yaml', 'sonarr.yaml'],
      'namespace: media\n',
    ),
    'apps/media/namespace.yaml': namespace('media'),
    'apps/media/jellyfin.yaml': release('jellyfin'),
    'apps/media/sonarr.yaml': release('sonarr'),
  };

  test('a new namespace gets a folder like the others, and the list above names it', () => {
    const { changed, build, after } = plan(files, fluxOf(['apps']));
    expect(changed).toEqual([
      'apps/chatelaine/helmrelease.yaml',
      'apps/chatelaine/kustomization.yaml',
      'apps/chatelaine/namespace.yaml',
      'apps/chatelaine/ocirepository.yaml',
      'apps/kustomization.yaml',
    ]);
    expect(after.get('apps/kustomization.yaml')).toBe(list(['chatelaine', 'media']));
    expect(build('apps')).toEqual(['HelmRelease chatelaine', 'Namespace', 'OCIRepository chatelaine']);
    expect(after.get('apps/chatelaine/helmrelease.yaml')).toContain('interval: 30m');
  });

  test('in one that is there it has a folder below, so that no name is taken twice', () => {
    const { changed, build } = plan(files, fluxOf(['apps']), 'media');
    expect(changed).toEqual([
      'apps/media/chatelaine/helmrelease.yaml',
      'apps/media/chatelaine/kustomization.yaml',
      'apps/media/chatelaine/ocirepository.yaml',
      'apps/media/kustomization.yaml',
    ]);
    expect(build('apps')).toEqual(['HelmRelease media', 'OCIRepository media']);
  });

  test('without the age key nothing encrypted may go there', () => {
    expect(plan(files, fluxOf(['apps'], false)).layout.decryption).toBeUndefined();
  });
});

describe('where several clusters share a repository', () => {
  const app = (cluster: string, at: string, name: string): Record<string, string> => {
    const folder = `clusters/${cluster}/apps/${at}/${name}`;
    return {
      [`${folder}/flux.yaml`]: fluxKustomization(name, `${folder}/deploy`, at),
      [`${folder}/deploy/release.yaml`]: release(name),
    };
  };
  const files = {
    ...app('home', 'media', 'jellyfin'),
    ...app('away', 'web', 'blog'),
    ...app('away', 'web', 'shop'),
    'clusters/home/apps/media/kustomization.yaml': list(
      ['jellyfin/flux.yaml'],
      'components: [../../../../components/namespace]\n',
    ),
    'components/namespace/kustomization.yaml':
      'apiVersion: kustomize.config.k8s.io/v1alpha1\nkind: Component\nresources: [namespace.yaml]\n',
    'components/namespace/namespace.yaml': namespace('replaced'),
  };

  test('the files go to this one, and are written as its others are', () => {
    const { changed, after, layout } = plan(files, fluxOf(['clusters/home/apps']));
    expect(layout).toMatchObject({
      root: 'clusters/home/apps',
      each: { file: 'flux.yaml', folder: 'deploy' },
    });
    expect(changed).toEqual([
      'clusters/home/apps/chatelaine/chatelaine/deploy/helmrelease.yaml',
      'clusters/home/apps/chatelaine/chatelaine/deploy/kustomization.yaml',
      'clusters/home/apps/chatelaine/chatelaine/deploy/ocirepository.yaml',
      'clusters/home/apps/chatelaine/chatelaine/flux.yaml',
      // A component makes the namespace, as for the others.
      'clusters/home/apps/chatelaine/kustomization.yaml',
    ]);
    const folder = 'clusters/home/apps/chatelaine';
    expect(after.get(`${folder}/kustomization.yaml`)).toContain('../../../../components/namespace');
    expect(after.get(`${folder}/chatelaine/flux.yaml`)).toContain('interval: 45m');
    expect(after.get(`${folder}/chatelaine/flux.yaml`)).toContain('namespace: flux-system');
    expect(after.get(`${folder}/chatelaine/flux.yaml`)).toContain('targetNamespace: chatelaine');
  });
});

describe('where each cluster refers to a base that they share', () => {
  const base = {
    'apps/base/media/kustomization.yaml': list(['namespace.yaml', 'jellyfin.yaml'], 'namespace: media\n'),
    'apps/base/media/namespace.yaml': namespace('media'),
    'apps/base/media/jellyfin.yaml': release('jellyfin'),
  };
  const files = {
    ...base,
    'clusters/away/apps.yaml': fluxKustomization('apps', 'apps/away', 'media'),
    'clusters/home/apps.yaml': fluxKustomization('apps', 'apps/home', 'media'),
    'apps/away/kustomization.yaml': list(['../base/media']),
    'apps/home/kustomization.yaml': list(['../base/media']),
  };

  test('the files go to this cluster’s own apps, and none to the base', () => {
    const { changed, build, after, layout } = plan(files, fluxOf(['clusters/home', 'apps/home']));
    expect(layout.hasAppFolders).toBe(false);
    expect(changed).toEqual([
      'apps/home/chatelaine/helmrelease.yaml',
      'apps/home/chatelaine/kustomization.yaml',
      'apps/home/chatelaine/namespace.yaml',
      'apps/home/chatelaine/ocirepository.yaml',
      'apps/home/kustomization.yaml',
    ]);
    expect(build('apps/home')).toEqual(['HelmRelease chatelaine', 'Namespace', 'OCIRepository chatelaine']);
    expect(build('apps/away')).toEqual([]);
    expect(after.get('apps/home/chatelaine/helmrelease.yaml')).toContain('interval: 30m');
  });

  test('a namespace that the base makes isn’t made again', () => {
    const { changed, build } = plan(files, fluxOf(['clusters/home', 'apps/home']), 'media');
    expect(changed).not.toContain('apps/home/media/namespace.yaml');
    expect(build('apps/home')).toEqual(['HelmRelease media', 'OCIRepository media']);
  });

  test('a base that has a folder for each app is followed, too', () => {
    const deep = {
      ...files,
      'apps/base/kustomization.yaml': list(['media/jellyfin']),
      'apps/base/media/jellyfin/kustomization.yaml': list(['release.yaml'], 'namespace: media\n'),
      'apps/base/media/jellyfin/release.yaml': release('jellyfin'),
      'apps/home/kustomization.yaml': list(['../base']),
    };
    const all = Object.entries(deep).filter(([path]) => !(path in base));
    const { layout, changed } = plan(Object.fromEntries(all), fluxOf(['clusters/home', 'apps/home']));
    expect(layout).toMatchObject({ root: 'apps/home', hasAppFolders: true });
    expect(changed).toContain('apps/home/chatelaine/chatelaine/helmrelease.yaml');
  });
});

test('as long as nothing is published, the chart comes from Git and the image from who built it', () => {
  const checkout: Checkout = { folder: '/clone', files: new Map() };
  const layout = readLayout(checkout, undefined, source);
  const image = 'registry.example.org:5000/chatelaine:0.1.0';
  const changes = planFiles({
    checkout,
    layout,
    location: chooseLocation(checkout, layout, 'chatelaine' as Namespace),
    chart: { url: 'https://git.example.org/me/chatelaine', version: '0.1.0', image },
    configuration: {},
  });
  const manifests = changes.map(
    ({ text }) => parse(text) as { readonly kind: string; readonly spec: object },
  );
  expect(manifests.find(({ kind }) => kind === 'HelmRelease')?.spec).toMatchObject({
    chart: { spec: { chart: './manifests/chart', sourceRef: { kind: 'GitRepository', name: 'chatelaine' } } },
    values: { image: { repository: 'registry.example.org:5000/chatelaine', tag: '0.1.0' } },
  });
  expect(manifests.find(({ kind }) => kind === 'GitRepository')?.spec).toMatchObject({
    url: 'https://git.example.org/me/chatelaine',
  });
});

test('in a new repository it follows the usual layout of Flux’ bootstrap', () => {
  const { changed, build } = plan(
    { 'clusters/home/flux-system/kustomization.yaml': list([]) },
    fluxOf(['clusters/home']),
  );
  expect(changed).toEqual([
    'clusters/home/chatelaine/chatelaine/helmrelease.yaml',
    'clusters/home/chatelaine/chatelaine/kustomization.yaml',
    'clusters/home/chatelaine/chatelaine/namespace.yaml',
    'clusters/home/chatelaine/chatelaine/ocirepository.yaml',
  ]);
  expect(build('clusters/home')).toEqual(['HelmRelease chatelaine', 'Namespace', 'OCIRepository chatelaine']);
});
