import { expect, test } from 'vitest';
import { withUnmet } from '../../../../commands/secret/status/references.ts';
import { findContents } from '../../../../src/adapters/external-secrets/effects/contents.ts';
import { SecretIndex } from '../../../../src/adapters/external-secrets/secret-index.ts';
import { PodSpec, requiredSecretsOf } from '../../../../src/adapters/workloads/pod-spec.ts';
import { compareReference, explainKey } from '../../../../src/changes/references/compare.ts';
import { findUnreachedHolders } from '../../../../src/changes/references/holders.ts';
import { ChatelaineError } from '../../../../src/core/errors.ts';
import { objectName, workload } from '../../../support/fake-cluster.ts';
import { identity, secretSummary, store } from '../../adapters/manifests.ts';

const name = objectName('app/app');
const keysAt = (path: string) => (path === 'app/app' ? ['OLD'] : undefined);

function open(spec: object, ...others: object[]) {
  const index = new SecretIndex(identity);
  index.putStore(store('vault', { path: 'kv' }));
  index.put(secretSummary('app/app', { spec }));
  for (const other of others) index.put(secretSummary('app/other', { spec: other }));
  return { index, secretContents: (reader, keys) => findContents(index, reader, keys) };
}

const extract = (more = {}, entry = {}) => ({
  dataFrom: [{ extract: { key: 'app/app', ...more }, ...entry }],
});
const data = { data: [{ secretKey: 'OLD', remoteRef: { key: 'app/app', property: 'OLD' } }] };
const target = (fields: object) => ({ ...extract(), target: fields });
const rewrite = (source: string, to: string) =>
  extract({}, { rewrite: [{ regexp: { source, target: to } }] });
const template = { data: { users: '{{ .OLD }}' } };

test.each<[string, object, string, string]>([
  ['an extracted key', extract(), 'OLD', 'delivered'],
  ['a key that the path lacks', extract(), 'NEW', 'missing'],
  ['a key that no entry names', data, 'NEW', 'missing'],
  ['a rewritten key', rewrite('(.+)', 'my_$1'), 'my_OLD', 'delivered'],
  ['a template’s key', target({ template }), 'users', 'delivered'],
  ['a key that a template drops', target({ template }), 'OLD', 'missing'],
  [
    'a key that a template keeps',
    target({ template: { ...template, mergePolicy: 'Merge' } }),
    'OLD',
    'delivered',
  ],
  ['a path whose keys are unknown', extract({ key: 'app/denied' }), 'NEW', 'unknown'],
  ['a pinned version', extract({ version: '1' }), 'NEW', 'unknown'],
  ['the keys inside a property', extract({ property: 'OLD' }), 'NEW', 'unknown'],
  ['a find', { dataFrom: [{ find: { path: 'app' } }] }, 'NEW', 'unknown'],
  [
    'a generator',
    { ...data, dataFrom: [{ sourceRef: { generatorRef: { kind: 'Password', name: 'p' } } }] },
    'NEW',
    'unknown',
  ],
  ['a merged Secret', target({ creationPolicy: 'Merge' }), 'NEW', 'unknown'],
  ['a Secret that is never synced again', { ...extract(), refreshPolicy: 'CreatedOnce' }, 'NEW', 'unknown'],
  ['a field that the bot doesn’t know', { ...extract(), novelty: true }, 'NEW', 'unknown'],
  [
    'a template in a ConfigMap',
    target({ template: { templateFrom: [{ configMap: { name: 'c', items: [{ key: 'a' }] } }] } }),
    'NEW',
    'unknown',
  ],
  [
    'a template that names its keys',
    target({ template: { templateFrom: [{ literal: '{{ range $k, $v := . }}{{ $k }}: x\n{{ end }}' }] } }),
    'NEW',
    'unknown',
  ],
])('%s', (_, spec, key, answer) => {
  expect(compareReference(key, open(spec).secretContents(name, keysAt))).toBe(answer);
});

test('a Secret that another ExternalSecret merges into may have any key', () => {
  const { secretContents } = open(extract(), target({ name: 'app', creationPolicy: 'Merge' }));
  expect(compareReference('NEW', secretContents(name, keysAt))).toBe('unknown');
});

