/** Proxies and gateways on loopback. Each stops when its test ends, and reaches only the port that it was given. */

import { once } from 'node:events';
import http from 'node:http';
import https from 'node:https';
import net from 'node:net';
import type { Duplex } from 'node:stream';
import { onTestFinished } from 'vitest';

export async function listenForTest(server: net.Server): Promise<number> {
  const sockets: net.Socket[] = [];
  server.on('connection', (socket) => sockets.push(socket.on('error', () => undefined)));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => {
    server.close();
    for (const socket of sockets) socket.destroy();
  });
  return (server.address() as net.AddressInfo).port;
}

function relay(client: Duplex, port: number): void {
  const server = net.connect(port, '127.0.0.1').on('error', () => client.destroy());
  client.on('error', () => undefined).on('close', () => server.destroy());
  client.pipe(server).pipe(client);
}

/** A SOCKS5 proxy, like `ssh -D`. `asked` has the port of each requested tunnel. */
export async function startSocksProxy(port: number, password?: string) {
  const asked: number[] = [];
  async function serve(client: net.Socket): Promise<void> {
    const reply = async (...bytes: number[]): Promise<Buffer> => {
      client.write(Buffer.from(bytes));
      return (await once(client, 'data'))[0];
    };
    await once(client, 'data');
    let request = await reply(5, password ? 2 : 0);
    if (password) request = await reply(1, request.toString().endsWith(password) ? 0 : 1);
    asked.push(request.readUInt16BE(request.length - 2));
    client.write(Buffer.from([5, 0, 0, 1, 0, 0, 0, 0, 0, 0]));
    relay(client, port);
  }
  const server = net.createServer((client) => void serve(client).catch(() => client.destroy()));
  return { url: `socks5://127.0.0.1:${await listenForTest(server)}`, asked };
}

export interface GatewayOptions {
  readonly tls?: https.ServerOptions | undefined;
  /** The CA of the server behind the gateway. */
  readonly ca?: string | undefined;
  /** The value that the header `x-gate` must have. */
  readonly password?: string;
  readonly onRequest?: (request: http.IncomingMessage) => void;
  /** Like most proxies for a port other than 443. */
  readonly refusesTunnels?: true;
}

/** Forwards requests and tunnels to `url`, so it serves as an ingress or as an HTTP proxy. Returns its port. */
export function startGateway(url: string, options: GatewayOptions = {}): Promise<number> {
  const { tls, ca, password, onRequest, refusesTunnels } = options;
  const forward: http.RequestListener = (request, response) => {
    onRequest?.(request);
    const { host: _host, ...headers } = request.headers;
    if (password && headers['x-gate'] !== password) return void response.writeHead(403).end('Forbidden');
    const { pathname, search } = new URL(request.url ?? '', url);
    const target = { path: pathname + search, method: request.method, headers, ca };
    const onward = (url.startsWith('https') ? https : http).request(url, target, (answer) => {
      response.writeHead(answer.statusCode ?? 502, answer.headers).flushHeaders();
      answer.pipe(response);
    });
    response.on('close', () => onward.destroy());
    request.pipe(onward.on('error', () => response.destroy()));
  };
  const server = tls ? https.createServer(tls, forward) : http.createServer(forward);
  server.on('connect', (_request, client) => {
    if (refusesTunnels) return void client.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    client.write('HTTP/1.1 200 OK\r\n\r\n');
    relay(client, Number(new URL(url).port));
  });
  return listenForTest(server);
}
