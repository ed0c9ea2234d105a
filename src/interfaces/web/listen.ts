/** Manages the ports that the bot's HTTP servers listen on. */

import type { Server } from 'node:http';
import { connect } from 'node:net';
import { startTimer } from '../../core/async/timer.ts';
import { ChatelaineError } from '../../core/errors.ts';

export function closeServer(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
    server.closeAllConnections();
  });
}

/**
 * Starts listening. Throws config-invalid if the port can't be used. `key` is the configuration key that sets the
 * port.
 */
export function listen(
  server: Server,
  { port, what, key }: { readonly port: number; readonly what: string; readonly key: string },
): Promise<void> {
  // Drop the connection of a malformed request, without responding or logging. Threat: a response or a logged error
  // could quote the request, which may contain a secret value.
  server.on('clientError', (_error, socket) => socket.destroy());
  return new Promise((resolve, reject) => {
    server.once('error', () =>
      reject(
        new ChatelaineError({
          code: 'config-invalid',
          activity: `serving ${what} on port ${port}`,
          problem: 'the bot can’t listen on the configured port',
          state: 'Chatelaine did not start.',
          next: `Set ${key} to a free port.`,
        }),
      ),
    );
    server.listen(port, resolve);
  });
}

/** More than enough for a connection to localhost. */
const connectTimeoutMs = 2_000;

/** Whether any process is listening on a local port. It connects without sending data. */
export function isListening(port: number, signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: '127.0.0.1', port, signal });
    const cancelDeadline = startTimer(connectTimeoutMs, () => end(false));
    const end = (listens: boolean): void => {
      cancelDeadline();
      socket.destroy();
      resolve(listens);
    };
    socket.once('connect', () => end(true));
    socket.once('error', () => end(false));
  });
}
