/** Simulates the network between the bot and a remote server, as a TCP proxy on loopback that can be cut. */

import { once } from 'node:events';
import { type AddressInfo, connect, createServer, type Socket } from 'node:net';

/**
 * `refused`: open connections are closed, and new ones are refused. `silent`: connections stay open but nothing
 * passes, as behind a firewall that drops packets.
 */
export type Outage = 'refused' | 'silent';

export interface NetworkLink {
  /** The port to connect to instead of the server's. */
  readonly port: number;
  outage(): Outage | undefined;
  cut(outage: Outage): void;
  /** Ends the outage. Also closes all connections that are still open, because they may have lost data during it. */
  restore(): Promise<void>;
  /** The data that clients have sent since a silent outage began. */
  dropped(): string;
  close(): void;
}

/** Starts a link to a port on 127.0.0.1. */
export async function startNetworkLink(serverPort: number): Promise<NetworkLink> {
  const sockets = new Set<Socket>();
  let outage: Outage | undefined;
  let dropped = '';
  const forward = (from: Socket, to: Socket, onDrop?: (chunk: Buffer) => void): void => {
    sockets.add(from);
    from.on('data', (chunk: Buffer) => (outage === undefined ? to.write(chunk) : onDrop?.(chunk)));
    from.on('error', () => from.destroy());
    from.once('close', () => {
      sockets.delete(from);
      if (outage === undefined) to.end();
    });
  };
  const proxy = createServer({ noDelay: true }, (client) => {
    const server = connect({ host: '127.0.0.1', port: serverPort, noDelay: true });
    forward(client, server, (chunk) => {
      dropped += chunk.toString();
    });
    forward(server, client);
  });
  const listen = (port: number): Promise<unknown> => once(proxy.listen(port, '127.0.0.1'), 'listening');
  const closeConnections = (): void => {
    for (const socket of sockets) socket.destroy();
  };
  const close = (): void => {
    proxy.close();
    closeConnections();
  };
  await listen(0);
  const { port } = proxy.address() as AddressInfo;
  return {
    port,
    outage: () => outage,
    cut(next) {
      outage = next;
      dropped = '';
      if (next === 'refused') close();
    },
    async restore() {
      if (outage === undefined) return;
      outage = undefined;
      closeConnections();
      if (!proxy.listening) await listen(port);
    },
    dropped: () => dropped,
    close,
  };
}
