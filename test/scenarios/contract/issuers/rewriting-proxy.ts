/** A TCP proxy that alters the statements of a client, so that a real server answers as another product would. */

import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';

/** Forwards to a local port. `from` and `to` must have the same length, because each message states its own. */
export async function startRewritingProxy(port: number, from: string, to: string) {
  const server = createServer((client) => {
    const upstream = connect(port, '127.0.0.1');
    const close = (): void => {
      client.destroy();
      upstream.destroy();
    };
    for (const socket of [client, upstream]) socket.on('error', close).on('close', close);
    client.on('data', (chunk) => upstream.write(chunk.toString('latin1').replace(from, to), 'latin1'));
    upstream.pipe(client);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { port: (server.address() as AddressInfo).port, close: () => void server.close() };
}
