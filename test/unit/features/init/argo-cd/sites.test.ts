/** Where `init` puts the bot in miniature Argo CD repositories. */

import { describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { surveyArgoCd } from '../../../../../src/adapters/argo-cd/survey.ts';
import { createApi } from '../../../../../src/adapters/clients/kubernetes/api.ts';
import type { Send } from '../../../../../src/adapters/clients/kubernetes/request.ts';
import { applicationManifest } from '../../../../real/servers/argo-cd-application.ts';
import { type PlanInput, planSite, source } from '../site/plan-site.ts';

const app = (name: string, path: string, destination = 'media', more = {}) =>
  applicationManifest({ name, path, destination, url: source.url, ...more });

/** An Application whose status lists these Applications. */
function parent(path: string, children: readonly string[], more = {}) {
  const resources = children.map((name) => ({
    group: 'argoproj.io',
    kind: 'Application',
    namespace: 'argocd',
    name,
  }));
  return { ...app('root', path, 'argocd', more), status: { resources } };
}

function generating(
  pattern: string,
  template: { path?: string; namespace?: string; source?: object } = {},
  excluded: string[] = [],
) {
  const { path = '{{path}}', namespace = '{{path.basename}}' } = template;
  const directories = [{ path: pattern }, ...excluded.map((each) => ({ path: each, exclude: true }))];
  const { spec } = app('_', path, namespace, { source: template.source });
  return {
    kind: 'ApplicationSet',
    metadata: { namespace: 'argocd', name: 'apps' },
    spec: {
      generators: [{ git: { repoURL: source.url, revision: 'HEAD', directories } }],
      template: { metadata: { name: '{{path.basename}}' }, spec },
    },
  };
}

function generated(...args: Parameters<typeof app>) {
  const made = app(...args);
  return {
    ...made,
    metadata: { ...made.metadata, ownerReferences: [{ kind: 'ApplicationSet', name: 'apps' }] },
  };
}

const list = (...resources: string[]): string => stringify({ kind: 'Kustomization', resources });
const deployment = (name: string): string =>
  stringify({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name } });
const chartFile = 'apiVersion: v2\nname: app\nversion: 1.0.0\n';

async function plan(objects: readonly { kind: string }[], input: PlanInput) {
  const send: Send = async ({ where }) => ({
    metadata: {},
    items: objects.filter(({ kind }) => where !== 'version' && kind === where.kind),
  });
  const call = { signal: new AbortController().signal, requestId: 'test' };
  const argoCd = await surveyArgoCd({ send, api: createApi(send) }, call);
  const planned = await planSite({ ...input, argoCd });
  // A second run must recognise what the first one wrote.
  const again = await planSite({ ...input, argoCd, files: Object.fromEntries(planned.after), answers: {} });
  expect(again).toMatchObject({ changed: [], installation: { namespace: planned.site.namespace } });
  return { ...planned, read: (path: string) => parse(planned.after.get(path) ?? '') };
}

