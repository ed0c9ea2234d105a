import { createServer } from 'node:net';
import { expect, test } from 'vitest';
import { freePort } from '../../../../playground/free-port.ts';
import { isListening } from '../../../../src/interfaces/web/listen.ts';

test('reports whether something listens on a port', async () => {
  const { signal } = new AbortController();
  const server = createServer();
  const port = await freePort();
  await new Promise<void>((resolve) => void server.listen(port, resolve));
  expect(await isListening(port, signal)).toBe(true);
  expect(await isListening(port, AbortSignal.abort())).toBe(false);
  await new Promise((resolve) => void server.close(resolve));
  expect(await isListening(port, signal)).toBe(false);
});
