/** The behaviour that the simulated Argo CD shares with the real one. Each test has its own namespace and directory. */

import { describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import type { Answer, Api } from '../../../real/servers/api.ts';
import {
  applicationManifest,
  createApplication,
  type NewApplication,
  openApplication,
} from '../../../real/servers/argo-cd-application.ts';
import type { Changes } from '../../../real/servers/bare-repository.ts';
import { until } from '../../../real/servers/until.ts';

type Body = Answer['body'];

/** A cluster with Argo CD, and a repository that Argo CD can fetch from `url`. */
export interface ArgoCdServer {
  /** A client with admin permissions. */
  readonly api: Api;
  readonly url: string;
  /** Commits to `main`, and returns the commit's SHA. */
  commit(changes: Changes): Promise<string>;
}

function configMap(name: string, data: object = { word: 'first' }, metadata: object = {}): string {
  return stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name, ...metadata }, data });
}

/** The status of each resource by name, with a note if it needs pruning. */
function resourcesOf({ status }: Body): Record<string, string> {
  const entries = (status?.resources ?? []).map((each: Body) => [
    each.name,
    each.requiresPruning ? `${each.status}, requires pruning` : each.status,
  ]);
  return Object.fromEntries(entries);
}

function conditionsOf({ status }: Body): readonly string[] {
  return (status?.conditions ?? []).map(({ type }: Body) => type);
}

/** Creates the namespace `name`, and commits the files to the directory `name`. */
async function prepare({ api, url, commit }: ArgoCdServer, name: string, files: Changes) {
  const change = (changes: Changes): Promise<string> =>
    commit(Object.fromEntries(Object.entries(changes).map(([path, text]) => [`${name}/${path}`, text])));
  await api.need('POST', '/api/v1/namespaces', { metadata: { name } });
  const configMaps = `/api/v1/namespaces/${name}/configmaps`;
  const read = async (object: string): Promise<Body> => {
    const { status, body } = await api.call('GET', `${configMaps}/${object}`);
    return status === 404 ? undefined : body;
  };
  return { api, url, change, configMaps, read, first: await change(files) };
}

/** Also creates an Application for that directory and namespace. */
async function deploy(
  server: ArgoCdServer,
  name: string,
  files: Changes,
  more: Partial<NewApplication> = {},
) {
  const site = await prepare(server, name, files);
  const wanted = { name, url: site.url, path: name, destination: name, ...more };
  const app = await createApplication(site.api, wanted);
  // The real repo server may have cached the branch's previous commit for another Application.
  await app.refresh();
  return { ...site, app };
}

/** Runs the contract against a cluster with Argo CD. */
export function runArgoCdContract(title: string, getServer: () => ArgoCdServer): void {
  describe(`${title}: sources`, () => testSources(getServer));
  describe(`${title}: syncs`, () => testSyncs(getServer));
  describe(`${title}: failures`, () => testFailures(getServer));
  describe(`${title}: generated Applications`, () => testGenerated(getServer));
}

