import { describe, expect, test } from 'vitest';
import type { PathTemplate } from '../../../../../src/core/names/path-templates.ts';
import { objectName } from '../../../../support/fake-cluster.ts';
import {
  type App,
  argoSnapshot,
  chart,
  deployment,
  externalSecret,
  fluxKustomization,
  fluxSnapshot,
  kustomization,
} from './layouts.ts';
import { type Files, jellyfin, manifests, requestFor, settings, textIn } from './repository.ts';

const planner = (template?: string) =>
  manifests(template ? { paths: { ...settings.paths, application: template as PathTemplate } } : {});

async function create(files: Files, apps: readonly App[], name = 'media/jellyfin', template?: string) {
  const request = { ...requestFor('KEY'), how: 'extract' as const, target: objectName(name) };
  return planner(template).newExternalSecret(await argoSnapshot(files, apps), request);
}

const pathsOf = ({ files }) => files.map(({ path }) => path);
const app = (source: App['source'], more: Partial<App> = {}): App => ({
  name: 'jellyfin',
  source,
  applied: ['Deployment jellyfin'],
  ...more,
});

const plain = { 'apps/jellyfin/deployment.yaml': deployment('jellyfin') };
const umbrella = { 'apps/jellyfin/Chart.yaml': chart('jellyfin', { dependencies: [{ name: 'app' }] }) };
const overlays = {
  'apps/jellyfin/base/kustomization.yaml': kustomization(['deployment.yaml']),
  'apps/jellyfin/base/deployment.yaml': deployment('jellyfin'),
  'apps/jellyfin/overlays/prod/kustomization.yaml': kustomization(['../../base'], { namespace: 'media' }),
};
const staging = {
  'apps/jellyfin/overlays/staging/kustomization.yaml': kustomization(['../../base'], {
    namespace: 'staging',
  }),
};
const prod = app({ path: 'apps/jellyfin/overlays/prod' });
const remoteChart = { repoURL: 'https://charts.example.com', chart: 'jellyfin', targetRevision: '1.0.0' };

