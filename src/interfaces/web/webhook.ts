/** Serves the HTTP endpoint for the Git host's webhook. */

import { createServer, type IncomingMessage, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import type { DeliveryResult, WebhookReceiver } from '../../core/ports/git-host.ts';
import { closeServer, listen } from './listen.ts';
import { BodyReader } from './request-body.ts';

export interface ServedWebhooks {
  readonly port: number;
  close(): Promise<void>;
}

export const webhookPath = '/webhook';

const bodyErrorStatuses = { 'too-large': 413, busy: 503, broken: 400 } as const;

const statuses: Readonly<Record<DeliveryResult, number>> = {
  taken: 202,
  again: 200,
  refused: 401,
  unreadable: 400,
};

/**
 * Serves the Git host's webhook. It has its own port, so that an Ingress can expose the webhook without exposing the
 * health endpoints. The server acknowledges a delivery without waiting for the bot to act on it. Throws
 * config-invalid if the port can't be used.
 */
export async function serveWebhooks(port: number, receiver: WebhookReceiver): Promise<ServedWebhooks> {
  const bodies = new BodyReader();
  const handle = async (request: IncomingMessage): Promise<number> => {
    if (request.url !== webhookPath) return 404;
    if (request.method !== 'POST') return 405;
    const body = await bodies.read(request);
    if (body.state !== 'read') return bodyErrorStatuses[body.state];
    return statuses[receiver.receive(headersOf(request), body.bytes)];
  };
  const server = createServer(
    { maxHeaderSize: 16 * 1024, connectionsCheckingInterval: 1_000, requestTimeout: 10_000 },
    (request, response) => {
      // The webhook's secret may have become unreadable, and anyone can send a request.
      void handle(request)
        .catch(() => 500)
        .then((status) => respond(response, status));
    },
  );
  server.headersTimeout = 5_000;
  server.keepAliveTimeout = 5_000;
  server.maxConnections = 64;
  await listen(server, { port, what: 'the webhook', key: 'git.webhook.port' });
  return {
    port: (server.address() as AddressInfo).port,
    close: () => closeServer(server),
  };
}

/**
 * Returns the request's headers as strings. It drops `set-cookie`, the only header that Node provides as an array.
 * Node joins any other repeated header into one string, so a repeated signature header fails verification.
 */
function headersOf({ headers }: IncomingMessage): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries(
    Object.entries(headers).map(([name, text]) => [name, Array.isArray(text) ? undefined : text]),
  );
}

/** Closes the connection unless the body was certainly read to the end. */
function respond(response: ServerResponse, status: number): void {
  const isRead = status < 300 || status === statuses.refused;
  const connection = isRead ? {} : { connection: 'close' };
  response.writeHead(status, { 'cache-control': 'no-store', ...connection }).end();
}
