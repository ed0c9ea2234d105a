import { expect, test } from 'vitest';
import { predictEffects } from '../../../../../src/adapters/external-secrets/effects/predict.ts';
import { SecretIndex } from '../../../../../src/adapters/external-secrets/secret-index.ts';
import { KeyName, VaultMount, VaultPath } from '../../../../../src/core/names/names.ts';
import { reasonSaying } from '../../../../support/reasons.ts';
import { identity, secretSummary, store } from '../../manifests.ts';

const keysByPath = { 'app/common': ['token', 'other'], 'app/prod': ['token'], 'app/extra': ['extra'] };

const vault = {
  mount: VaultMount.parse('kv'),
  versionKeys: async (path) => keysByPath[path].map((key) => [key]),
  list: async (prefix) => (prefix === '' ? ['app/'] : ['common', 'extra', 'prod']),
  metadata: async (path) => ({ custom: path === 'app/prod' ? { stage: 'prod' } : {} }),
};

const write = { path: VaultPath.parse('app/common'), keys: [KeyName.parse('token')] };

function indexWith(spec: object, server = identity.addresses[0]) {
  const index = new SecretIndex(identity);
  index.putStore(store('vault', { path: 'kv', server }));
  index.put(secretSummary('app/app', { spec }));
  return index;
}

const extract = (name: string, rewrite: object[] = []) => ({ extract: { key: `app/${name}` }, rewrite });
const from = (...dataFrom: object[]) => ({ dataFrom });
const templated = (template: object) => ({ ...from(extract('common')), target: { template } });
const changed = (...keys: string[]) => ({ state: 'changed', keys, possibleKeys: [] });
const entry = (key: string, property: string) => ({ secretKey: 'token', remoteRef: { key, property } });

test.each<[string, object, object]>([
  [
    'a later extract with the key',
    from(extract('common'), extract('prod')),
    { state: 'overridden', by: 'app/prod' },
  ],
  ['an earlier extract with the key', from(extract('prod'), extract('common')), changed('token')],
  ['a later extract without the key', from(extract('common'), extract('extra')), changed('token')],
  [
    'data beside an extract',
    { ...from(extract('common')), data: [entry('app/extra', 'extra')] },
    { state: 'overridden' },
  ],
  ['another key of the path', { data: [entry('app/common', 'other')] }, { state: 'unchanged' }],
  ['a pinned version', from({ extract: { key: 'app/common', version: '1' } }), { state: 'pinned' }],
  ['a find without a path', from({ find: { name: { regexp: '^app/' } } }), changed('app_common')],
  [
    'a Unicode conversion',
    from({ find: { path: 'app', conversionStrategy: 'Unicode' } }),
    changed('app_U002f_common'),
  ],
  ['tags that the path lacks', from({ find: { tags: { stage: 'prod' } } }), { state: 'unchanged' }],
  [
    'a merge with a priority',
    from({
      find: { path: 'app' },
      rewrite: [{ merge: { conflictPolicy: 'Ignore', priority: ['app/common'] } }],
    }),
    changed('token'),
  ],
  [
    'a regexp and a transform',
    from(
      extract('common', [
        { regexp: { source: '(.+)', target: 'my_$1' } },
        { transform: { template: '{{ .value | upper }}' } },
      ]),
    ),
    changed('MY_TOKEN'),
  ],
  [
    'a rewrite that makes keys collide',
    from(extract('common', [{ regexp: { source: '.+', target: 'x' } }])),
    { state: 'unknown' },
  ],
  [
    'a template that uses the key',
    templated({ data: { A: '{{ .token | b64enc }}', B: '{{ .other }}' } }),
    changed('A'),
  ],
  ['a template that ignores the key', templated({ data: { B: '{{ .other }}' } }), { state: 'unchanged' }],
  [
    'a range over all keys',
    templated({ data: { env: '{{ range $k, $v := . }}{{ $k }}={{ $v }}{{ end }}' } }),
    changed('env'),
  ],
  [
    'a condition on another value',
    templated({ data: { A: '{{ if eq .other "x" }}{{ .token }}{{ end }}' } }),
    { state: 'unknown' },
  ],
  ...[
    '{{ $c := dict }}{{ $_ := set $c "token" .token }}{{ toJson $c }}',
    '{{ $c := dict }}{{ if mustMergeOverwrite $c (dict "a" .token) }}{{ end }}{{ toJson $c }}',
    '{{ $c := dict "a" .other }}{{ $_ := (future $c .token) }}{{ toJson $c }}',
    '[[ .token ]]',
    `[[ printf "${'%s'.padEnd(100, 'x')}"\n  .token ]]`,
    '${ .token | quote }',
    '<? .token ?>',
    '$$ .token $$',
    '{{ .other }} <% index . "token" | upper %>',
    `${'# padding\n'.repeat(60)}<<- .token | b64enc ->>`,
  ].map((A): [string, object, object] => [
    `the template ${A.slice(-75)}`,
    templated({ data: { A } }),
    { state: 'unknown', doubt: { code: 'template-unclear' } },
  ]),
  [
    'other delimiters in a literal',
    templated({ templateFrom: [{ literal: 'A: |\n  x\n# [[ .token ]]' }] }),
    { state: 'unknown' },
  ],
  ...[
    'no_proxy: [.svc, .cluster.local]',
    'title: "[{{ "{{" }} .Status {{ "}}" }}]"',
    'source .env > out',
  ].map((text): [string, object, object] => [
    `the text ${text}`,
    templated({ data: { A: `a: {{ .token }}\n${text}`, B: `b: {{ .other }}\n${text}` } }),
    changed('A'),
  ]),
  [
    'punctuation that is no action',
    templated({
      data: { A: '[[servers]]\nno_proxy = .svc,.local\nmatch = "^a.*$"\nkey = {{ mustToJson .other }}' },
    }),
    { state: 'unchanged' },
  ],
  [
    'a file that a ConfigMap renders',
    templated({ templateFrom: [{ configMap: { name: 'a', items: [{ key: 'config.ini' }] } }] }),
    { state: 'changed', keys: ['config.ini'] },
  ],
  [
    'a template in a ConfigMap',
    templated({ templateFrom: [{ configMap: { name: 'a' } }] }),
    { state: 'unknown' },
  ],
  [
    'a target that is not a Secret',
    { ...from(extract('common')), target: { manifest: { apiVersion: 'v1', kind: 'ConfigMap' } } },
    { state: 'unknown', doubt: { code: 'target-not-a-secret', kind: 'ConfigMap' } },
  ],
  ['an unknown field', { data: [entry('app/common', 'other')], future: true }, { state: 'unknown' }],
])('predicts the effect of a write on an ExternalSecret with %s', async (_title, spec, expected) => {
  const call = { signal: new AbortController().signal };
  expect(await predictEffects(indexWith(spec), write, vault as never, call as never)).toMatchObject([
    expected,
  ]);
});

