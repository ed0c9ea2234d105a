/* Runs the scripts in manifests/vault, and `init vault`, against a Vault that is already in use. kubectl is a mock. */
import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startWorld } from '../../playground/world.ts';
import { openLaptop } from '../unit/features/init/run-init.ts';
import { installedProgram } from './servers/locate.ts';
import { openProcesses, type Processes } from './servers/processes.ts';
import { until } from './servers/until.ts';
import { startHashicorpVault, type Vault } from './servers/vault.ts';
import { type VaultCall, vaultCall } from './support.ts';

const withJq = test.skipIf(installedProgram('jq') === undefined);

let processes: Processes;
let vault: Vault;
let asRoot: VaultCall;

beforeAll(async () => {
  processes = await openProcesses();
  vault = await startHashicorpVault(processes);
  asRoot = vaultCall(vault.address, vault.rootToken);
  await asRoot('POST', 'sys/mounts/kv', { type: 'kv', options: { version: '2' } });
  await until(async () => (await asRoot('GET', 'kv/config')).status === 200, { what: 'the mount' });
  const kubectl =
    '#!/bin/sh\ncase $1 in get) cat ~/objects.json ;; annotate) echo "$*" ;; *) cat > ~/created.json ;; esac\n';
  writeFileSync(join(processes.folder, 'kubectl'), kubectl, { mode: 0o755 });
});
afterAll(() => processes?.stop());

const read = async (path: string) => (await asRoot('GET', path)).body.data;
const login = () => ({ VAULT_ADDR: vault.address, VAULT_TOKEN: vault.rootToken });

function run(
  script: string,
  args: string[] = [],
  { token = vault.rootToken, cli = vault.program, prefer = '' } = {},
) {
  const { folder } = processes;
  const env = {
    ...login(),
    VAULT_TOKEN: token,
    PATH: `${folder}:${process.env['PATH']}`,
    HOME: folder,
    BAO: cli,
    PREFER: prefer,
    CLI: vault.program,
  };
  const file = join(import.meta.dirname, '../../manifests/vault', script);
  const { status, stdout, stderr } = spawnSync('sh', [file, ...args], { env, encoding: 'utf8' });
  return { status, text: stdout + stderr };
}

test('init vault and setup.sh agree on the snapshot role, and keep the settings of other clients', async () => {
  const theirs = {
    'auth/kubernetes/config': { kubernetes_host: 'https://127.0.0.1:1', disable_local_ca_jwt: true },
    'auth/kubernetes/role/external-secrets': {
      bound_service_account_names: 'eso',
      bound_service_account_namespaces: 'eso',
    },
    'sys/policies/acl/external-secrets': { policy: 'path "team/*" { capabilities = ["read"] }' },
    'kv/config': { max_versions: 20 },
  };
  await asRoot('POST', 'sys/auth/kubernetes', { type: 'kubernetes' });
  for (const [path, body] of Object.entries(theirs))
    expect((await asRoot('POST', path, body)).status).toBeLessThan(300);
  const readAll = () => Promise.all([...Object.keys(theirs), 'sys/quotas/rate-limit/kv-data'].map(read));
  const before = await readAll();
  const world = await startWorld({ rateLimits: false });
  onTestFinished(() => world.close());
  const laptop = await openLaptop(world, {
    files: { 'chatelaine-values.yaml': 'snapshots: { enabled: true }' },
  });
  onTestFinished(() => laptop.remove());
  const init = () => laptop.init({ 'Apply the changes': 'yes' }, { words: ['vault'], env: login() });
  expect((await init()).code).toBe(0);

  const { status, text } = run('setup.sh');
  expect(status, text).toBe(0);
  expect(text).toMatch(/Kept auth\/kubernetes\/role\/external-secrets: audience is .*, instead of vault/);
  expect(text).toContain('write kv/config max_versions=500');
  expect(text).not.toContain('vault-snapshots');
  expect(await readAll()).toEqual(before);
  expect((await init()).text).toContain('✓ Vault is already set up');

  const unreadable = ['auth/kubernetes/*', 'sys/policies/acl/*'].map(
    (path) => `path "${path}" { capabilities = ["create", "update"] }`,
  );
  const policy = ['path "*" { capabilities = ["create", "read", "update", "sudo"] }', ...unreadable].join(
    '\n',
  );
  await asRoot('POST', 'sys/policies/acl/blind', { policy });
  const { auth } = (await asRoot('POST', 'auth/token/create', { policies: ['blind'] })).body;
  expect(run('setup.sh', [], { token: auth.client_token })).toEqual({
    status: 0,
    text: expect.stringContaining('Skipped auth/kubernetes/role/external-secrets'),
  });
  expect(await readAll()).toEqual(before);

  await asRoot('DELETE', 'sys/auth/kubernetes');
  // Outside a pod, Vault has no CA certificate of its own for Kubernetes.
  const cli = join(processes.folder, 'outside-pod');
  const addFlag = '[ "$1 $2" != "write auth/kubernetes/config" ] || set -- "$@" disable_local_ca_jwt=true';
  writeFileSync(cli, `#!/bin/sh\n${addFlag}\nexec '${vault.program}' "$@"\n`, { mode: 0o755 });
  expect(run('setup.sh', [], { token: auth.client_token, cli }).status).toBe(0);
  expect(await read('auth/kubernetes/config')).toBeDefined();
  expect(await read('auth/kubernetes/role/external-secrets')).toMatchObject({ audience: 'vault' });
});

