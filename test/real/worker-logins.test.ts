/** Runs the worker's login checks and password changes against real servers and a real Vault. */

import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { readFile } from 'node:fs/promises';
import type { Server } from 'node:http';
import { createRequire } from 'node:module';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../playground/free-port.ts';
import { Namespace } from '../../src/core/names/names.ts';
import { lockoutOf } from '../../src/core/presets/presets.ts';
import { checkVaultSettings } from '../../src/features/init/vault/required-settings.ts';
import { openEntry, type TestVault, uniqueName } from '../scenarios/contract/issuers/entry.ts';
import { prove, type TestCheck } from '../scenarios/contract/logins/check.ts';
import { startArgoCdServer } from './servers/argo-cd-server.ts';
import { startGitea } from './servers/gitea.ts';
import { programPath, whyNot } from './servers/locate.ts';
import { startMariadb, whyNoMariadb } from './servers/mariadb.ts';
import { startMinio } from './servers/minio.ts';
import { startPostgres, whyNoPostgres } from './servers/postgres.ts';
import { openProcesses, type Processes } from './servers/processes.ts';
import { firstUser, startRabbitmq } from './servers/rabbitmq.ts';
import { until } from './servers/until.ts';
import { startHashicorpVault } from './servers/vault.ts';
import { vaultCall } from './support.ts';
import { useServer } from './use-server.ts';

let processes: Processes;
let vault: TestVault;

beforeAll(async () => {
  processes = await openProcesses();
  const { address, rootToken } = await startHashicorpVault(processes);
  vault = { address, rootToken, workerToken: rootToken };
  const call = vaultCall(address, rootToken);
  const mount = { what: 'the KV mount' };
  await until(async () => (await call('POST', 'sys/mounts/kv', { type: 'kv-v2' })).status < 300, mount);
  await until(async () => (await call('POST', 'kv/config', { cas_required: true })).status < 300, mount);
});

afterAll(() => processes.stop());

async function expectProof(
  check: TestCheck,
  right: string | object,
  wrong: string | object = 'wrong',
): Promise<void> {
  expect(await prove(vault, check, wrong, right)).toBe('accepted refused');
  expect(await prove(vault, check, right, wrong)).toBe('refused accepted');
  expect(await prove(vault, check, right)).toBe('accepted');
}

test('the checks’ policy reads their own paths, and nothing else', async () => {
  const { address, rootToken } = vault;
  const namespace = Namespace.parse('chatelaine');
  const [policy] = checkVaultSettings({
    address,
    namespace,
    mount: 'kv',
    login: 'kubernetes',
    worker: { namespace, role: 'worker' },
    checkedPaths: [{ mount: 'kv', path: 'checked' }],
  });
  const asRoot = vaultCall(address, rootToken);
  await asRoot('POST', policy!.path, policy!.body);
  const write = { data: { secret: 'value' }, options: { cas: 0 } };
  await asRoot('POST', 'kv/data/checked', write);
  const { body } = await asRoot('POST', 'auth/token/create', {
    policies: ['worker-login.checks'],
    no_default_policy: true,
  });
  const call = vaultCall(address, body.auth.client_token);
  const answers = await Promise.all([
    call('GET', 'kv/data/checked'),
    call('GET', 'kv/data/checked?version=999999999'),
    call('POST', 'kv/data/checked', write),
    call('PATCH', 'kv/metadata/checked', { custom_metadata: {} }),
    call('GET', 'kv/data/checked/below'),
  ]);
  expect(answers.map(({ status }) => status)).toEqual([200, 404, 403, 403, 403]);
  const limited = { ...vault, workerToken: body.auth.client_token };
  expect(await prove(limited, { type: 'http', url: address }, 'value')).toBe('vault-denied');
});

/** Rotates the password `first-password`, and returns the result and the value in Vault. */
async function replace(
  identity: string,
  issuer: { type: string; url: string },
  settings: object = {},
  secret = 'first-password',
) {
  const entry = await openEntry(vault, { ...issuer, admin: {}, ...settings }, { identity });
  await entry.write({ secret });
  return [await entry.run('replace'), (await entry.read()).secret] as const;
}

const asAdmin = (username: string, password: string) => ({
  secretName: 'admin',
  admin: { username, password },
});