test.each<[object, string, string]>([
  [extract(), 'NEW', 'not-in-vault'],
  [rewrite('(.+)', 'my_$1'), 'my_NEW', 'not-in-vault'],
  [rewrite('NEW', 'OTHER'), 'NEW', 'renamed'],
  [target({ creationPolicy: 'Orphan' }), 'NEW', 'not-in-vault'],
  [{ dataFrom: [...extract().dataFrom, { find: { path: 'other' } }] }, 'NEW', 'not-in-vault'],
  [{ ...data, target: { creationPolicy: 'Merge' } }, 'NEW', 'unknown'],
  [{ ...extract(), refreshPolicy: 'CreatedOnce' }, 'OLD', 'not-updated'],
  [data, 'NEW', 'not-read'],
  [target({ template }), 'OLD', 'not-in-template'],
  [extract(), 'OLD', 'not-synced'],
])('the cause %#', (spec, key, cause) => {
  const { index, secretContents } = open(spec);
  expect(explainKey({ secretContents }, index.find(name), key, keysAt)).toBe(cause);
});

test.each<[object, boolean]>([
  [{ data: { TOKEN: '' } }, true],
  [{ data: { TOKEN: '', other: '{{ .OLD }}' } }, false],
  [{ data: { TOKEN: '' }, mergePolicy: 'Merge' }, false],
  [{ data: { TOKEN: '' }, metadata: { labels: { a: '{{ .OLD }}' } } }, false],
  [{ type: 'Opaque' }, false],
])('whether the template %j ignores its values', (each, expected) => {
  expect(open(target({ template: each })).secretContents(name, keysAt).ignoresValues).toBe(expected);
});

test('a pod only requires what the kubelet waits for', () => {
  const variable = (key: string, optional?: boolean) => ({
    name: key,
    valueFrom: { secretKeyRef: { name: 'app', key, optional } },
  });
  const volume = (key: string, optional?: boolean) => ({
    name: key,
    secret: { secretName: 'app', optional, items: [{ key, path: key }] },
  });
  const volumeMounts = [{ name: 'file' }, { name: 'optional-file' }, { name: 'whole', subPath: 'absent' }];
  const pod = PodSpec.parse({
    containers: [
      {
        env: [variable('A'), variable('B', true)],
        envFrom: [{ secretRef: { name: 'extra', optional: true } }],
        volumeMounts,
      },
    ],
    volumes: [
      volume('file'),
      volume('optional-file', true),
      volume('unmounted'),
      { name: 'whole', secret: { secretName: 'tls' } },
    ],
  });
  expect(requiredSecretsOf(pod)).toEqual([
    { secret: 'app', keys: ['A', 'file'] },
    { secret: 'tls', keys: [] },
  ]);
});

const silence = new ChatelaineError({
  code: 'vault-unreachable',
  activity: 'listing keys',
  problem: 'no answer',
  state: '',
  next: '',
});

test.each([
  ['only that key', async () => [['TOKEN']], ['key-not-delivered']],
  ['a key that replaces it', async () => [['TOKEN'], ['old_TOKEN']], []],
  ['no answer', () => Promise.reject(silence), ['keys-unlisted']],
])('a rewrite takes a written key from its workload, and Vault has %s', async (_what, versionKeys, codes) => {
  const { index, secretContents } = open(rewrite('^old_(.*)|^TOKEN', '$1'));
  const ports = {
    secretSync: { secretContents, readersOf: (path) => index.readersOf(path) },
    workloads: { workloadsUsing: () => [workload('app/app', { requiredKeys: ['TOKEN'] })] },
    vault: { mount: 'kv', versionKeys },
    call: { signal: new AbortController().signal },
  };
  const holders = await findUnreachedHolders(ports, { path: 'app/app', keys: ['TOKEN'] });
  expect(holders).toMatchObject(codes.map((code) => ({ reason: { code } })));
});

test('status keeps the workloads that another ExternalSecret leaves without a key', () => {
  const holder = (target: string) => ({
    name: 'Deployment a/a',
    reason: { code: 'key-not-delivered', target },
  });
  expect(withUnmet([holder('a/a')], [holder('a/a'), holder('a/b')])).toEqual([holder('a/a'), holder('a/b')]);
});
