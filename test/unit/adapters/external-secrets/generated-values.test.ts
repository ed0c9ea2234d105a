import { readFileSync } from 'node:fs';
import { describe, expect, test } from 'vitest';
import { randomFunction } from '../../../../src/adapters/external-secrets/generated-values.ts';
import { SecretIndex } from '../../../../src/adapters/external-secrets/secret-index.ts';
import { readGenerator } from '../../../../src/adapters/external-secrets/stores/stores.ts';
import { findDataKeys } from '../../../../src/keys/answer/data-keys.ts';
import { decodingsOf } from '../../../../src/keys/values/decoding.ts';
import { call, codeOf, manifest, name, startCluster } from '../cluster.ts';
import { data, identity, secretSummary, store } from '../manifests.ts';

const generator = (kind, name = 'database') => ({
  dataFrom: [{ sourceRef: { generatorRef: { kind, name } } }],
});
const template = (template, more = {}) => ({ target: { template }, ...more });

function view(spec, status = {}) {
  const index = new SecretIndex(identity);
  index.putStore(store('vault', { path: 'kv' }));
  index.putStore(store('engine', { path: 'database', version: 'v1' }));
  for (const [name, path] of [
    ['dynamic', 'database/creds/forum'],
    ['static', 'database/static-creds/forum'],
    ['pki', 'pki/issue/forum'],
  ]) {
    const provider = { server: identity.addresses[0] };
    index.putGenerator(readGenerator({ metadata: { namespace: 'forum', name }, spec: { path, provider } }));
  }
  index.put(secretSummary('forum/forum', { spec: { ...data('forum/app#token'), ...spec }, status }));
  return index.find(name('forum/forum'));
}

test.each([
  ['a Password generator', generator('Password'), ['generator Password/database']],
  ['a generator of an unknown kind', generator('Quantum'), ['generator Quantum/database']],
  ['a generator without a kind', generator(undefined), ['generator unknown/database']],
  ['a dynamic role', generator('VaultDynamicSecret', 'dynamic'), ['dynamic-role VaultDynamicSecret/dynamic']],
  ['a static role', generator('VaultDynamicSecret', 'static'), undefined],
  ['another Vault engine', generator('VaultDynamicSecret', 'pki'), ['generator VaultDynamicSecret/pki']],
  [
    'a generator that the bot can’t see',
    generator('VaultDynamicSecret'),
    ['generator VaultDynamicSecret/database'],
  ],
  [
    'a random template function',
    template({ data: { a: '{{ randAlphaNum 32 | b64enc }}' } }),
    ['template randAlphaNum'],
  ],
  [
    'a random function in a literal',
    template({ templateFrom: [{ literal: 'a: {{ uuidv4 }}' }] }),
    ['template uuidv4'],
  ],
  [
    'a random function between other delimiters',
    template({ data: { a: '[[ .token ]]', b: '[[ randAlpha 8 ]]' } }),
    ['template randAlpha'],
  ],
  [
    'keys named like functions',
    template({ data: { a: 'uuidv4 {{ .uuidv4 }}{{ index . "shuffle" }}' } }),
    undefined,
  ],
  ['a hidden template that refreshes hourly', template({ templateFrom: [{ configMap: {} }] }), undefined],
  [
    'a hidden template that refreshes on change',
    template({ templateFrom: [{ configMap: {} }] }, { refreshPolicy: 'OnChange' }),
    ['hidden-template templateFrom'],
  ],
  [
    'a hidden template that refreshes yearly',
    template({ templateFrom: [{ secret: {} }] }, { refreshInterval: '8760h' }),
    ['hidden-template templateFrom'],
  ],
])('what a sync regenerates with %s', (_case, spec, expected) => {
  expect(view(spec)?.generated?.map(({ by, name }) => `${by} ${name}`)).toEqual(expected);
});

test('recover-values.sh knows the same random functions', () => {
  const script = readFileSync(
    new URL('../../../../manifests/vault/recover-values.sh', import.meta.url),
    'utf8',
  );
  // Not every implementation of jq supports lookbehind.
  const pattern = randomFunction.source.replace('(?<![', '(^|[^');
  expect(script).toContain(`test(${JSON.stringify(pattern)})`);
});

test('an ExternalSecret that has never synced has nothing to lose', () => {
  expect(view(generator('Password'), { syncedResourceVersion: undefined })).not.toHaveProperty('generated');
});

