import { createServer } from 'node:net';
import { afterEach, describe, expect, test } from 'vitest';
import { freePort } from '../../../../playground/free-port.ts';
import { isKnownError } from '../../../../src/core/errors.ts';
import { serveHealth, serveMetrics } from '../../../../src/interfaces/web/monitoring.ts';

let close: () => Promise<void> = async () => undefined;
afterEach(async () => {
  await close();
  close = async () => undefined;
});

async function serve(isReady: boolean) {
  const port = await freePort();
  const server = await serveHealth(port, () => isReady);
  close = server.close;
  return async (path: string) => {
    const response = await fetch(`http://127.0.0.1:${port}${path}`);
    return { status: response.status, text: await response.text() };
  };
}

describe('health', () => {
  test('is ready if nothing is wrong', async () => {
    const get = await serve(true);
    expect(await get('/readyz')).toEqual({ status: 200, text: 'ok\n' });
    expect(await get('/healthz')).toEqual({ status: 200, text: 'ok\n' });
  });

  test('is otherwise alive but not ready, and hides the reason from unauthenticated callers', async () => {
    const get = await serve(false);
    expect(await get('/readyz')).toEqual({ status: 503, text: 'not ready\n' });
    expect((await get('/healthz')).status).toBe(200);
  });

  test.each(['/', '/metrics', '/readyz/../etc', '/healthz?x'])('%s is not served', async (path) => {
    const get = await serve(false);
    expect(await get(path)).toEqual({ status: 404, text: 'not found\n' });
  });

  test('reports a port in use as config-invalid', async () => {
    const taken = createServer();
    await new Promise<void>((resolve) => taken.listen(0, resolve));
    const { port } = taken.address() as { readonly port: number };
    const error = await serveHealth(port, () => true).catch((each: unknown) => each);
    expect(isKnownError(error, 'config-invalid')).toBe(true);
    await new Promise((resolve) => taken.close(resolve));
  });
});

describe('metrics', () => {
  test('are served at one path, and a collection error doesn’t crash the process', async () => {
    const port = await freePort();
    const answers = [async () => 'up 1\n', () => Promise.reject(new Error('planted'))];
    const server = await serveMetrics(port, () => answers.shift()?.() ?? Promise.resolve(''));
    close = server.close;
    const get = async (path: string): Promise<readonly [number, string]> => {
      const response = await fetch(`http://127.0.0.1:${port}${path}`);
      return [response.status, await response.text()];
    };
    expect(await get('/')).toEqual([404, 'not found\n']);
    expect(await get('/metrics')).toEqual([200, 'up 1\n']);
    expect(await get('/metrics')).toEqual([500, 'failed\n']);
    expect(await get('/metrics')).toEqual([200, '']);
  });
});