test('setup.sh stops at a read that fails for another reason than a permission', () => {
  const cli = join(processes.folder, 'failing-cli');
  writeFileSync(cli, '#!/bin/sh\ncase "$*" in read*sys/policies/*) echo "Code: 500." >&2; exit 2 ;; esac\n', {
    mode: 0o755,
  });
  expect(run('setup.sh', [], { cli })).toEqual({
    status: 1,
    text: expect.stringContaining('Code: 500.'),
  });
});

function secret(name: string, values: Record<string, string>) {
  const data = Object.fromEntries(Object.entries(values).map(([key, value]) => [key, btoa(value)]));
  return {
    kind: 'Secret',
    metadata: { namespace: 'apps', name, creationTimestamp: '2020-01-01T00:00:00Z' },
    data,
  };
}

function synced(name: string, spec: object, values: Record<string, string>, year = 2999) {
  const secretStoreRef = { kind: 'ClusterSecretStore', name: 'vault' };
  const status = { refreshTime: `${year}-01-01T00:00:00Z` };
  return [
    {
      kind: 'ExternalSecret',
      metadata: { namespace: 'apps', name },
      spec: { secretStoreRef, ...spec },
      status,
    },
    secret(name, values),
  ];
}

function recover(action: string, objects: readonly object[], record = {}, prefer = '') {
  const annotations = { 'chatelaine.dev/record': JSON.stringify(record) };
  const provider = { vault: { server: vault.address, path: 'kv' } };
  const items = [
    { kind: 'ClusterSecretStore', metadata: { name: 'vault' }, spec: { provider } },
    { kind: 'Lease', metadata: { name: 'incident-data', annotations } },
    ...objects,
  ];
  writeFileSync(join(processes.folder, 'objects.json'), JSON.stringify({ items }));
  return run('recover-values.sh', [action], { prefer });
}

const reading = (property: string, more = {}) => ({
  data: [{ secretKey: 'key', remoteRef: { key: 'kv/data/app', property, ...more } }],
});
const template = (key: string) => ({ target: { template: { data: { key } } } });

withJq('recover-values.sh writes only the values that are newer plain copies', async () => {
  const old = Object.fromEntries(
    ['rotated', 'renamed', 'built', 'pinned', 'stale', 'contested', 'unread'].map((key) => [
      key,
      'canary-old',
    ]),
  );
  await asRoot('POST', 'kv/data/app', { data: old });
  const key = 'canary-"new"\\n $x\n';
  const objects = [
    ...synced('rotated', reading('rotated'), { key }),
    ...synced('renamed', { dataFrom: [{ extract: { key: 'app' } }], ...template('{{ .renamed }}') }, { key }),
    ...synced('added', { dataFrom: [{ extract: { key: 'added' } }] }, { key }),
    ...synced('built', { ...reading('built'), ...template('user:{{ .key }}') }, { key }),
    ...synced('pinned', reading('pinned', { version: '1' }), { key }),
    ...synced('stale', reading('stale'), { key }, 2019),
    ...synced('saved', reading('superseded'), { key: 'canary-old' }),
    secret('saved-before-restore', { key }),
    ...synced('one', reading('contested'), { key }),
    ...synced('two', reading('contested'), { key: 'canary-other' }),
  ];
  expect(recover('compare', objects).text).toContain('Would write rotated in kv/data/app');
  expect((await read('kv/data/app')).data).toEqual(old);
  const { status, text } = recover('write', objects);
  expect(status).toBe(1);
  expect(text).not.toContain('canary');
  expect(text.match(/(?<=^Check key in Secret apps\/)\w+/gm)).toEqual([
    'built',
    'pinned',
    'one',
    'stale',
    'saved',
  ]);
  expect((await read('kv/data/app')).data).toEqual({ ...old, rotated: key, renamed: key });
  expect((await read('kv/data/added')).data).toEqual({ key });
  expect(recover('write', objects.slice(0, 2))).toEqual({ status: 0, text: 'All other keys match Vault.\n' });
});