describe('an app of apps', () => {
  const sonarr = app('sonarr', 'apps/sonarr/overlays/home');
  const files = {
    'argocd/kustomization.yaml': list('sonarr.yaml'),
    'argocd/sonarr.yaml': stringify(sonarr),
    'apps/sonarr/base/kustomization.yaml': list('deployment.yaml'),
    'apps/sonarr/base/deployment.yaml': deployment('sonarr'),
    'apps/sonarr/overlays/home/kustomization.yaml': list('../../base'),
  };
  const objects = [parent('argocd', ['sonarr']), sonarr];

  test('with Kustomize gets an Application next to the others, listed in the kustomization', async () => {
    const { changed, read, site, blockers } = await plan(objects, { files, answers: { namespace: 'keys' } });
    expect(changed).toEqual(['argocd/chatelaine.yaml', 'argocd/kustomization.yaml']);
    expect(read('argocd/kustomization.yaml').resources).toEqual(['chatelaine.yaml', 'sonarr.yaml']);
    expect(read('argocd/chatelaine.yaml')).toMatchObject({
      metadata: { name: 'chatelaine', namespace: 'argocd' },
      spec: {
        destination: { namespace: 'keys' },
        source: { repoURL: 'registry.example.org/charts', chart: 'chatelaine', targetRevision: '1.2.3' },
        syncPolicy: { automated: { prune: true }, syncOptions: ['CreateNamespace=true'] },
      },
    });
    expect([site.appDirectory, site.sopsFolder, blockers]).toEqual([
      'apps/{app}/overlays/home',
      undefined,
      [],
    ]);
  });

  test('may be inside the directory of Argo CD’s own installation', async () => {
    const { changed } = await plan(
      [parent('argocd/apps', ['sonarr']), app('argocd', 'argocd', 'argocd'), sonarr],
      {
        files: {
          'argocd/server.yaml': deployment('argocd-server'),
          'argocd/apps/sonarr.yaml': stringify(sonarr),
        },
      },
    );
    expect(changed).toEqual(['argocd/apps/chatelaine.yaml']);
  });

  test('gets the Application among the apps, even if there is more infrastructure', async () => {
    const folders = { infra: ['cilium', 'longhorn', 'traefik'], workloads: ['radarr', 'sonarr'] };
    const all = Object.entries(folders).flatMap(([folder, names]) =>
      names.map((name) => ({ name, file: `argocd/${folder}/${name}.yaml`, made: app(name, `k8s/${name}`) })),
    );
    const root = parent(
      'argocd',
      all.map(({ name }) => name),
      { source: { directory: { recurse: true } } },
    );
    const { changed } = await plan([root, ...all.map(({ made }) => made)], {
      files: Object.fromEntries(all.map(({ file, made }) => [file, stringify(made)])),
    });
    expect(changed).toEqual(['argocd/workloads/chatelaine.yaml']);
  });

  test('that is a chart gets a template', async () => {
    const chart = {
      'root/Chart.yaml': chartFile,
      'root/templates/apps.yaml': '{{- range .Values.apps }}\n{{- end }}\n',
    };
    const { changed, site } = await plan([parent('root', ['sonarr']), app('sonarr', 'charts/sonarr')], {
      files: { ...chart, 'charts/sonarr/Chart.yaml': chartFile },
    });
    expect([changed, site.appDirectory]).toEqual([
      ['root/templates/chatelaine.yaml'],
      'charts/{app}/templates',
    ]);
  });

  test('that includes only some file names gets a file with such a name', async () => {
    const directory = { recurse: true, include: '*/application.yaml' };
    const own = app('sonarr', 'apps/sonarr/manifests');
    const { changed } = await plan([parent('apps', ['sonarr'], { source: { directory } }), own], {
      files: {
        'apps/sonarr/application.yaml': stringify(own),
        'apps/sonarr/manifests/a.yaml': deployment('sonarr'),
      },
    });
    expect(changed).toEqual(['apps/chatelaine/application.yaml']);
  });

  test('that wouldn’t read the new file isn’t relied on', async () => {
    const { 'argocd/kustomization.yaml': _, ...plain } = files;
    const picky = parent('argocd', ['sonarr'], { source: { directory: { include: 'sonarr.yaml' } } });
    const { deploySteps } = await plan([picky, sonarr], { files: plain });
    expect(deploySteps.join()).toContain('kubectl apply -f chatelaine.yaml');
  });

  test('that doesn’t sync automatically has to be synced', async () => {
    const manual = parent('argocd', ['sonarr'], { spec: { syncPolicy: {} } });
    expect((await plan([manual, sonarr], { files })).deploySteps.join()).toContain('Then sync');
  });

  test('whose project would refuse the chart is reported', async () => {
    const project = {
      kind: 'AppProject',
      metadata: { namespace: 'argocd', name: 'default' },
      spec: {
        sourceRepos: [source.url],
        destinations: [
          { server: '*', namespace: '*' },
          { server: '*', namespace: '!chat*' },
        ],
        clusterResourceWhitelist: [
          { group: '', kind: 'Namespace' },
          { group: 'rbac.*', kind: '*' },
        ],
      },
    };
    expect((await plan([...objects, project], { files })).blockers).toEqual([
      'In the Argo CD project default, allow the source registry.example.org/charts; the destination namespace chatelaine; the cluster resources ValidatingAdmissionPolicy, ValidatingAdmissionPolicyBinding.',
    ]);
  });
});

