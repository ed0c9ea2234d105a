import { rename, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { app } from '../../../../playground/slack/seed.ts';
import { startWorld, type World } from '../../../../playground/world.ts';
import { readCheckout } from '../../../../src/features/init/checkout.ts';
import { confirmAndWrite } from '../../../../src/features/init/confirm-files.ts';
import { chooseStorage } from '../../../../src/features/init/tokens/storage.ts';
import { openLaptop } from './run-init.ts';
import { planSite } from './site/plan-site.ts';

const answers = { botToken: { env: 'BOT' }, appToken: { env: 'APP' }, administrators: 'ada', chart: 'acme' };
const env = { BOT: app.botToken, APP: app.appToken };

const folder = 'kubernetes/apps/chatelaine/chatelaine/app';
const release = `${folder}/helmrelease.yaml`;
const secret = `${folder}/secret.sops.yaml`;

let world: World;
let installed: Readonly<Record<string, string>>;

beforeAll(async () => {
  world = await startWorld({ rateLimits: false });
  const laptop = await openLaptop(world);
  await laptop.answer(answers, { env });
  installed = Object.fromEntries(await laptop.files());
  await laptop.remove();
});

afterAll(() => world.close());

async function open(edits = {}, base = installed) {
  const files = { ...base };
  for (const [path, edit] of Object.entries(edits)) {
    files[path] = edit(files[path]);
    expect(files[path]).not.toBe(base[path]);
    if (files[path] === undefined) delete files[path];
  }
  const laptop = await openLaptop(world, { files });
  onTestFinished(() => laptop.remove());
  return laptop;
}

/** Runs `init --yes`, and checks that no file has changed. */
async function runUnchanged(laptop, more = {}) {
  const before = await laptop.files();
  const ran = await laptop.answer({ ...answers, ...more }, { env });
  expect(await laptop.files()).toEqual(before);
  return ran;
}

const withTab = (text) => text.replace(/^metadata:\n {2}/m, 'metadata:\n\t');
const renamed = (text) => text.replace('metadata:\n  name: chatelaine', 'metadata:\n  name: keeper');
const removed = () => undefined;

test.each([
  ['a tab', { [release]: withTab }, /helmrelease.yaml.*line \d+.*tab/],
  ['a duplicate key', { [release]: (text) => `${text}kind: HelmRelease\n` }, /helmrelease.yaml.*line \d+/],
  ['another release name', { [release]: renamed }, /helmrelease.yaml.*line \d+ installs the bot as keeper/],
  [
    'another name for the release and its source',
    {
      [release]: (text) => text.replaceAll('chatelaine', 'keeper'),
      [`${folder}/ocirepository.yaml`]: renamed,
    },
    /installs the bot as keeper/,
  ],
  [
    'an invalid second document',
    { [release]: (text) => `${text}---\na: b: c\n` },
    /helmrelease.yaml.*line \d+/,
  ],
  [
    'a misspelled kind',
    { [release]: (text) => text.replace('kind: HelmRelease', 'kind: HelmRelase') },
    /helmrelease.yaml.*line \d+ names the bot’s chart/,
  ],
  ['an emptied release', { [release]: () => '' }, /helmrelease.yaml.*already exists/],
  [
    'an invalid release in another file',
    { [`${folder}/bot.yaml`]: () => withTab(installed[release]), [release]: removed },
    /bot.yaml.*line \d+/,
  ],
  ['an invalid Secret', { [secret]: withTab }, /secret.sops.yaml.*line \d+/],
  [
    'an invalid Secret in another file',
    { [`${folder}/tokens.yaml`]: () => withTab(installed[secret]), [secret]: removed },
    /tokens.yaml.*line \d+/,
  ],
  [
    'another Secret in its file',
    { [secret]: (text) => text.replace('chatelaine-tokens', 'other') },
    /secret.sops.yaml.*already exists/,
  ],
  [
    'an edited kustomization that is left over',
    {
      [release]: removed,
      [secret]: removed,
      [`${folder}/kustomization.yaml`]: (text) => `${text}  - ./mine.yaml\n`,
    },
    /app\/kustomization.yaml.*already exists/,
  ],
])('stops at %s', async (_, edits, message) => {
  const { code, text } = await runUnchanged(await open(edits));
  expect(text).toMatch(message);
  expect(code).toBeUndefined();
});

test.each([
  [
    'is the second document',
    { [release]: (text) => `${installed[`${folder}/ocirepository.yaml`]}---\n${text}` },
  ],
  [
    'has another name, but the usual release name',
    { [release]: (text) => renamed(text).replace('\nspec:\n', '\nspec:\n  releaseName: chatelaine\n') },
  ],
  ['has a byte order mark and CRLF', { [release]: (text) => `\uFEFF${text.replaceAll('\n', '\r\n')}` }],
  [
    'names its own Secret',
    {
      [release]: (text) => text.replace('  values:\n', '  values:\n    existingSecret: mine\n'),
      [secret]: (text) => text.replace('chatelaine-tokens', 'mine'),
    },
  ],
  [
    'is next to an invalid file of another cluster',
    { 'other/chatelaine/helmrelease.yaml': () => withTab(installed[release]) },
  ],
  [
    'has its Secret in another directory',
    {
      'kubernetes/apps/chatelaine/tokens.sops.yaml': () => installed[secret],
      'kubernetes/apps/chatelaine/kustomization.yaml': (text) => `${text}  - ./tokens.sops.yaml\n`,
      [secret]: removed,
    },
  ],
])('only adds to a release that %s', async (_, edits) => {
  const laptop = await open(edits);
  const before = await laptop.files();
  const { code, text } = await laptop.answer({ ...answers, alerts: 'C0PLATFORM' }, { env });
  expect(code, text).toBe(0);
  const after = new Map(await laptop.files());
  expect(after.get(release)).toContain('C0PLATFORM');
  after.set(release, after.get(release).replace(/ +alerts:\r?\n.*\r?\n.*\r?\n/, ''));
  expect(after).toEqual(before);
});

test('doesn’t override settings that may be in other values', async () => {
  const laptop = await open({
    [release]: (text) =>
      text.replace('  values:\n', '  valuesFrom: [{ kind: ConfigMap, name: more }]\n  values:\n'),
  });
  const { code, text } = await runUnchanged(laptop, { alerts: 'C0PLATFORM' });
  expect(text).toContain('Unless they set alerts');
  expect(code, text).toBe(0);
});

test('stops at a release that is a link', async () => {
  const laptop = await open();
  await rename(join(laptop.clone, release), join(laptop.clone, 'release.txt'));
  await symlink(join(laptop.clone, 'release.txt'), join(laptop.clone, release));
  expect((await runUnchanged(laptop)).text).toMatch(/helmrelease.yaml.*already exists/);
});

test.each([
  ['latin1', '# Zoë\n'],
  ['utf16le', '\uFEFF'],
] as const)('doesn’t edit a release in %s', async (encoding, start) => {
  const laptop = await open();
  await writeFile(join(laptop.clone, release), Buffer.from(start + installed[release], encoding));
  expect((await runUnchanged(laptop, { alerts: 'C0PLATFORM' })).text).toContain('the file isn’t UTF-8 text');
});

test('stops at a manifest in UTF-16, which may be an installation', async () => {
  const laptop = await open();
  await writeFile(join(laptop.clone, 'other.yaml'), `\uFEFF${installed[release]}`, 'utf16le');
  expect(() => readCheckout(laptop.clone)).toThrow(/other.yaml.*isn’t UTF-8/s);
});

test('keeps an edit that is made while the question is open', async () => {
  const laptop = await open();
  const confirm = () => laptop.write(release, 'edited: true\n').then(() => true);
  const change = { path: release, text: 'planned: true\n', why: '', isEdit: true };
  await expect(confirmAndWrite({ say() {}, confirm }, readCheckout(laptop.clone), [change])).rejects.toThrow(
    'has changed',
  );
});

test('init vault doesn’t use the defaults for a release with a tab', async () => {
  const laptop = await open({ [release]: withTab });
  expect((await laptop.init({}, { words: ['vault', '--yes'] })).text).toMatch(/line \d+.*tab/);
});

test('init vault warns of a renamed release, and adds the defaults without replacing a role', async () => {
  const laptop = await open({ [release]: renamed });
  const options = {
    words: ['vault'],
    env: { VAULT_ADDR: world.vault.url, VAULT_TOKEN: world.vault.rootToken },
  };
  const role = `${world.vault.url}/v1/auth/kubernetes/role/chatelaine`;
  const headers = { 'x-vault-token': world.vault.rootToken };
  const body = JSON.stringify({
    bound_service_account_names: 'keeper-chatelaine',
    bound_service_account_namespaces: 'chatelaine',
  });
  await fetch(role, { method: 'POST', headers, body });
  const { code, text } = await laptop.init({ 'Apply the changes': 'yes' }, options);
  expect(code, text).toBe(0);
  expect(text).toContain('installs the bot as keeper');
  expect(text).toContain('✓ audit header');
  expect(await (await fetch(role, { headers })).text()).toContain('keeper-chatelaine');
});

const application = `apiVersion: argoproj.io/v1alpha1
kind: Application
metadata:
  name: keeper
spec:
  source:
    repoURL: https://git.example.org/acme/chatelaine.git
    path: manifests/chart
`;

const wrapper = 'name: bot\ndependencies:\n  - name: chatelaine\n';

test.each([
  ['an Application', { 'apps/bot.yaml': withTab(application) }, /apps\/bot.yaml.*line 4/],
  ['an Application in a chart', { 'apps/templates/bot.yaml': withTab(application) }, /bot.yaml.*line 4/],
  ['a wrapper chart', { 'bot/Chart.yaml': `${wrapper}name: bot\n` }, /Chart.yaml.*line 4/],
  [
    'a wrapper chart’s values',
    { 'bot/Chart.yaml': wrapper, 'bot/values.yaml': 'chatelaine:\n\tconfig: {}\n' },
    /values.yaml.*line 2/,
  ],
  ['the values for Helm', { 'chatelaine-values.yaml': 'config: {}\nconfig: {}\n' }, /values.yaml.*line 2/],
])('stops at a mistake in %s', async (_, files, message) => {
  await expect(planSite({ files })).rejects.toThrow(message);
});

test('finds an Application with another name', async () => {
  const laptop = await open({}, { 'apps/bot.yaml': application });
  expect((await laptop.init({}, { words: ['cluster', 'edge', '--yes'] })).text).toContain(
    'Found the bot in apps/bot.yaml',
  );
});

test('keeps the Secret of a running bot if it can’t be checked', async () => {
  const laptop = await open({ [secret]: removed });
  const options = {
    prompt: { say() {} },
    checkout: readCheckout(laptop.clone),
    encrypter: { ruleFor: () => ({}) },
    secrets: { probe: async () => 'denied' },
    appliedSecrets: [],
    appliedFiles: [],
  };
  const chosen = { site: { deployer: 'Flux', path: folder, sopsFolder: folder, namespace: 'chatelaine' } };
  expect((await chooseStorage({ ...options, isRunning: false }, chosen)).kind).toBe('sops');
  expect((await chooseStorage({ ...options, isRunning: true }, chosen)).kind).toBe('existing');
});
