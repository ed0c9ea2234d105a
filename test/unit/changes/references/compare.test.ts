import { expect, test } from 'vitest';
import { withUnmet } from '../../../../commands/secret/status/references.ts';
import { findContents } from '../../../../src/adapters/external-secrets/effects/contents.ts';
import { SecretIndex } from '../../../../src/adapters/external-secrets/secret-index.ts';
import { PodSpec, requiredSecretsOf } from '../../../../src/adapters/workloads/pod-spec.ts';
import { readWorkload } from '../../../../src/adapters/workloads/workload.ts';
import { WorkloadIndex } from '../../../../src/adapters/workloads/workload-index.ts';
import {
  compareReference,
  explainKey,
  findMissingReferences,
} from '../../../../src/changes/references/compare.ts';
import { findUnreachedHolders, missingKeyReason } from '../../../../src/changes/references/holders.ts';
import { ChatelaineError } from '../../../../src/core/errors.ts';
import { describeReason } from '../../../../src/core/reasons/reason.ts';
import { referenceReasons } from '../../../../src/core/reasons/references.ts';
import { schemaOfReasons } from '../../../../src/core/reasons/table.ts';
import { parseStored } from '../../../../src/engine/records/unknown-fields.ts';
import { objectName, workload } from '../../../support/fake-cluster.ts';
import { identity, secretSummary, store } from '../../adapters/manifests.ts';

const name = objectName('app/app');
const keysAt = (path: string) => ({ 'app/app': ['OLD'], 'app/gone': [] })[path];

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
const entry = (secretKey: string, property = secretKey, key = 'app/app', version?: string) => ({
  secretKey,
  remoteRef: { key, property, version },
});
const withNew = (deletionPolicy: string, path: string, version?: string) => ({
  data: [entry('OLD'), entry('NEW', 'NEW', path, version)],
  target: { deletionPolicy },
});

