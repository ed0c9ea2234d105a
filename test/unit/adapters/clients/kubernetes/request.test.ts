import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { inspect } from 'node:util';
import { describe, expect, onTestFinished, test } from 'vitest';
import { type Handler, type Received, startHttpStandIn } from '../../../../../playground/http-stand-in.ts';
import type { ClusterAccess } from '../../../../../src/adapters/clients/kubernetes/kubeconfig.ts';
import { connectKubernetes } from '../../../../../src/adapters/cluster/connect.ts';
import { ChatelaineError } from '../../../../../src/core/errors.ts';
import { type Log, type LogFields, silentLog } from '../../../../../src/core/log.ts';
import { timeoutSignal } from '../../../../support/fast-clock.ts';
import { call, codeOf, fault, startCluster, until } from '../../cluster.ts';
import { identity } from '../../manifests.ts';

const token = 'eyJhbGciOi-a-token-that-must-not-be-seen';

/**
 * A server that responds with `answer`, and an adapter that uses it. Requests from the adapter's
 * caches get a 404.
 */
async function startOdd(answer: Handler) {
  const asked: Received[] = [];
  const lines: string[] = [];
  const server = await startHttpStandIn('odd', (received) => {
    if (!received.url.includes('/leases')) return { status: 404, body: {} };
    asked.push(received);
    return answer(received);
  });
  const folder = mkdtempSync(join(tmpdir(), 'chatelaine-'));
  const tokenFile = join(folder, 'token');
  writeFileSync(tokenFile, token);
  const note = (fields: LogFields, message: string) => void lines.push(inspect({ fields, message }));
  const log: Log = { trace: note, debug: note, info: note, warn: note, error: note };
  const reach: ClusterAccess = { how: 'server', server: server.url, tokenFile };
  const adapter = await connectKubernetes({
    access: reach,
    namespace: 'chatelaine',
    version: '1',
    vault: identity,
    log,
  });
  onTestFinished(async () => {
    await adapter.close();
    await server.close();
    rmSync(folder, { recursive: true });
  });
  return { adapter, asked, lines, server, tokenFile };
}

const options = { namespace: 'chatelaine', version: '1', vault: identity, log: silentLog };

/** A Lease in the API server's response. */
const created = '2026-11-01T00:00:00Z';
const stored = {
  metadata: { name: 'op-1', uid: '1', resourceVersion: '1', creationTimestamp: created },
  spec: {},
};

const lease = {
  name: 'op-1',
  labels: {},
  annotations: {},
  owner: 'a',
  durationSeconds: 15,
  renewTime: '2026-11-24T02:00:00.000000Z',
  transitions: 0,
};