describe('a new file under Argo CD', () => {
  test.each<[string, Files, App[], string[], string?]>([
    [
      'next to the workload in a plain directory',
      plain,
      [app({ path: 'apps/jellyfin' })],
      ['apps/jellyfin/externalsecret.yaml'],
    ],
    [
      'at the top of a directory that isn’t recursive, although the configured subdirectory exists',
      { ...plain, 'apps/jellyfin/secrets/README.md': '' },
      [app({ path: 'apps/jellyfin' })],
      ['apps/jellyfin/es.yaml'],
      'apps/{app}/secrets/es.yaml',
    ],
    [
      'in the app’s subdirectory of a recursive directory, ignoring a kustomization file above it',
      { ...plain, 'kustomization.yaml': kustomization(['other.yaml']) },
      [app({ path: 'apps', directory: { recurse: true } }, { name: 'all' })],
      ['apps/jellyfin/externalsecret.yaml'],
    ],
    [
      'in templates/ of a chart that has none yet',
      umbrella,
      [app({ path: 'apps/jellyfin' })],
      ['apps/jellyfin/templates/externalsecret.yaml'],
    ],
    [
      'in templates/, if the configured path is next to Chart.yaml',
      umbrella,
      [app({ path: 'apps/jellyfin' }, { name: 'x', applied: [] })],
      ['apps/jellyfin/templates/es.yaml'],
      'apps/{app}/es.yaml',
    ],
    [
      'in the Application with the app’s name, if its workloads have other names',
      umbrella,
      [app({ path: 'apps/jellyfin' }, { applied: ['Deployment jellyfin-server'] })],
      ['apps/jellyfin/templates/externalsecret.yaml'],
    ],
    [
      'in the source that is in this repository',
      { 'extras/tv/route.yaml': deployment('proxy') },
      [app([remoteChart, { ref: 'values' }, { path: 'extras/tv' }], { name: 'tv' })],
      ['extras/tv/externalsecret.yaml'],
    ],
    [
      'in the base, if it has one overlay',
      overlays,
      [prod],
      ['apps/jellyfin/base/externalsecret.yaml', 'apps/jellyfin/base/kustomization.yaml'],
    ],
    [
      'in the overlay, if the base has others',
      { ...overlays, ...staging },
      [prod],
      ['apps/jellyfin/overlays/prod/externalsecret.yaml', 'apps/jellyfin/overlays/prod/kustomization.yaml'],
    ],
    [
      'in the overlay, if the configured base is deployed twice',
      { ...overlays, ...staging },
      [prod, app({ path: 'apps/jellyfin/overlays/staging' }, { name: 'staging', namespace: 'staging' })],
      ['apps/jellyfin/overlays/prod/es.yaml', 'apps/jellyfin/overlays/prod/kustomization.yaml'],
      'apps/{app}/base/es.yaml',
    ],
    [
      'in a new directory that an ApplicationSet will pick up',
      { 'apps/sonarr/deployment.yaml': deployment('sonarr') },
      [{ name: 'apps', generates: 'apps/*', source: { path: '{{path}}' } }],
      ['apps/jellyfin/es.yaml'],
      'apps/{app}/es.yaml',
    ],
    [
      'with a kustomization file, if the ApplicationSet requires Kustomize',
      { 'apps/sonarr/deployment.yaml': deployment('sonarr') },
      [
        {
          name: 'apps',
          generates: 'apps/*',
          source: { path: '{{path}}', kustomize: { commonLabels: { a: 'b' } } },
        },
      ],
      ['apps/jellyfin/es.yaml', 'apps/jellyfin/kustomization.yaml'],
      'apps/{app}/es.yaml',
    ],
    [
      'in a new chart, if the ApplicationSet deploys charts',
      { 'apps/sonarr/Chart.yaml': chart('sonarr') },
      [{ name: 'apps', generates: 'apps/*', source: { path: '{{path}}' } }],
      ['apps/jellyfin/templates/es.yaml', 'apps/jellyfin/Chart.yaml'],
      'apps/{app}/templates/es.yaml',
    ],
    [
      'in a new chart with the value file that the ApplicationSet names',
      { 'all.yaml': '{}' },
      [
        {
          name: 'apps',
          generates: 'apps/*',
          source: { path: '{{path}}', helm: { valueFiles: ['home.yaml', '/all.yaml'] } },
        },
      ],
      ['apps/jellyfin/templates/es.yaml', 'apps/jellyfin/Chart.yaml', 'apps/jellyfin/home.yaml'],
      'apps/{app}/templates/es.yaml',
    ],
  ])('goes %s', async (_what, files, apps, expected, template) => {
    const plan = await create(files, apps, undefined, template);
    expect(pathsOf(plan)).toEqual(expected);
    expect(JSON.stringify(plan.notes)).not.toMatch(/Flux|Chart.yaml|another cluster|other clusters/);
  });

  test('in a chart has its namespace and escaped braces', async () => {
    const plan = await create(umbrella, [app({ path: 'apps/jellyfin' })], 'media/jellyfin-db');
    expect(textIn(plan, plan.object.path)).toMatch(/namespace: media\n.*KEY: "\{\{ `\{\{ .KEY \}\}` \}\}"/s);
    expect(plan.object.builtBy).toEqual({ kind: 'Application', namespace: 'argocd', name: 'jellyfin' });
  });

  const shared = { 'charts/web/Chart.yaml': chart('web') };

  test.each<[string, Files, App[], string, string?]>([
    [
      'no Application builds the path',
      plain,
      [app({ path: 'apps/jellyfin' }, { namespace: 'other' })],
      'No Argo CD Application deploys',
    ],
    [
      'include leaves it out',
      plain,
      [app({ path: 'apps/jellyfin', directory: { include: 'deployment.yaml' } })],
      'directory.include',
    ],
    [
      'exclude leaves it out',
      plain,
      [app({ path: 'apps/jellyfin', directory: { exclude: '*secret*' } })],
      'directory.exclude',
    ],
    [
      'the directory isn’t recursive',
      plain,
      [app({ path: 'apps' }, { name: 'root', applied: [] })],
      'directory.recurse',
      'apps/{app}/es.yaml',
    ],
    [
      'a plugin builds it',
      plain,
      [app({ path: 'apps/jellyfin', plugin: { name: 'tanka' } })],
      'with a plugin',
    ],
    [
      'the directory belongs to an app of that name in another namespace',
      plain,
      [app({ path: 'apps/jellyfin' }, { namespace: 'other' })],
      'deploys to namespace other',
      'apps/{app}/es.yaml',
    ],
    [
      'several apps use the chart',
      shared,
      [app({ path: 'charts/web' }), app({ path: 'charts/web' }, { name: 'sonarr', applied: [] })],
      'it is deployed by argocd/jellyfin and argocd/sonarr',
    ],
    [
      'the chart is a general one',
      shared,
      [app({ path: 'charts/web', helm: { valueFiles: ['/values/jellyfin.yaml'] } })],
      'No Argo CD Application deploys',
    ],
    [
      'no kustomization includes the directory',
      {
        'apps/kustomization.yaml': kustomization(['a.yaml']),
        'apps/jellyfin/kustomization.yaml': kustomization(['b.yaml']),
      },
      [app({ path: 'apps' }, { name: 'root', applied: [] })],
      'doesn’t include the file’s directory',
      'apps/{app}/es.yaml',
    ],
    [
      'the app is only a remote chart',
      plain,
      [app(remoteChart), app({ path: 'root' }, { name: 'root', applied: [] })],
      'argocd/jellyfin deploys jellyfin from https://charts',
    ],
    [
      'Helm ignores the file',
      { ...umbrella, 'apps/jellyfin/.helmignore': '# x\n*secret*\n' },
      [app({ path: 'apps/jellyfin' })],
      '.helmignore',
    ],
    [
      'the Application renames it',
      overlays,
      [app({ path: 'apps/jellyfin/overlays/prod', kustomize: { namePrefix: 'x-' } })],
      'adds a prefix',
    ],
    [
      'an overlay renames it',
      {
        ...overlays,
        'apps/jellyfin/overlays/prod/kustomization.yaml': kustomization(['../../base'], { nameSuffix: '-x' }),
      },
      [prod],
      'prod/kustomization.yaml adds a prefix',
    ],
    [
      'the ApplicationSet expects a chart',
      plain,
      [{ name: 'apps', generates: 'new/*', source: { path: '{{path}}', helm: { releaseName: 'x' } } }],
      'templates/ directory of an existing chart',
      'new/{app}/es.yaml',
    ],
    [
      'a new chart would lack a value file outside its directory',
      plain,
      [
        {
          name: 'apps',
          generates: 'new/*',
          source: { path: '{{path}}', helm: { valueFiles: ['/values/{{path.basename}}.yaml'] } },
        },
      ],
      'templates/ directory of an existing chart',
      'new/{app}/templates/es.yaml',
    ],
    [
      'the generated Application has another source that needs a file in the new directory',
      plain,
      [
        {
          name: 'apps',
          generates: 'new/*',
          source: [
            { ref: 'values' },
            { path: 'chart', helm: { valueFiles: ['$values/{{path}}/values.yaml'] } },
            { path: '{{path}}/app' },
          ],
        },
        { name: 'sonarr', source: { path: 'apps/sonarr' } },
      ],
      'No Argo CD Application deploys',
      'new/{app}/app/es.yaml',
    ],
  ])('is refused if %s', async (_what, files, apps, reason, template) => {
    const error = await create(files, apps, undefined, template).catch((each) => each);
    expect(error).toMatchObject({ code: 'manifest-refused', problem: expect.stringContaining(reason) });
    expect(`${error.problem} ${error.next}`).not.toContain('Flux');
  });

  test.each(['media/media-token', 'media/app-token', 'media/apps-token'])(
    'doesn’t go in another app’s directory because %s resembles a part of its path',
    async (name) => {
      const files = { 'apps/media/jellyfin/app/deployment.yaml': deployment('jellyfin') };
      await expect(create(files, [app({ path: 'apps/media/jellyfin/app' })], name)).rejects.toMatchObject({
        code: 'manifest-refused',
      });
    },
  );

  test('warns if an Application deploys the directory to another cluster too', async () => {
    const remote = app({ path: 'apps/jellyfin' }, { name: 'edge', server: 'https://edge.example.com' });
    expect((await create(plain, [app({ path: 'apps/jellyfin' }), remote])).notes).toEqual([
      'This change also affects another cluster that deploys apps/jellyfin/externalsecret.yaml (see Application argocd/edge).',
    ]);
  });

  test('is refused if it is encrypted', async () => {
    const snapshot = await argoSnapshot(plain, [app({ path: 'apps/jellyfin' })]);
    const request = { target: jellyfin, category: 'bootstrap' as const, encrypted: () => '' };
    await expect(planner().newEncryptedSecret(snapshot, request)).rejects.toMatchObject({
      problem: expect.stringContaining('Argo CD Application argocd/jellyfin doesn’t decrypt SOPS files'),
    });
  });
});

