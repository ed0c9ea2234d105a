import { once } from 'node:events';
import { createServer, type RequestListener } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../../../playground/free-port.ts';
import { silentLog } from '../../../../../src/core/log.ts';
import { createSlackCall } from '../../../../../src/interfaces/slack/api/client.ts';
import { lightFetch } from '../../../../../src/interfaces/slack/api/light-fetch.ts';
import { createBoltLogger } from '../../../../../src/interfaces/slack/receive/bolt-logger.ts';
import { fastClock } from '../../../../support/fast-clock.ts';
import { pauseProcess } from '../../../../support/pause-process.ts';

function callAt(port: number, timeoutMs = 10_000): Promise<unknown> {
  const options = { token: 'xoxb-1', fetch: lightFetch, logger: createBoltLogger(silentLog), timeoutMs };
  return createSlackCall({ ...options, apiUrl: `http://127.0.0.1:${port}/api/` })('auth.test', {});
}

async function serve(listener: RequestListener): Promise<number> {
  const server = createServer(listener).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  return (server.address() as AddressInfo).port;
}

test('a redirect is not followed', async () => {
  const urls: unknown[] = [];
  const port = await serve(({ url }, response) => {
    urls.push(url);
    response.writeHead(307, { location: '/elsewhere' }).end();
  });
  await expect(callAt(port)).rejects.toMatchObject({ kind: 'unanswered', code: 'http_307' });
  expect(urls).toEqual(['/api/auth.test']);
});

test('a refused connection counts as unsent', async () => {
  await expect(callAt(await freePort())).rejects.toMatchObject({ kind: 'unsent', code: 'ECONNREFUSED' });
});

test('a rate limit reports its delay', async () => {
  const port = await serve((_, response) => response.writeHead(429, { 'Retry-After': '7' }).end());
  await expect(callAt(port)).rejects.toMatchObject({ kind: 'limited', retryAfterMs: 7_000 });
});

test.each<[string, RequestListener]>([
  ['is cut off', (_, response) => response.write('{"ok":', () => response.destroy())],
  ['never ends', (_, response) => response.write('{"ok":')],
  ['never starts', () => undefined],
])('a response that %s counts as unanswered', async (_, listener) => {
  await expect(callAt(await serve(listener), 200)).rejects.toMatchObject({ kind: 'unanswered' });
});

test('a pause of the test process doesn’t use up the timeout', async () => {
  const port = await serve((_, response) => {
    pauseProcess(550);
    fastClock(1).startTimer(10, () => void response.end('{"ok":true}'));
  });
  await expect(callAt(port, 500)).resolves.toMatchObject({ ok: true });
});
