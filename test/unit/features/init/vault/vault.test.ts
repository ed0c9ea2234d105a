import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { stringify } from 'yaml';
import { parsePolicy } from '../../../../../playground/vault/policy.ts';
import { startWorld, type World } from '../../../../../playground/world.ts';
import { policyFor } from '../../../../../src/features/init/vault/required-settings.ts';
import { makeCertificate } from '../../../adapters/clients/vault/make-certificate.ts';
import { type Laptop, openLaptop } from '../run-init.ts';

let world: World;
let laptop: Laptop;
beforeAll(async () => {
  world = await startWorld({ rateLimits: false });
  laptop = await openLaptop(world);
});
afterAll(async () => {
  await world.close();
  await laptop.remove();
});

const words = ['vault'];

const asRoot = () => ({ words, env: { BAO_ADDR: world.vault.url, BAO_TOKEN: world.vault.rootToken } });

/** Reads a Vault path with the root token. */
async function setting(path: string, body?: object): Promise<unknown> {
  const answer = await fetch(`${world.vault.url}/v1/${path}`, {
    method: body === undefined ? 'GET' : 'POST',
    headers: { 'x-vault-token': world.vault.rootToken },
    ...(body && { body: JSON.stringify(body) }),
  });
  const text = await answer.text();
  return answer.ok && text !== '' ? (JSON.parse(text) as { data: unknown }).data : answer.status;
}

test('generates the same policy as the manifests, for any mount', async () => {
  const file = join(import.meta.dirname, '../../../../../manifests/vault/chatelaine.hcl');
  const manifest = await readFile(file, 'utf8');
  expect(parsePolicy(policyFor('kv'))).toEqual(parsePolicy(manifest));
  expect(parsePolicy(policyFor('team/kv'))).toEqual(parsePolicy(manifest.replaceAll('"kv/', '"team/kv/')));
});

test('prints the commands without prompting if there is no token', async () => {
  const { code, text, asked } = await laptop.init({}, { words });
  expect({ code, asked }).toEqual({ code: 1, asked: [] });
  expect(text).toContain('bao policy write chatelaine - <<\'END\'\npath "kv/data/*"');
  expect(text).toContain('bao write auth/kubernetes/role/chatelaine bound_service_account_names=chatelaine');
});

test('previews the changes if there is a token, and applies only those after confirmation', async () => {
  const role = 'auth/kubernetes/role/chatelaine';
  const body = { bound_service_account_names: 'chatelaine', bound_service_account_namespaces: 'default' };
  await setting(role, { ...body, token_policies: 'admin', audience: 'vault', token_ttl: '15m' });
  const config = await setting('kv/config');

  const refused = await laptop.init({ 'Apply the changes': '' }, asRoot());
  expect(refused.code).toBe(1);
  expect(refused.text).toContain('bound_service_account_namespaces: default → chatelaine');
  expect(refused.text).toContain('token_policies: admin → chatelaine');
  expect(refused.text).not.toContain('token_ttl:');
  expect(refused.text).toContain('Nothing was changed in Vault.');
  expect(await setting(role)).toMatchObject({ token_policies: ['admin'] });

  const done = await laptop.init({ 'Apply the changes': 'yes' }, asRoot());
  expect(done.code).toBe(0);
  expect(await setting(role)).toMatchObject({
    bound_service_account_namespaces: ['chatelaine'],
    token_policies: ['chatelaine'],
    token_no_default_policy: true,
    token_ttl: 900,
  });
  expect(await setting('kv/config')).toEqual(config);
  expect(await setting('auth/kubernetes/role/external-secrets')).toBe(404);

  const again = await laptop.init({}, asRoot());
  expect(again).toMatchObject({ code: 0, asked: [] });
  expect(again.text).toContain('✓ Vault is already set up for Chatelaine.');
});

