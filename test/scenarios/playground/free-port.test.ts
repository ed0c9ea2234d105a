import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { freePort } from '../../../playground/free-port.ts';

test('a port whose server has not started yet is not handed out again, here or in another process', async () => {
  const first = await freePort();
  const range = { first, end: first + 2 };
  await expect(freePort(range)).rejects.toThrow(`no port from ${first}`);
  const module = new URL('../../../playground/free-port.ts', import.meta.url);
  const script = `await (await import('${module.href}')).freePort(${JSON.stringify(range)})`;
  const other = promisify(execFile)(process.execPath, ['--input-type=module', '--eval', script]);
  await expect(other).rejects.toThrow(`no port from ${first}`);
});

test('a port on which something listens is not handed out', async () => {
  const server = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void server.close());
  await once(server, 'listening');
  const { port } = server.address() as AddressInfo;
  await expect(freePort({ first: port, end: port + 2 })).rejects.toThrow(`no port from ${port}`);
});
