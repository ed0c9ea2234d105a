/** A proxy that records the requests to a real server. */

import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import { createServer as createSecureServer } from 'node:https';
import type { AddressInfo, Socket } from 'node:net';
import { pipeline } from 'node:stream/promises';
import { createSecureContext } from 'node:tls';
import { Agent, request } from 'undici';
import type { Received, StandInOptions } from '../../../playground/http-stand-in.ts';

export interface ProxyOptions extends Pick<StandInOptions, 'record' | 'gate'> {
  /** The server's name in the transcript. */
  readonly name: string;
  /** The URL of the real server. `ca` is the CA of its certificate. */
  readonly to: string;
  readonly ca?: string;
  /** If set, the proxy serves TLS with this certificate for `localhost`. */
  readonly tls?: { readonly cert: string; readonly key: string };
}

export interface Proxy {
  readonly url: string;
  /** While the proxy is down, it drops every connection without a response, including open ones. */
  down(isDown: boolean): void;
  close(): Promise<void>;
}

/**
 * Records requests as the mock servers do. `gate` can delay a request before the server receives it, or a response
 * before the client receives it.
 */
export async function startProxy(options: ProxyOptions): Promise<Proxy> {
  const { name, to, ca, tls, record, gate } = options;
  const sockets = new Set<Socket>();
  // Each client connection gets its own upstream connection, as with a Kubernetes Service. A client that reconnects
  // to reach another node must not end up on the old connection.
  const upstreams = new WeakMap<Socket, Agent>();
  // Every watch of every bot needs a TLS handshake, and post-quantum keys are slow to generate.
  const secureContext = createSecureContext({ ca, ecdhCurve: 'X25519' });
  let isDown = false;

  function upstreamOf(socket: Socket): Agent {
    const known = upstreams.get(socket);
    if (known !== undefined) return known;
    const made = new Agent({ allowH2: false, connect: { secureContext } });
    upstreams.set(socket, made);
    socket.once('close', () => void made.destroy());
    return made;
  }

  async function pass(asked: IncomingMessage, answer: ServerResponse): Promise<void> {
    const received = await receive(name, asked);
    record?.(received);
    if (isDown) throw new Error('cut');
    await gate?.('received', received);
    const gone = new AbortController();
    answer.once('close', () => answer.writableFinished || gone.abort());
    const { statusCode, headers, body } = await request(`${to}${received.url}`, {
      method: received.method,
      headers: headersToPass(received.headers),
      body: received.body === '' ? null : received.body,
      dispatcher: upstreamOf(asked.socket),
      signal: gone.signal,
    });
    await gate?.('done', received);
    answer.writeHead(statusCode, headersToPass(headers));
    // A watch sends its headers before its first event.
    if (headers['content-length'] === undefined) answer.flushHeaders();
    await pipeline(body, answer);
  }

  const serve = (asked: IncomingMessage, answer: ServerResponse): void => {
    pass(asked, answer).catch(() => asked.socket.destroy());
  };
  const server = tls === undefined ? createServer(serve) : createSecureServer(tls, serve);
  server.on('connection', (socket: Socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  });
  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(0, '127.0.0.1', resolve);
  });
  const { port } = server.address() as AddressInfo;
  const cut = (): void => {
    for (const socket of sockets) socket.destroy();
  };
  return {
    url: tls === undefined ? `http://127.0.0.1:${port}` : `https://localhost:${port}`,
    down(value) {
      isDown = value;
      if (value) cut();
    },
    async close() {
      const closed = new Promise<void>((resolve) => server.close(() => resolve()));
      cut();
      await closed;
    },
  };
}

/** Removes the headers that apply to a single connection. */
function headersToPass<T>(headers: Readonly<Record<string, T>>): Record<string, T> {
  const own = ['host', 'connection', 'keep-alive', 'transfer-encoding', 'content-length'];
  return Object.fromEntries(Object.entries(headers).filter(([name]) => !own.includes(name)));
}

async function receive(server: string, asked: IncomingMessage): Promise<Received> {
  const chunks: Buffer[] = [];
  for await (const chunk of asked) chunks.push(chunk as Buffer);
  const headers = Object.entries(asked.headers).map(([name, value]) => [name, String(value ?? '')]);
  return {
    server,
    method: asked.method ?? 'GET',
    url: asked.url ?? '/',
    headers: Object.fromEntries(headers) as Record<string, string>,
    body: Buffer.concat(chunks).toString('utf8'),
  };
}
