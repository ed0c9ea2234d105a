/* The configuration, answers, SOPS rules and manifests, as people write and save them. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { expect, onTestFinished, test } from 'vitest';
import { chooseRule } from '../../../../src/adapters/clients/sops/rules.ts';
import { readAnswers } from '../../../../src/features/init/interview/answers.ts';
import { openPrompt } from '../../../../src/features/init/interview/prompt.ts';
import { addResource } from '../../../../src/repository/kustomization.ts';
import { isSearchable } from '../../../../src/repository/references.ts';
import { loadConfiguration } from '../../../../src/setup/config/load.ts';
import {
  folder,
  manifests,
  repositoryOf,
  requestFor,
  snapshotOf,
} from '../../features/pull-requests/manifests/repository.ts';

function save(content: string | Buffer): string {
  const directory = mkdtempSync(join(tmpdir(), 'chatelaine-files-'));
  onTestFinished(() => rmSync(directory, { recursive: true }));
  writeFileSync(join(directory, 'file.yaml'), content);
  return join(directory, 'file.yaml');
}

const load = (content: string | Buffer) => loadConfiguration(save(content), { terminal: true }).configuration;
const vaultAt = (address: string) => `vault: { address: '${address}', auth: { kubernetes: {} } }\n`;
const vault = vaultAt('http://vault:8200');
const plain = { vault: { address: 'http://vault:8200' } };

test.each([
  [`${vault}---\n`, plain],
  [vaultAt('http://vault:8200/ui/vault/secrets'), plain],
  [vaultAt('http://vault:8200/v1'), plain],
  [vaultAt('http://proxy/vault'), { vault: { address: 'http://proxy/vault' } }],
  [`${vault}alerts: { channel: 'https://a.slack.com/archives/C012' }`, { alerts: { channel: 'C012' } }],
  [`${vault}groups: { platform_admins: [U01] }`, { groups: { platform_admins: ['U01'] } }],
  [
    `${vault}grants: [&g { to: [U01], may: [read] }, { <<: *g, namespaces: [home] }]`,
    { grants: [{ namespaces: [] }, { to: ['U01'], namespaces: ['home'] }] },
  ],
  [
    `${vault}git: { repository: a/b, auth: { app: { id: 12, installation: 34, privateKey: { env: K } } } }`,
    { git: { auth: { app: { id: '12', installation: '34' } } } },
  ],
])('the configuration %j is accepted', (text, expected) => {
  expect(load(text)).toMatchObject(expected);
});

test.each(['', '# A comment\n', '---\n'])('a byte order mark and CRLF change nothing before %j', (start) => {
  const text = `${start}${vault}groups:\n  admins: [U01]\n`;
  expect(load(`\ufeff${text.replaceAll('\n', '\r\n')}`)).toEqual(load(text));
});

test.each([
  ['UTF-16', Buffer.from(`\ufeff${vault}`, 'utf16le')],
  ['UTF-16 without a mark', Buffer.from(vault, 'utf16le')],
  ['Latin-1', Buffer.from(`# Zoë\n${vault}`, 'latin1')],
])('a configuration in %s is refused with its cause', (_encoding, bytes) => {
  expect(() => load(bytes)).toThrow('Save it as UTF-8');
});

test.each([
  ['grants: [{ to: [U01], may: [read], namespaces: ["media, home"] }]', 'not a valid namespace pattern'],
  ['grants: [{ to: [U01], may: [read], namespaces: [*] }]', "Put the value in quotes: '*'"],
  ['slack: { bot_token: { env: A } }', 'line 2: slack.bot_token is not a known key. Did you mean botToken?'],
  ['limits: { pauseSeconds: 30s }', 'must be a number of seconds, in this case 30'],
])('the configuration %j is refused', (text, error) => {
  expect(() => load(`${vault}${text}`)).toThrow(error);
});

test.each([
  ['alert: C012', 'file.yaml: line 1: alert is not a known key. Did you mean alerts?'],
  ['githubToken: { env: A }', 'githubToken is not a known key'],
  [
    'chart: a\nalerts: #alerts',
    'line 2: alerts is empty, because YAML treats # as the start of a comment. It must be a Slack',
  ],
])('the answers %j are refused', (text, error) => {
  expect(() => readAnswers(save(text))).toThrow(error);
});

test('an answer can be a number', () => {
  expect(readAnswers(save('gitAppId: 123456')).values).toEqual({ gitAppId: '123456' });
});

test('a missing token file is reported with its key and path', async () => {
  const prompt = openPrompt({
    answers: readAnswers(save('botToken: { file: /missing/token }')),
    input: new PassThrough(),
    write: () => undefined,
    yes: true,
    signal: new AbortController().signal,
    readSecret() {
      throw Object.assign(new Error('missing'), { code: 'ENOENT' });
    },
  });
  await expect(
    prompt.askSecret({ key: 'botToken', ask: '', hint: '', read: async () => ({ answer: true }) }),
  ).rejects.toThrow("line 1: botToken: can't read /missing/token: file not found");
});

test.each(['x: &c { age: KEY }\ncreation_rules: [{ <<: *c }]', 'creation_rules: [{ age: KEY }]\n---\n'])(
  'the SOPS rules %j are accepted',
  async (text) => {
    const key = await identityToRecipient(await generateIdentity());
    expect(chooseRule({ path: '.sops.yaml', text: text.replace('KEY', key) }, 'a').recipients).toEqual([key]);
  },
);

test.each([
  ['resources:\n  - ./a.yaml\n---\n', 'resources:\n  - ./a.yaml\n  - ./b.yaml\n---\n'],
  ['namespace: a\n---\n', 'namespace: a\nresources:\n  - ./b.yaml\n---\n'],
])('the kustomization %j keeps its trailing separator', (text, expected) => {
  expect(addResource({ path: 'kustomization.yaml', text }, 'b.yaml')).toBe(expected);
});

function addKey(indent: string) {
  const text = `apiVersion: external-secrets.io/v1\nkind: ExternalSecret\nmetadata:\n${indent}name: jellyfin\nspec:\n  data: [{ secretKey: a, remoteRef: { key: media/jellyfin, property: a } }]\n`;
  return manifests().addKeys(snapshotOf({ [`${folder}/externalsecret.yaml`]: text }), requestFor('b'));
}

test('a key is added to an inline data list', async () => {
  expect((await addKey('  ')).files).toMatchObject([
    { text: expect.stringContaining('} }, { secretKey: b,') },
  ]);
});

test('a manifest that is indented with a tab is reported with its file and line', async () => {
  await expect(addKey('\t')).rejects.toThrow(
    'externalsecret.yaml, because the YAML is invalid on line 4: the line is indented',
  );
});

test.each([
  [2000, true],
  [2001, false],
])('a repository with %i YAML files is searchable: %s', async (length, expected) => {
  const files = Object.fromEntries(Array.from({ length }, (_, index) => [`${index}.yaml`, '']));
  expect(await isSearchable(repositoryOf(files))).toBe(expected);
});

test.each([
  ['', 'the file is empty'],
  ['\n---\n', 'the file is empty'],
  [`# ${vault}`, 'the file has only comments'],
  [
    `# Chatelaine\n${vault}`.replaceAll('\n', '\r'),
    'line 1: invalid YAML: the line ends with only a carriage return',
  ],
  [
    `${vault}git: { repository: a/b, label: sécurité, auth: { token: { env: A } } }`,
    'a to z without accents',
  ],
])('the refusal of %j names its cause', (text, cause) => {
  expect(() => load(text)).toThrow(cause);
});