test('decoding strategies are read from data, extract, templates and static roles', () => {
  const remote = (decodingStrategy, key = 'forum/app') => ({ key, property: 'password', decodingStrategy });
  const entries = ['None', 'Base64', 'Rot13'].map((each) => ({ secretKey: each, remoteRef: remote(each) }));
  const secret = view({
    data: entries,
    dataFrom: [{ extract: { key: 'forum/app', decodingStrategy: 'Auto' } }],
    ...template({ data: { a: '{{ .cert | b64dec }}{{ .plain }}' } }),
  });
  expect(secret?.reads.map(({ decoding }) => decoding)).toEqual([undefined, 'Base64', 'unknown', 'Auto']);
  expect(secret?.decodedInTemplate).toEqual(['cert']);
  expect(secret?.decodesPassword).toBeUndefined();

  const sourceRef = { storeRef: { kind: 'ClusterSecretStore', name: 'engine' } };
  const role = { secretKey: 'password', sourceRef, remoteRef: remote('Auto', 'static-creds/forum') };
  expect(view({ data: [role] })?.decodesPassword).toBe(true);
});

const decoded = { valuesDecodingStrategy: 'Base64' };

test.each([
  [template({ templateFrom: [{ literal: 'a: {{ b64dec .cert }}' }] }), ['cert']],
  [template({ templateFrom: [{ ...decoded, literal: 'a: {{ .cert }}\nb: {{ .b | b64enc }}' }] }), ['cert']],
  [template({ templateFrom: [{ valuesDecodingStrategy: 'None', literal: 'a: {{ .cert }}' }] }), undefined],
  [template({ data: { a: '{{ $cert := .cert }}{{ $cert | b64dec }}' } }), ['*']],
  [
    template(
      { data: { a: '{{ .x_cert | b64dec }}' } },
      { dataFrom: [{ extract: { key: 'a' }, rewrite: [{}] }] },
    ),
    ['*'],
  ],
])('the decoded values are found in %j', (spec, names) => {
  expect(view(spec)?.decodedInTemplate).toEqual(names);
});

test('a key that a template renames to an encryption key is suspected', () => {
  const secret = view(
    template({ data: { N8N_ENCRYPTION_KEY: '{{ .k0 | quote }}', URL: '{{ .host }}:{{ .port }}' } }),
  );
  const ports = { secretSync: { readersOf: () => [secret] }, workloads: { workloadsUsing: () => [] } };
  expect(
    findDataKeys(ports, { path: 'forum/app', metadata: { custom: {} } }, ['token', 'host']).suspected,
  ).toEqual(['token']);
});

describe('a forced sync', () => {
  const jellyfin = name('media/jellyfin');

  async function withRandomTemplate() {
    const cluster = await startCluster({ objects: [manifest('media/jellyfin')] });
    const { adapter, standIn } = cluster;
    await adapter.secretSync.awaitSync(await adapter.secretSync.forceSync(jellyfin, 'first', call()), call());
    const edited = manifest('media/jellyfin', template({ data: { salt: '{{ uuidv4 }}' } }));
    // The cache still has the previous version when the next call begins.
    standIn.put({ ...edited, metadata: { ...edited.metadata, annotations: { 'force-sync': 'first' } } });
    const mark = () =>
      standIn.object('ExternalSecret', 'media', 'jellyfin')?.metadata.annotations?.['force-sync'];
    return { secretSync: adapter.secretSync, mark };
  }

  test('is refused if it would replace a value that was not confirmed, even one that was just added', async () => {
    const { secretSync, mark } = await withRandomTemplate();
    expect(await codeOf(secretSync.forceSync(jellyfin, 'second', call()))).toBe('would-regenerate');
    await expect.poll(() => secretSync.externalSecret(jellyfin)?.generated).toHaveLength(1);
    expect(
      await codeOf(secretSync.forceSync({ ...jellyfin, regenerates: ['Password/other'] }, 'second', call())),
    ).toBe('would-regenerate');
    expect(mark()).toBe('first');
  });

  test('goes ahead once the value is confirmed', async () => {
    const { secretSync, mark } = await withRandomTemplate();
    await secretSync.forceSync({ ...jellyfin, regenerates: ['uuidv4'] }, 'second', call());
    expect(mark()).toBe('second');
  });
});

test.each(['Auto', 'Base64', 'Base64URL'])(
  'a template’s strategy %s decodes its keys that way',
  (strategy) => {
    const entry = { valuesDecodingStrategy: strategy, literal: 'a: {{ .token }}' };
    const reader = view({
      dataFrom: [{ extract: { key: 'forum/other' } }],
      ...template({ templateFrom: [entry] }),
    });
    expect(decodingsOf([reader], 'forum/other', 'token')).toMatchObject([{ decoding: strategy }]);
  },
);
