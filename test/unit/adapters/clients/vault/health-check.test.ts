import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer, type Server } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterEach, expect, test } from 'vitest';
import type { VaultStandInOptions } from '../../../../../playground/vault/stand-in.ts';
import { VaultPath } from '../../../../../src/core/names/names.ts';
import { fastClock } from './fake-clock.ts';
import { openWorld, type World } from './world.ts';

const call = { signal: new AbortController().signal, requestId: 'r-health' };
const path = VaultPath.parse('media/jellyfin');

let world: World;
let server: Server | undefined;
let skippedMs = 0;

const clock = { ...fastClock, monotonic: () => fastClock.monotonic() + skippedMs };

afterEach(async () => {
  server?.closeAllConnections();
  server?.close();
  await world.close();
});

async function open(standIn?: VaultStandInOptions) {
  world = await openWorld({ standIn, vault: { clock } });
  return world.adapter.vault;
}

const audited = (): number => world.received.filter(({ url }) => !url.includes('/sys/health')).length;

test('an idle bot sends at most six audited requests a minute, and tests its login', async () => {
  const vault = await open();
  for (let second = 0; second < 600; second += 2) {
    expect(await vault.fault(call)).toBeUndefined();
    skippedMs += 2_000;
  }
  expect(audited()).toBeLessThanOrEqual(60);
  expect(world.count('POST', '/login')).toBe(4);
  expect(world.count('POST', '/revoke-self')).toBe(3);
});

test('a write replaces the probe, but a read doesn’t', async () => {
  const vault = await open();
  await vault.annotate(path, { note: 'a' }, call);
  await vault.fault(call);
  expect(world.count('POST', '/renew-self')).toBe(0);
  skippedMs += 21_000;
  await vault.metadata(path, call);
  await vault.fault(call);
  expect(world.count('POST', '/renew-self')).toBe(1);
});

test('a failed request makes the next check send a probe', async () => {
  const vault = await open();
  await vault.fault(call);
  world.standIn.faults.auditFails = true;
  await expect(vault.metadata(path, call)).rejects.toThrow();
  expect((await vault.fault(call))?.cause).toBe('requests-failing');
});

test('a broken login is found although the token works, and stays until a login succeeds', async () => {
  const vault = await open();
  await vault.fault(call);
  await writeFile(world.tokenFile, 'jwt-of-nobody\n');
  skippedMs += 181_000;
  expect((await vault.fault(call))?.cause).toBe('login-refused');
  await vault.annotate(path, { note: 'a' }, call);
  expect((await vault.fault(call, 0))?.cause).toBe('login-refused');
  await writeFile(world.tokenFile, 'jwt-of-the-bot\n');
  expect(await vault.fault(call, 0)).toBeUndefined();
});

test('a token that Vault no longer knows makes the probe test the login', async () => {
  const vault = await open();
  await vault.metadata(path, call);
  const token = String(
    world.received.find(({ url }) => url.includes('/metadata/'))?.headers['x-vault-token'],
  );
  await fetch(`${world.standIn.url}/v1/auth/token/revoke-self`, {
    method: 'POST',
    headers: { 'x-vault-token': token },
  });
  await writeFile(world.tokenFile, 'jwt-of-nobody\n');
  expect((await vault.fault(call))?.cause).toBe('login-refused');
});

test('a token from before an upgrade is replaced, and storage isn’t blamed', async () => {
  const vault = await open({ release: { product: 'openbao', version: '2.6.2' } });
  await vault.fault(call);
  world.standIn.upgrade({ product: 'openbao', version: '2.7.3' });
  for (let probe = 0; probe < 3; probe += 1) {
    skippedMs += 21_000;
    expect(await vault.fault(call)).toBeUndefined();
  }
  expect(world.count('POST', '/login')).toBe(2);
});

test('a token whose JWT has expired is replaced, so that the probe stays a write', async () => {
  let valid = 'jwt-of-the-bot';
  const account = { namespace: 'chatelaine', name: 'chatelaine' };
  const vault = await open({ reviewToken: async (jwt) => (jwt === valid ? account : undefined) });
  await vault.fault(call);
  valid = 'next-jwt-of-the-bot';
  await writeFile(world.tokenFile, valid);
  skippedMs += 120_000;
  expect(await vault.fault(call)).toBeUndefined();
  const renewals = world.count('POST', '/renew-self');
  skippedMs += 21_000;
  expect(await vault.fault(call)).toBeUndefined();
  expect(world.count('POST', '/renew-self')).toBe(renewals + 1);
});