describe('Gitea', () => {
  const server = useServer(
    () => whyNot('gitea'),
    () => startGitea(processes),
  );

  async function addUser(isAdmin = false) {
    const { admin, address: url } = server();
    const user = uniqueName();
    await admin.need('POST', 'admin/users', {
      username: user,
      email: `${user}@example.org`,
      password: 'first-password',
      must_change_password: false,
    });
    if (isAdmin) await admin.need('PATCH', `admin/users/${user}`, { login_name: user, admin: true });
    const statusWith = async (password: string): Promise<number> =>
      (
        await fetch(`${url}/api/v1/user`, {
          headers: { authorization: `Basic ${btoa(`${user}:${password}`)}` },
        })
      ).status;
    return { user, gitea: { type: 'gitea', url }, statusWith };
  }

  test('tells passwords apart, and isn’t fooled by a token or the front page', async () => {
    const { user, gitea } = await addUser();
    await expectProof({ ...gitea, user }, 'first-password');
    expect(await prove(vault, { ...gitea, user }, server().bot.token)).toBe('unexpected');
    expect(await prove(vault, { ...gitea, user, type: 'http' }, 'wrong')).toBe('accepts-anything');
    await expectProof({ type: 'http', url: `${gitea.url}/api/v1/user` }, server().bot.token);
  });

  test('tells client secrets apart', async () => {
    const { admin, address: url } = server();
    const client = await admin.need('POST', 'user/applications/oauth2', {
      name: 'app',
      confidential_client: true,
      redirect_uris: ['https://app.example.org/'],
    });
    await expectProof({ type: 'gitea-oidc', url, user: client.client_id }, client.client_secret);
  });

  const ownFields = {
    type: 'http',
    request: { path: '/api/v1/user' },
    change: [
      { method: 'PATCH', path: '/api/v1/admin/users/$user', json: { login_name: '$user', password: '$new' } },
    ],
  };

  test.each([
    ['the preset', {}],
    ['a user’s own fields', ownFields],
  ])('changes an admin’s password with %s', async (_, settings) => {
    const { user, gitea, statusWith } = await addUser(true);
    const [result, stored] = await replace(user, gitea, settings);
    expect([result, await statusWith('first-password'), await statusWith(stored)]).toEqual(['ok', 401, 200]);
  });

  test('doesn’t take a stored token for the password', async () => {
    const [{ user, gitea, statusWith }, admin] = [await addUser(), await addUser(true)];
    const created = await fetch(`${gitea.url}/api/v1/users/${user}/tokens`, {
      method: 'POST',
      headers: {
        authorization: `Basic ${btoa(`${user}:first-password`)}`,
        'content-type': 'application/json',
      },
      body: JSON.stringify({ name: 'renovate', scopes: ['write:repository', 'read:user'] }),
    });
    const { sha1: token } = (await created.json()) as { sha1: string };
    const result = await replace(user, gitea, asAdmin(admin.user, 'first-password'), token);
    expect([...result, await statusWith('first-password')]).toEqual(['stored-token', token, 200]);
  });

  test('keeps the rest of the account', async () => {
    const { user, gitea } = await addUser(true);
    const profile = {
      full_name: 'Renovate',
      website: 'https://example.org',
      location: 'Home',
      visibility: 'limited',
    };
    await server().admin.need('PATCH', `admin/users/${user}`, { login_name: user, ...profile });
    expect((await replace(user, gitea))[0]).toBe('ok');
    expect(await server().admin.need('GET', `users/${user}`)).toMatchObject({ ...profile, is_admin: true });
  });

  test('changes another user’s password only with an admin Secret', async () => {
    const [{ user, gitea, statusWith }, admin] = [await addUser(), await addUser(true)];
    expect(await replace(user, gitea)).toEqual(['admin-required', 'first-password']);
    expect(await replace(user, gitea, ownFields)).toEqual(['change-reverted', 'first-password']);
    expect(await replace(admin.user, gitea, asAdmin(admin.user, 'first-password'))).toEqual([
      'wrong-identity',
      'first-password',
    ]);
    const [result, stored] = await replace(user, gitea, asAdmin(admin.user, 'first-password'));
    expect([result, await statusWith('first-password'), await statusWith(stored)]).toEqual(['ok', 401, 200]);
  });
});

describe('RabbitMQ', () => {
  const server = useServer(
    () => whyNot('rabbitmq'),
    () => startRabbitmq(processes),
    150_000,
  );

  test.each([
    ['administrator,monitoring', {}, ['administrator', 'monitoring']],
    ['', asAdmin(firstUser.name, firstUser.password), undefined],
  ])(
    'changes the password of a user with the tags "%s", and keeps them',
    async (tags, settings, expected) => {
      const { url, addUser, logIn } = server();
      const user = uniqueName();
      await addUser(user, 'first-password', tags);
      // The worker would report it if the change dropped this limit.
      const limit = await fetch(`${url}/api/user-limits/${user}/max-connections`, {
        method: 'PUT',
        headers: {
          authorization: `Basic ${btoa(`${firstUser.name}:${firstUser.password}`)}`,
          'content-type': 'application/json',
        },
        body: JSON.stringify({ value: 7 }),
      });
      expect(limit.ok).toBe(true);
      const [result, stored] = await replace(user, { type: 'rabbitmq', url }, settings);
      expect([result, await logIn(user, 'first-password'), await logIn(user, stored)]).toEqual([
        'ok',
        undefined,
        expected,
      ]);
      await expectProof({ type: 'rabbitmq', url, user }, stored, 'first-password');
    },
  );
});