function testSources(getServer: () => ArgoCdServer): void {
  test('applies the top level of a plain directory, and tracks each object by annotation', async () => {
    const { app, first, read, url } = await deploy(getServer(), 'plain', {
      'one.yaml': configMap('one'),
      'namespace.yaml': stringify({ apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'plain-extra' } }),
      'elsewhere.yaml': configMap('elsewhere', undefined, { namespace: 'default' }),
      'nested/two.yaml': configMap('two'),
      'values.yaml': 'replicas: 2\n',
    });
    const { status } = await app.applied(first);
    expect(status.sourceType).toBe('Directory');
    expect(status.sync).toEqual({
      status: 'Synced',
      revision: first,
      comparedTo: {
        source: { repoURL: url, path: 'plain', targetRevision: 'main' },
        destination: { server: 'https://kubernetes.default.svc', namespace: 'plain' },
      },
    });
    expect(status.resources).toEqual([
      { version: 'v1', kind: 'ConfigMap', namespace: 'default', name: 'elsewhere', status: 'Synced' },
      { version: 'v1', kind: 'ConfigMap', namespace: 'plain', name: 'one', status: 'Synced' },
      { version: 'v1', kind: 'Namespace', name: 'plain-extra', status: 'Synced' },
    ]);
    expect((await read('one')).metadata.annotations).toEqual({
      'argocd.argoproj.io/tracking-id': 'plain:/ConfigMap:plain/one',
      'kubectl.kubernetes.io/last-applied-configuration': expect.stringContaining('"word":"first"'),
    });
  });

  test('follows recurse, include and exclude, for an Application in another namespace', async () => {
    const directory = { recurse: true, include: '{*.yaml,*.yml}', exclude: 'skipped/*' };
    const files = {
      'a/b/deep.yml': configMap('deep'),
      'skipped/more/other.yaml': configMap('other'),
      'data.json': JSON.stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'json' } }),
    };
    const { app, first, read } = await deploy(getServer(), 'filter', files, {
      namespace: 'filter',
      source: { directory },
    });
    expect(resourcesOf(await app.applied(first))).toEqual({ deep: 'Synced' });
    const { annotations } = (await read('deep')).metadata;
    expect(annotations['argocd.argoproj.io/tracking-id']).toBe('filter_filter:/ConfigMap:filter/deep');
  });

  test('applies only the files that a kustomization lists', async () => {
    const { app, first } = await deploy(getServer(), 'kustomize', {
      'kustomization.yaml': 'resources: [base]\n',
      'base/kustomization.yaml': 'resources: [one.yaml]\n',
      'base/one.yaml': configMap('one'),
      'unlisted.yaml': configMap('unlisted'),
    });
    const synced = await app.applied(first);
    expect([synced.status.sourceType, resourcesOf(synced)]).toEqual(['Kustomize', { one: 'Synced' }]);
  });

  test('renders a chart with values from another source, and drops braces that are not escaped', async () => {
    const server = getServer();
    const at = { repoURL: server.url, targetRevision: 'HEAD' };
    const sources = [
      { ...at, path: 'helm/chart', helm: { valueFiles: ['$values/helm/production.yaml'] } },
      { ...at, ref: 'values' },
      { ...at, path: 'helm/extra' },
    ];
    const template = `apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ .Release.Name }}
data:
  colour: {{ .Values.colour | quote }}
  size: {{ .Values.size | default "small" }}
  {{- if .Values.disabled }}
  disabled: "yes"
  {{- end }}
  escaped: "{{ \`{{ .KEY }}\` }}"
  unescaped: "{{ .KEY }}"
`;
    const files = {
      'chart/Chart.yaml': 'apiVersion: v2\nname: web\nversion: 1.0.0\n',
      'chart/values.yaml': 'colour: red\n',
      'chart/templates/configmap.yaml': template,
      'chart/outside.yaml': configMap('outside'),
      'production.yaml': 'colour: blue\n',
      'extra/one.yaml': configMap('one'),
    };
    const { app, first, read } = await deploy(server, 'helm', files, {
      spec: { source: undefined, sources },
    });
    const synced = await app.applied(first);
    expect(resourcesOf(synced)).toEqual({ helm: 'Synced', one: 'Synced' });
    expect(synced.status.sync).toMatchObject({ revisions: [first, first, first], comparedTo: { sources } });
    expect(synced.status.sync.revision).toBeUndefined();
    expect(synced.status.sourceTypes).toEqual(['Helm', '', 'Directory']);
    expect((await read('helm')).data).toEqual({
      colour: 'blue',
      size: 'small',
      escaped: '{{ .KEY }}',
      unescaped: '',
    });
  });
}

