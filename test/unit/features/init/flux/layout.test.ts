import { describe, expect, test } from 'vitest';
import { parse } from 'yaml';
import { buildFolder } from '../../../../../playground/kubernetes/flux/build.ts';
import type { FluxStatus } from '../../../../../src/adapters/flux/status.ts';
import { type PlanInput, planSite, source } from '../site/plan-site.ts';

/* Miniature Flux repositories. After `init` has planned its files, the simulated Flux builds the result. */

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

/**
 * Flux objects that apply these directories from the repository, with or without the age key. An
 * entry is PATH or NAME=PATH.
 */
function fluxOf(paths: readonly string[], decrypts = true): FluxStatus {
  const at = { namespace: 'flux-system', name: 'home' };
  const ready = { status: 'True', reason: '', message: '' };
  const kustomizations = paths.map((entry) => ({
    ...at,
    name: entry.split('=').at(-2) ?? entry.replaceAll('/', '-'),
    path: entry.split('=').at(-1),
    source: { kind: 'GitRepository', ...at },
    inventory: [],
    components: [],
    ready,
    ...(decrypts && { decryption: { provider: 'sops' } }),
  }));
  return {
    state: 'installed',
    sources: [{ ...at, ...source, kind: 'GitRepository', folders: [], ready }],
    kustomizations,
  } as unknown as FluxStatus;
}

async function plan(
  files: Readonly<Record<string, string>>,
  flux: FluxStatus,
  name = 'chatelaine',
  more: Partial<PlanInput> = {},
) {
  const planned = await planSite({ files, flux, ...more, answers: { namespace: name, ...more.answers } });
  const build = (folder: string): readonly string[] =>
    buildFolder({ commit: 'a'.repeat(40), files: planned.after }, folder)
      .filter(({ metadata }) => metadata.name === 'chatelaine')
      .map(({ kind, metadata }) => `${kind} ${metadata.namespace ?? ''}`.trim())
      .toSorted();
  return { ...planned, build };
}