withJq(
  'recover-values.sh neither syncs nor waits for a generator, or an ExternalSecret that never refreshes',
  () => {
    const generator = { dataFrom: [{ sourceRef: { generatorRef: { kind: 'Password', name: 'random' } } }] };
    const specs = {
      generated: { ...generator, refreshPolicy: 'OnChange' },
      mixed: { ...generator, ...reading('a') },
      random: { ...reading('a'), ...template('{{ randAlphaNum 32 }}'), refreshPolicy: 'OnChange' },
      hidden: { ...reading('a'), target: { template: { templateFrom: [{ configMap: {} }] } } },
      never: { ...reading('a'), refreshInterval: '0s' },
      once: { ...reading('a'), refreshPolicy: 'CreatedOnce' },
      changed: { ...reading('a'), refreshInterval: '0', refreshPolicy: 'OnChange' },
      hourly: { ...reading('a'), refreshInterval: '1h0m0s' },
    };
    const objects = Object.entries(specs).flatMap(([name, spec]) => [
      ...synced(name, spec, { key: 'a' }, 2019),
      secret(`${name}-before-restore`, { key: 'a' }),
    ]);
    expect(recover('sync', objects).text.match(/^annotate .*=/gm)).toEqual([
      'annotate externalsecrets -n apps changed hourly --overwrite force-sync=',
    ]);
    expect(recover('verify', objects).text.match(/\w+(?= has not synced)/g)).toEqual(['changed', 'hourly']);
    expect(recover('verify', objects).text.match(/(?<=^Skipped apps\/)\w+/gm)).toEqual([
      'mixed',
      'random',
      'hidden',
      'never',
      'once',
    ]);
    expect(recover('compare', objects).text).not.toContain('apps/generated');
  },
);

withJq('recover-values.sh saves each Secret, and reports an earlier copy instead of replacing it', () => {
  const objects = [
    ...['a', 'b'].flatMap((name) => synced(name, reading(name), { key: name })),
    secret('a-before-restore', {}),
  ];
  expect(recover('save', objects)).toEqual({
    status: 1,
    text: expect.stringMatching(/^apps\/a differs from its copy/),
  });
  expect(JSON.parse(readFileSync(join(processes.folder, 'created.json'), 'utf8'))).toMatchObject({
    metadata: {
      name: 'b-before-restore',
      annotations: { 'chatelaine.dev/synced-at': '2999-01-01T00:00:00Z' },
    },
    data: { key: btoa('b') },
  });
});

withJq.each([
  ['Every Secret has its saved values.', 0, 'new', 2999],
  [
    'apps/a: key differs from its saved copy\nIf the apps got first values in a rebuilt cluster, store no copy, and set PREFER=vault.',
    1,
    'old',
    2999,
  ],
  ['apps/a has not synced yet', 1, 'new', 2019],
])('recover-values.sh verifies: %s', (line, status, key, year) => {
  const objects = [...synced('a', reading('a'), { key }, year), secret('a-before-restore', { key: 'new' })];
  expect(recover('verify', objects)).toEqual({ status, text: `${line}\n` });
});

/** An app that extracts the path of its name. It was created, synced and saved after every write to Vault. */
function savedApp(name: string, saved: Record<string, string>, live = saved) {
  const annotations = { 'chatelaine.dev/synced-at': '2998-01-01T00:00:00Z' };
  return [
    ...synced(name, { dataFrom: [{ extract: { key: name } }] }, live),
    secret(`${name}-before-restore`, saved),
  ].map((each) => ({
    ...each,
    metadata: { ...each.metadata, annotations, creationTimestamp: '2998-01-01T00:00:00Z' },
  }));
}