describe('an unsuccessful response', () => {
  test.each<[number, string, string]>([
    [401, 'kubernetes-denied', 'the API server rejected the bot’s token'],
    [
      403,
      'kubernetes-denied',
      'the bot’s ServiceAccount doesn’t have permission to create leases in the chatelaine namespace',
    ],
    [404, 'kubernetes-missing', 'the cluster doesn’t have the resource type “leases”'],
    [409, 'kubernetes-conflict', 'someone else changed the object at the same time'],
    [301, 'kubernetes-unexpected', 'the response was a redirect (HTTP 301), which Chatelaine never follows'],
    [422, 'kubernetes-unexpected', 'the API server returned an unexpected status (HTTP 422)'],
    [429, 'kubernetes-unreachable', 'the API server returned a server error (HTTP 429)'],
    [500, 'kubernetes-unreachable', 'the API server returned a server error (HTTP 500)'],
    [503, 'kubernetes-unreachable', 'the API server returned a server error (HTTP 503)'],
  ])(
    '%i becomes %s with an explanation, and a write is retried only if it had no effect',
    async (status, code, wrong) => {
      const { adapter, asked, lines } = await startOdd(() => ({
        status,
        body: { message: `secret in a body ${token}` },
      }));
      const error: unknown = await adapter.leases.create(lease, call()).catch((thrown: unknown) => thrown);
      expect(error).toBeInstanceOf(ChatelaineError);
      expect(error).toMatchObject({ code, problem: wrong, activity: 'saving leases in chatelaine', status });
      expect(asked).toHaveLength({ 401: 2, 429: 3 }[status] ?? 1);
      expect(inspect(error) + lines.join('\n')).not.toContain(token);
    },
  );

  test.each([
    [422, 'Invalid'],
    [403, 'Forbidden'],
  ])('from an admission policy (%i) is distinguished from a missing permission', async (status, reason) => {
    const message = "ValidatingAdmissionPolicy 'some-policy' with binding 'some-binding' denied request: no";
    const { adapter } = await startOdd(() => ({
      status,
      body: { reason, details: { causes: [{ message }] } },
    }));
    const error: unknown = await adapter.leases.create(lease, call()).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({
      code: 'kubernetes-refused-by-policy',
      problem: 'the admission policy some-policy denied the request',
    });
  });

  test('with a short Retry-After is retried, even for a write, which had no effect', async () => {
    let times = 0;
    const { adapter } = await startOdd(() => {
      times += 1;
      return times === 1
        ? { status: 429, body: {}, headers: { 'retry-after': '0.4' } }
        : { status: 201, body: stored };
    });
    const began = performance.now();
    expect(await adapter.leases.create(lease, call())).toMatchObject({ uid: '1' });
    expect(performance.now() - began).toBeGreaterThan(390);
  });

  test('with a long Retry-After reports when to try again', async () => {
    const { adapter, asked } = await startOdd(() => ({
      status: 429,
      body: {},
      headers: { 'retry-after': '30' },
    }));
    const error: unknown = await adapter.leases.create(lease, call()).catch((thrown: unknown) => thrown);
    expect((error as ChatelaineError).retryAt).toBeGreaterThan(Date.now() + 20_000);
    expect(asked).toHaveLength(1);
  });

  test('leads to a retry if the request only reads', async () => {
    let times = 0;
    const { adapter } = await startOdd(() => {
      times += 1;
      return times < 3 ? { status: 503, body: {} } : { status: 200, body: stored };
    });
    expect(await adapter.leases.get('op-1', call())).toMatchObject({ uid: '1' });
    expect(times).toBe(3);
  });

  test('that is too large is requested again in smaller pages', async () => {
    const { adapter, asked } = await startOdd(({ url }) => ({
      status: 200,
      body: url.includes('limit=500') ? 'x'.repeat(17 * 1024 * 1024) : { metadata: {}, items: [stored] },
    }));
    expect(await adapter.leases.list({ key: 'a', value: 'b' }, call())).toHaveLength(1);
    expect(asked.map(({ url }) => new URL(url, 'http://x').searchParams.get('limit'))).toEqual(['500', '50']);
  });

  test.each([
    ['invalid JSON', '<html>'],
    ['another object', { kind: 'Pod' }],
  ])('%s is not accepted as a Lease', async (_words, body) => {
    const { adapter } = await startOdd(() => ({ status: 200, body }));
    expect(await codeOf(adapter.leases.get('op-1', call()))).toBe('kubernetes-unexpected');
  });
});

test('a cluster without External Secrets is distinguished from one that is down', async () => {
  const { adapter } = await startOdd(() => ({ status: 404, body: {} }));
  await until(() => adapter.cluster.health().unsupported !== undefined, 'the reason');
  expect(adapter.cluster.health().unsupported?.problem).toBe('External Secrets is not installed');
  expect(adapter.cluster.health().ready).toBe(false);
  expect(await adapter.cluster.policyStatus('ExternalSecret', call())).toMatchObject({
    state: 'unknown',
    why: expect.stringContaining('hasn’t found any ExternalSecret to run the test on') as string,
  });
});