function testSyncs(getServer: () => ArgoCdServer): void {
  test('after a refresh, reports the new revision before the new object is synced, and prunes', async () => {
    const files = { 'one.yaml': configMap('one'), 'old.yaml': configMap('old') };
    const { api, app, first, change, read } = await deploy(getServer(), 'refresh', files);
    await app.applied(first);
    const versions: Body[] = [];
    const stop = api.watch('/apis/argoproj.io/v1alpha1/namespaces/argocd/applications', (each) => {
      if (each.metadata.name === 'refresh') versions.push(each);
    });
    await until(async () => versions.length > 0, { what: 'the watch to start' });
    const second = await change({ 'two.yaml': configMap('two'), 'old.yaml': null });
    expect((await app.refresh()).status.sync.revision).toBe(second);
    const synced = await app.applied(second);
    await stop();
    expect(resourcesOf(versions.find(({ status }) => status.sync.revision === second))).toEqual({
      old: 'OutOfSync, requires pruning',
      one: 'Synced',
      two: 'OutOfSync',
    });
    expect(resourcesOf(synced)).toEqual({ one: 'Synced', two: 'Synced' });
    expect(synced.status.operationState).toMatchObject({
      phase: 'Succeeded',
      syncResult: { revision: second },
    });
    expect(await read('old')).toBeUndefined();
  });

  test('starts no sync for a commit that changes none of its objects', async () => {
    const { app, first, change } = await deploy(getServer(), 'unrelated', { 'one.yaml': configMap('one') });
    await app.applied(first);
    const second = await change({ 'README.md': 'Not a manifest' });
    await app.refresh();
    expect((await app.applied(second)).status.operationState.syncResult.revision).toBe(first);
  });

  test('without an automated sync, waits for a manual one', async () => {
    const spec = { syncPolicy: { automated: { enabled: false } } };
    const { app, first, read } = await deploy(
      getServer(),
      'manual',
      { 'one.yaml': configMap('one') },
      { spec },
    );
    const waiting = await app.refresh();
    expect(waiting.status.sync).toMatchObject({ status: 'OutOfSync', revision: first });
    expect([waiting.operation, waiting.status.operationState, await read('one')]).toEqual([
      undefined,
      undefined,
      undefined,
    ]);
    await app.sync();
    expect(resourcesOf(await app.applied(first))).toEqual({ one: 'Synced' });
  });

  test('without automated pruning, keeps a removed object until a sync prunes it', async () => {
    const files = { 'one.yaml': configMap('one'), 'old.yaml': configMap('old') };
    const { app, first, change, read } = await deploy(getServer(), 'prune', files, {
      spec: { syncPolicy: { automated: {} } },
    });
    await app.applied(first);
    const second = await change({ 'old.yaml': null });
    const waiting = await app.refresh();
    expect(resourcesOf(waiting)).toEqual({ old: 'OutOfSync, requires pruning', one: 'Synced' });
    expect([waiting.operation, waiting.status.operationState.syncResult.revision]).toEqual([
      undefined,
      first,
    ]);
    const { phase, syncResult } = (await app.sync()).status.operationState;
    expect(phase).toBe('Succeeded');
    expect(syncResult.resources).toContainEqual(
      expect.objectContaining({ name: 'old', status: 'PruneSkipped' }),
    );
    await app.sync({ prune: true });
    await app.applied(second);
    expect(await read('old')).toBeUndefined();
  });

  test('self-heals a changed field, but keeps added fields and still reports Synced', async () => {
    const files = { 'one.yaml': configMap('one', { word: 'first', dropped: 'soon' }) };
    const { api, app, first, change, configMaps, read } = await deploy(getServer(), 'heal', files);
    await app.applied(first);
    const byHand = {
      metadata: { annotations: { 'force-sync': '1' } },
      data: { word: 'edited', added: 'by hand' },
    };
    await api.patch('merge', `${configMaps}/one`, byHand);
    await until(async () => (await read('one')).data.word === 'first', { what: 'the self-heal' });
    await app.applied(first);
    const second = await change({ 'one.yaml': configMap('one') });
    await app.refresh();
    await app.applied(second);
    const { metadata, data } = await read('one');
    expect([metadata.annotations['force-sync'], data]).toEqual(['1', { word: 'first', added: 'by hand' }]);
  });

  test('an ExternalSecret is Synced despite its defaults, and despite a dataFrom that was added by hand', async () => {
    const spec = {
      secretStoreRef: { kind: 'ClusterSecretStore', name: 'vault' },
      data: [{ secretKey: 'key', remoteRef: { key: 'own', property: 'key' } }],
    };
    const manifest = {
      apiVersion: 'external-secrets.io/v1',
      kind: 'ExternalSecret',
      metadata: { name: 'one' },
      spec,
    };
    const { api, app, first } = await deploy(getServer(), 'defaults', { 'one.yaml': stringify(manifest) });
    await app.applied(first);
    const path = '/apis/external-secrets.io/v1/namespaces/defaults/externalsecrets/one';
    await api.patch('merge', path, { spec: { dataFrom: [{ extract: { key: 'other' } }] } });
    await app.sync();
    expect(resourcesOf(await app.refresh())).toEqual({ one: 'Synced' });
    expect((await api.need('GET', path)).spec.dataFrom).toMatchObject([{ extract: { key: 'other' } }]);
  });

  test('keeps a restart annotation and an added variable in a Deployment, and removes one that left Git', async () => {
    const template = (names: readonly string[], metadata: object) => ({
      metadata,
      spec: {
        containers: [{ name: 'app', image: 'app:1', env: names.map((name) => ({ name, value: '1' })) }],
      },
    });
    const labels = { app: 'web' };
    const deployment = (...names: readonly string[]): Changes => ({
      'web.yaml': stringify({
        apiVersion: 'apps/v1',
        kind: 'Deployment',
        metadata: { name: 'web' },
        spec: { selector: { matchLabels: { ...labels } }, template: template(names, { labels }) },
      }),
    });
    const { api, app, first, change } = await deploy(getServer(), 'restart', deployment('KEPT', 'DROPPED'));
    await app.applied(first);
    const path = '/apis/apps/v1/namespaces/restart/deployments/web';
    const annotations = { 'chatelaine.dev/restarted-by': '1' };
    await api.patch('strategic', path, { spec: { template: template(['ADDED'], { annotations }) } });
    const second = await change(deployment('KEPT'));
    await app.refresh();
    await app.applied(second);
    const { metadata, spec } = (await api.need('GET', path)).spec.template;
    expect(metadata.annotations).toEqual(annotations);
    expect(spec.containers[0].env.map(({ name }: Body) => name).toSorted()).toEqual(['ADDED', 'KEPT']);
  });

  test('ignores an object that carries a copy of the tracking annotation', async () => {
    const { api, app, first, configMaps, read } = await deploy(getServer(), 'copy', {
      'one.yaml': configMap('one'),
    });
    await app.applied(first);
    const annotations = { 'argocd.argoproj.io/tracking-id': 'copy:/ConfigMap:copy/one' };
    await api.need('POST', configMaps, { metadata: { name: 'two', annotations } });
    await app.sync({ prune: true });
    expect((await app.refresh()).status.sync.status).toBe('Synced');
    expect(await read('two')).toBeDefined();
  });
}

