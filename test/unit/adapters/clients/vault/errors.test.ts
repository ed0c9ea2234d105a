import { afterEach, describe, expect, test } from 'vitest';
import { type HttpStandIn, type Reply, startHttpStandIn } from '../../../../../playground/http-stand-in.ts';
import type { ErrorCode } from '../../../../../src/core/errors.ts';
import { fault } from '../../cluster.ts';
import { FakeClock } from './fake-clock.ts';
import { call, canary, jellyfin, mount, values } from './names.ts';
import { eventually, faultOf, openWorld, type World } from './world.ts';

let world: World;
afterEach(() => world.close());

const unknownOutcome = 'The change may or may not have been applied.';
const unchanged = 'Nothing was changed.';

const read = (): Promise<unknown> => world.adapter.vault.metadata(jellyfin, call());
const patch = (): Promise<unknown> => world.adapter.vault.patch(jellyfin, values(), 7, call());
const annotate = (): Promise<unknown> => world.adapter.vault.annotate(jellyfin, { a: 'b' }, call());
const sealAll = (): void => world.standIn.replicas.forEach(({ name }) => world.standIn.seal(name));

describe('a Vault that is', () => {
  test('sealed', async () => {
    world = await openWorld();
    await read();
    sealAll();
    for (const ask of [read, patch, annotate]) {
      const fault = await faultOf(ask(), 'vault-sealed');
      expect(fault).toMatchObject({ problem: 'Vault is sealed', state: unchanged, status: 503 });
    }
    // Each attempt uses a new connection, which might reach an unsealed node.
    expect(world.count('PATCH', '/data/media/jellyfin')).toBe(10);
  });

  test('without an active node: no redirect is followed', async () => {
    world = await openWorld();
    await read();
    world.standIn.seal('vault-0');
    world.standIn.seal('vault-1');
    const faults = [await faultOf(read(), 'vault-unreachable'), await faultOf(patch(), 'vault-no-answer')];
    // The active node may have died after applying the write.
    expect(faults.map(({ state }) => state)).toEqual([unchanged, unknownOutcome]);
    for (const { problem: wrong } of faults) expect(wrong).toContain('a redirect (HTTP 307)');
    // The redirect names the former leader, which must not receive anything.
    expect(world.received.filter(({ server }) => server !== 'vault')).toEqual([]);
  });

  test('unreachable: nothing was sent', async () => {
    world = await openWorld();
    await read();
    await world.standIn.close();
    // The first request after it may use a kept-alive connection that is already closed.
    await patch().catch(() => undefined);
    for (const ask of [read, patch]) {
      const fault = await faultOf(ask(), 'vault-unreachable');
      expect(fault).toMatchObject({
        problem: 'Vault refused the connection, so the request wasn’t sent',
        state: unchanged,
      });
    }
  });

  test('at a name that doesn’t resolve', async () => {
    world = await openWorld({ vault: { address: 'http://vault.invalid:8200' } });
    const fault = await faultOf(read(), 'vault-unreachable');
    expect(fault.problem).toMatch(
      /^Vault couldn’t be (?:found|looked up) in DNS, so the request wasn’t sent$/,
    );
  });
});

describe('a lost response', () => {
  test('to a write leaves the outcome unknown, and the write is not retried', async () => {
    world = await openWorld();
    world.standIn.faults.loseAnswer = 1;
    expect((await faultOf(patch(), 'vault-no-answer')).state).toBe(unknownOutcome);
    expect(world.standIn.read(jellyfin)?.version).toBe(8);
    expect(world.count('PATCH', 'jellyfin')).toBe(1);
  });

  test('to a read causes two retries', async () => {
    let cuts = 2;
    world = await openWorld({
      standIn: {
        gate: (_moment, { url }) => {
          if (!url.includes('/metadata/') || cuts === 0) return;
          cuts -= 1;
          throw new Error('cut');
        },
      },
    });
    expect(await read()).toMatchObject({ currentVersion: 7 });
    cuts = 3;
    expect(await faultOf(read(), 'vault-unreachable')).toMatchObject({ state: unchanged });
  });

  test.each([
    ['a read', () => read(), 'vault-unreachable', unchanged],
    ['a write', () => patch(), 'vault-no-answer', unknownOutcome],
  ] as const)('to %s times out after ten seconds', async (_what, ask, code, state) => {
    const clock = new FakeClock();
    world = await openWorld({ vault: { clock } });
    await read();
    const before = world.received.length;
    world.standIn.faults.slow = 60_000;
    const fault = faultOf(ask(), code);
    await eventually(() => world.received.length).toBe(before + 1);
    clock.advance(10_000);
    expect(await fault).toMatchObject({ problem: 'Vault didn’t respond in time', state });
  });

  test("isn't waited for when the caller's signal is aborted", async () => {
    world = await openWorld();
    await read();
    const before = world.received.length;
    world.standIn.faults.slow = 60_000;
    const stop = new AbortController();
    const reason = fault('stopping');
    const reading = world.adapter.vault.metadata(jellyfin, call(stop.signal));
    const writing = faultOf(
      world.adapter.vault.patch(jellyfin, values(), 7, call(stop.signal)),
      'vault-no-answer',
    );
    await eventually(() => world.received.length).toBe(before + 2);
    stop.abort(reason);
    await expect(reading).rejects.toBe(reason);
    expect((await writing).state).toBe(unknownOutcome);
    await expect(world.adapter.vault.patch(jellyfin, values(), 7, call(stop.signal))).rejects.toBe(reason);
    expect(world.received.length).toBe(before + 2);
  });
});

