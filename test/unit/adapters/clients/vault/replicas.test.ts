import { afterEach, expect, test } from 'vitest';
import { startHttpStandIn } from '../../../../../playground/http-stand-in.ts';
import { FakeClock } from './fake-clock.ts';
import { call, jellyfin } from './names.ts';
import { eventually, openWorld, type World } from './world.ts';

let world: World;
afterEach(() => world.close());

const states = async (): Promise<readonly string[]> =>
  (await world.adapter.vault.replicas(call())).map(({ name, state }) => `${name} ${state}`);

test('each node reports its own state', async () => {
  world = await openWorld();
  expect(await states()).toEqual(['vault-0 active', 'vault-1 standby', 'vault-2 standby']);
  world.standIn.seal('vault-0');
  expect(await states()).toEqual(['vault-0 sealed', 'vault-1 active', 'vault-2 standby']);
  world.standIn.seal('vault-1');
  expect(await states()).toEqual(['vault-0 sealed', 'vault-1 sealed', 'vault-2 standby']);
  expect(world.count('POST', '/login')).toBe(0);
});

test('a node that is being unsealed reports its progress', async () => {
  world = await openWorld();
  world.standIn.seal('vault-1');
  const [first = '', second = '', third = ''] = world.standIn.unsealKeys;
  const give = async (key: string): Promise<void> => {
    const url = `${world.standIn.replicas[1]?.url ?? ''}/v1/sys/unseal`;
    await fetch(url, { method: 'PUT', body: JSON.stringify({ key }) });
  };
  await give(first);
  await give(first);
  await give(second);
  const [, sealed] = await world.adapter.vault.replicas(call());
  expect(sealed).toMatchObject({ state: 'sealed', unseal: { given: 2, needed: 3, of: 5 }, version: '2.7.3' });
  expect(sealed?.clusterId).toBeUndefined();
  await give(third);
  expect(await states()).toEqual(['vault-0 active', 'vault-1 standby', 'vault-2 standby']);
});

test('an auto-unsealed node needs no unseal keys', async () => {
  // As reported by OpenBao 2.4.0 and Vault 1.19.0. Older releases report the type of the recovery
  // keys.
  const sealed = { initialized: true, sealed: true, t: 3, n: 5, progress: 1, recovery_seal: true };
  const types = ['transit', 'shamir', 'ocikms'];
  const servers = await Promise.all(
    types.map((type) => startHttpStandIn(type, () => ({ status: 200, body: { ...sealed, type } }))),
  );
  world = await openWorld({
    vault: { replicas: servers.map(({ url }, index) => ({ name: `vault-${index}`, address: url })) },
  });
  const replicas = await world.adapter.vault.replicas(call());
  expect(replicas.map(({ state, unseal, unsealKey }) => [state, unseal, unsealKey])).toEqual([
    ['sealed', undefined, 'transit key'],
    ['sealed', undefined, 'KMS key'],
    ['sealed', undefined, 'KMS key (ocikms)'],
  ]);
  await Promise.all(servers.map((server) => server.close()));
});

test('leaves no request pending on a node that drops one connection and stalls the other', async () => {
  const left = Promise.withResolvers<void>();
  const half = await startHttpStandIn('half', ({ url }) => ({
    take: (response) => {
      if (url.endsWith('seal-status')) response.socket?.destroy();
      else response.on('close', left.resolve);
    },
  }));
  world = await openWorld({
    vault: { replicas: [{ name: 'half', address: half.url }], clock: new FakeClock() },
  });
  expect(await states()).toEqual(['half unreachable']);
  await left.promise;
  await half.close();
});

test('nodes that hang, are unreachable or aren’t Vault don’t delay the others', async () => {
  const clock = new FakeClock();
  const held = Promise.withResolvers<void>();
  const hanging = await startHttpStandIn('hanging', async () => {
    await held.promise;
    return { status: 200 };
  });
  const page = await startHttpStandIn('page', () => ({ status: 200, body: '<html>' }));
  const fresh = await startHttpStandIn('fresh', ({ url }) =>
    url.endsWith('seal-status')
      ? { status: 200, body: { initialized: false, sealed: true, t: 0, n: 0, progress: 0 } }
      : { status: 503, body: { errors: ['Vault is sealed'] } },
  );
  const gone = await startHttpStandIn('gone', () => ({ status: 200 }));
  await gone.close();
  world = await openWorld({
    vault: {
      clock,
      replicas: [hanging, page, fresh, gone].map(({ url }, index) => ({
        name: `vault-${index}`,
        address: `${url}/`,
      })),
    },
  });
  const asking = world.adapter.vault.replicas(call());
  // The timeout for the node that hangs.
  await eventually(() => clock.sleeping).toBe(1);
  clock.advance(2_000);
  expect(await asking).toMatchObject([
    { state: 'unreachable', why: 'didn’t respond in time', isSilent: true },
    { state: 'unreachable', why: 'returned a response that isn’t from Vault (HTTP 200)' },
    { state: 'uninitialised' },
    { state: 'unreachable', why: 'refused the connection', isRefused: true },
  ]);
  expect((await asking).filter(({ isSilent }) => isSilent)).toHaveLength(1);
  held.resolve();
  await Promise.all([hanging.close(), page.close(), fresh.close()]);
});

test('uses the main URL if no node URLs are configured', async () => {
  world = await openWorld({ vault: { replicas: [] } });
  expect(await states()).toEqual(['127.0.0.1 active']);
});

test('stops using a node that was sealed, even if its connection is kept alive', async () => {
  // A Service chooses the node when a connection is opened. This one chooses the node that is
  // active at that time.
  const chosen = new Map<number, string>();
  const sealed = { status: 503, body: { errors: ['Vault is sealed'] } };
  let active = 'vault-0';
  let connections = 0;
  const auth = { client_token: 's.token-of-the-bot', lease_duration: 900, renewable: true };
  const keys = { status: 200, body: { auth, data: { keys: ['jellyfin'] } } };
  const service = await startHttpStandIn('service', () => ({
    take: (response, { socket }) => {
      const { status, body } = chosen.get(socket.remotePort ?? 0) === active ? keys : sealed;
      response.writeHead(status).end(JSON.stringify(body));
    },
  }));
  service.server.on('connection', ({ remotePort = 0 }) => {
    connections += 1;
    chosen.set(remotePort, active);
  });
  world = await openWorld({ vault: { address: service.url } });
  expect(await world.adapter.vault.list('', call())).toEqual(['jellyfin']);
  expect(await world.adapter.vault.list('', call())).toEqual(['jellyfin']);
  const before = connections;
  active = 'vault-1';
  expect(await world.adapter.vault.list('', call())).toEqual(['jellyfin']);
  expect(connections).toBeGreaterThan(before);
  await service.close();
});

test('uses few connections for many calls', async () => {
  world = await openWorld({ vault: { replicas: [] } });
  await Promise.all(Array.from({ length: 50 }, () => world.adapter.vault.metadata(jellyfin, call())));
  expect(await world.standIn.connections()).toBeLessThanOrEqual(8);
  for (let calls = 0; calls < 50; calls += 1) await world.adapter.vault.metadata(jellyfin, call());
  expect(await world.standIn.connections()).toBeLessThanOrEqual(8);
});

test('an unsealed node reports the numbers of its unseal keys', async () => {
  world = await openWorld();
  expect((await world.adapter.vault.replicas(call()))[0].keyShares).toEqual({ needed: 3, of: 5 });
});