describe('an existing file under Argo CD', () => {
  const applied = ['ExternalSecret jellyfin'];
  const secret = { kind: 'ExternalSecret', target: jellyfin } as const;
  const add = async (files: Files, apps: readonly App[]) =>
    planner().addKeys(await argoSnapshot(files, apps), requestFor('KEY'));
  const remove = async (files: Files, apps: readonly App[]) =>
    planner().remove(await argoSnapshot(files, apps), secret);

  test('is found in any source of the Application', async () => {
    const files = { ...plain, 'extras/es.yaml': externalSecret('jellyfin') };
    const apps = [app([{ path: 'apps/jellyfin' }, { path: 'extras' }], { applied })];
    expect(pathsOf(await add(files, apps))).toEqual(['extras/es.yaml']);
  });

  test('is found in a chart, under the name of the release', async () => {
    const template = externalSecret('NAME').replace('NAME', '{{ .Release.Name }}');
    const files = { ...umbrella, 'apps/jellyfin/templates/es.yaml': template };
    const apps = [app({ path: 'apps/jellyfin' }, { applied })];
    expect(textIn(await add(files, apps), 'apps/jellyfin/templates/es.yaml')).toMatch(
      /Release.Name.*secretKey: KEY/s,
    );
    expect((await remove(files, apps)).files).toEqual([
      { path: 'apps/jellyfin/templates/es.yaml', remove: true },
    ]);
  });

  test.each([
    ['the Application excludes it', 'apps/jellyfin/old.yaml'],
    ['it is in a subdirectory that isn’t read', 'apps/jellyfin/old/es.yaml'],
    [
      'it is at the configured path, which the Application doesn’t build',
      'kubernetes/apps/media/jellyfin/app/es.yaml',
    ],
  ])('isn’t edited if %s', async (_what, path) => {
    const apps = [app({ path: 'apps/jellyfin', directory: { exclude: 'old.yaml' } }, { applied })];
    await expect(add({ ...plain, [path]: externalSecret('jellyfin') }, apps)).rejects.toMatchObject({
      code: 'manifest-missing',
    });
  });

  test('isn’t edited in a base that another Application builds too', async () => {
    const files = {
      ...overlays,
      ...staging,
      'apps/jellyfin/base/deployment.yaml': externalSecret('jellyfin'),
    };
    const apps = [
      { ...prod, applied },
      app({ path: 'apps/jellyfin/overlays/staging' }, { name: 'staging', applied: [] }),
    ];
    await expect(add(files, apps)).rejects.toMatchObject({
      problem: expect.stringContaining('this change would also affect other deployments of the manifest'),
    });
  });

  test('isn’t removed if the Application would be empty', async () => {
    const files = { 'apps/jellyfin/es.yaml': externalSecret('jellyfin') };
    await expect(remove(files, [app({ path: 'apps/jellyfin' }, { applied })])).rejects.toMatchObject({
      problem: expect.stringContaining('is the last resource in its directory'),
    });
  });

  test('that Helm logic builds is named, with a snippet to add', async () => {
    const template = `{{- if .Values.on }}\n${externalSecret('jellyfin')}{{- end }}\n`;
    const files = { ...umbrella, 'apps/jellyfin/templates/es.yaml': template };
    const error = await add(files, [app({ path: 'apps/jellyfin' }, { applied })]).catch((each) => each);
    expect(error.problem).toContain('apps/jellyfin/templates/es.yaml');
    expect(error.next).toContain(
      '`- { secretKey: KEY, remoteRef: { key: kv/data/media/jellyfin, property: KEY } }`',
    );
    expect(error.next).toContain('`KEY: \'{{ "{{" }} .KEY }}\'`');
  });
});

