import { AsyncLocalStorage } from 'node:async_hooks';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openConnection } from '../../../../../src/adapters/clients/kubernetes/connection.ts';
import { loadKubeConfig } from '../../../../../src/adapters/clients/kubernetes/kubeconfig.ts';
import { SlimWatch } from '../../../../../src/adapters/clients/kubernetes/slim-watch.ts';
import { systemClock } from '../../../../../src/core/clock.ts';

test('each watch gets 30 s to connect, and then waits long enough for a bookmark', async () => {
  const api = createServer((_, response) => response.flushHeaders());
  await once(api.listen(0, '127.0.0.1'), 'listening');
  const server = `http://127.0.0.1:${(api.address() as AddressInfo).port}`;
  const connection = openConnection(loadKubeConfig({ how: 'server', server }), systemClock, 'test');
  // Watches from other test files may still be running in this process.
  const recorded = new AsyncLocalStorage<unknown[]>();
  const original = setTimeout;
  const timers = vi.spyOn(globalThis, 'setTimeout').mockImplementation((expire, ms, ...args) => {
    if (String(expire).includes('TimeoutError')) recorded.getStore()?.push(ms);
    return original(expire, ms, ...args);
  });
  onTestFinished(async () => {
    timers.mockRestore();
    await connection.close();
    api.close();
  });
  const ignore = () => undefined;
  const watch = new SlimWatch(connection, ignore, {
    starting: ignore,
    connected: ignore,
    unanswered: ignore,
  });
  const timeouts: unknown[] = [];
  for (const path of ['/first', '/second'])
    (await recorded.run(timeouts, () => watch.watch(path, {}, ignore, ignore))).abort();
  recorded.disable();
  expect(timeouts).toEqual([30_000, 70_000, 30_000, 70_000]);
});