describe('an ApplicationSet with a directory generator', () => {
  const files = { 'apps/sonarr/Chart.yaml': chartFile };
  const sonarr = generated('sonarr', 'apps/sonarr', 'sonarr');

  test('gets a chart that depends on ours', async () => {
    const { changed, read } = await plan([generating('apps/*'), sonarr], { files });
    expect(changed).toEqual(['apps/chatelaine/Chart.yaml', 'apps/chatelaine/values.yaml']);
    expect(read('apps/chatelaine/Chart.yaml').dependencies).toEqual([
      { name: 'chatelaine', version: '1.2.3', repository: 'oci://registry.example.org/charts' },
    ]);
    expect(read('apps/chatelaine/values.yaml').chatelaine).toHaveProperty('config.vault.address');
  });

  test('gets a directory for the namespace, if its pattern has one', async () => {
    const set = generating('apps/*/*', { namespace: '{{path[1]}}' });
    const { site } = await plan([set, generated('sonarr', 'apps/media/sonarr')], {
      files: { 'apps/media/sonarr/Chart.yaml': chartFile },
      answers: { namespace: 'keys' },
    });
    expect([site.path, site.appDirectory]).toEqual([
      'apps/keys/chatelaine',
      'apps/{namespace}/{app}/templates',
    ]);
  });

  test.each<[string, object, Partial<PlanInput>, string[]]>([
    ['it would use another namespace', {}, { answers: { namespace: 'keys' } }, ['application.yaml']],
    [
      'the chart comes from Git',
      {},
      { chart: { url: 'https://git.example.org/c', version: '1' } },
      ['application.yaml'],
    ],
    ['it builds with Kustomize', { kustomize: {} }, {}, ['application.yaml', 'kustomization.yaml']],
  ])('gets an Application if %s', async (_why, tool, input, names) => {
    const { changed, read } = await plan([generating('apps/*', { source: tool }), sonarr], {
      files,
      ...input,
    });
    expect(changed).toEqual(names.map((name) => `apps/chatelaine/${name}`));
    expect(read('apps/chatelaine/application.yaml').metadata.name).toBe('chatelaine-bot');
  });

  test('has its pattern used for new secrets, even before it has generated anything', async () => {
    const { site } = await plan([generating('services/*'), app('sonarr', 'apps/sonarr')], { files });
    expect([site.path, site.appDirectory]).toEqual(['services/chatelaine', 'services/{app}']);
  });

  test('that excludes the directory isn’t relied on', async () => {
    const { site } = await plan([generating('apps/*', {}, ['apps/c*']), sonarr], { files });
    expect(site).toMatchObject({ path: 'chatelaine.yaml', isManual: true });
  });
});

test.each([
  [['media', 'home'], 'objects'],
  [['media', 'media'], undefined],
])(
  'if apps have no directories, ExternalSecrets for %s make %s the directory for new secrets',
  async (namespaces, expected) => {
    const secrets = namespaces.map((namespace, index) => [
      `objects/${index}.yaml`,
      stringify({
        apiVersion: 'external-secrets.io/v1',
        kind: 'ExternalSecret',
        metadata: { name: `s${index}`, namespace },
      }),
    ]);
    const { appDirectory } = await plan([app('extras', 'objects', 'default')], {
      files: Object.fromEntries(secrets),
    });
    expect(appDirectory).toBe(expected);
  },
);

test('without a deployer, the values are written for the Helm CLI', async () => {
  const { after, deploySteps } = await planSite({ files: {}, answers: { namespace: 'keys' } });
  expect(deploySteps.join()).toContain(
    'helm install chatelaine oci://registry.example.org/charts/chatelaine --version 1.2.3 --namespace keys --create-namespace --values chatelaine-values.yaml',
  );
  expect(after.get('chatelaine-values.yaml')).toContain('address: http://vault.security.svc:8200');
  const again = await planSite({ files: Object.fromEntries(after) });
  expect(again).toMatchObject({ changed: [], installation: { namespace: 'keys' } });
});

test('a location is offered only once', async () => {
  const files = {
    'kustomization.yaml': list('platform/shelf', 'platform/album.yaml'),
    'platform/album.yaml': stringify({
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'album', namespace: 'album' },
    }),
    'platform/shelf/kustomization.yaml': list('deployment.yaml'),
    'platform/shelf/deployment.yaml': deployment('shelf'),
  };
  await expect(plan([app('infra', '.', 'shelf')], { files })).rejects.toThrow(
    /Choose one of: chatelaine\.yaml$/,
  );
});
