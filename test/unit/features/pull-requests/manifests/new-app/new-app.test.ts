import { describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { type App, argoSnapshot, chart, deployment, fluxSnapshot, kustomization } from '../layouts.ts';
import { apply, type Files, manifests, requestFor, settings, textIn } from '../repository.ts';

const at = (application: string) => manifests({ paths: { ...settings.paths, application } });

const request = requestFor('token');

describe('with an Argo CD Application for each app', () => {
  const source = { repoURL: 'https://git.example.org/cluster', targetRevision: 'HEAD' };
  const server = 'https://kubernetes.default.svc';
  const syncPolicy = { automated: { prune: true }, syncOptions: ['CreateNamespace=true'] };
  const application = (name: string, namespace: string, project: string, more = {}) => ({
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Application',
    metadata: { name, namespace: 'argocd' },
    spec: {
      project,
      source: { ...source, path: `apps/${name}` },
      destination: { server, namespace },
      syncPolicy,
      ...more,
    },
  });

  interface Setup {
    /** Each app's name, namespace and project. */
    readonly apps?: readonly string[];
    readonly spec?: (name: string) => object;
    readonly files?: Files;
    readonly root?: Partial<App>;
    readonly others?: readonly App[];
  }

  function snapshotFor({
    apps = ['shelf media tv', 'album media tv'],
    spec,
    files,
    root,
    others = [],
  }: Setup) {
    const all = apps.map((each) => each.split(' '));
    const own = all.flatMap(([name, namespace, project]) => [
      [`argocd/${name}-${project}.yaml`, stringify(application(name, namespace, project, spec?.(name)))],
      [`apps/${name}/web.yaml`, deployment(name)],
    ]);
    const applied = all.map(([name]) => `Application ${name}`);
    return argoSnapshot({ ...Object.fromEntries(own), ...files }, [
      { name: 'root', namespace: 'argocd', source: { path: 'argocd' }, applied, ...root },
      ...all.map(([name, namespace, project]) => ({
        name,
        namespace,
        project,
        source: { path: `apps/${name}` },
      })),
      ...others,
    ]);
  }

  const planner = at('apps/{app}/secret.yaml');
  const plan = async (setup: Setup) => planner.newExternalSecret(await snapshotFor(setup), request);
  const declared = 'argocd/jellyfin-tv.yaml';

  test.each<[string, Setup]>([
    [
      'the project and file name of its own namespace',
      { apps: ['dns ops admin', 'vpn ops admin', 'shelf media tv'] },
    ],
    ['the project that all other namespaces use', { apps: ['shelf books tv', 'album photos tv'] }],
    [
      'nothing that would deploy or change more',
      {
        spec: (name) => ({
          source: undefined,
          sources: [
            { repoURL: 'https://charts.example.org', chart: 'admin' },
            { ...source, path: `apps/${name}`, plugin: { name: 'shell' }, kustomize: { namespace: 'ops' } },
          ],
          syncPolicy: { ...syncPolicy, managedNamespaceMetadata: { labels: { privileged: 'true' } } },
        }),
      },
    ],
  ])('a new app gets an Application with %s', async (_, setup) => {
    const planned = await plan(setup);
    expect(planned.files.map(({ path }) => path)).toEqual(['apps/jellyfin/secret.yaml', declared]);
    expect(parse(textIn(planned, declared))).toEqual(application('jellyfin', 'media', 'tv'));
    expect(planned.object).toMatchObject({
      builtBy: { kind: 'Application', name: 'jellyfin' },
      declaration: { path: declared, builtBy: { name: 'root' } },
    });
  });

  describe('the removal of its only secret', () => {
    const name = { kind: 'ExternalSecret', target: request.target };
    async function removal(applied: readonly string[] = []) {
      const own = { name: 'jellyfin', project: 'tv', source: { path: 'apps/jellyfin' } };
      const snapshot = await snapshotFor({
        files: apply({}, await plan({})),
        root: { applied: ['shelf', 'album', 'jellyfin'].map((each) => `Application ${each}`) },
        others: [{ ...own, applied: ['ExternalSecret jellyfin', ...applied] }],
      });
      return planner.remove(snapshot, name);
    }

    test('removes the Application, and warns if that has no finalizer', async () => {
      const { files, notes } = await removal();
      expect(files).toEqual(['apps/jellyfin/secret.yaml', declared].map((path) => ({ path, remove: true })));
      expect(JSON.stringify(notes)).toContain('leaves the ExternalSecret in the cluster');
    });

    test('is refused if the Application has applied anything else', async () => {
      await expect(removal(['Deployment jellyfin'])).rejects.toThrow('has also applied other resources');
    });
  });

  test('a new app becomes a chart if the others are', async () => {
    const snapshot = await snapshotFor({ files: { 'apps/shelf/Chart.yaml': chart('shelf') } });
    const { files } = await at('apps/{app}/templates/secret.yaml').newExternalSecret(snapshot, request);
    expect(files.map(({ path }) => path)).toEqual([
      'apps/jellyfin/templates/secret.yaml',
      declared,
      'apps/jellyfin/Chart.yaml',
    ]);
  });

  test('the namespace may be new only if the Application creates it', async () => {
    expect(await planner.createsNamespace(await snapshotFor({}), request)).toBe(true);
    expect(
      await planner.createsNamespace(await snapshotFor({ spec: () => ({ syncPolicy: {} }) }), request),
    ).toBe(false);
  });

  test.each<[string, Setup]>([
    ['there is only one other app', { apps: ['shelf media tv'] }],
    ['the projects differ', { apps: ['shelf books admin', 'album photos admin', 'pad notes tv'] }],
    ['all apps belong to one other namespace', { apps: ['shelf ops admin', 'album ops admin'] }],
    ['the Applications aren’t applied from Git', { root: { applied: [] } }],
    [
      'the parent would skip the file',
      { root: { source: { path: 'argocd', directory: { exclude: 'j*' } } } },
    ],
    ['the directory holds a disabled app', { files: { 'apps/jellyfin/web.yaml': deployment('jellyfin') } }],
    ['a patch changes their project', { spec: () => ({ project: 'default' }) }],
    [
      'an app that is declared elsewhere has another project',
      { others: [{ name: 'x', project: 'strict', source: { path: 'x' } }] },
    ],
    ['the file exists', { files: { [declared]: '# Disabled\n' } }],
    [
      'another file has the name',
      { files: { 'argocd/x.yaml': stringify(application('jellyfin', 'ops', 'tv')) } },
    ],
    [
      'the cluster has the name',
      { others: [{ name: 'jellyfin', namespace: 'ops', source: { chart: 'x' } }] },
    ],
  ])('says what to create first if %s', async (_, setup) => {
    await expect(plan(setup)).rejects.toMatchObject({
      code: 'manifest-refused',
      next: expect.stringContaining(
        'add an Argo CD Application first that deploys apps/jellyfin to the namespace media',
      ),
    });
  });
});

describe('with a Flux Kustomization for each app', () => {
  const unit = (name: string, more = {}) => ({
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { name: `app-${name}`, namespace: 'flux-system' },
    spec: {
      targetNamespace: 'media',
      path: `./apps/media/${name}/app`,
      serviceAccountName: 'media',
      sourceRef: { kind: 'GitRepository', name: 'flux-system' },
      prune: true,
      interval: '30m',
      ...more,
    },
  });
  const listing = 'apps/media/kustomization.yaml';
  const declared = 'apps/media/jellyfin/ks.yaml';
  const filesWith = (more: (name: string) => object = () => ({})): Files => ({
    [listing]: kustomization(['./album/ks.yaml', './shelf/ks.yaml']),
    ...Object.fromEntries(
      ['album', 'shelf'].flatMap((name) => [
        [`apps/media/${name}/ks.yaml`, stringify(unit(name, more(name)))],
        [`apps/media/${name}/app/kustomization.yaml`, kustomization(['./web.yaml'])],
        [`apps/media/${name}/app/web.yaml`, deployment(name)],
      ]),
    ),
  });
  const planner = at('apps/{namespace}/{app}/app/secret.yaml');
  const plan = async (files: Files, asked = request) =>
    planner.newExternalSecret(await fluxSnapshot(files, 'apps'), asked);

  test('a new app gets one with the same service account, and only that one applies the secret', async () => {
    const files = filesWith((name) => ({
      dependsOn: [{ name: `${name}-db` }],
      patches: [{ patch: '[]' }],
      force: true,
    }));
    const planned = await plan(files);
    expect(textIn(planned, declared)).toBe(stringify(unit('jellyfin')));
    const merged = await fluxSnapshot(apply(files, planned), 'apps');
    const applier = await merged.appliedBy({
      kind: 'ExternalSecret',
      group: 'external-secrets.io',
      ...request.target,
    });
    expect([applier?.name, applier?.otherAppliers]).toEqual(['app-jellyfin', undefined]);
  });

  test('finds the file of an app whose name many namespaces have', async () => {
    const namesakes = ['a', 'b', 'c', 'd'].flatMap((namespace) =>
      ['album', 'shelf'].map((name) => [`apps/${namespace}/${name}.yaml`, deployment(name, namespace)]),
    );
    const planned = await plan({ ...filesWith(), ...Object.fromEntries(namesakes) });
    expect(textIn(planned, declared)).toBe(stringify(unit('jellyfin')));
  });

  test.each([
    ['the service accounts differ', (name: string) => ({ serviceAccountName: name })],
    ['the others deploy to another cluster', () => ({ kubeConfig: { secretRef: { name: 'remote' } } })],
  ])('none is added if %s', async (_, more) => {
    const { files } = await plan(filesWith(more));
    expect(files.map(({ path }) => path)).toEqual(['apps/media/jellyfin/app/secret.yaml', listing]);
  });

  test('none gets the service account of apps whose namespace is unknown', async () => {
    const snapshot = await fluxSnapshot(
      filesWith(() => ({ targetNamespace: undefined })),
      'apps',
    );
    const { object } = await at('apps/media/{app}/app/secret.yaml').newExternalSecret(snapshot, request);
    expect(object.declaration).toBeUndefined();
  });

  test('says what to create first if nothing else would deploy the directory', async () => {
    const files = {
      'cluster/all.yaml': stringify(unit('album')),
      'apps/media/album/app/web.yaml': deployment('album'),
    };
    await expect(
      planner.newExternalSecret(await fluxSnapshot(files, 'cluster'), request),
    ).rejects.toMatchObject({
      next: expect.stringContaining('add a Flux Kustomization first that deploys apps/media/jellyfin/app'),
    });
  });

  describe('the removal of its only secret', () => {
    const name = { kind: 'ExternalSecret', target: request.target };
    const added = async () => apply(filesWith(), await plan(filesWith()));
    const remove = async (files: Files) => planner.remove(await fluxSnapshot(files, 'apps'), name);

    test('restores the repository', async () => {
      const files = await added();
      expect(apply(files, await remove(files))).toEqual(filesWith());
    });

    test.each<[string, Files, string]>([
      [
        'its Kustomization was edited',
        { [declared]: stringify(unit('jellyfin', { force: true })) },
        'differ',
      ],
      ['someone left a comment', { [declared]: `# Keep this\n${stringify(unit('jellyfin'))}` }, 'differ'],
      ['its directory has another file', { 'apps/media/jellyfin/app/notes.md': 'Soon' }, 'differ'],
      [
        'another app depends on it',
        { 'apps/media/album/ks.yaml': stringify(unit('album', { dependsOn: [{ name: 'app-jellyfin' }] })) },
        'is a dependency of flux-system/app-album',
      ],
    ])('says what to edit if %s', async (_, edits, why) => {
      await expect(remove({ ...(await added()), ...edits })).rejects.toMatchObject({
        problem: expect.stringContaining(why),
        next: expect.stringContaining('delete apps/media/jellyfin/app and the Flux Kustomization'),
      });
    });

    test('is refused if another kustomization lists its Kustomization', async () => {
      const other = { 'staging/kustomization.yaml': kustomization([`../${declared}`]) };
      await expect(remove({ ...(await added()), ...other })).rejects.toThrow('would still refer to');
    });
  });

  test('after a conflict, a pull request keeps its Kustomization, and an older one gains none', async () => {
    const first = await plan(filesWith());
    const other = await plan(filesWith(), { ...request, target: { ...request.target, name: 'pad' } });
    const base = await fluxSnapshot(apply(filesWith(), other), 'apps');
    const text = textIn(first, first.object.path);
    const again = await planner.writtenFile(base, first.object, text);
    expect(again.object).toEqual(first.object);
    expect(textIn(again, listing)).toContain('- ./jellyfin/ks.yaml\n  - ./pad/ks.yaml');
    const older = await planner.writtenFile(base, { ...first.object, declaration: undefined }, text);
    expect(older.files.map(({ path }) => path)).toEqual([first.object.path, listing]);
  });
});