function testFailures(getServer: () => ArgoCdServer): void {
  test('retries a failed sync, reports SyncError, and does not sync that commit again until asked', async () => {
    const files = {
      'one.yaml': configMap('one'),
      'lost.yaml': configMap('lost', undefined, { namespace: 'not-yet' }),
    };
    const syncPolicy = { automated: { selfHeal: true }, retry: { limit: 1, backoff: { duration: '1s' } } };
    const { api, app, first } = await deploy(getServer(), 'failed', files, { spec: { syncPolicy } });
    const failed = await app.seen('a SyncError', (each) => conditionsOf(each).includes('SyncError'));
    expect(resourcesOf(failed)).toEqual({ one: 'Synced', lost: 'OutOfSync' });
    expect(failed.status.operationState).toMatchObject({
      phase: 'Failed',
      retryCount: 1,
      message: expect.stringMatching(/namespaces "not-yet" not found.*\(retried 1 times\)/),
      syncResult: { revision: first },
    });
    await api.need('POST', '/api/v1/namespaces', { metadata: { name: 'not-yet' } });
    const refreshed = await app.refresh();
    expect([refreshed.operation, conditionsOf(refreshed)]).toEqual([undefined, ['SyncError']]);
    await app.sync();
    expect(conditionsOf(await app.applied(first))).toEqual([]);
  });

  test('reports ComparisonError and no commit if the manifests cannot be generated', async () => {
    const files = { 'kustomization.yaml': 'resources: [one.yaml]\n', 'one.yaml': configMap('one') };
    const { app, first, change, read } = await deploy(getServer(), 'broken', files);
    await app.applied(first);
    await change({ 'kustomization.yaml': 'resources: [one.yaml, missing.yaml]\n' });
    const broken = await app.refresh();
    expect(conditionsOf(broken)).toEqual(['ComparisonError']);
    expect(broken.status.sync).toMatchObject({ status: 'Unknown', revision: 'main' });
    expect(resourcesOf(broken)).toEqual({ one: 'Unknown, requires pruning' });
    expect(broken.status.sourceType).toBeUndefined();
    expect(await read('one')).toBeDefined();
  });

  test('does not prune its last object automatically', async () => {
    const { app, first, change } = await deploy(getServer(), 'last', {
      'one.yaml': configMap('one'),
      'README.md': 'Stays',
    });
    await app.applied(first);
    await change({ 'one.yaml': null });
    const refused = await app.refresh();
    expect(resourcesOf(refused)).toEqual({ one: 'OutOfSync, requires pruning' });
    expect(refused.status.conditions).toMatchObject([
      { type: 'SyncError', message: expect.stringContaining('auto-sync will wipe out all resources') },
    ]);
  });

  test('reports InvalidSpecError for a cluster that it does not know', async () => {
    const spec = { destination: { name: 'unknown', namespace: 'invalid' } };
    const { app } = await deploy(getServer(), 'invalid', { 'one.yaml': configMap('one') }, { spec });
    const invalid = await app.read();
    expect([invalid.status.sync.status, conditionsOf(invalid)]).toEqual(['Unknown', ['InvalidSpecError']]);
  });
}

