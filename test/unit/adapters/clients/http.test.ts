import { getEventListeners, once } from 'node:events';
import { createSecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { KubeConfig } from '@kubernetes/client-node';
import { request } from 'undici';
import { expect, onTestFinished, test } from 'vitest';
import {
  exchange,
  type HttpResponse,
  NoResponse,
  withTimeout,
} from '../../../../src/adapters/clients/http.ts';
import { openConnection } from '../../../../src/adapters/clients/kubernetes/connection.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { fault } from '../../../support/fake-vault.ts';
import { manualClock } from '../../interfaces/slack/manual-clock.ts';
import { makeCertificate } from './vault/make-certificate.ts';

test('uses HTTP/1.1 for the API server, even if it offers HTTP/2', async () => {
  const tls = makeCertificate('localhost');
  const server = createSecureServer({ ...tls, allowHTTP1: true }, (received, response) =>
    response.end(received.httpVersion),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const url = `https://localhost:${(server.address() as AddressInfo).port}`;
  const config = new KubeConfig();
  config.loadFromClusterAndUser(
    { name: 'test', server: url, caData: Buffer.from(tls.cert).toString('base64'), skipTLSVerify: false },
    { name: 'test', token: 'test' },
  );
  const connection = openConnection(config, systemClock, 'test');
  onTestFinished(() => connection.close());
  const { dispatcher } = await connection.authorise();
  expect(await (await request(url, { dispatcher })).body.text()).toBe('1.1');
});

test.each(['before', 'during'])(
  'a caller that aborts %s a request aborts it with its reason',
  async (moment) => {
    const caller = new AbortController();
    if (moment === 'before') caller.abort('stopping');
    const reason = await withTimeout(systemClock, caller.signal, 60_000, async (signal) => {
      caller.abort('stopping');
      return signal.reason;
    });
    expect(reason).toBe('stopping');
    expect(getEventListeners(caller.signal, 'abort')).toEqual([]);
  },
);

/** Starts a read with a timeout of 10 s. Each of its requests hangs until the test answers it. */
function startRead(isDeciding: boolean) {
  const clock = manualClock();
  const requests: ((response: HttpResponse) => void)[] = [];
  const toFault = () => fault('vault-unreachable');
  const options = { clock, activity: 'reading', timeoutMs: 10_000, isRepeatable: true, isDeciding, toFault };
  const send = (signal: AbortSignal) =>
    new Promise<HttpResponse>((resolve, reject) => {
      requests.push(resolve);
      signal.addEventListener('abort', () => reject(new NoResponse(true, 'didn’t answer')));
    });
  const started = clock.monotonic();
  const result = exchange(options, new AbortController().signal, send).catch(() => ({
    failedAfterMs: clock.monotonic() - started,
  }));
  return { clock, requests, result };
}

test.each([
  [false, 10_000],
  [true, 30_000],
])('a silent read (deciding: %s) fails after %i ms', async (isDeciding, failedAfterMs) => {
  const { clock, result } = startRead(isDeciding);
  await clock.advance(60_000);
  expect(await result).toEqual({ failedAfterMs });
});

test.each([
  ['a slow server', 0],
  ['a dead connection', 1],
])('a deciding read is sent twice, and gets its answer despite %s', async (_cause, answered) => {
  const { clock, requests, result } = startRead(true);
  await clock.advance(29_000);
  expect(requests).toHaveLength(2);
  requests[answered]?.({ status: 200 } as HttpResponse);
  expect(await result).toEqual({ status: 200 });
});
