/** The server side of Slack's Socket Mode. */

import { randomBytes, randomUUID } from 'node:crypto';
import type { IncomingMessage, Server } from 'node:http';
import type { Duplex } from 'node:stream';
import { type RawData, type WebSocket, WebSocketServer } from 'ws';
import type { Received } from '../http-stand-in.ts';
import { type Fields, isFields, stringOf } from './shapes.ts';

/** Why Slack closes a connection (docs.slack.dev/apis/events-api/using-socket-mode). */
export type DisconnectReason = 'warning' | 'refresh_requested' | 'link_disabled' | 'too_many_websockets';

const maxConnections = 10;
/** Slack silently drops a message of this size, according to the source of slack-go. */
const droppedBytes = 20_480;
const pingMs = 10_000;

interface SocketHooks {
  readonly appId: string;
  readonly record: (received: Received) => void;
  /** While this returns true, WebSocket upgrades are dropped. */
  readonly refused: () => boolean;
  readonly acknowledged: (envelopeId: string, payload: unknown) => void;
  readonly changed: () => void;
}

/** Issues connection tickets, accepts connections, and distributes envelopes among them. */
export class Sockets {
  readonly #hooks: SocketHooks;
  readonly #server = new WebSocketServer({ noServer: true });
  readonly #tickets = new Set<string>();
  readonly #open = new Set<WebSocket>();
  readonly #raw = new Map<WebSocket, Duplex>();

  constructor(http: Server, hooks: SocketHooks) {
    this.#hooks = hooks;
    http.on('upgrade', (request: IncomingMessage, socket: Duplex, head: Buffer) => {
      this.#upgrade(request, socket, head);
    });
  }

  /** The number of connections that have received a hello. */
  get count(): number {
    return this.#open.size;
  }

  /** Returns a URL that accepts a single connection. `base` starts with `ws:`. */
  ticketUrl(base: string): string {
    const ticket = randomUUID();
    this.#tickets.add(ticket);
    return `${base}/link/?ticket=${ticket}&app_id=${this.#hooks.appId}`;
  }

  /** Sends an envelope over a random connection, avoiding `not` if possible. Returns undefined if none is open. */
  send(envelope: Fields, not?: WebSocket): WebSocket | undefined {
    const all = [...this.#open];
    const others = all.filter((each) => each !== not);
    const from = others.length > 0 ? others : all;
    const chosen = from[Math.floor(Math.random() * from.length)];
    chosen?.send(JSON.stringify(envelope));
    return chosen;
  }

  /** Sends the same envelope again over the same connection. */
  sendAgain(envelope: Fields, connection: WebSocket): void {
    connection.send(JSON.stringify(envelope));
  }

  /** Asks one client (or all) to disconnect, as Slack does before it closes a connection. */
  disconnect(reason: DisconnectReason, which: 'one' | 'all' = 'one'): void {
    const all = [...this.#open];
    for (const socket of which === 'all' ? all : all.slice(0, 1)) sendDisconnect(socket, reason);
  }

  /** Cuts the TCP connections without a close frame, as if the network had gone away. */
  drop(): void {
    for (const socket of this.#open) this.#raw.get(socket)?.destroy();
  }

  /** Closes all connections with the WebSocket handshake, then cuts those that don't answer. */
  async close(): Promise<void> {
    const closing = [...this.#open].map(
      (socket) =>
        new Promise<void>((resolve) => {
          const timer = setTimeout(() => socket.terminate(), 500);
          socket.once('close', () => {
            clearTimeout(timer);
            resolve();
          });
          socket.close(1000);
        }),
    );
    await Promise.all(closing);
    this.#server.close();
  }

  #upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): void {
    const url = new URL(request.url ?? '/', 'http://slack.invalid');
    const ticket = url.searchParams.get('ticket') ?? '';
    if (this.#hooks.refused()) {
      socket.destroy();
      return;
    }
    if (!this.#tickets.delete(ticket)) {
      socket.end('HTTP/1.1 404 Not Found\r\nConnection: close\r\nContent-Length: 0\r\n\r\n');
      return;
    }
    this.#server.handleUpgrade(request, socket, head, (connection) => this.#onConnection(connection, socket));
  }

  #onConnection(connection: WebSocket, raw: Duplex): void {
    this.#raw.set(connection, raw);
    connection.on('message', (data) => this.#onMessage(data));
    connection.on('error', () => connection.terminate());
    if (this.#open.size >= maxConnections) {
      sendDisconnect(connection, 'too_many_websockets');
      return;
    }
    this.#open.add(connection);
    const ping = setInterval(() => connection.ping(), pingMs);
    connection.once('close', () => {
      clearInterval(ping);
      this.#open.delete(connection);
      this.#raw.delete(connection);
      this.#hooks.changed();
    });
    connection.send(JSON.stringify(hello(this.#hooks.appId, this.#open.size)));
    this.#hooks.changed();
  }

  #onMessage(data: RawData): void {
    const body = Buffer.isBuffer(data)
      ? data.toString('utf8')
      : Buffer.from(data as ArrayBuffer).toString('utf8');
    this.#hooks.record({ server: 'slack', method: 'WS', url: '/link/', headers: {}, body });
    const answer = parse(body);
    if (Buffer.byteLength(body) >= droppedBytes) return;
    if (isFields(answer)) this.#hooks.acknowledged(stringOf(answer['envelope_id']), answer['payload']);
  }
}

function hello(appId: string, connections: number): Fields {
  return {
    type: 'hello',
    num_connections: connections,
    debug_info: {
      host: `applink-${randomBytes(3).toString('hex')}`,
      build_number: 1,
      approximate_connection_time: 18_060,
    },
    connection_info: { app_id: appId },
  };
}

function sendDisconnect(socket: WebSocket, reason: DisconnectReason): void {
  socket.send(JSON.stringify({ type: 'disconnect', reason, debug_info: { host: 'applink' } }));
}

function parse(text: string): unknown {
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return undefined;
  }
}