test('after an outage of the API server, the probe is a write again', async () => {
  let isDown = false;
  const account = { namespace: 'chatelaine', name: 'chatelaine' };
  const vault = await open({ reviewToken: async () => (isDown ? undefined : account) });
  await vault.fault(call);
  isDown = true;
  skippedMs += 120_000;
  expect((await vault.fault(call))?.cause).toBe('login-refused');
  isDown = false;
  expect(await vault.fault(call, 0)).toBeUndefined();
  const renewals = world.count('POST', '/renew-self');
  skippedMs += 21_000;
  await vault.fault(call);
  expect(world.count('POST', '/renew-self')).toBe(renewals + 1);
});

test('a policy that allows no renewal doesn’t cause a login for each probe', async () => {
  const vault = await open();
  await fetch(`${world.standIn.url}/v1/sys/policies/acl/chatelaine`, {
    method: 'POST',
    headers: { 'x-vault-token': world.standIn.rootToken },
    body: JSON.stringify({ policy: 'path "auth/token/lookup-self" { capabilities = ["read"] }' }),
  });
  for (let probe = 0; probe < 6; probe += 1) {
    expect(await vault.fault(call)).toBeUndefined();
    skippedMs += 21_000;
  }
  expect(world.count('POST', '/login')).toBe(1);
});

test('an API server that hangs is a fault of the login', async () => {
  const hang = Promise.withResolvers<undefined>();
  let hangs = false;
  const account = { namespace: 'chatelaine', name: 'chatelaine' };
  const vault = await open({ reviewToken: async () => (hangs ? hang.promise : account) });
  await vault.fault(call);
  hangs = true;
  skippedMs += 21_000;
  expect((await vault.fault(call))?.cause).toBe('login-refused');
  hang.resolve(undefined);
});

type Status = number | 'hangs' | 'page';

/** Connects to a server that answers each request as `statusOf` says. */
async function openScripted(statusOf: (endpoint: string, method: string) => Status) {
  const data = { ttl: 900, renewable: true, policies: [] };
  const auth = { client_token: 'token', lease_duration: 900, renewable: true };
  server = createServer(({ url = '', method }, response) => {
    const status = statusOf(url.split('/').at(-1), method);
    if (status === 'page') response.writeHead(502).end('<html>');
    else if (status !== 'hangs')
      response.writeHead(status).end(JSON.stringify({ auth, data, errors: ['failed'] }));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const address = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  world = await openWorld({ vault: { clock, address } });
  return world.adapter.vault;
}

test.each<[string, Status, Status]>([
  ['writes-failing', 500, 200],
  ['writes-failing', 'hangs', 200],
  ['requests-failing', 500, 500],
  ['requests-hanging', 'hangs', 'hangs'],
  ['rate-limited', 429, 429],
  ['unreachable', 503, 503],
  ['unreachable', 'page', 'page'],
])('the cause is %s if a write gets %s and a read %s', async (cause, write, read) => {
  let logins = 0;
  const vault = await openScripted((endpoint, method) => {
    if (endpoint === 'login' && logins++ === 0) return 200;
    return method === 'POST' ? write : read;
  });
  expect((await vault.fault(call))?.cause).toBe(cause);
});

test('a redirected request makes the next check send a probe', async () => {
  let status = 200;
  const vault = await openScripted(() => status);
  await vault.fault(call);
  status = 307;
  await expect(vault.metadata(path, call)).rejects.toThrow();
  expect((await vault.fault(call))?.cause).toBe('unreachable');
});

test.each([
  [500, 'writes-failing'],
  [403, 'login-refused'],
])(
  'with an expired JWT and a failing login, a wrapped response that gets %d means %s',
  async (wrapped, cause) => {
    let statuses = {};
    const vault = await openScripted((endpoint) => statuses[endpoint] ?? 200);
    await vault.fault(call);
    statuses = { 'renew-self': 403, login: 500, 'capabilities-self': wrapped };
    skippedMs += 120_000;
    expect((await vault.fault(call))?.cause).toBe(cause);
  },
);

test.each([
  [307, 'writes-failing'],
  [403, undefined],
])('with a token that isn’t renewed, a wrapped response that gets %d means %s', async (wrapped, cause) => {
  const statuses = { 'renew-self': 403, 'capabilities-self': wrapped };
  const vault = await openScripted((endpoint) => statuses[endpoint] ?? 200);
  expect((await vault.fault(call))?.cause).toBe(cause);
});