function testGenerated(getServer: () => ArgoCdServer): void {
  test('a parent creates its child, and stays Synced when the child is refreshed', async () => {
    const server = getServer();
    const child = applicationManifest({
      name: 'child',
      url: server.url,
      path: 'parent/child',
      destination: 'parent',
    });
    const files = { 'child.yaml': stringify(child), 'child/one.yaml': configMap('one') };
    const { api, app, first } = await deploy(server, 'parent', files);
    const created = openApplication(api, 'child');
    expect(resourcesOf(await created.applied(first))).toEqual({ one: 'Synced' });
    await created.refresh();
    expect((await app.applied(first)).status.resources).toEqual([
      {
        group: 'argoproj.io',
        version: 'v1alpha1',
        kind: 'Application',
        namespace: 'argocd',
        name: 'child',
        status: 'Synced',
      },
    ]);
  });

  test('a Git directory generator adds and removes Applications after a refresh', async () => {
    const files = { 'a/a.yaml': configMap('a'), 'skipped/s.yaml': configMap('s') };
    const { api, url, first, change, read } = await prepare(getServer(), 'set', files);
    const sets = '/apis/argoproj.io/v1alpha1/namespaces/argocd/applicationsets';
    const annotation = 'argocd.argoproj.io/application-set-refresh';
    const directories = [{ path: 'set/*' }, { path: 'set/skipped', exclude: true }];
    const { spec } = applicationManifest({
      name: '',
      url,
      path: '{{.path.path}}',
      destination: '{{index .path.segments 0}}',
    });
    await api.need('POST', sets, {
      apiVersion: 'argoproj.io/v1alpha1',
      kind: 'ApplicationSet',
      metadata: { name: 'set', annotations: { [annotation]: 'true' } },
      spec: {
        goTemplate: true,
        generators: [{ git: { repoURL: url, revision: 'main', directories } }],
        template: { metadata: { name: 'set-{{.path.basename}}' }, spec },
      },
    });
    const { metadata } = await openApplication(api, 'set-a').applied(first);
    expect(metadata.ownerReferences).toMatchObject([{ kind: 'ApplicationSet', name: 'set' }]);
    const second = await change({ 'a/a.yaml': null, 'b/b.yaml': configMap('b') });
    await api.patch('merge', `${sets}/set`, { metadata: { annotations: { [annotation]: 'true' } } });
    await openApplication(api, 'set-b').applied(second);
    await until(async () => (await read('a')) === undefined, { what: 'the removed directory to be pruned' });
    expect((await api.need('GET', `${sets}/set`)).metadata.annotations?.[annotation]).toBeUndefined();
    expect((await api.call('GET', openApplication(api, 'set-skipped').path)).status).toBe(404);
  });
}