test('reports missing permissions and a sealed Vault', async () => {
  const weak = {
    words,
    env: { VAULT_ADDR: world.vault.url, VAULT_TOKEN: world.vault.tokenFor(['default']) },
  };
  const denied = await laptop.init({ 'Apply the changes': 'yes' }, weak);
  expect(denied.text).toContain(
    'your token has expired or doesn’t have permission to update sys/policies/acl/chatelaine',
  );
  for (const { name } of world.vault.replicas) world.vault.seal(name);
  const sealed = await laptop.init({}, asRoot());
  expect(sealed.text).toContain('Vault is sealed');
  for (const { name } of world.vault.replicas) world.vault.unseal(name);
});

test('creates the worker’s role for every mount, but only if the worker is enabled', async () => {
  expect((await laptop.init({}, { words })).text).not.toContain('restore');
  const values = {
    worker: { enabled: true },
    config: { vault: { address: world.vault.url, otherMounts: ['team'] } },
  };
  const own = await openLaptop(world, { files: { 'chatelaine-values.yaml': stringify(values) } });
  onTestFinished(() => own.remove());
  expect((await own.init({ 'Apply the changes': 'yes' }, asRoot())).code).toBe(0);
  const manifest = await readFile(
    join(import.meta.dirname, '../../../../../manifests/vault/chatelaine-restore.hcl'),
    'utf8',
  );
  const { policy } = (await setting('sys/policies/acl/chatelaine-restore')) as { policy: string };
  expect(parsePolicy(policy)).toEqual(parsePolicy(manifest + manifest.replaceAll('"kv/', '"team/')));
  expect(await setting('auth/kubernetes/role/chatelaine-restore')).toMatchObject({
    bound_service_account_names: ['restore'],
    bound_service_account_namespaces: ['chatelaine-worker'],
    token_policies: ['chatelaine-restore'],
    token_no_default_policy: true,
  });
  expect((await own.init({}, asRoot())).text).toContain('✓ Vault is already set up');
});

test('gives an issuer from the chart’s values only its entries in the selected Vault', async () => {
  const entries = [
    { path: 'dns/a' },
    { path: 'dns/b', mount: 'team' },
    { path: 'dns/c', vault: 'staging' },
  ].map((each) => ({ ...each, secretKey: 'token', identity: 'dns' }));
  const values = {
    worker: { enabled: true, issuers: [{ name: 'dns', type: 'cloudflare', secretName: 'admin', entries }] },
    config: {
      worker: { role: 'worker' },
      vault: { address: world.vault.url, otherMounts: ['team'] },
      vaults: [{ name: 'staging', address: 'https://staging.example.org', auth: { kubernetes: {} } }],
    },
  };
  const own = await openLaptop(world, { files: { 'chatelaine-values.yaml': stringify(values) } });
  onTestFinished(() => own.remove());
  const { text } = await own.init({}, { words });
  expect(text.match(/\w+\/data\/dns\/\w/g)).toEqual(['kv/data/dns/a', 'team/data/dns/b']);
  expect(text).toContain('role/worker-dns bound_service_account_names=issuer-dns ');
});

test('the policy has the same rules for every configured mount', () => {
  const byPath = (policy: string) => Object.fromEntries(parsePolicy(policy).map((rule) => [rule.path, rule]));
  const separately = { ...byPath(policyFor('kv')), ...byPath(policyFor('team')) };
  expect(byPath(policyFor('kv', ['team']))).toEqual(separately);
});