describe('a new file under Flux', () => {
  const cluster = { 'clusters/prod/apps.yaml': fluxKustomization('apps', './apps/prod') };
  const files = {
    ...cluster,
    'apps/base/jellyfin/kustomization.yaml': kustomization(['deployment.yaml']),
    'apps/base/jellyfin/deployment.yaml': deployment('jellyfin', 'media'),
    'apps/prod/kustomization.yaml': kustomization(['jellyfin']),
    'apps/prod/jellyfin/kustomization.yaml': kustomization(['../../base/jellyfin']),
    'apps/staging/jellyfin/kustomization.yaml': kustomization(['../../base/jellyfin']),
  };
  const createWithFlux = async (name: string, template?: string) =>
    planner(template).newExternalSecret(await fluxSnapshot(files, 'clusters/prod'), {
      ...requestFor('KEY'),
      target: objectName(name),
    });

  test('goes in this cluster’s overlay of the app', async () => {
    const plan = await createWithFlux('media/jellyfin');
    expect(pathsOf(plan)).toEqual([
      'apps/prod/jellyfin/externalsecret.yaml',
      'apps/prod/jellyfin/kustomization.yaml',
    ]);
    expect(plan.notes).toEqual([]);
  });

  test('in a configured base is attributed to the Kustomization that builds the base', async () => {
    const plan = await createWithFlux('media/jellyfin', 'apps/base/{app}/es.yaml');
    expect(plan.object).toMatchObject({ path: 'apps/base/jellyfin/es.yaml', builtBy: { name: 'apps' } });
    expect(plan.notes).toEqual([
      expect.stringMatching(/that deploys \S+ \(see apps\/staging\/jellyfin\/kustomization.yaml/),
    ]);
  });

  test('is refused if there is no such app, and nothing builds the configured path', async () => {
    await expect(createWithFlux('media/sonarr')).rejects.toMatchObject({
      problem: expect.stringContaining('No Flux Kustomization deploys'),
    });
  });
});

describe('a namespace that doesn’t exist yet', () => {
  const syncOptions = ['CreateNamespace=true'];
  const set = {
    name: 'apps',
    generates: 'apps/*',
    namespace: '{{path.basename}}',
    source: { path: '{{path}}' },
  };
  const template = 'apps/{app}/es.yaml';

  test.each([
    [
      'its Application has CreateNamespace',
      'media/jellyfin',
      app({ path: 'apps/jellyfin' }, { syncOptions }),
      true,
    ],
    ['its Application lacks CreateNamespace', 'media/jellyfin', app({ path: 'apps/jellyfin' }), false],
    ['an ApplicationSet will create it', 'wiki/wiki', { ...set, syncOptions }, true],
    ['the ApplicationSet would create another one', 'docs/wiki', { ...set, syncOptions }, false],
    ['nothing deploys the directory', 'media/wiki', app({ path: 'apps/jellyfin' }, { syncOptions }), false],
  ])('if %s', async (_what, name, unit, isCreated) => {
    const object = { category: 'application', target: objectName(name) };
    expect(await planner(template).createsNamespace(await argoSnapshot(plain, [unit]), object)).toBe(
      isCreated,
    );
  });

  test('is named in the pull request', async () => {
    const { notes } = await create(plain, [{ ...set, syncOptions }], 'wiki/wiki', template);
    expect(JSON.stringify(notes)).toContain('will create the namespace wiki');
  });
});

test('a secret that isn’t named after an app goes into its namespace’s only chart, as a guess', async () => {
  const files = {
    'platform/media/Chart.yaml': chart('media'),
    'platform/media/templates/a.yaml': deployment('media-gate'),
  };
  const snapshot = await argoSnapshot(files, [{ name: 'media', source: { path: 'platform/media' } }]);
  const request = { ...requestFor('KEY'), target: objectName('media/gate-admin'), siblings: [] };
  const plan = await planner().newExternalSecret(snapshot, request);
  expect(plan.object.path).toMatch(/^platform\/media\/templates\//);
  expect(plan.doubt).toEqual({ code: 'no-directory' });
});

describe('a base that holds this cluster’s Flux Kustomizations', () => {
  const files = {
    'clusters/home/kustomization.yaml': kustomization(['../../overlays/home']),
    'overlays/home/kustomization.yaml': kustomization(['../../units']),
    'units/kustomization.yaml': kustomization(['jellyfin.yaml']),
    'units/jellyfin.yaml': fluxKustomization('jellyfin', './apps/jellyfin'),
    'apps/jellyfin/kustomization.yaml': kustomization(['deployment.yaml']),
    'apps/jellyfin/deployment.yaml': deployment('jellyfin', 'media'),
  };
  const notesWith = async (more: Files) => {
    const snapshot = await fluxSnapshot({ ...files, ...more }, 'clusters/home');
    return JSON.stringify((await planner().newExternalSecret(snapshot, requestFor('KEY'))).notes);
  };

  test('isn’t another cluster', async () => {
    expect(await notesWith({})).not.toContain('also affects');
  });

  test('is shared if another overlay includes it', async () => {
    const notes = await notesWith({ 'overlays/garage/kustomization.yaml': kustomization(['../../units']) });
    expect(notes).toContain('(see overlays/garage/kustomization.yaml)');
  });
});
