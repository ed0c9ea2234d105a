import { describe, expect, test } from 'vitest';
import { readExternalSecret } from '../../../../src/adapters/external-secrets/external-secret.ts';
import { SecretIndex } from '../../../../src/adapters/external-secrets/secret-index.ts';
import { KeyName, VaultPath } from '../../../../src/core/names/names.ts';
import type { SyncedSecret } from '../../../../src/core/ports/secret-sync.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import {
  breaksUrl,
  checkNotParsed,
  checkValueFitsUrls,
} from '../../../../src/keys/selection/template-uses.ts';
import { createRecipe } from '../../../../src/keys/values/generate.ts';
import { workload } from '../../../support/fake-cluster.ts';
import { canary, type Harness, openHarness } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';
import { externalSecret, identity, store } from '../../adapters/manifests.ts';

const extract = { dataFrom: [{ extract: { key: 'docs/wiki' } }] };

function readersWith(text: string, source: object = extract): readonly SyncedSecret[] {
  const index = new SecretIndex(identity);
  index.putStore(store('vault', { path: 'kv' }));
  const target = { name: 'wiki', template: { data: { OUT: text, OTHER: '{{ .other }}' } } };
  index.put(readExternalSecret(externalSecret('docs/wiki', { spec: { target, ...source } })));
  return index.all();
}

const key = KeyName.parse('value');

function structure(text: string, source?: object) {
  const tree = new Map([
    ['value', null],
    ['other', null],
  ]);
  return {
    target: 'docs/wiki',
    path: VaultPath.parse('docs/wiki'),
    tree,
    readers: readersWith(text, source),
  };
}

const renamed = { data: [{ secretKey: 'raw', remoteRef: { key: 'docs/wiki', property: 'value' } }] };
const whole = { data: [{ secretKey: 'all', remoteRef: { key: 'docs/wiki' } }] };
const rewritten = {
  dataFrom: [{ ...extract.dataFrom[0], rewrite: [{ regexp: { source: '(.*)', target: 'wiki_$1' } }] }],
};

test.each<[string, boolean, object?]>([
  ['{{ (.value | fromJson).user }}', true],
  ['{{ index (fromYaml (index . "value")) 0 }}', true],
  ['{{ $raw := .value | b64dec }}{{ range mustFromJson $raw }}{{ . }}{{ end }}', true],
  ['{{ with .value }}{{ splitList "," . | first }}{{ end }}', true],
  ['{{ range $name, $each := . }}{{ ($each | fromJson).user }}{{ end }}', true],
  ['{{ .value | filterPEM "CERTIFICATE" }}', true],
  ['{{ define "x" }}{{ end }}{{ .value | fromJson }}', true],
  ['{{ (.raw | fromJson).user }}', true, renamed],
  ['{{ (.wiki_value | fromJson).user }}', true, rewritten],
  ['{{ ((.all | fromJson).value | fromJson).user }}', true, whole],
  ['{{ (.all | fromJson).value }}', false, whole],
  ['{{ (.other | fromJson).value }}{{ .value }}', false],
  ['{{ .value | toJson }}', false],
  ['{{ pemToPkcs12Pass .other .other .value }}', false],
])('%s parses the value: %s', (text, isParsed, source) => {
  expect(checkNotParsed(structure(text, source), key) !== undefined).toBe(isParsed);
});

test.each([
  ['postgres://wiki:{{ .value }}@db/wiki', true],
  ['url: "redis://:{{ .value | trim }}@{{ .other }}"', true],
  ['{{ printf "amqp://%s:%s@mq" .other .value | quote }}', true],
  ['https://{{ .other }}/hook?token={{ .value }}', true],
  [`${'# comment\n'.repeat(100)}dsn = mysql://wiki:{{ .value }}@db`, true],
  ['{{ define "x" }}{{ end }}postgres://wiki:{{ .value }}@db', true],
  ['{{ $url := "" }}{{ $url = printf "amqp://wiki:%s@mq" .value }}{{ $url }}', true],
  ['{{ $pass := "" }}{{ $pass = .value }}postgres://wiki:{{ $pass }}@db', true],
  ['{{ define "dsn" }}postgres://wiki:{{ . }}@db{{ end }}{{ template "dsn" .value }}', true],
  ['{{ define "x" }}{{ end }}postgres://{{ .other }}:{{ .value | urlquery }}@db {{ .value }}', false],
  ['postgres://wiki:{{ .value | urlquery }}@db/wiki', false],
  ['url: https://wiki.example.org\npassword: {{ .value }}', false],
  ['{"url":"https://wiki.example.org","password":"{{ .value }}"}', false],
])('%#: symbols break the URL: %s', (text, isBroken) => {
  const fits = (options: object) => !breaksUrl(structure(text), key, createRecipe(options));
  expect([fits({ alphabet: 'symbols' }), fits({ kind: 'base64' })]).toEqual([!isBroken, !isBroken]);
  expect([fits({}), fits({ alphabet: 'url-safe' }), fits({ kind: 'base64url' })]).toEqual([true, true, true]);
});

test.each([
  ['postgres://wiki:{{ .value }}@db/wiki', 'a/b', true],
  ['postgres://wiki:{{ .value }}@db/wiki', 'a%2Fb', false],
  ['https://wiki.example.org/{{ .value }}', 'a/b', false],
  ['{{ define "x" }}{{ end }}postgres://wiki:{{ .value }}@db', 'a/b', true],
  ['{{ $pass := "" }}{{ $pass = .other }}postgres://wiki:{{ $pass }}@db', 'a/b', false],
])('in %s, the entered value %s is refused: %s', (text, value, isRefused) => {
  expect(checkValueFitsUrls(structure(text), key, new SecretValue(value)) !== undefined).toBe(isRefused);
});

describe('commands', () => {
  function harnessWith(text: string): Harness {
    const harness = openHarness({ page: true });
    harness.vault.put('docs/wiki', { value: canary, other: canary });
    harness.cluster.add(...readersWith(text));
    harness.cluster.run(workload('docs/wiki'));
    return harness;
  }

  test('a leak replaces only the values that the template doesn’t parse', async () => {
    const harness = harnessWith('{{ (.value | fromJson).user }}');
    const card = await harness.ask('secret leaked docs --location vault-only --confirm');
    const newest = harness.vault.secrets.get('docs/wiki')?.versions.at(-1);
    expect([newest?.get('value') === canary, newest?.get('other') === canary]).toEqual([true, false]);
    expect(wordsOf(card)).toContain('/secret set docs/wiki value');
  });

  const rotation = 'secret rotate docs/wiki value --location vault-only';

  test('a rotation is refused for a value that the template parses', async () => {
    const harness = harnessWith('{{ (.value | fromJson).user }}');
    expect(wordsOf(await harness.ask(rotation))).toContain('a random string can’t replace it');
    expect(harness.vault.writes).toEqual([]);
  });

  test('a value in a URL gets letters and digits instead of symbols', async () => {
    const harness = harnessWith('postgres://wiki:{{ .value }}@db');
    const card = await harness.ask(`${rotation} --alphabet symbols --length 64`);
    expect(wordsOf(card)).toContain('into a URL without escaping it');
    expect(harness.vault.secrets.get('docs/wiki')?.versions.at(-1)?.get('value')).toMatch(/^[A-Za-z\d]{64}$/);
  });
});
