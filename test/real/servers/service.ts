/** Simulates a Kubernetes Service with a TCP proxy. */

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/** One address in front of several servers. */
export interface Service {
  readonly address: string;
  close(): Promise<void>;
}

/**
 * Forwards each new connection to the server that `choose` returns, or closes it if there is none. As with
 * kube-proxy, an open connection stays with its server and ends when that server does.
 */
export async function startService(
  choose: () => Promise<string | undefined>,
  host = '127.0.0.1',
): Promise<Service> {
  const open = new Set<Socket>();
  const keep = (socket: Socket): void => {
    open.add(socket);
    socket.once('close', () => open.delete(socket));
    // A killed peer resets the connection. The other side should just see it close.
    socket.on('error', () => socket.destroy());
  };
  const server = createServer({ pauseOnConnect: true }, (client) => {
    keep(client);
    void pass(client, choose, keep);
  });
  server.listen(0, host);
  await once(server, 'listening');
  server.unref();
  return {
    address: `http://${host}:${(server.address() as AddressInfo).port}`,
    async close() {
      const closed = once(server, 'close');
      server.close();
      for (const socket of open) socket.destroy();
      await closed;
    },
  };
}

async function pass(
  client: Socket,
  choose: () => Promise<string | undefined>,
  keep: (socket: Socket) => void,
): Promise<void> {
  const target = await choose().catch(() => undefined);
  if (target === undefined) {
    client.destroy();
    return;
  }
  const { hostname, port } = new URL(target);
  const upstream = connect(Number(port), hostname);
  keep(upstream);
  client.once('close', () => upstream.destroy());
  upstream.once('close', () => client.destroy());
  client.pipe(upstream).pipe(client);
}
