import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { argoSnapshot, deployment } from '../features/pull-requests/manifests/layouts.ts';
import { manifests, requestFor, textIn } from '../features/pull-requests/manifests/repository.ts';

const secret = (name: string, { metadata = {}, spec = {}, target = {} } = {}): string =>
  stringify({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name, namespace: 'media', ...metadata },
    spec: {
      secretStoreRef: { name: 'vault', kind: 'ClusterSecretStore' },
      refreshInterval: '1h0m0s',
      target: { name, ...target },
      data: [{ secretKey: 'token', remoteRef: { key: `media/${name}`, property: 'token' } }],
      ...spec,
    },
  });

/** The neighbours belong to other apps, and their files don't match the configured path. */
async function textNextTo(neighbour: (name: string) => string, settings = {}): Promise<string> {
  const files = {
    'apps/jellyfin/web.yaml': deployment('jellyfin'),
    'apps/shelf/shelf-vault.yaml': neighbour('shelf'),
    'apps/album/all.yaml': neighbour('album'),
  };
  const apps = ['jellyfin', 'shelf', 'album'].map((name) => ({ name, source: { path: `apps/${name}` } }));
  const plan = await manifests(settings).newExternalSecret(
    await argoSnapshot(files, apps),
    requestFor('token'),
  );
  return textIn(plan, plan.object.path);
}

test.each<[string, (name: string) => object]>([
  ['plain keys, no defaults and no suffix', () => ({})],
  ['a suffix and one default', (name) => ({ target: { name: `${name}-secrets`, creationPolicy: 'Owner' } })],
  ['a sync wave', () => ({ metadata: { annotations: { 'argocd.argoproj.io/sync-wave': '-1' } } })],
])('a new ExternalSecret follows neighbours with %s, whatever their files are called', async (_, style) => {
  expect(await textNextTo((name) => secret(name, style(name)))).toBe(secret('jellyfin', style('jellyfin')));
});

test('it takes nothing from them that changes what is read, or where it goes', async () => {
  const wider = {
    metadata: {
      labels: { 'argocd.argoproj.io/secret-type': 'cluster' },
      annotations: { 'example.org/replicate-to': '*', 'argocd.argoproj.io/sync-wave': '{{ .Values.x }}' },
    },
    target: { creationPolicy: 'Merge', deletionPolicy: 'Delete' },
    spec: { refreshInterval: '0', dataFrom: [{ extract: { key: 'shared/admin' } }] },
  };
  expect(await textNextTo((name) => secret(name, wider))).toBe(secret('jellyfin'));
});

test('the configured interval wins over theirs', async () => {
  expect(await textNextTo(secret, { refreshInterval: '5m' })).toContain('refreshInterval: 5m0s\n');
});

test('a schema comment for another kind is not copied', async () => {
  const above = `# yaml-language-server: $schema=deployment.json\n${deployment('web')}---\n`;
  expect(await textNextTo((name) => above + secret(name))).toBe(secret('jellyfin'));
});

test('a schema comment ends at a character that may be a line break', async () => {
  const comment = '# yaml-language-server: $schema=secret.json';
  expect(await textNextTo((name) => `${comment}\u0085{}\n${secret(name)}`)).toBe(
    `${comment}\n${secret('jellyfin')}`,
  );
});
