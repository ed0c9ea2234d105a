import { expect, onTestFinished, test } from 'vitest';
import { startHttpStandIn } from '../../../../../playground/http-stand-in.ts';
import type { HttpResponse, Request, Transport } from '../../../../../src/adapters/clients/http.ts';
import { checkReplicas } from '../../../../../src/adapters/clients/vault/doctor/replicas.ts';
import { responseError } from '../../../../../src/adapters/clients/vault/errors.ts';
import { ServingCheck } from '../../../../../src/adapters/clients/vault/serving-check.ts';
import { plainText } from '../../../../../src/core/cards/card.ts';
import { systemClock } from '../../../../../src/core/clock.ts';
import type { Replica } from '../../../../../src/core/ports/vault.ts';
import { instructions } from '../../../../../src/workflows/health/instructions.ts';
import { describeOutage } from '../../../../../src/workflows/health/wording.ts';
import { call } from './names.ts';
import { openWorld } from './world.ts';

test('an address that leads to a standby is active only while Vault has a leader', async () => {
  const server = await openWorld();
  let now = 0;
  const clock = { ...systemClock, monotonic: () => now };
  const client = await openWorld({
    vault: { address: server.standIn.replicas[2]?.url, replicas: [], clock },
  });
  onTestFinished(() => client.close().then(() => server.close()));
  const { vault, replication } = client.adapter;
  expect(describeOutage(await vault.replicas(call()))).toBeUndefined();
  expect(checkReplicas(await vault.replicas(call()))).toMatchObject([{ state: 'ok' }]);
  expect(server.count('GET', '/ui/mounts')).toBe(1);
  expect(await replication.replicas(call())).toMatchObject([{ state: 'standby' }]);

  server.standIn.seal('vault-0');
  server.standIn.seal('vault-1');
  now += 30_000;
  expect(describeOutage(await vault.replicas(call()))).toContain('has no leader');
});

const address = 'http://vault.test';
const node: Replica = { name: 'vault', address, state: 'active', version: '2.6.0', product: 'openbao' };

function reply(status: number, ...errors: string[]): HttpResponse {
  return { status, body: { errors }, isJson: true, header: () => undefined };
}

function checkWith(respond: (connection: number, request: Request) => HttpResponse, namespace = '') {
  let connection = 0;
  const transport = {
    send: async (request: Request) => respond(connection, request),
    reconnect: () => (connection += 1),
  } as unknown as Transport;
  const check = new ServingCheck({ address, namespace, transport, clock: systemClock }, async () => false);
  return (replica: Replica) => check.apply([replica], call().signal);
}

test('a load balancer is sealed only if new connections find no serving node, and then at once', async () => {
  let serving = 3;
  const apply = checkWith((connection) =>
    connection === serving ? reply(200) : reply(503, 'Vault is sealed'),
  );
  expect(await apply({ ...node, state: 'sealed' })).toMatchObject([{ state: 'active' }]);
  serving = -1;
  expect(await apply({ ...node, state: 'sealed' })).toMatchObject([{ state: 'sealed' }]);
});

test('a listed node stays sealed although Vault serves requests', async () => {
  const listed: Replica = { ...node, address: 'http://vault-0.test', state: 'sealed' };
  expect(await checkWith(() => reply(200))(listed)).toEqual([listed]);
});

const namespaceSealed = reply(503, 'namespace is sealed');

test('a sealed namespace is an outage with its own advice', async () => {
  const apply = checkWith(
    (_, { headers }) => (headers['x-vault-namespace'] === 'teams/shop' ? namespaceSealed : reply(200)),
    'teams/shop',
  );
  const replicas = await apply(node);
  expect(describeOutage(replicas)).toContain('namespace teams/shop is sealed');
  const advice = instructions(replicas, [], { addresses: new Map() }).map((line) => plainText(line));
  expect(advice.join()).toContain('key holders of the namespace');
  expect(checkReplicas(replicas)).toMatchObject([{ what: 'the namespace teams/shop is sealed' }]);
});

test('a write to a sealed namespace has changed nothing', () => {
  const write = { activity: 'writing', path: 'kv/data/a', capability: 'patch', writes: true } as const;
  expect(responseError(write, namespaceSealed)).toMatchObject({
    code: 'vault-sealed',
    state: 'Nothing was changed.',
  });
});

test.each([
  ['2.6.2', 500, 'standby'],
  ['2.6.2', 307, 'standby'],
  ['2.6.2', 403, 'active'],
  ['2.4.0', 500, 'active'],
])(
  'a standby of OpenBao %s that answers reads, and writes with HTTP %i, counts as %s',
  async (version, status, state) => {
    const body = { initialized: true, sealed: false, t: 3, n: 5, progress: 0, ha_enabled: true, version };
    const standby = await startHttpStandIn('standby', ({ method }) =>
      method === 'GET' ? { status: 200, body } : { status, body: { errors: ['failed'] } },
    );
    const client = await openWorld({ vault: { address: standby.url, replicas: [] } });
    onTestFinished(() => client.close().then(() => standby.close()));
    await client.adapter.vault.fault(call());
    expect(await client.adapter.vault.replicas(call())).toMatchObject([{ state }]);
  },
);

test.each([
  ['stores a renewal', true, 'active'],
  ['only looks up the token', false, 'standby'],
])('after a failed login, a readable standby that %s', async (_what, renewable, state) => {
  const auth = { client_token: 'token', accessor: 'a', lease_duration: 900, renewable, policies: [] };
  const data = { ttl: 900, renewable, policies: [] };
  const body = {
    initialized: true,
    sealed: false,
    t: 3,
    n: 5,
    progress: 0,
    ha_enabled: true,
    version: '2.6.2',
    auth,
    data,
  };
  let failsLogins = false;
  const standby = await startHttpStandIn('standby', ({ url }) => {
    // Without a renewal, a wrapped response would show that the node can write.
    if (url.endsWith('/capabilities-self')) return { status: 403, body: { errors: ['permission denied'] } };
    return failsLogins && url.endsWith('/login')
      ? { status: 500, body: { errors: ['failed'] } }
      : { status: 200, body };
  });
  const client = await openWorld({ vault: { address: standby.url, replicas: [] } });
  onTestFinished(() => client.close().then(() => standby.close()));
  const { vault } = client.adapter;
  expect(await vault.fault(call())).toBeUndefined();
  failsLogins = true;
  expect(await vault.fault(call(), 0)).toMatchObject({ cause: 'login-refused' });
  expect(await vault.replicas(call())).toMatchObject([{ state }]);
});
