/** A TCP proxy that goes dead in the middle of a conversation. */

import { once } from 'node:events';
import { type AddressInfo, connect, createServer } from 'node:net';

/** Passes this many responses from the local port, counted over all connections, and then closes every connection. */
export async function startCuttingProxy(port: number, responses: number) {
  let left = responses;
  const server = createServer((client) => {
    const upstream = connect(port, '127.0.0.1');
    const cut = (): void => {
      client.destroy();
      upstream.destroy();
    };
    for (const socket of [client, upstream]) socket.on('error', cut).on('close', cut);
    client.pipe(upstream);
    upstream.on('data', (chunk) => (left-- > 0 ? client.write(chunk) : cut()));
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return { port: (server.address() as AddressInfo).port, close: () => void server.close() };
}
