import { beforeAll, describe, expect, test } from 'vitest';
import { stringify } from 'yaml';
import type { Api } from '../../../real/servers/api.ts';
import type { Changes } from '../../../real/servers/bare-repository.ts';
import { applyFolder, type FluxFolder, readyOf } from '../../../real/servers/flux-folder.ts';
import { until } from '../../../real/servers/until.ts';

/** A cluster with Flux, and a repository whose branch `main` Flux can fetch from this URL. */
export interface FluxServer {
  /** A client with admin permissions. */
  readonly api: Api;
  readonly url: string;
  /** Commits to `main`, and returns the commit's SHA. */
  commit(message: string, changes: Changes): Promise<string>;
}

const configMaps = '/api/v1/namespaces/contract/configmaps';

function configMap(name: string, word: string): string {
  return stringify({ apiVersion: 'v1', kind: 'ConfigMap', metadata: { name }, data: { word } });
}

/**
 * Runs the contract against a cluster with Flux. Each test continues from the state that the
 * previous one left.
 */
export function runFluxContract(title: string, getServer: () => FluxServer): void {
  describe(title, () => {
    let head = '';
    let folder: FluxFolder;

    async function commit(message: string, changes: Changes): Promise<string> {
      head = await getServer().commit(message, changes);
      return head;
    }

    const wordOf = async (name: string): Promise<unknown> =>
      (await folder.read(`${configMaps}/${name}`)).data.word;

    beforeAll(async () => {
      const { api, url } = getServer();
      await api.need('POST', '/api/v1/namespaces', {
        apiVersion: 'v1',
        kind: 'Namespace',
        metadata: { name: 'contract' },
      });
      await commit('Begin', { 'apps/one.yaml': configMap('one', 'first'), 'README.md': 'not applied' });
      folder = await applyFolder(api, {
        namespace: 'contract',
        name: 'apps',
        url,
        path: './apps',
        spec: { targetNamespace: 'contract', postBuild: { substitute: { NAME: 'world' } } },
      });
    });

    test('applies the manifests, and reports the commit and an inventory by namespace, name, group and kind', async () => {
      const object = await folder.applied(head);
      expect(readyOf(object)).toMatchObject({
        status: 'True',
        reason: 'ReconciliationSucceeded',
        message: `Applied revision: main@sha1:${head}`,
      });
      expect(object.status.lastHandledReconcileAt).toBeUndefined();
      expect(object.status.inventory.entries).toEqual([{ id: 'contract_one__ConfigMap', v: 'v1' }]);
      const { metadata, data } = await folder.read(`${configMaps}/one`);
      expect(data).toEqual({ word: 'first' });
      expect(metadata.labels).toMatchObject({
        'kustomize.toolkit.fluxcd.io/name': 'apps',
        'kustomize.toolkit.fluxcd.io/namespace': 'contract',
      });
    });

    test('applies nothing new until the source is reconciled', async () => {
      const before = head;
      await commit('Change', { 'apps/one.yaml': configMap('one', 'hello ${NAME}') });
      const { status } = await folder.ask(folder.kustomization);
      expect(status.lastAppliedRevision).toBe(`main@sha1:${before}`);
      expect(await wordOf('one')).toBe('first');
    });

    test('applies a new commit once the source is reconciled, and substitutes variables', async () => {
      const source = await folder.ask(folder.source);
      expect(source.status.artifact.revision).toBe(`main@sha1:${head}`);
      expect(readyOf(source)).toMatchObject({
        status: 'True',
        reason: 'Succeeded',
        message: `stored artifact for revision 'main@sha1:${head}'`,
      });
      await folder.ask(folder.kustomization);
      await folder.applied(head);
      expect(await wordOf('one')).toBe('hello world');
    });

    test('responds to a request with Ready=True while suspended, but applies nothing', async () => {
      const { api } = getServer();
      const before = head;
      await api.patch('merge', folder.kustomization, { spec: { suspend: true } });
      const sha = await commit('Wait', { 'apps/one.yaml': configMap('one', 'third') });
      await folder.ask(folder.source);
      const answered = await folder.ask(folder.kustomization);
      expect(readyOf(answered)).toMatchObject({ status: 'True' });
      expect(answered.status.lastAppliedRevision).toBe(`main@sha1:${before}`);
      expect(await wordOf('one')).toBe('hello world');
      await api.patch('merge', folder.kustomization, { spec: { suspend: false } });
      await folder.applied(sha);
      expect(await wordOf('one')).toBe('third');
    });

    test('preserves annotations that others added', async () => {
      const patch = { metadata: { annotations: { 'chatelaine.dev/mine': 'kept' } } };
      const path = `${configMaps}/one?fieldManager=chatelaine`;
      expect((await getServer().api.patch('merge', path, patch)).status).toBe(200);
      const sha = await commit('Go on', { 'apps/one.yaml': configMap('one', 'fourth') });
      await folder.ask(folder.source);
      await folder.applied(sha);
      const { metadata, data } = await folder.read(`${configMaps}/one`);
      expect(data).toEqual({ word: 'fourth' });
      expect(metadata.annotations).toMatchObject({ 'chatelaine.dev/mine': 'kept' });
    });

    test('reports the failed revision, and keeps the last applied revision', async () => {
      const before = head;
      const broken = await commit('Break', { 'apps/broken.yaml': 'kind: ConfigMap\n' });
      await folder.ask(folder.source);
      const failed = await folder.seen('it to fail', (object) => readyOf(object)?.status === 'False');
      expect(readyOf(failed)).toMatchObject({ status: 'False', reason: 'BuildFailed' });
      const retrying = { type: 'Reconciling', status: 'True', reason: 'ProgressingWithRetry' };
      expect(failed.status.conditions).toContainEqual(expect.objectContaining(retrying));
      expect(failed.status).toMatchObject({
        lastAttemptedRevision: `main@sha1:${broken}`,
        lastAppliedRevision: `main@sha1:${before}`,
      });
      const fixed = await commit('Fix', {
        'apps/broken.yaml': null,
        'apps/two.yaml': configMap('two', 'x'),
      });
      await folder.ask(folder.source);
      await folder.applied(fixed);
      expect(await wordOf('two')).toBe('x');
    });

    test('prunes objects that were removed from the repository', async () => {
      const sha = await commit('Prune', { 'apps/two.yaml': null });
      await folder.ask(folder.source);
      await folder.applied(sha);
      expect((await getServer().api.call('GET', `${configMaps}/two`)).status).toBe(404);
    });

    test('uses the kustomizations of subdirectories if a directory has none', async () => {
      const kustomization = { apiVersion: 'kustomize.config.k8s.io/v1beta1', kind: 'Kustomization' };
      const sha = await commit('Deepen', {
        'apps/below/kustomization.yaml': stringify({ ...kustomization, resources: ['./deeper/three.yaml'] }),
        'apps/below/deeper/three.yaml': configMap('three', 'listed'),
        'apps/below/unlisted.yaml': configMap('four', 'not listed'),
        'apps/plain/five.yaml': configMap('five', 'found'),
      });
      await folder.ask(folder.source);
      const { status } = await folder.applied(sha);
      const ids = status.inventory.entries.map(({ id }: { readonly id: string }) => id);
      expect(ids.toSorted()).toEqual(['five', 'one', 'three'].map((name) => `contract_${name}__ConfigMap`));
    });

    test('substitutes values from a Secret, and picks up a new value on request', async () => {
      const { api } = getServer();
      const secrets = '/api/v1/namespaces/contract/secrets';
      const put = (word: string, labels: object = {}) =>
        api.patch('merge', `${secrets}/words`, {
          metadata: { labels },
          data: { WORD: Buffer.from(word).toString('base64') },
        });
      const filled = (word: string) => (): Promise<boolean> => wordOf('filled').then((each) => each === word);
      const data = { WORD: Buffer.from('first').toString('base64') };
      await api.need('POST', secrets, {
        apiVersion: 'v1',
        kind: 'Secret',
        metadata: { name: 'words' },
        data,
      });
      const postBuild = { substituteFrom: [{ kind: 'Secret', name: 'words' }] };
      await api.patch('merge', folder.kustomization, { spec: { postBuild } });
      const sha = await commit('Fill in', { 'apps/filled.yaml': configMap('filled', '${WORD} of ${NAME}') });
      await folder.ask(folder.source);
      const before = readyOf(await folder.applied(sha)).lastTransitionTime;
      expect(await wordOf('filled')).toBe('first of world');
      await put('second');
      const isAnew = async (): Promise<boolean> => {
        const { status } = await folder.ask(folder.kustomization);
        return readyOf({ status }).lastTransitionTime !== before;
      };
      await until(isAnew, { what: 'Ready to have a new time' });
      expect(await wordOf('filled')).toBe('second of world');
      await put('third', { 'reconcile.fluxcd.io/watch': 'Enabled' });
      await until(filled('third of world'), { what: 'Flux to notice a Secret with its label' });
    });

    test('waits for its dependencies', async () => {
      const { api } = getServer();
      await api.patch('merge', folder.kustomization, { spec: { dependsOn: [{ name: 'nobody' }] } });
      const waiting = await folder.seen('it to wait', (object) => readyOf(object)?.status === 'False');
      expect(readyOf(waiting).reason).toBe('DependencyNotReady');
      await api.patch('merge', folder.kustomization, { spec: { dependsOn: null } });
      await folder.applied(head);
    });
  });
}