test('an unknown field makes a sync unverifiable', () => {
  const [reader] = indexWith({ ...from(extract('common')), target: { future: 1 } }).readersOf(write.path);
  expect(reader?.unverifiable).toEqual([reasonSaying('`target.future`')]);
});

test('a store at an unknown URL is reported only for the keys that are read through it', () => {
  const readersOf = (key: string) =>
    indexWith({ data: [entry('app/common', key)] }, 'https://vault.example.com').foreignReadersOf(write);
  expect(readersOf('token')).toMatchObject([{ name: 'app', isStoreMissing: false }]);
  expect(readersOf('other')).toEqual([]);
});

test.each([
  ['a new key', 'added', 'unknown'],
  ['an existing key', 'token', 'unchanged'],
])('a template that lists the key names, after a write of %s', async (_title, key, state) => {
  const index = indexWith(templated({ data: { names: '{{ range $k, $v := . }}{{ $k }} {{ end }}' } }));
  const call = { signal: new AbortController().signal, requestId: 'r-1' };
  const effects = await predictEffects(index, { ...write, keys: [KeyName.parse(key)] }, vault, call);
  expect(effects).toMatchObject([{ state }]);
});

const otherStore = {
  ...extract('login'),
  sourceRef: { storeRef: { kind: 'ClusterSecretStore', name: 'databases' } },
};

test.each([
  ['after the path', from(extract('common'), otherStore), true],
  ['before the path', from(otherStore, extract('common')), undefined],
  [
    'before a `data` entry',
    { ...from(extract('common'), otherStore), data: [entry('app/common', 'token')] },
    undefined,
  ],
])('a second store %s leaves the change known', async (_where, spec, mayBeOverridden) => {
  const [effect] = await predictEffects(indexWith(spec), write, vault, {});
  expect(effect).toMatchObject(changed('token'));
  expect(effect.mayBeOverridden).toBe(mayBeOverridden);
});