describe('if all apps in a namespace share a directory', () => {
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

  test('a new namespace gets a directory like the others, listed in the parent kustomization', async () => {
    const { changed, build, after } = await plan(files, fluxOf(['apps']));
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

  test('an existing namespace gets a subdirectory, so file names don’t collide', async () => {
    const { changed, build } = await plan(files, fluxOf(['apps']), 'media');
    expect(changed).toEqual([
      'apps/media/chatelaine/helmrelease.yaml',
      'apps/media/chatelaine/kustomization.yaml',
      'apps/media/chatelaine/ocirepository.yaml',
      'apps/media/kustomization.yaml',
    ]);
    expect(build('apps')).toEqual(['HelmRelease media', 'OCIRepository media']);
  });

  test('encrypted files are not allowed without the age key', async () => {
    expect((await plan(files, fluxOf(['apps'], false))).site.sopsFolder).toBeUndefined();
    expect((await plan(files, fluxOf(['apps']))).site.sopsFolder).toBe('apps/chatelaine');
  });
});

describe('if several clusters share a repository', () => {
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

  test('the files go in this cluster’s directory, and follow its conventions', async () => {
    const { changed, after, site } = await plan(files, fluxOf(['clusters/home/apps']));
    expect(site.appDirectory).toBe('clusters/home/apps/{namespace}/{app}/deploy');
    expect(changed).toEqual([
      'clusters/home/apps/chatelaine/chatelaine/deploy/helmrelease.yaml',
      'clusters/home/apps/chatelaine/chatelaine/deploy/kustomization.yaml',
      'clusters/home/apps/chatelaine/chatelaine/deploy/ocirepository.yaml',
      'clusters/home/apps/chatelaine/chatelaine/flux.yaml',
      // A component creates the namespace, as it does for the others.
      'clusters/home/apps/chatelaine/kustomization.yaml',
    ]);
    const folder = 'clusters/home/apps/chatelaine';
    expect(after.get(`${folder}/kustomization.yaml`)).toContain('../../../../components/namespace');
    expect(after.get(`${folder}/chatelaine/flux.yaml`)).toContain('interval: 45m');
    expect(after.get(`${folder}/chatelaine/flux.yaml`)).toContain('namespace: flux-system');
    expect(after.get(`${folder}/chatelaine/flux.yaml`)).toContain('targetNamespace: chatelaine');
  });
});

describe.each([
  ['in each app’s directory', (name: string) => `apps/media/${name}/ks.yaml`, 'apps'],
  ['in one directory', (name: string) => `units/${name}.yaml`, 'units'],
])('if only the parent decrypts, and the apps’ Kustomizations are %s', (_, fileOf, root) => {
  const decryption = { provider: 'sops', secretRef: { name: 'age' } };
  const apps = ['jellyfin', 'sonarr'];

  async function planBelow(at: string) {
    const files = {
      'clusters/home/apps.yaml': `${fluxKustomization('apps', root, '').replace(/  targetNamespace.*\n/, '')}  decryption: ${JSON.stringify(decryption)}\n`,
      [`${root}/kustomization.yaml`]: list(apps.map((name) => fileOf(name).slice(root.length + 1))),
      ...Object.fromEntries(
        apps.flatMap((name) => [
          [
            fileOf(name),
            fluxKustomization(name, `apps/media/${name}/app`, 'media').replace('flux-system', at),
          ],
          [`apps/media/${name}/app/release.yaml`, release(name)],
        ]),
      ),
    };
    const flux = fluxOf([`apps=${root}`, ...apps.map((name) => `${name}=apps/media/${name}/app`)], false);
    const [parent, ...children] = flux.kustomizations;
    parent.decryption = decryption;
    for (const child of children) child.namespace = at;
    return plan(files, flux);
  }

  test('the bot’s copies its decryption', async () => {
    const { site, changes } = await planBelow('flux-system');
    const own = changes.find(({ text }) => text.includes('kustomize.toolkit.fluxcd.io/'));
    expect(parse(own.text).spec.decryption).toEqual(decryption);
    expect(site.sopsFolder).toBe(site.path);
  });

  test('but not from another namespace, which lacks the key', async () => {
    const { site, changes } = await planBelow('media');
    expect(changes.filter(({ text }) => text.includes('decryption'))).toEqual([]);
    // Without a Kustomization of its own, the parent decrypts the bot's files.
    expect(site.sopsFolder).toBe(root === 'apps' ? undefined : site.path);
  });
});

describe('if each cluster refers to a shared base', () => {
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

  test('the files go to this cluster’s own apps, and none to the base', async () => {
    const { changed, build, after, site } = await plan(files, fluxOf(['clusters/home', 'apps/home']));
    expect(site.appDirectory).toBe('apps/home/{namespace}');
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

  test('a namespace that the base creates isn’t created again', async () => {
    const { changed, build } = await plan(files, fluxOf(['clusters/home', 'apps/home']), 'media');
    expect(changed).not.toContain('apps/home/media/namespace.yaml');
    expect(build('apps/home')).toEqual(['HelmRelease media', 'OCIRepository media']);
  });

  test('a base with a directory per app is also supported', async () => {
    const deep = {
      ...files,
      'apps/base/kustomization.yaml': list(['media/jellyfin']),
      'apps/base/media/jellyfin/kustomization.yaml': list(['release.yaml'], 'namespace: media\n'),
      'apps/base/media/jellyfin/release.yaml': release('jellyfin'),
      'apps/home/kustomization.yaml': list(['../base']),
    };
    const all = Object.entries(deep).filter(([path]) => !(path in base));
    const { site, changed } = await plan(Object.fromEntries(all), fluxOf(['clusters/home', 'apps/home']));
    expect(site.appDirectory).toBe('apps/home/{namespace}/{app}');
    expect(changed).toContain('apps/home/chatelaine/chatelaine/helmrelease.yaml');
  });
});

test.each([
  ['f'.repeat(40), { commit: 'f'.repeat(40) }],
  ['v0.1.0', { tag: 'v0.1.0' }],
])('a chart from Git is pinned to the revision of the image: %s', async (revision, ref) => {
  const url = 'https://git.example.org/me/chatelaine';
  const chart = { url, version: '0.1.0', image: 'registry.example.org:5000/chatelaine:0.1.0', revision };
  const { after } = await plan({}, fluxOf(['apps']), 'chatelaine', { chart });
  const manifests = [...after.values()].map((text) => parse(text));
  expect(manifests.find(({ kind }) => kind === 'HelmRelease')?.spec).toMatchObject({
    chart: { spec: { chart: './manifests/chart', sourceRef: { kind: 'GitRepository', name: 'chatelaine' } } },
    values: { image: { repository: 'registry.example.org:5000/chatelaine', tag: '0.1.0' } },
  });
  const { spec } = manifests.find(({ kind }) => kind === 'GitRepository');
  expect([spec.url, spec.ref]).toEqual([url, ref]);
});

test('follows the Flux bootstrap layout in a new repository', async () => {
  const { changed, build } = await plan(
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

const withOverlays = (app: string, at: string): Record<string, string> => ({
  [`apps/${app}/base/kustomization.yaml`]: list(['release.yaml']),
  [`apps/${app}/base/release.yaml`]: release(app),
  [`apps/${app}/overlays/home/kustomization.yaml`]: list(['../../base'], `namespace: ${at}\n`),
  [`clusters/home/${app}.yaml`]: fluxKustomization(app, `apps/${app}/overlays/home`, at),
});

describe('if each app has a base and an overlay per cluster', () => {
  const files = {
    ...withOverlays('sonarr', 'media'),
    ...withOverlays('wiki', 'docs'),
    'clusters/home/kustomization.yaml': list(['sonarr.yaml', 'wiki.yaml']),
  };
  const units = [
    'flux-system=clusters/home',
    'sonarr=apps/sonarr/overlays/home',
    'wiki=apps/wiki/overlays/home',
  ];

  test('the bot gets its own directory and Flux Kustomization', async () => {
    const { changed, build, after, site } = await plan(files, fluxOf(units));
    expect(changed).toEqual([
      ...['helmrelease', 'kustomization', 'namespace', 'ocirepository'].map(
        (name) => `apps/chatelaine/overlays/home/${name}.yaml`,
      ),
      'clusters/home/chatelaine.yaml',
      'clusters/home/kustomization.yaml',
    ]);
    expect(build('clusters/home')).toEqual(['Kustomization flux-system']);
    expect(parse(after.get('clusters/home/chatelaine.yaml') ?? '').spec).toEqual({
      interval: '45m',
      path: './apps/chatelaine/overlays/home',
      prune: true,
      sourceRef: { kind: 'GitRepository', name: 'home' },
    });
    expect(build(site.path)).toEqual(['HelmRelease chatelaine', 'Namespace', 'OCIRepository chatelaine']);
    expect(site.appDirectory).toBe('apps/{app}/overlays/home');
  });

  test('a second run finds the installation and its namespace before it is pushed', async () => {
    const { after } = await plan(files, fluxOf(units), 'keys');
    const again = await plan(Object.fromEntries(after), fluxOf(units));
    expect(again).toMatchObject({ changed: [], installation: { namespace: 'keys' } });
  });

  test('another cluster’s installation is left alone', async () => {
    const away = { 'apps/chatelaine/overlays/away/release.yaml': `${release('chatelaine')}  chartRef: {}\n` };
    const { installation, site } = await plan({ ...files, ...away }, fluxOf(units));
    expect([installation, site.path]).toEqual([undefined, 'apps/chatelaine/overlays/home']);
  });

  test('if only the apps’ own directories are applied, nothing is planned', async () => {
    await expect(plan(files, fluxOf(units.slice(1)))).rejects.toThrow(/belongs to another app/);
  });
});

describe('if the repository has clusters, infrastructure and apps', () => {
  const files = {
    'clusters/home/apps.yaml': fluxKustomization('apps', 'apps/home', 'media'),
    'clusters/home/infrastructure.yaml': fluxKustomization(
      'infra',
      'infrastructure/controllers',
      'kube-system',
    ),
    ...Object.fromEntries(
      ['cert-manager', 'traefik', 'vault'].map((name) => [
        `infrastructure/controllers/${name}.yaml`,
        release(name),
      ]),
    ),
    'apps/base/podinfo/kustomization.yaml': list(['release.yaml'], 'namespace: podinfo\n'),
    'apps/base/podinfo/release.yaml': release('podinfo'),
    'apps/home/kustomization.yaml': list(['../base/podinfo']),
  };
  const flux = fluxOf(['flux-system=clusters/home', 'apps=apps/home', 'infra=infrastructure/controllers']);

  test('the bot goes with the apps, even if there is more infrastructure', async () => {
    expect((await plan(files, flux)).site.path).toBe('apps/home/chatelaine');
  });

  test.each([
    [
      'moves everything to one namespace',
      { 'apps/home/kustomization.yaml': list(['../base/podinfo'], 'namespace: podinfo\n') },
    ],
    [
      'renames everything',
      { 'apps/home/kustomization.yaml': list(['../base/podinfo'], 'namePrefix: home-\n') },
    ],
    ['is applied by another cluster too', { 'clusters/away/apps.yaml': files['clusters/home/apps.yaml'] }],
    [
      'is applied with a tenant’s permissions',
      { 'clusters/home/apps.yaml': `${files['clusters/home/apps.yaml']}  serviceAccountName: team\n` },
    ],
  ])('if the apps directory %s, the bot goes in the cluster’s own directory', async (_what, changes) => {
    const { site, build } = await plan({ ...files, ...changes }, flux);
    expect(site.path).toMatch(/^clusters\/home\/chatelaine/);
    expect(build('clusters/home')).toEqual([
      'HelmRelease chatelaine',
      'Namespace',
      'OCIRepository chatelaine',
    ]);
  });

  test('the location answer overrides the choice, but must be a place that works', async () => {
    const at = (location: string) => plan(files, flux, 'chatelaine', { answers: { location } });
    expect((await at('./infrastructure/controllers/chatelaine/')).site.unit?.id.name).toBe('infra');
    await expect(at('apps/base/podinfo')).rejects.toThrow(/enter one of: apps\/home\/chatelaine, /);
  });
});

test('the parts of one app aren’t mistaken for a pattern', async () => {
  const parts = ['operator', 'issuers'];
  const files = {
    'apps/cert-manager/operator/release.yaml': release('cert-manager'),
    'clusters/home/parts.yaml': parts
      .map((part) => fluxKustomization(part, `apps/cert-manager/${part}`, 'tls'))
      .join(''),
  };
  const flux = fluxOf([
    'flux-system=clusters/home',
    ...parts.map((part) => `${part}=apps/cert-manager/${part}`),
  ]);
  expect((await plan(files, flux)).site.path).toBe('clusters/home/chatelaine/chatelaine');
});

test('if two directories are equally likely, --yes takes one with a warning, and location chooses', async () => {
  const files = { 'apps/wiki.yaml': release('wiki'), 'services/mail.yaml': release('mail') };
  const flux = fluxOf(['apps', 'services']);
  const { site, said } = await plan(files, flux);
  expect(site.path).toBe('apps/chatelaine');
  expect(said).toContain('▲ Several directories fit: apps/chatelaine, services/chatelaine.');
  expect(said).toContain('near services/mail.yaml');
  expect((await plan(files, flux, 'chatelaine', { answers: { location: '2' } })).site.path).toBe(
    'services/chatelaine',
  );
});

test('a namespace that is named like an app doesn’t put the bot in that app’s directory', async () => {
  const files = {
    'apps/kustomization.yaml': list(['vault/ks.yaml', 'wiki']),
    'apps/vault/ks.yaml': fluxKustomization('vault', 'apps/vault/app', 'vault'),
    'apps/vault/app/release.yaml': release('vault'),
    'apps/wiki/release.yaml': release('wiki'),
  };
  const flux = fluxOf(['apps', 'vault=apps/vault/app']);
  await expect(plan(files, flux, 'vault')).rejects.toThrow(/Choose one of: apps\/chatelaine\/app$/);
});

test('a kustomization file isn’t added where it would hide a manifest that Flux applies', async () => {
  const files = {
    'apps/media/wiki/release.yaml': release('wiki'),
    'apps/chatelaine/chatelaine/ns.yaml': namespace('own'),
  };
  await expect(plan(files, fluxOf(['apps']))).rejects.toThrow('ns.yaml from the build');
});