describe('a response from a proxy', () => {
  let proxy: HttpStandIn;
  afterEach(() => proxy.close());

  /** `reply` handles every request except the login and the token lookup. */
  async function openBehind(reply: Reply): Promise<void> {
    const auth = {
      client_token: 's.behind-the-proxy',
      policies: ['chatelaine'],
      lease_duration: 900,
      renewable: true,
    };
    const own: Reply = {
      status: 200,
      body: { auth, data: { ttl: 900, renewable: true, expire_time: 'then' } },
    };
    proxy = await startHttpStandIn('proxy', ({ url }) => (url.includes('/auth/') ? own : reply));
    world = await openWorld({ vault: { address: proxy.url } });
  }

  const page = `<html>${canary} s.behind-the-proxy</html>`;
  test.each<[string, Reply, ErrorCode, ErrorCode]>([
    ['200 with a page', { status: 200, body: page }, 'vault-unexpected', 'vault-no-answer'],
    [
      '200 with other JSON',
      { status: 200, body: { data: { version: canary } } },
      'vault-unexpected',
      'vault-no-answer',
    ],
    ['502 with a page', { status: 502, body: page }, 'vault-unreachable', 'vault-no-answer'],
    ['503 with a page', { status: 503, body: page }, 'vault-unreachable', 'vault-no-answer'],
    [
      "500 in Vault's words",
      { status: 500, body: { errors: [canary] } },
      'vault-unreachable',
      'vault-no-answer',
    ],
    [
      '503 of a standby',
      { status: 503, body: { errors: ['no active Vault instance found'] } },
      'vault-unreachable',
      'vault-no-answer',
    ],
    ['412', { status: 412, body: { errors: [canary] } }, 'vault-unreachable', 'vault-unreachable'],
    ['429', { status: 429, body: { errors: [canary] } }, 'vault-unreachable', 'vault-unreachable'],
    ['403', { status: 403, body: { errors: [canary] } }, 'vault-denied', 'vault-denied'],
    ['405', { status: 405, body: { errors: [canary] } }, 'vault-unexpected', 'vault-unexpected'],
  ])('%s', async (_what, reply, forRead, forWrite) => {
    await openBehind(reply);
    const faults = [await faultOf(read(), forRead), await faultOf(patch(), forWrite)];
    expect(faults[1]?.state).toBe(forWrite === 'vault-no-answer' ? unknownOutcome : unchanged);
    expect(JSON.stringify(faults) + faults.map(({ stack }) => stack).join()).not.toMatch(/canary|s\.behind/);
  });

  test('a transient 500 during login', async () => {
    proxy = await startHttpStandIn('proxy', () => ({ status: 500, body: { errors: [canary] } }));
    world = await openWorld({ vault: { address: proxy.url } });
    const fault = await faultOf(patch(), 'vault-unreachable');
    expect(fault.problem).toContain('failed the bot’s login');
  });

  test('a redirect to another host, which gets neither token nor value', async () => {
    const seen: string[] = [];
    const thief = await startHttpStandIn('thief', ({ url }) => {
      seen.push(url);
      return { status: 200, body: {} };
    });
    await openBehind({ status: 307, headers: { location: `${thief.url}/v1/kv/data/media/jellyfin` } });
    await faultOf(patch(), 'vault-no-answer');
    await faultOf(read(), 'vault-unreachable');
    expect(seen).toEqual([]);
    await thief.close();
  });

  test('an endless response', async () => {
    await openBehind({
      take: (response) => {
        const more = (): void => {
          while (response.write('x'.repeat(65_536)));
        };
        response.on('drain', more);
        response.writeHead(200);
        more();
      },
    });
    await faultOf(read(), 'vault-unexpected');
  });

  test('a 400 that is not a conflict', async () => {
    const facts = { created_time: 'then', deletion_time: '', destroyed: false };
    const data = {
      current_version: 7,
      oldest_version: 0,
      max_versions: 0,
      cas_required: true,
      updated_time: 'then',
      versions: { 7: facts },
    };
    await openBehind({ status: 200, body: { data } });
    const inner = proxy;
    proxy = await startHttpStandIn('picky', async (received) => {
      if (received.method === 'PATCH') return { status: 400, body: { errors: [canary] } };
      const answer = await fetch(inner.url + received.url, {
        method: received.method,
        ...(received.body === '' ? {} : { body: received.body }),
      });
      return { status: answer.status, body: await answer.text() };
    });
    await world.close();
    world = await openWorld({ vault: { address: proxy.url, mount } });
    expect((await faultOf(patch(), 'vault-unexpected')).status).toBe(400);
    await inner.close();
  });
});