test.each<[string, object, string, string]>([
  ['an extracted key', extract(), 'OLD', 'delivered'],
  ['a key that the path lacks', extract(), 'NEW', 'missing'],
  ['a key that no entry names', data, 'NEW', 'missing'],
  ['a key of a missing path that is skipped', withNew('Delete', 'app/gone'), 'NEW', 'missing'],
  ['a key of a missing path that is retained', withNew('Retain', 'app/gone'), 'NEW', 'delivered'],
  ['a key of a deleted path’s earlier version', withNew('Delete', 'app/gone', '1'), 'NEW', 'delivered'],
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

test.each([
  ['an extracted path', extract()],
  ['a path that may be skipped', withNew('Merge', 'app/app')],
])('a template over %s follows the keys in Vault', (_, spec) => {
  const merged = { ...spec.target, template: { data: { user: 'app' }, mergePolicy: 'Merge' } };
  const { secretContents } = open({ ...spec, target: merged });
  const answerWith = (keys: string[]) =>
    compareReference(
      'NEW',
      secretContents(name, () => keys),
    );
  expect([[], ['OLD', 'NEW'], []].map(answerWith)).toEqual(['missing', 'delivered', 'missing']);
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
  [data, 'OLD', 'not-synced'],
  [withNew('Delete', 'app/gone'), 'NEW', 'not-in-vault'],
  [withNew('Delete', 'app/app'), 'NEW', 'not-in-vault'],
  [withNew('Delete', 'app/denied'), 'NEW', 'not-synced'],
  [withNew('Delete', 'app/app', '1'), 'NEW', 'not-synced'],
  [{ ...withNew('Delete', 'app/gone'), target: { template } }, 'NEW', 'not-in-template'],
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

/** The real indexes, with one ExternalSecret and one workload. */
function openApp(spec: object, pod: object, kind = 'Deployment', more = {}, readyReplicas = 1) {
  const { index, secretContents } = open(spec);
  const workloads = new WorkloadIndex(index);
  const template = { spec: pod };
  const metadata = { ...name, uid: 'uid', resourceVersion: '1' };
  workloads.put(
    readWorkload(kind, {
      metadata,
      status: { readyReplicas },
      spec: { template, jobTemplate: { spec: { template } }, ...more },
    }),
  );
  const ports = {
    secretSync: { secretContents, readersOf: (path) => index.readersOf(path) },
    workloads: { workloadsUsing: (namespace, secret) => workloads.using(namespace, secret) },
    vault: { mount: 'kv', versionKeys: async () => [['OLD'], ['USED']] },
    call: { signal: new AbortController().signal },
  };
  const missing = findMissingReferences(ports, index.find(name), keysAt);
  return { ports, missing, found: missing.map(({ keys, cause }) => `${keys.join()} ${cause}`) };
}

const variables = (...keys: string[]) => ({
  containers: [
    { env: keys.map((key) => ({ name: key, valueFrom: { secretKeyRef: { name: 'app', key } } })) },
  ],
});
const wholeSecret = { containers: [{ envFrom: [{ secretRef: { name: 'app' } }] }] };
const mounting = (mount: object, volume: object = { secret: { secretName: 'app' } }) => ({
  containers: [{ volumeMounts: [{ name: 'v', ...mount }] }],
  volumes: [{ name: 'v', ...volume }],
});
const withItems = { secret: { secretName: 'app', items: [{ key: 'OLD', path: 'dir/file' }] } };
const projected = (...others: object[]) => ({
  projected: { sources: [{ secret: { name: 'app' } }, ...others] },
});

test.each<[string, object, string[]]>([
  ['a key', mounting({ subPath: 'OLD' }), []],
  ['a missing key', mounting({ subPath: './NEW' }), ['NEW not-in-vault']],
  ['a missing key in a projected volume', mounting({ subPath: 'NEW' }, projected()), ['NEW not-in-vault']],
  ['what another source may have', mounting({ subPath: 'NEW' }, projected({ configMap: { name: 'c' } })), []],
  ['an optional key', mounting({ subPath: 'NEW' }, { secret: { secretName: 'app', optional: true } }), []],
  ['an expression', mounting({ subPathExpr: '$(POD)' }), []],
  ['the directory with every key', mounting({ subPath: '..data' }), []],
  ['an item’s path', mounting({ subPath: 'dir/file' }, withItems), []],
  ['a directory of items', mounting({ subPath: 'dir' }, withItems), []],
  ['an item’s key instead of its path', mounting({ subPath: 'OLD' }, withItems), ['OLD not-in-items']],
])('a subPath that names %s', (_, pod, expected) => {
  expect(openApp(extract(), pod).found).toEqual(expected);
});

test('a subPath isn’t said to keep a pod from starting', () => {
  const [missing] = openApp(data, mounting({ subPath: 'NEW' })).missing;
  expect(describeReason(missingKeyReason(missing))).toMatch(
    /NEW.* by subPath. A new pod gets an empty directory/,
  );
});

test('the last of many keys is checked too', () => {
  const keys = Array.from({ length: 300 }, (_, at) => `KEY_${at}`);
  const spec = { data: keys.map((key) => entry(key, 'OLD')) };
  expect(openApp(spec, variables(...keys, 'NEW')).found).toEqual(['NEW not-read']);
});

test.each([
  [false, ['NEW not-read']],
  [true, []],
])('a CronJob that lacks a key, with suspend: %s', (suspend, expected) => {
  expect(openApp(data, variables('NEW'), 'CronJob', { suspend }).found).toEqual(expected);
});

const used = { USED: '{{ .USED }}' };
const byName = (lines: object) => ({
  data: [entry('OLD'), entry('USED')],
  target: { template: { data: lines } },
});
const extracted = (lines: object) => target({ template: { data: lines } });

test.each<[string, object, object, string[]]>([
  ['a key that is read by name', byName({ ...used, OLD: '' }), variables('OLD'), ['OLD emptied']],
  ['that key in envFrom', byName({ ...used, OLD: '', PROXY: '' }), wholeSecret, ['OLD emptied']],
  ['that key in a volume', byName({ ...used, OLD: '' }), mounting({}), ['OLD emptied']],
  ['a key that the workload doesn’t take', byName({ ...used, OLD: '' }), variables('USED'), []],
  ['a renamed key', byName({ ...used, APP_OLD: '' }), wholeSecret, ['APP_OLD emptied']],
  ['an extracted key', extracted({ ...used, OLD: '' }), wholeSecret, ['OLD emptied']],
  ['an extracted key in another spelling', extracted({ ...used, old: '' }), wholeSecret, ['old emptied']],
  ['a file’s setting of that name', extracted({ file: 'old: \nused: {{ .USED }}' }), wholeSecret, []],
  ['a spelling of a key that it uses', extracted({ ...used, used: '' }), wholeSecret, []],
  [
    'a key of a YAML map',
    target({ template: { templateFrom: [{ literal: 'USED: {{ .USED }}\nOLD: ""' }] } }),
    wholeSecret,
    ['OLD emptied'],
  ],
  ['a line of a file', byName({ file: 'old: \nused: {{ .USED }}\n' }), wholeSecret, ['file emptied']],
  ['a line of an env file', byName({ file: 'OLD=\nUSED={{ .USED }}' }), wholeSecret, ['file emptied']],
  ['nothing, beside base64', byName({ ...used, PUBLIC_KEY: 'c29tZXRoaW5nIQ==' }), wholeSecret, []],
  ['a URL’s password', byName({ URL: 'db://{{ .USED }}:@db' }), wholeSecret, ['URL emptied']],
  ['a setting beside the keys', byName({ file: 'a: ""\nb: {{ .USED }}{{ .OLD }}' }), wholeSecret, []],
  ['every line', extracted({ A: '', TZ: 'UTC' }), wholeSecret, ['A emptied']],
  ['the only value in a URL', extracted({ URL: 'db://app:@db' }), wholeSecret, ['URL emptied']],
  ['a constant beside the keys', byName({ ...used, A: '{{ .OLD }}', PROXY: '' }), wholeSecret, []],
  ['a constant, and leaves out an extracted key', extracted({ ...used, PROXY: '' }), wholeSecret, []],
  ['nothing, and leaves out a key', byName({ ...used, TZ: 'UTC', file: 'x'.repeat(600) }), wholeSecret, []],
])('a template empties %s', (_, spec, pod, expected) => {
  expect(openApp(spec, pod).found).toEqual(expected);
});

test.each([
  ['OLD', 'OLD', 1],
  ['APP_OLD', 'OLD', 1],
  ['APP_OLD', 'USED', 0],
])('with the empty line %s, a change to %s has %i unreached workloads', async (line, key, count) => {
  const { ports } = openApp(byName({ ...used, [line]: '' }), wholeSecret);
  const holders = await findUnreachedHolders(ports, { path: 'app/app', keys: [key] }, []);
  expect(holders.map(({ reason }) => [reason.cause, reason.keys])).toEqual(
    Array.from({ length: count }, () => ['emptied', [line]]),
  );
});

const emptySetting = byName({ ...used, URL_BASE: '' });

test.each<[string, object, string[] | undefined, number]>([
  ['an empty setting, and another key', emptySetting, ['USED'], 0],
  ['an empty setting, and the unused key', emptySetting, ['USED', 'OLD'], 1],
  ['an empty setting, and unknown keys', emptySetting, undefined, 1],
  ['a file’s empty setting, and another key', byName({ file: 'a: {{ .USED }}\nb: ""' }), ['USED'], 0],
  ['a line named after the unused key, and another key', byName({ ...used, OLD: '' }), ['USED'], 0],
  ['a setting spelled like the written key', byName({ ...used, used: '' }), ['USED'], 0],
])('whether a gap concerns a write that changes the Secret: %s', async (_, spec, keys, count) => {
  const { ports } = openApp(spec, wholeSecret);
  const readersOf = (path) =>
    ports.secretSync.readersOf(path).map((each) => ({ ...each, ready: { status: 'True' } }));
  const synced = { ...ports, secretSync: { ...ports.secretSync, readersOf } };
  expect(await findUnreachedHolders(synced, { path: 'app/app', keys }, [name])).toHaveLength(count);
});

test.each<[object, string[] | undefined]>([
  [{ ...used, URL_BASE: '' }, ['OLD']],
  [{ file: 'url: ""\nused: {{ .USED }}' }, ['OLD']],
  [{ file: 'old: ""\nused: {{ .USED }}' }, undefined],
  [{ ...used, old: '' }, undefined],
])('the gap in %j is a guess about %j', (lines, unused) => {
  expect(openApp(byName(lines), wholeSecret).missing.map((each) => each.unused)).toEqual([unused]);
});

test('a guess names the key as Vault does, and a release that doesn’t know a field still reads the reason', () => {
  const spec = { ...emptySetting, data: [entry('token', 'OLD'), entry('USED')] };
  const reason = missingKeyReason(openApp(spec, wholeSecret).missing[0]);
  expect(describeReason(reason)).toMatch(/may be missing .?OLD\b.*URL_BASE/);
  expect(parseStored(schemaOfReasons(referenceReasons), { ...reason, later: ['OLD'] })).toEqual(reason);
});

const renamedFile = byName({ 'config.yml': '{{ .OLD }}{{ .USED }}' });

test.each<[string, object, string, number, number]>([
  ['a file that the template has renamed', renamedFile, 'config.yaml', 1, 1],
  ['that file, without a ready pod', renamedFile, 'config.yaml', 0, 0],
  ['another spelling of the key, without a ready pod', byName(used), 'old', 0, 1],
  ['a file that the template has dropped, with the value', byName(used), 'config.yaml', 1, 1],
  ['another value that the template leaves out', renamedFile, 'USED', 1, 0],
  ['a key that Vault lacks', extract(), 'NEW', 1, 0],
  ['a key of an ExternalSecret that doesn’t read the value', { data: [entry('USED')] }, 'NEW', 1, 0],
])('whether a change misses a workload that mounts %s', async (_, spec, subPath, ready, count) => {
  const { ports } = openApp(spec, mounting({ subPath }), 'Deployment', {}, ready);
  expect(await findUnreachedHolders(ports, { path: 'app/app', keys: ['OLD'] }, [])).toHaveLength(count);
});

test('any missing key counts if the write changes the Secret', async () => {
  const { ports } = openApp(extract(), variables('OLD', 'NEW'));
  const readers = ports.secretSync
    .readersOf('app/app')
    .map((each) => ({ ...each, ready: { status: 'True' } }));
  const synced = { ...ports, secretSync: { ...ports.secretSync, readersOf: () => readers } };
  const holders = await findUnreachedHolders(synced, { path: 'app/app', keys: ['OLD'] }, [name]);
  expect(holders).toMatchObject([{ reason: { keys: ['NEW'] } }]);
  expect(await findUnreachedHolders(synced, { path: 'app/app', keys: ['NEW'] }, [name])).toEqual([]);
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
  const holders = await findUnreachedHolders(ports, { path: 'app/app', keys: ['TOKEN'] }, []);
  expect(holders).toMatchObject(codes.map((code) => ({ reason: { code } })));
});

test('status keeps the workloads that another ExternalSecret leaves without a key', () => {
  const holder = (target: string) => ({
    name: 'Deployment a/a',
    reason: { code: 'key-not-delivered', target },
  });
  expect(withUnmet([holder('a/a')], [holder('a/a'), holder('a/b')])).toEqual([holder('a/a'), holder('a/b')]);
});
