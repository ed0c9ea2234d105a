import { readFile, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { generateIdentity, identityToRecipient } from 'age-encryption';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { parse, stringify } from 'yaml';
import { homelabFiles } from '../../../../playground/git-host/seed.ts';
import { buildFolder } from '../../../../playground/kubernetes/flux/build.ts';
import { app, people } from '../../../../playground/slack/seed.ts';
import { startWorld, type World } from '../../../../playground/world.ts';
import { runDoctor } from '../../../../src/app/doctor/doctor.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { reachesEveryPath } from '../../../../src/engine/permissions/check-permission.ts';
import { commandLine } from '../../../../src/features/init/cli/init.ts';
import { readConfiguration } from '../../../../src/setup/config/load.ts';
import { fastClock, timeoutSignal } from '../../../support/fast-clock.ts';
import { readSops } from '../../adapters/clients/sops/read-sops.ts';
import { addVaultPods, type Laptop, openLaptop } from './run-init.ts';

let world: World;
let identity: string;
let recipient: string;
let homelab: Readonly<Record<string, string>>;
const laptops: Laptop[] = [];

beforeAll(async () => {
  identity = await generateIdentity();
  recipient = await identityToRecipient(identity);
  homelab = homelabFiles({ recipient });
  world = await startWorld({ rateLimits: false });
  addVaultPods(world);
});

afterAll(async () => {
  await world.close();
  await Promise.all(laptops.map((each) => each.remove()));
});

async function open(...options: [Parameters<typeof openLaptop>[1]?]): Promise<Laptop> {
  const laptop = await openLaptop(world, { files: homelab, ...options[0] });
  laptops.push(laptop);
  return laptop;
}

/** The replies of a user who has all the required information. */
function replies(): Readonly<Record<string, string>> {
  return {
    'bot token': app.botToken,
    'app-level token': app.appToken,
    'the admins': 'ada',
    'Slack channel': 'https://homelab.slack.com/archives/C0PLATFORM',
    'pull requests now': 'yes',
    'token of the bot account': world.gitHost.botToken,
    'Where should Flux get': 'Somebody',
  };
}

const folder = 'kubernetes/apps/chatelaine/chatelaine';

/** The chart's default values under `config`. */
const chartDefaults = {
  slack: {
    botToken: { file: '/var/run/secrets/slack/bot-token' },
    appToken: { file: '/var/run/secrets/slack/app-token' },
  },
  vault: { auth: { kubernetes: { role: 'chatelaine' } } },
};

interface Release {
  readonly spec: { readonly values: { readonly config: { readonly vault: object; readonly git?: object } } };
}

/** The configuration of a HelmRelease, as the bot gets it from the chart. */
function configurationIn(release: string | undefined) {
  const { config } = (parse(release ?? '') as Release).spec.values;
  const vault = { ...chartDefaults.vault, ...config.vault };
  const text = stringify({ ...chartDefaults, ...config, vault });
  return readConfiguration(text, 'chatelaine.yaml', { env: {}, readFile: () => '', terminal: true })
    .configuration;
}

describe('in a repository with a directory per app', () => {
  test('writes only the Flux manifests, filled in with the detected cluster settings', async () => {
    const laptop = await open();
    const before = await laptop.files();
    const { code, text } = await laptop.init(replies());
    expect(text).toContain('✓ Vault runs as vault-0 on node-0 (active, unsealed with unseal keys)');
    expect(text).toContain('     npm --prefix ~/chatelaine start -- init vault\n');
    expect(text).toContain('copy the Secret sops-age with your age key');
    expect(code).toBe(0);
    const files = await laptop.files();
    const changed = [...files.keys()].filter((path) => files.get(path) !== before.get(path));
    expect(changed.toSorted()).toEqual([
      `${folder}/app/helmrelease.yaml`,
      `${folder}/app/kustomization.yaml`,
      `${folder}/app/ocirepository.yaml`,
      `${folder}/app/secret.sops.yaml`,
      `${folder}/ks.yaml`,
      'kubernetes/apps/chatelaine/kustomization.yaml',
      'kubernetes/apps/chatelaine/namespace.yaml',
    ]);

    const tree = { commit: 'a'.repeat(40), files };
    const applied = buildFolder(tree, 'kubernetes/apps').filter(
      ({ metadata }) => metadata.name === 'chatelaine',
    );
    expect(applied.map(({ kind, metadata }) => `${kind} ${metadata.namespace}`).toSorted()).toEqual([
      'Kustomization chatelaine',
      'Namespace undefined',
    ]);
    const kustomization = applied.find(({ kind }) => kind === 'Kustomization');
    expect(kustomization?.['spec']).toMatchObject({
      path: `./${folder}/app`,
      targetNamespace: 'chatelaine',
      decryption: { provider: 'sops' },
      sourceRef: { name: 'flux-system' },
    });
    const release = buildFolder(tree, `${folder}/app`).map(
      ({ kind, metadata }) => `${kind} ${metadata.name}`,
    );
    expect(release).toEqual([
      'HelmRelease chatelaine',
      'OCIRepository chatelaine',
      'Secret chatelaine-tokens',
    ]);

    // YAML linters in such repositories require this.
    const written = files.get(`${folder}/app/helmrelease.yaml`);
    expect(written).toMatch(/^ +- \{ name: vault-0, address: \S+ \}$/m);
    expect(written).toMatch(/^ +may: \[admin\]$/m);
    const configuration = configurationIn(written);
    expect(configuration).toMatchObject({
      vault: { address: 'http://vault-active.security.svc:8200', mount: 'kv' },
      groups: { 'platform-admins': [people.admin] },
      grants: [{ to: ['platform-admins'], namespaces: ['*'] }, { to: ['terminal'] }],
      git: { repository: 'homelab/cluster', base: 'main', approval: 'anybody' },
      gitops: { issuer: { name: 'letsencrypt-production' } },
      alerts: { channel: 'C0PLATFORM' },
    });
    expect(configuration.vault.replicas.map(({ address }) => address)).toEqual(
      [0, 1, 2].map((index) => `http://vault-${index}.vault-internal.security.svc:8200`),
    );
    expect(configuration.grants.map(reachesEveryPath)).toEqual([true, true]);
  });

  test('names the chart value if the store’s Service routes to pods that aren’t ready', async ({
    onTestFinished,
  }) => {
    world.kubernetes.put({
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { namespace: 'security', name: 'vault-active' },
      spec: { publishNotReadyAddresses: true },
    });
    onTestFinished(() => world.kubernetes.remove('Service', 'security', 'vault-active'));
    const { text } = await (await open()).init(replies());
    expect(text).toContain('vault-active.security.svc:8200 also routes');
    expect(text).toContain('server.service.publishNotReadyAddresses');
  });

  test('encrypts the tokens according to .sops.yaml, and never shows them', async () => {
    const laptop = await open();
    const { text } = await laptop.init(replies());
    const files = await laptop.files();
    const secret = await readSops(files.get(`${folder}/app/secret.sops.yaml`) ?? '', identity);
    const data = secret.content.map.find(([key]) => key === 'stringData')?.[1] as { map: [string, string][] };
    const values = new Map(data.map);
    expect(secret.macHolds).toBe(true);
    expect(values.get('bot-token')).toBe(app.botToken);
    expect(values.get('app-token')).toBe(app.appToken);
    expect(values.get('git-token')).toBe(world.gitHost.botToken);
    expect(values.get('signing-keys')).toMatch(/^[0-9a-f]{64}$/);
    expect(values.get('terminal-keys')).toMatch(/^[0-9a-f]{64}$/);
    expect(values.get('terminal-keys')).not.toBe(values.get('signing-keys'));
    const seen = [text, ...files.values()].join('\n');
    for (const value of values.values()) expect(seen).not.toContain(value);
  });
});

test('the doctor finds nothing wrong with the generated files', async () => {
  const laptop = await open();
  await laptop.init(replies());
  const written = parse((await laptop.files()).get(`${folder}/app/helmrelease.yaml`) ?? '') as Release;
  const here = world.configuration as Readonly<Record<string, object>>;
  // Only the URLs and tokens are replaced with those of the mocks.
  const { slack, vault, kubernetes, signing } = here;
  const { address, auth } = here['git'] as { readonly address: string; readonly auth: object };
  const { config } = written.spec.values;
  const file = join(dirname(laptop.kubeconfig), 'chatelaine.yaml');
  const configuration = {
    ...config,
    slack,
    vault,
    kubernetes,
    signing,
    git: { ...config.git, address, auth },
  };
  let yaml = stringify(configuration);
  for (const [name, token] of Object.entries(world.env)) {
    await writeFile(join(dirname(file), name), token);
    yaml = yaml.replaceAll(`env: ${name}`, `file: ${join(dirname(file), name)}`);
  }
  await writeFile(file, yaml);
  world.kubernetes.remove('ExternalSecret', 'home', 'mealie');
  let text = '';
  const context = {
    style: { colours: false, width: 200 },
    output: 'text' as const,
    signal: timeoutSignal(60_000),
    write: (more: string) => void (text += more),
  };
  await runDoctor({ config: file, clock: fastClock(1), log: silentLog, version: 'test' }, context, []);
  expect(text).toMatch(/^✓ No problems found in this installation/);
});

describe('a second run', () => {
  test('finds nothing to do, and keeps manual changes', async () => {
    const laptop = await open();
    await laptop.init(replies());
    const release = `${folder}/app/helmrelease.yaml`;
    const changed = ((await laptop.files()).get(release) ?? '')
      .replace('channel: C0PLATFORM', 'channel: C0MEDIA001 # quieter')
      .replace('interval: 1h', 'interval: 30m');
    await laptop.write(release, changed);
    const before = await laptop.files();
    const again = await laptop.init({});
    expect(again.asked).toEqual([]);
    expect(again.text).toContain(`Found an existing installation in ${folder}/app`);
    expect(again.text).toContain('✓ All files are up to date');
    expect(await laptop.files()).toEqual(before);
  });

  test('omits steps that the running bot shows are complete', async () => {
    const laptop = await open();
    await laptop.init(replies());
    const steps = /Create the Vault policies|Commit and push/;
    expect((await laptop.init({})).text).toMatch(steps);
    const metadata = { namespace: 'chatelaine', name: 'chatelaine' };
    const status = { replicas: 1, availableReplicas: 1 };
    world.kubernetes.put({ apiVersion: 'apps/v1', kind: 'Deployment', metadata, spec: {}, status });
    const { text } = await laptop.init({});
    world.kubernetes.remove('Deployment', 'chatelaine', 'chatelaine');
    expect(text).toContain('1. In Slack, run /invite @chatelaine');
    expect(text).not.toMatch(steps);
  });

  test('adds Git later, and is incomplete until the encrypted file has the token', async () => {
    const laptop = await open();
    expect((await laptop.init({ ...replies(), 'pull requests now': '' })).code).toBe(0);
    const path = `${folder}/app/secret.sops.yaml`;
    const incomplete = { code: 1, text: expect.stringContaining(`sops edit ${path}`) };
    expect(await laptop.init(replies())).toMatchObject(incomplete);
    expect(await laptop.init({})).toMatchObject(incomplete);
    await laptop.write(
      path,
      ((await laptop.files()).get(path) ?? '').replace(/( +)bot-token(.*\n)/, '$&$1git-token$2'),
    );
    expect((await laptop.init({})).code).toBe(0);
  });

  test('previews and then adds missing files', async () => {
    const laptop = await open();
    await laptop.init({ ...replies(), 'Slack channel': '' });
    const release = `${folder}/app/helmrelease.yaml`;
    const before = (await laptop.files()).get(release) ?? '';
    const again = await laptop.init({ 'Slack channel': 'C0PLATFORM' });
    expect(again.asked).toEqual([
      expect.stringContaining('Slack channel'),
      expect.stringContaining('Write these files?'),
    ]);
    expect(again.text).toContain('+         channel: C0PLATFORM');
    const after = (await laptop.files()).get(release) ?? '';
    expect(after.replace(/ +alerts:\n.*\n.*\n/, '')).toBe(before);
    expect(configurationIn(after).alerts?.channel).toBe('C0PLATFORM');
  });
});

test.each([
  ['', undefined],
  ['yes', { enabled: true }],
])('the worker is only enabled if the user accepts it: %j', async (reply, worker) => {
  const laptop = await open();
  expect((await laptop.init({ ...replies(), 'Install the worker': reply })).code).toBe(0);
  const { values } = parse((await laptop.files()).get(`${folder}/app/helmrelease.yaml`) ?? '').spec;
  expect([values.worker, values.config.worker]).toEqual([worker, undefined]);
});

describe('non-interactive mode', () => {
  test('reads the answers and the token locations from a file', async () => {
    const laptop = await open();
    const answers = {
      botToken: { env: 'BOT' },
      appToken: { env: 'APP' },
      administrators: ['ada', 'robin'],
      alerts: 'C0PLATFORM',
      gitToken: { env: 'GIT' },
      gitAccounts: 'ada, robin',
      chart: 'somebody',
      namespace: 'security',
    };
    const env = { BOT: app.botToken, APP: app.appToken, GIT: world.gitHost.botToken };
    const ran = await laptop.answer(answers, { env });
    expect(ran).toMatchObject({ code: 0, asked: [] });
    const files = await laptop.files();
    const configuration = configurationIn(
      files.get('kubernetes/apps/security/chatelaine/app/helmrelease.yaml'),
    );
    expect(configuration.groups).toEqual({ 'platform-admins': [people.admin, people.requester] });
    expect(configuration.git?.approval).not.toBe('anybody');
    expect(configuration.git?.people).toEqual({ [people.admin]: ['ada'], [people.requester]: ['robin'] });
    // The namespace exists, so its kustomization lists the new directory, and nothing else is added
    // next to it.
    expect(files.get('kubernetes/apps/security/kustomization.yaml')).toContain('- ./chatelaine/ks.yaml\n');
    expect(buildFolder({ commit: 'a'.repeat(40), files }, 'kubernetes/apps/security')).toContainEqual(
      expect.objectContaining({
        kind: 'Kustomization',
        metadata: expect.objectContaining({ name: 'chatelaine' }),
      }),
    );
  });

  test('warns teams that use approvals about features missing from their Git host plan', async () => {
    const tokens = { botToken: { env: 'BOT' }, appToken: { env: 'APP' }, gitToken: { env: 'GIT' } };
    const env = { BOT: app.botToken, APP: app.appToken, GIT: world.gitHost.botToken };
    const answer = async (administrators: readonly string[]): Promise<string> => {
      const laptop = await open();
      return (await laptop.answer({ ...tokens, administrators, chart: 'somebody' }, { env })).text;
    };
    const line = '▲ Your plan doesn’t offer branch protection';
    world.gitHost.faults.freePlan = true;
    expect(await answer(['ada', 'robin'])).toContain(line);
    expect(await answer(['ada'])).not.toContain(line);
    world.gitHost.faults.freePlan = false;
    expect(await answer(['ada', 'robin'])).not.toContain(line);
  });

  test.each<[string, object, string]>([
    ['what has no default', { botToken: { env: 'BOT' }, appToken: { env: 'APP' } }, 'administrators'],
    ['a token in the file itself', { botToken: app.botToken }, 'botToken'],
    [
      'who is no member',
      { botToken: { env: 'BOT' }, appToken: { env: 'APP' }, administrators: 'kim' },
      'administrators',
    ],
  ])('reports %s', async (_what, answers, key) => {
    const laptop = await open();
    const before = await laptop.files();
    const { code, text } = await laptop.answer(
      { chart: 'somebody', ...answers },
      { env: { BOT: app.botToken, APP: app.appToken } },
    );
    expect(code).toBeUndefined();
    expect(text).toContain(`: ${key}`);
    expect(text).toContain('Nothing was written.');
    expect(text).not.toContain(app.botToken);
    expect(await laptop.files()).toEqual(before);
  });
});

test('aborting at any question leaves the repository unchanged', async () => {
  const laptop = await open();
  const before = await laptop.files();
  const all = (await (await open()).init(replies())).asked;
  expect(all.length).toBeGreaterThan(7);
  for (const question of all) {
    const ran = await laptop.init({ [question]: 'Ctrl-D', ...replies() });
    expect(ran.asked.at(-1)).toBe(question);
    expect(ran.text).toContain('Nothing was written.');
    expect(await laptop.files()).toEqual(before);
  }
});

describe('reports a failed detection in one line, and continues', () => {
  test('no kubeconfig', async () => {
    const laptop = await open();
    const { code, text } = await laptop.init(replies(), { env: { KUBECONFIG: '/nowhere' } });
    expect(text).toContain('file not found. Check KUBECONFIG');
    expect(text).toContain(`incomplete. Remaining steps:\n  1. Check that Flux applies ${folder}/app.`);
    expect(code).toBe(1);
    const files = await laptop.files();
    expect(configurationIn(files.get(`${folder}/app/helmrelease.yaml`)).vault.address).toBe(
      'http://vault.security.svc:8200',
    );
    expect(files.has(`${folder}/app/secret.sops.yaml`)).toBe(true);
  });

  test('no permissions in the cluster', async () => {
    const laptop = await open();
    const token = world.kubernetes.issueToken('default', 'default');
    await writeFile(laptop.kubeconfig, world.kubernetes.kubeconfig(token));
    const { code, text } = await laptop.init(replies());
    expect(text).toContain(
      'External Secrets stores couldn’t be listed: this kubeconfig doesn’t have permission to list them',
    );
    expect(text).toContain('Check that Flux applies');
    expect(code).toBe(1);
  });

  test('no Vault pod: the Vault URL is the only node', async () => {
    const laptop = await open();
    await writeFile(laptop.kubeconfig, world.kubernetes.kubeconfig('ended'));
    const { text } = await laptop.init({ ...replies(), 'URL of Vault': 'http://vault.example.org:8200' });
    expect(text).not.toContain('replicas:');
    expect(
      configurationIn((await laptop.files()).get(`${folder}/app/helmrelease.yaml`)).vault.replicas,
    ).toEqual([{ name: 'vault', address: 'http://vault.example.org:8200' }]);
  });

  test('expired credentials', async () => {
    const laptop = await open();
    await writeFile(laptop.kubeconfig, world.kubernetes.kubeconfig('ended'));
    const { text } = await laptop.init(replies());
    expect(text).toContain('the API server rejected the credentials in this kubeconfig. Log in again');
  });

  test('a sealed node', async () => {
    const laptop = await open();
    world.vault.seal('vault-2');
    const { code, text } = await laptop.init(replies());
    world.vault.unseal('vault-2');
    expect(text).toContain('✗ vault-2 is sealed. ');
    expect(code).toBe(0);
  });

  test('prompts again after a wrong token, and allows Slack setup to be skipped', async () => {
    const laptop = await open();
    const { code, text } = await laptop.init({ ...replies(), 'bot token': 'xoxb-wrong|', 'the admins': '' });
    expect(code).toBe(1);
    expect(text).toContain('enter at least one admin');
    expect(text).toContain('✗ Slack rejected the bot token (Slack returned invalid_auth)');
    expect(text).toContain('the tokens for the Secret chatelaine-tokens');
    expect(text).not.toContain('xoxb-wrong');
  });
});

test('accepts a channel link or ID', async () => {
  const laptop = await open();
  const { text } = await laptop.init({ ...replies(), 'Slack channel': '#alerts|C0PLATFORM' });
  expect(text).toContain('✗ the answer must be a Slack channel ID (C…) or link');
});

test.each([
  ['/home/ada/home-ops', undefined, 'npm --prefix ~/chatelaine start -- init'],
  ['/home/ada/chatelaine', '../home ops', "npm start -- init --repository '../home ops'"],
])('suggests rerunning the same command in %s', (from, repository, line) => {
  const env = { HOME: '/home/ada', npm_package_json: '/home/ada/chatelaine/package.json' };
  expect(commandLine({ env, folder: from, script: '' }, { repository })).toBe(line);
  expect(commandLine({ env: {}, folder: from, script: '/app/chatelaine.js' }, {})).toBe(
    'node /app/chatelaine.js init',
  );
});

test('asks the user to choose between two stores', async () => {
  const laptop = await open();
  const spec = {
    provider: { vault: { server: 'https://vault.example.org', path: 'team', version: 'v2', auth: {} } },
  };
  world.kubernetes.put({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ClusterSecretStore',
    metadata: { name: 'other' },
    spec,
  });
  const { asked } = await laptop.init({ ...replies(), 'secret store': 'other' });
  world.kubernetes.remove('ClusterSecretStore', undefined, 'other');
  expect(asked[0]).toBe('Which secret store should Chatelaine manage? [vault]');
  const configuration = configurationIn((await laptop.files()).get(`${folder}/app/helmrelease.yaml`));
  expect(configuration).toMatchObject({
    vault: { address: 'https://vault.example.org', mount: 'team' },
    gitops: { store: { kind: 'ClusterSecretStore', name: 'other' } },
  });
});

test('detects a store of the openBao provider', async () => {
  const laptop = await open();
  const auth = { kubernetes: { path: 'home', role: 'external-secrets' } };
  world.kubernetes.put({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ClusterSecretStore',
    metadata: { name: 'bao' },
    spec: { provider: { openBao: { server: 'https://bao.example.org', auth } } },
  });
  await laptop.init({ ...replies(), 'secret store': 'bao' });
  world.kubernetes.remove('ClusterSecretStore', undefined, 'bao');
  expect(configurationIn((await laptop.files()).get(`${folder}/app/helmrelease.yaml`))).toMatchObject({
    vault: { address: 'https://bao.example.org', auth: { kubernetes: { mount: 'home' } } },
    gitops: { store: { name: 'bao' }, key: 'path' },
  });
});

test('prints the Slack app’s manifest on a line of its own', async () => {
  const { text } = await (await open()).init({ ...replies(), 'bot token': 'Ctrl-D' });
  const [printed] = /^\{"display_information.*$/m.exec(text);
  const manifest = await readFile(
    new URL('../../../../manifests/slack/app-manifest.yaml', import.meta.url),
    'utf8',
  );
  expect(JSON.parse(printed)).toEqual(parse(manifest));
});

test('offers to set up Vault at the end, but not with --yes alone', async () => {
  const laptop = await open();
  const as = (token: string) => ({ env: { VAULT_ADDR: world.vault.url, VAULT_TOKEN: token } });
  const agreeing = { ...replies(), 'Apply the changes': 'yes' };
  const denied = await laptop.init(agreeing, as(world.vault.tokenFor(['default'])));
  expect(denied).toMatchObject({
    code: 1,
    text: expect.stringMatching(/Finish setting up Vault[^]*Commit and push/),
  });
  expect((await laptop.answer({}, as(world.vault.rootToken))).text).not.toContain('role chatelaine');
  const done = await laptop.init(agreeing, as(world.vault.rootToken));
  expect(done).toMatchObject({
    code: 0,
    text: expect.stringMatching(/✓ role chatelaine[^]*1\. Commit and push/),
  });
});
