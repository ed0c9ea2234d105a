import { once } from 'node:events';
import { createServer } from 'node:http';
import { expect, onTestFinished, test } from 'vitest';
import { Transport } from '../../../../../src/adapters/clients/http.ts';
import { openClient, sendRequest } from '../../../../../src/adapters/clients/vault/request.ts';

async function connect() {
  const sockets = [];
  const dead = new Set();
  let timeOut = () => undefined;
  const server = createServer(({ socket }, response) => (dead.has(socket) ? timeOut() : response.end('{}')));
  server.on('connection', (socket) => sockets.push(socket));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const transport = new Transport();
  onTestFinished(() => server.close().closeAllConnections());
  const clock = {
    sleep: (ms) =>
      new Promise((resolve) => {
        if (ms < 1_000) resolve();
        else timeOut = resolve;
      }),
  };
  const send = openClient(`http://127.0.0.1:${server.address().port}`, undefined, transport);
  const info = { activity: 'reading', path: 'kv/config', capability: 'read' };
  const read = () =>
    sendRequest(
      { send, transport, clock, random: () => 0 },
      info,
      { method: 'GET', path: 'kv/config' },
      new AbortController().signal,
    );
  return { transport, read, killNode: () => sockets.map((socket) => dead.add(socket)) };
}

test('after one timeout, no request uses another idle connection to the dead node', async () => {
  const { read, killNode } = await connect();
  const readThrice = () => Promise.all([read(), read(), read()]);
  await readThrice();
  killNode();
  await expect(read()).rejects.toMatchObject({ code: 'vault-unreachable' });
  expect((await readThrice()).map(({ status }) => status)).toEqual([200, 200, 200]);
});

test('a closed client doesn’t reconnect', async () => {
  const { read, transport } = await connect();
  await transport.close();
  transport.reconnect();
  await expect(read()).rejects.toMatchObject({ code: 'vault-unreachable' });
});