const loss = { intactAt: '2997-01-01T00:00:00.000Z', synced: [{ name: 'apps/leaked' }] };

withJq.each(['lastLoss', 'earlierLosses'])(
  'recover-values.sh never proposes a copy that synced after %s',
  async (field) => {
    await asRoot('POST', 'kv/data/leaked', { data: { key: 'replacement' } });
    const objects = savedApp('leaked', { key: 'leaked' }, { key: 'replacement' });
    for (const action of ['write', 'verify']) {
      const { status, text } = recover(action, objects, { [field]: loss }, 'secrets');
      expect(text).toMatch(/^Check .*do not store its copy/);
      expect(text).not.toMatch(/differs|Wrote/);
      expect(status).toBe(1);
    }
  },
);

const [restored, inSecret] = [{ key: 'restored' }, { key: 'first', added: 'first' }];

withJq.each([
  ['asks in a newer cluster', {}, 1, restored],
  ['asks if the Secret came from another Vault', { origin: 'other', isOld: true }, 1, restored],
  ['asks if the bot has accepted this Vault since', { origin: 'same', endedAt: 'earlier' }, 1, restored],
  ['writes if the Secret came from this Vault', { origin: 'same' }, 0, inSecret],
  ['writes with PREFER=secrets', { prefer: 'secrets' }, 0, inSecret],
  ['only adds keys with PREFER=vault', { prefer: 'vault' }, 0, { ...inSecret, ...restored }],
  ['refuses another answer', { prefer: 'Vault' }, 2, restored],
])('recover-values.sh, for what may be first values, %s', async (_what, facts, status, data) => {
  const { origin, endedAt, isOld, prefer } = facts;
  await asRoot('POST', 'kv/data/rebuilt', { data: restored });
  const clusterId = origin === 'same' ? (await asRoot('GET', 'sys/health')).body.cluster_id : origin;
  const objects = [...savedApp('rebuilt', inSecret), ...(isOld ? [secret('old', {})] : [])];
  const result = recover('write', objects, { clusterId, incidents: [{ endedAt }] }, prefer);
  expect(result.status, result.text).toBe(status);
  expect(result.text.includes('may have first values')).toBe(status === 1);
  expect((await read('kv/data/rebuilt')).data).toEqual(data);
});

withJq('recover-values.sh expects other values with PREFER=vault, but no lost key', () => {
  const verify = (live) => recover('verify', savedApp('rebuilt', inSecret, live), {}, 'vault');
  expect(verify({ ...inSecret, ...restored })).toEqual({
    status: 0,
    text: expect.stringMatching(/^Restart the workloads of apps\/rebuilt/),
  });
  expect(verify(restored)).toEqual({ status: 1, text: 'apps/rebuilt: added differs from its saved copy\n' });
});

withJq.each(['save', 'verify'])('recover-values.sh %s claims nothing without a Secret', (action) => {
  expect(recover(action, []).text).toContain('nothing to check');
});

withJq.each([
  ['after the loss is no match', 1, { intactAt: '2019-05-01T00:00:00.000Z' }],
  ['before the loss is a match', 0, { intactAt: '2019-07-01T00:00:00.000Z' }],
  [
    'after an earlier loss had ended is a match',
    0,
    { intactAt: '2019-01-01T00:00:00.000Z', confirmedAt: '2019-01-02T00:00:00.000Z' },
  ],
])('recover-values.sh: a copy of a Secret that synced %s', async (_what, expected, lastLoss) => {
  await asRoot('POST', 'kv/data/reverted', { data: { key: 'old' } });
  const copy = secret('a-before-restore', { key: 'old' });
  const annotations = { 'chatelaine.dev/synced-at': '2019-06-01T00:00:00Z' };
  const objects = [
    ...synced('a', { dataFrom: [{ extract: { key: 'reverted' } }] }, { key: 'old' }),
    { ...copy, metadata: { ...copy.metadata, annotations } },
  ];
  for (const action of ['write', 'verify']) {
    const { status, text } = recover(action, objects, { lastLoss });
    expect(status, text).toBe(expected);
    expect(/apps\/a.* synced after Vault lost data/.test(text), text).toBe(expected === 1);
  }
});