describe('a connection', () => {
  test('that breaks during a write leaves its outcome unknown, and the error says so', async () => {
    const { adapter, asked } = await startOdd(() => ({ take: (response) => response.destroy() }));
    const error: unknown = await adapter.leases.create(lease, call()).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({
      code: 'kubernetes-unreachable',
      state: 'The change may or may not have been applied, but it is safe to retry.',
    });
    expect(asked).toHaveLength(1);
  });

  test('that is refused changes nothing', async () => {
    const { adapter, server } = await startOdd(() => ({ status: 200, body: {} }));
    await server.close();
    const error: unknown = await adapter.leases.create(lease, call()).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({ code: 'kubernetes-unreachable', state: 'Nothing was changed.' });
    expect((error as ChatelaineError).problem).toBe('the API server refused the connection');
  });

  test('to a name that doesn’t resolve changes nothing', async () => {
    const access = { how: 'server', server: 'https://kubernetes.invalid' } as const;
    const adapter = await connectKubernetes({ access, ...options });
    const error: unknown = await adapter.leases.create(lease, call()).catch((thrown: unknown) => thrown);
    await adapter.close();
    expect(error).toMatchObject({
      state: 'Nothing was changed.',
      problem: expect.stringContaining('the API server couldn’t be found in DNS') as string,
    });
  });

  test("is aborted with the caller's reason", async () => {
    const { adapter } = await startOdd(() => ({ take: () => undefined }));
    expect(await codeOf(adapter.leases.get('op-1', call(50)))).toBe('deadline-passed');
    const stop = new AbortController();
    const asking = adapter.leases.get('op-1', { ...call(), signal: stop.signal });
    stop.abort(fault('stopping'));
    expect(await codeOf(asking)).toBe('stopping');
    expect(await codeOf(adapter.leases.get('op-1', { ...call(), signal: AbortSignal.abort() }))).toBe(
      'deadline-passed',
    );
  });

  test('is reused', async () => {
    const { adapter, server } = await startOdd(() => ({ status: 200, body: stored }));
    await adapter.leases.get('op-1', call());
    let opened = 0;
    server.server.on('connection', () => {
      opened += 1;
    });
    for (let at = 0; at < 50; at += 1) await adapter.leases.get('op-1', call());
    expect(opened).toBeLessThan(5);
  });
});

describe('the token', () => {
  test('is read again when the server refuses it', async () => {
    let accepted = token;
    const { adapter, tokenFile, asked } = await startOdd(({ headers }) =>
      headers['authorization'] === `Bearer ${accepted}`
        ? { status: 200, body: stored }
        : { status: 401, body: {} },
    );
    expect(await adapter.leases.get('op-1', call())).toMatchObject({ uid: '1' });
    accepted = 'the-next-token';
    writeFileSync(tokenFile, `${accepted}\n`);
    expect(await adapter.leases.get('op-1', call())).toMatchObject({ uid: '1' });
    expect(asked.at(-1)?.headers['authorization']).toBe('Bearer the-next-token');
  });

  test('is also read again for a rejected write, which had no effect', async () => {
    const accepted = 'the-next-token';
    const { adapter, tokenFile, asked } = await startOdd(({ headers }) =>
      headers['authorization'] === `Bearer ${accepted}`
        ? { status: 201, body: stored }
        : { status: 401, body: {} },
    );
    await adapter.leases.get('op-1', call()).catch(() => undefined);
    writeFileSync(tokenFile, `${accepted}\n`);
    expect((await adapter.leases.create(lease, call())).uid).toBe('1');
    expect(asked.filter(({ method }) => method === 'POST')).toHaveLength(2);
  });

  test('is not identified by its path in a read error', async () => {
    const { adapter, tokenFile, server } = await startOdd(() => ({ status: 401, body: {} }));
    rmSync(tokenFile);
    const error: unknown = await adapter.leases.get('op-1', call()).catch((thrown: unknown) => thrown);
    expect(error).toMatchObject({
      code: 'kubernetes-denied',
      problem: 'the bot’s Kubernetes credentials can’t be read (ENOENT)',
    });
    writeFileSync(tokenFile, token);
    expect(server.url).toMatch(/^http/);
  });
});

describe('cluster access', () => {
  const connect = (access: ClusterAccess) => connectKubernetes({ access, ...options });

  test('is read from a kubeconfig', async () => {
    const { standIn } = await startCluster({ impatient: true });
    const folder = mkdtempSync(join(tmpdir(), 'chatelaine-'));
    const file = join(folder, 'config');
    writeFileSync(file, standIn.kubeconfig());
    const adapter = await connect({ how: 'kubeconfig', file, context: 'playground' });
    await adapter.ready(timeoutSignal(10_000));
    await adapter.close();
    expect(await codeOf(connect({ how: 'kubeconfig', file, context: 'elsewhere' }))).toBe('config-invalid');
    rmSync(folder, { recursive: true });
    expect(await codeOf(connect({ how: 'kubeconfig', file }))).toBe('config-invalid');
  });

  test.each<[string, ClusterAccess]>([
    ['a process outside of a pod', { how: 'in-cluster' }],
    ['a token in clear text over a network', { how: 'server', server: 'http://kubernetes.example:8080' }],
    ['no address', { how: 'server', server: 'kubernetes' }],
  ])('is refused for %s', async (_words, reach) => {
    expect(await codeOf(connect(reach))).toBe('config-invalid');
  });
});
