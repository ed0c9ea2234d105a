import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';

test('the playground suggests --port if its port is in use', async () => {
  const other = createServer().listen(0, '127.0.0.1');
  onTestFinished(() => void other.close());
  await once(other, 'listening');
  const { port } = other.address() as AddressInfo;
  const main = join(import.meta.dirname, '../../../playground/main.ts');
  await expect(promisify(execFile)(process.execPath, [main, '--port', String(port)])).rejects.toMatchObject({
    code: 2,
    stderr: expect.stringContaining(`port ${port} is already in use. Choose another with --port`),
  });
});
