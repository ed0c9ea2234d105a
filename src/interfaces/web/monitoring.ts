/** Serves the monitoring endpoints: /healthz, /readyz and /metrics. */

import { createServer } from 'node:http';
import { closeServer, listen } from './listen.ts';

/**
 * Serves the Kubernetes probes. /healthz succeeds while the process responds. /readyz returns 503 until the caches
 * are filled and Slack is connected. Its response doesn't say why, because untrusted clients may reach this port.
 *
 * A sealed Vault doesn't make the bot unready, because the bot must then alert people. Throws config-invalid if the
 * port can't be used.
 */
export function serveHealth(port: number, isReady: () => boolean): Promise<ServedText> {
  return serveText({ port, what: 'health', key: 'web.port' }, async (url) => {
    if (url === '/healthz') return [200, 'ok\n'];
    if (url !== '/readyz') return notFound;
    return isReady() ? [200, 'ok\n'] : [503, 'not ready\n'];
  });
}

/**
 * Serves /metrics on its own port, so that a NetworkPolicy can restrict it to Prometheus. That matters because the
 * metrics reveal how many secrets are overdue and when Vault is sealed. Throws config-invalid if the port can't be
 * used.
 */
export function serveMetrics(port: number, readMetrics: () => Promise<string>): Promise<ServedText> {
  return serveText({ port, what: 'metrics', key: 'web.metrics.port' }, async (url) =>
    url === '/metrics' ? [200, await readMetrics()] : notFound,
  );
}

export interface ServedText {
  close(): Promise<void>;
}

type TextResponse = readonly [status: number, text: string];

const notFound: TextResponse = [404, 'not found\n'];

async function serveText(
  listenOptions: Parameters<typeof listen>[1],
  handle: (url: string | undefined) => Promise<TextResponse>,
): Promise<ServedText> {
  const limits = { requestTimeout: 5_000, headersTimeout: 5_000, connectionsCheckingInterval: 1_000 };
  const server = createServer(limits, (request, response) => {
    const respondWith = ([status, text]: TextResponse): void => {
      // `version` refers to the Prometheus text format. Probes ignore it.
      const type = 'text/plain; version=0.0.4; charset=utf-8';
      response.writeHead(status, { 'content-type': type, 'cache-control': 'no-store' }).end(text);
    };
    // Catch every failure, so that a client can't crash the process.
    handle(request.url).then(respondWith, () => respondWith([500, 'failed\n']));
  });
  await listen(server, listenOptions);
  return { close: () => closeServer(server) };
}