describe('Argo CD', () => {
  const server = useServer(
    async () => (await whyNot('argo-cd')) || whyNot('kubernetes'),
    () => startArgoCdServer(processes, { alice: 'login', locked: 'login', ci: 'apiKey' }, 'right-password'),
    150_000,
  );
  const checkOf = (user: string) => ({ type: 'argocd', url: server().url, user });

  test('tells passwords apart', () => expectProof(checkOf('alice'), 'right-password'));

  test.each(['admin', 'ci'])('doesn’t call the password of %s refused, who may not log in', async (user) => {
    expect(await prove(vault, checkOf(user), 'right-password')).toBe('not-allowed');
  });

  test('has the lockout that its preset lists', async () => {
    const { attempts = 0, resetsOnSuccess } = lockoutOf('argocd') ?? {};
    const fail = async (times: number): Promise<void> => {
      for (let each = 0; each < times; each += 1) await server().logIn('locked', 'old-password');
    };
    await fail(attempts - 1);
    expect(await server().logIn('locked', 'right-password')).toBe(200);
    await fail(1);
    expect((await server().logIn('locked', 'right-password')) === 200).toBe(resetsOnSuccess);
    await fail(attempts);
    expect(await prove(vault, checkOf('locked'), 'old-password', 'right-password')).toBe('refused refused');
  });
});

test.for([
  ['redis', 'argo-cd'],
  ['valkey', 'valkey'],
] as const)('%s, with and without a user, a password and TLS', async ([type, target], { skip }) => {
  const why = await whyNot(target);
  if (why) skip(why);
  const [port, tlsPort] = [await freePort(), await freePort()];
  const [key, certificate] = [join(processes.folder, 'redis.key'), join(processes.folder, 'redis.crt')];
  const request =
    'req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -subj /CN=redis -addext subjectAltName=IP:127.0.0.1';
  await promisify(execFile)('openssl', [...request.split(' '), '-keyout', key, '-out', certificate]);
  const options = `--bind 127.0.0.1 --port ${port} --tls-port ${tlsPort} --tls-auth-clients no --user app on >app-password`;
  const args = [
    ...options.split(' '),
    '--tls-cert-file',
    certificate,
    '--tls-key-file',
    key,
    '--dir',
    processes.folder,
  ];
  const { check, log } = processes.start({ name: type, program: await programPath(`${type}-server`), args });
  await until(async () => (await readFile(log, 'utf8')).includes('Ready to accept'), {
    what: type,
    check,
  });
  const redis = { type, url: `redis://127.0.0.1:${port}` };
  await expectProof({ ...redis, user: 'app' }, 'app-password', 'wrong\r\nPING');
  expect(await prove(vault, redis, 'any')).toBe('accepts-anything');
  expect(await prove(vault, { ...redis, user: 'default' }, 'any')).toBe('accepts-anything');
  const secure = { ...redis, url: `rediss://127.0.0.1:${tlsPort}`, user: 'app' };
  await expectProof({ ...secure, caCertificates: await readFile(certificate, 'utf8') }, 'app-password');
  expect(await prove(vault, secure, 'app-password')).toBe('tls');
  expect(await prove(vault, { type: 'http', url: `https://127.0.0.1:${tlsPort}` }, 'token')).toBe('tls');
});

const options = { tls: 'disable' };

test('PostgreSQL', async ({ skip }) => {
  if (whyNoPostgres()) skip(String(whyNoPostgres()));
  const server = await startPostgres(processes);
  await server.sql(`CREATE ROLE app LOGIN PASSWORD 'right'`);
  const check = { type: 'postgresql', url: `postgresql://${server.address}`, user: 'app' };
  await expectProof({ ...check, options }, 'right');
  expect(await prove(vault, check, 'right')).toBe('tls');
  await server.sql('ALTER ROLE app NOLOGIN');
  expect(await prove(vault, { ...check, options }, 'right')).toBe('unexpected');
});

test('MariaDB', async ({ skip }) => {
  if (whyNoMariadb()) skip(String(whyNoMariadb()));
  const server = await startMariadb(processes);
  await server.sql(`CREATE USER app IDENTIFIED BY 'right'`);
  const check = { type: 'mariadb', url: `mariadb://${server.address}`, user: 'app', options };
  await expectProof(check, 'right');
  await server.sql('ALTER USER app ACCOUNT LOCK');
  expect(await prove(vault, check, 'right')).toBe('unexpected');
});

test('MinIO, with the ID in the check or in Vault', async ({ skip }) => {
  const why = await whyNot('minio');
  if (why) skip(why);
  const { url, root, createKey } = await startMinio(processes);
  await expectProof({ type: 's3', url, user: root.id }, root.secret);
  const [key] = [await createKey('photos'), await createKey('other')];
  await expectProof({ type: 's3', url: `${url}/photos`, idKey: 'id' }, key, {
    id: 'deleted',
    secret: 'wrong',
  });
  expect(await prove(vault, { type: 's3', url: `${url}/other`, idKey: 'id' }, key)).toBe('unexpected');
});

test('oidc-provider', async () => {
  // The package has no types.
  const { Provider } = createRequire(import.meta.url)('oidc-provider');
  const secret = 'a+secret:with%20signs';
  const clients = [
    { client_id: 'my app', client_secret: secret, redirect_uris: ['https://app.example.org/'] },
  ];
  const server: Server = new Provider('http://issuer.example.org', { clients }).listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/token`;
  await expectProof({ type: 'oidc', url, user: 'my app' }, secret);
});