test('--vault sets up another Vault with its own mounts and role, and never a different one', async () => {
  const auth = { kubernetes: { mount: 'from-production', role: 'bot' } };
  const config = {
    vault: { name: 'production', address: world.vault.url },
    vaults: [{ name: 'staging', address: 'http://127.0.0.1:1', auth, mount: 'apps', otherMounts: ['team'] }],
  };
  const own = await openLaptop(world, { files: { 'chatelaine-values.yaml': stringify({ config }) } });
  onTestFinished(() => own.remove());
  const forStaging = ['vault', '--vault', 'staging'];

  const { text } = await own.init({}, { words: forStaging });
  expect(text.match(/^path "\w+\/data/gm)).toEqual(['path "apps/data', 'path "team/data']);
  expect(text).toContain('bao write auth/from-production/role/bot ');
  expect((await own.init({}, { words })).text).toMatch(
    /for the production Vault[^]*init vault --vault staging/,
  );
  expect((await own.init({}, { words: ['vault', '--vault', 'x'] })).text).toContain('production, staging');

  const policy = await setting('sys/policies/acl/chatelaine');
  const misdirected = await own.init({ 'Apply the changes': 'yes' }, { ...asRoot(), words: forStaging });
  expect(misdirected.text).toContain('your Vault CLI points at the production Vault');
  expect(await setting('sys/policies/acl/chatelaine')).toEqual(policy);
});

test('trusts the CA in VAULT_CACERT, and says what was applied before a failure', async () => {
  const { cert, key } = makeCertificate('localhost');
  // An empty Vault that only lets this token write policies.
  const server = createServer({ cert, key }, ({ method, url = '' }, response) => {
    const written = url.includes('/policies/') ? 204 : 403;
    response.writeHead(method === 'GET' ? 404 : written).end();
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  await laptop.write('ca.crt', cert);
  const run = async (file: string): Promise<string> => {
    const env = {
      VAULT_ADDR: `https://localhost:${server.address().port}`,
      VAULT_TOKEN: 'own',
      VAULT_CACERT: file,
    };
    return (await laptop.init({ 'Apply the changes': 'yes' }, { words, env })).text;
  };
  expect(await run('')).toContain('If Vault uses a private CA, set VAULT_CACERT');
  expect(await run(join(laptop.clone, 'missing.crt'))).toContain('can’t read the file in VAULT_CACERT');
  const partial = await run(join(laptop.clone, 'ca.crt'));
  expect(partial).toContain('Applied 1 of 4 changes in Vault.');
  expect(partial).not.toContain('Nothing was changed');
});

async function initWith(values: object, options: { words: string[] } = asRoot(), reply = 'yes') {
  const own = await openLaptop(world, { files: { 'chatelaine-values.yaml': stringify(values) } });
  onTestFinished(() => own.remove());
  return own.init({ 'Apply the changes': reply }, options);
}

test('follows the chart’s values for snapshots, the audience and the ServiceAccount', async () => {
  const { code } = await initWith({
    vaultAudience: 'bao',
    fullnameOverride: 'bot',
    snapshots: { enabled: true, role: 'raft' },
    config: { recovery: { snapshots: { namespace: 'backups', cronJob: 'nightly' } } },
  });
  expect(code).toBe(0);
  expect(await setting('auth/kubernetes/role/raft')).toMatchObject({
    bound_service_account_names: ['nightly'],
    bound_service_account_namespaces: ['backups'],
    audience: 'bao',
  });
  expect(await setting('auth/kubernetes/role/chatelaine')).toMatchObject({
    bound_service_account_names: ['bot'],
    audience: 'bao',
  });
});

test.each([
  ['the bot', 'other', 1, { config: { vault: { auth: { kubernetes: { role: 'theirs' } } } } }],
  ['snapshots', 'other', 0, { snapshots: { enabled: true, role: 'theirs' } }],
  ['snapshots', 'vault-*', 0, { snapshots: { enabled: true, role: 'theirs' } }],
])('keeps another client’s role that is named for %s and bound to %s', async (_what, bound, code, values) => {
  const path = 'auth/kubernetes/role/theirs';
  await setting(path, {
    bound_service_account_names: bound,
    bound_service_account_namespaces: bound,
    token_policies: 'read',
  });
  const before = await setting(path);
  expect(await initWith(values)).toMatchObject({ code, text: expect.stringContaining(`Keeping ${path}`) });
  expect(await setting(path)).toEqual(before);
});

test.each([
  ['Ignoring the chart value snapshots.role', { snapshots: { enabled: true, role: '../config' } }],
  [
    'the snapshot Job logs in at kubernetes/',
    { snapshots: { enabled: true }, config: { vault: { namespace: 'team' } } },
  ],
])('names what it can’t set up: %s', async (note, values) => {
  expect((await initWith(values, { words })).text).toContain(note);
});

test('keeps a snapshot role that works, although someone has adjusted it', async () => {
  const values = { snapshots: { enabled: true, role: 'slow' } };
  const path = 'auth/kubernetes/role/slow';
  await setting(path, {
    bound_service_account_names: 'vault-snapshots',
    bound_service_account_namespaces: 'vault-snapshots',
    token_policies: 'vault-snapshots',
    token_no_default_policy: true,
    token_ttl: '2h',
  });
  expect(await initWith(values)).toMatchObject({ code: 0, text: expect.stringContaining(`Keeping ${path}`) });
});

test('a missing snapshot role is only a warning if the bot has its own', async () => {
  await initWith({});
  const values = { snapshots: { enabled: true, role: 'missing' } };
  const warned = { code: 0, text: expect.stringContaining('snapshots will fail') };
  expect(await initWith(values, { ...asRoot(), words: ['vault', '--yes'] })).toMatchObject(warned);
  expect(await initWith(values, asRoot(), 'Ctrl-D')).toMatchObject(warned);

  await setting('sys/policies/acl/auditor', { policy: 'path "*" {\n  capabilities = ["read", "sudo"]\n}' });
  const env = { BAO_ADDR: world.vault.url, BAO_TOKEN: world.vault.tokenFor(['auditor']) };
  expect(await initWith(values, { words, env })).toMatchObject(warned);
});

test('a Flux variable that no policy depends on needs no value', async () => {
  const entries = [{ path: 'dns/a', key: 'token', idKey: 'id', user: 'dns' }];
  const issuer = { name: 'own', type: 'custom', image: `\${REGISTRY}/issuer:1`, command: ['issue'], entries };
  const release = {
    apiVersion: 'helm.toolkit.fluxcd.io/v2',
    kind: 'HelmRelease',
    metadata: { name: 'chatelaine', namespace: 'chatelaine' },
    spec: {
      chart: { spec: { chart: 'chatelaine' } },
      values: { worker: { enabled: true, issuers: [issuer] } },
    },
  };
  const own = await openLaptop(world, { files: { 'apps/chatelaine/helmrelease.yaml': stringify(release) } });
  onTestFinished(() => own.remove());
  expect((await own.init({}, { words: ['vault', '--yes'] })).text).toContain('role/chatelaine-restore-own ');
});

test.each([
  ['', 'kubernetes', true],
  ['prod', 'prod', false],
])('with snapshots.authMount “%s”, the role is at %s', async (authMount, mount, isAdvised) => {
  const config = { vault: { auth: { kubernetes: { mount: 'prod' } } } };
  const { text } = await initWith({ snapshots: { enabled: true, authMount }, config }, { words });
  expect(text).toContain(`auth/${mount}/role/vault-snapshots`);
  expect(text.includes('snapshots.authMount to prod')).toBe(isAdvised);
});

test.each([
  ['sys/storage/*', '▲'],
  ['sys/+/raft/snapshot', '▲'],
  ['sys/health', '✗'],
])('keeps a snapshot policy for %s, and marks it %s', async (granted, mark) => {
  const path = 'sys/policies/acl/vault-snapshots';
  const policy = `path "${granted}" { capabilities = ["read"] }`;
  await setting(path, { policy });
  const role = granted.replaceAll(/\W/g, '');
  expect((await initWith({ snapshots: { enabled: true, role } })).text).toContain(`${mark} Keeping ${path}`);
  expect(await setting(path)).toMatchObject({ policy });
});
