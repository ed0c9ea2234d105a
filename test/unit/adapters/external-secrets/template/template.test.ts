import { describe, expect, test } from 'vitest';
import { SecretIndex } from '../../../../../src/adapters/external-secrets/secret-index.ts';
import { Namespace, ResourceName } from '../../../../../src/core/names/names.ts';
import type { SyncedSecret } from '../../../../../src/core/ports/secret-sync.ts';
import { identity, secretSummary, store } from '../../manifests.ts';

/** The template, as the port reports it, of an ExternalSecret that extracts a whole path. */
function seen(
  target: object,
  { generation = 1, status = {} }: { generation?: number; status?: object } = {},
): SyncedSecret['template'] {
  const index = new SecretIndex(identity);
  index.putStore(store('vault', { path: 'kv' }));
  const spec = { target, dataFrom: [{ extract: { key: 'media/plex' } }] };
  index.put(secretSummary('media/plex', { metadata: { generation }, spec, status }));
  const name = { namespace: Namespace.parse('media'), name: ResourceName.parse('plex') };
  const found = index.find(name);
  expect(found).toBeDefined();
  return found?.template;
}

const by = (data: Readonly<Record<string, string>>): object => ({ template: { data } });

describe('a template', () => {
  test.each<[string, string, readonly string[]]>([
    ['a field', '{{ .claim }}', ['claim']],
    ['fields in a text', 'u={{ .user }};p={{- .pass | b64enc -}}', ['user', 'pass']],
    ['a name with a dash', '{{ index . "api-key" }}', ['api-key']],
    ['a name with a dash, with `get`', '{{ get . `api-key` }}', ['api-key']],
    ['string literals, which may be names', '{{ .claim | default "old" }}', ['old', 'claim']],
    ['a number with a point', '{{ mul .count 1.5 }}', ['count']],
    ['text alone', 'user: plex.tv', []],
  ])('lists the keys that it uses: %s', (_what, line, takes) => {
    expect(seen(by({ X: line }))).toEqual({ takes, settled: true });
  });

  test.each<[string, object]>([
    ['there is no template', {}],
    ['it has only annotations', { template: { metadata: { annotations: { a: 'b' } } } }],
    ['it iterates over everything', by({ X: '{{ range $key, $value := . }}{{ $key }}{{ end }}' })],
    ['it has other delimiters', by({ X: '[[ .a ]]' })],
    ['it outputs everything', by({ X: '{{ toJson . }}' })],
    ['it computes the name of a property', by({ X: '{{ index . (printf "%s-key" "api") }}' })],
    [
      'it comes from elsewhere',
      { template: { data: { X: '{{ .a }}' }, templateFrom: [{ target: 'Data' }] } },
    ],
    ['it is merged into everything', { template: { data: { X: '{{ .a }}' }, mergePolicy: 'Merge' } }],
    ['External Secrets does not own the Secret alone', { ...by({ X: '{{ .a }}' }), creationPolicy: 'Merge' }],
  ])('lists no keys if %s', (_what, target) => {
    expect(seen(target)).toBeUndefined();
  });

  test.each<[string, { generation?: number; status?: object }]>([
    ['of an older generation', { generation: 2 }],
    [
      'of another generation that begins with the same digit',
      { status: { syncedResourceVersion: '11-abc' } },
    ],
    ['that is missing', { status: { syncedResourceVersion: undefined } }],
    [
      'of a failure',
      { status: { conditions: [{ type: 'Ready', status: 'False', reason: 'SecretSyncedError' }] } },
    ],
    [
      'of a Secret that is missing',
      { status: { conditions: [{ type: 'Ready', status: 'True', reason: 'SecretMissing' }] } },
    ],
  ])('is not settled with a status %s', (_what, more) => {
    expect(seen(by({ X: '{{ .a }}' }), more)?.settled).toBe(false);
  });
});

test.each([
  ['Replace', ['A', 'b']],
  ['Merge', undefined],
])('the Secret keys of a template with the merge policy %s are %j', (mergePolicy, keys) => {
  const index = new SecretIndex(identity);
  index.putStore(store('vault', { path: 'kv' }));
  const target = { template: { mergePolicy, data: { A: '{{ .a }}', b: '{{ .a }}' } } };
  index.put(
    secretSummary('media/plex', { spec: { target, dataFrom: [{ extract: { key: 'media/plex' } }] } }),
  );
  expect(index.all().map(({ templateKeys }) => templateKeys)).toEqual([keys]);
});
