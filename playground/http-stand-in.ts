/** The HTTP server that every mock is built on. It can record, delay, pause and drop requests. */

import { once } from 'node:events';
import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo, Socket } from 'node:net';

/** One request exactly as received, for the transcript and for the tests that scan it for secrets. */
export interface Received {
  readonly server: string;
  readonly method: string;
  /** Path and query as sent, still encoded. */
  readonly url: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly body: string;
}

/** The faults that every mock supports. They can be switched at runtime. */
export interface CommonFaults {
  /** The delay before each response, in milliseconds. */
  slow: number;
  /** Every connection is closed without a response. */
  down: boolean;
  /** Simulates a proxy that answers every request with this status (429, 500, 503). 0 turns the fault off. */
  status: number;
  /** Every request is accepted, but none is answered. */
  silent: boolean;
}

export function noFaults(): CommonFaults {
  return { slow: 0, down: false, status: 0, silent: false };
}

export interface StandInOptions {
  /** If 0 or absent, a free port is used. */
  readonly port?: number;
  /** The address to listen on. Default: 127.0.0.1. */
  readonly host?: string;
  readonly record?: (received: Received) => void;
  /**
   * A hook that is called twice per request: before the request is handled (`received`), and after it is handled but
   * before the response is sent (`done`). A test can hold the request at either moment by returning a promise, or
   * kill the process that sent the request to simulate a crash at that step.
   */
  readonly gate?: (moment: 'received' | 'done', received: Received) => Promise<void> | void;
  /** The object to read faults from. Mocks that have additional faults pass their own. */
  readonly faults?: CommonFaults;
}

/** A handler's response: a body, or a function that takes over the connection (to stream, redirect or drop it). */
export type Reply =
  | { readonly status: number; readonly body?: unknown; readonly headers?: Readonly<Record<string, string>> }
  | { readonly take: (response: ServerResponse, request: IncomingMessage) => void };

export type Handler = (received: Received) => Promise<Reply> | Reply;

export interface HttpStandIn {
  readonly url: string;
  readonly port: number;
  readonly server: Server;
  readonly faults: CommonFaults;
  /** Closes all open connections, as a server restart would. */
  dropConnections(): void;
  close(): Promise<void>;
}

/** Starts a mock server. `name` appears as `server` in the transcript. */
export async function startHttpStandIn(
  name: string,
  handler: Handler,
  options: StandInOptions = {},
): Promise<HttpStandIn> {
  const faults: CommonFaults = options.faults ?? noFaults();
  const { host = '127.0.0.1' } = options;
  const sockets = new Set<Socket>();
  // Only clients close idle connections. On a busy machine, the server could close one that already carries a request.
  const server = createServer({ keepAliveTimeout: 0 }, (request, response) => {
    void serve(request, response).catch(() => request.socket.destroy());
  });
  server.on('connection', (socket) => {
    sockets.add(socket);
    socket.once('close', () => sockets.delete(socket));
  });

  async function serve(request: IncomingMessage, response: ServerResponse): Promise<void> {
    const received = await receive(name, request);
    options.record?.(received);
    if (faults.down) {
      request.socket.destroy();
      return;
    }
    if (faults.silent) return;
    if (faults.status > 0) {
      send(response, { status: faults.status, headers: { 'retry-after': '1' }, body: 'not now\n' });
      return;
    }
    await options.gate?.('received', received);
    if (faults.slow > 0) await new Promise((resolve) => setTimeout(resolve, faults.slow));
    const reply = await handler(received);
    await options.gate?.('done', received);
    if ('take' in reply) reply.take(response, request);
    else send(response, reply);
  }

  await new Promise<void>((resolve, reject) => {
    server.once('error', reject);
    server.listen(options.port ?? 0, host, resolve);
  });
  const { port } = server.address() as AddressInfo;
  const dropConnections = (): void => {
    for (const socket of sockets) socket.destroy();
  };
  return {
    url: `http://${host}:${port}`,
    port,
    server,
    faults,
    dropConnections,
    close: () =>
      new Promise((resolve) => {
        server.close(() => resolve());
        dropConnections();
      }),
  };
}

async function receive(name: string, request: IncomingMessage): Promise<Received> {
  const chunks: Buffer[] = [];
  await once(
    request.on('data', (chunk: Buffer) => chunks.push(chunk)),
    'end',
  );
  const headers = Object.fromEntries(
    Object.entries(request.headers).map(([key, value]) => [
      key,
      Array.isArray(value) ? value.join(', ') : (value ?? ''),
    ]),
  );
  return {
    server: name,
    method: request.method ?? 'GET',
    url: request.url ?? '/',
    headers,
    body: Buffer.concat(chunks).toString('utf8'),
  };
}

function send(response: ServerResponse, reply: Exclude<Reply, { take: unknown }>): void {
  if (reply.body === undefined) {
    response.writeHead(reply.status, reply.headers).end();
    return;
  }
  const text = typeof reply.body === 'string' ? reply.body : JSON.stringify(reply.body);
  const headers = { 'content-type': 'application/json', 'content-length': Buffer.byteLength(text) };
  response.writeHead(reply.status, { ...headers, ...reply.headers }).end(text);
}
