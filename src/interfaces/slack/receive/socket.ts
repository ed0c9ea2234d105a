/** Keeps a Socket Mode connection to Slack open. */

import type { SocketModeReceiver } from '@slack/bolt';
import { z } from 'zod';
import { type Backoff, backoff } from '../../../core/async/backoff.ts';
import { waitAtMost } from '../../../core/async/promises.ts';
import type { Clock } from '../../../core/clock.ts';
import type { Log } from '../../../core/log.ts';
import { deadTokenCodes, SlackError, toSlackError } from '../api/errors.ts';

export interface SuperviseOptions {
  readonly name: string;
  /** Creates a new receiver for each connection. It must not reconnect by itself. */
  readonly createReceiver: () => SocketModeReceiver;
  readonly clock: Clock;
  readonly log: Log;
  /** Returns a number from 0 to 1, used as jitter so that bot pods don't all reconnect at the same time. */
  readonly random: () => number;
  readonly onOpen: (connection: OpenConnection) => void;
}

export interface Connection {
  isUp(): boolean;
  /** Why the connection isn't up; undefined while it is. */
  problem(): string | undefined;
  /**
   * Resolves when the connection is up for the first time, or is stopped. Rejects with `SlackError` if Slack
   * refuses the token itself.
   */
  readonly firstUp: Promise<void>;
  /** Closes the connection for good. Slack sends further requests over another one. */
  stop(): Promise<void>;
}

/** One Socket Mode connection, after Slack's `hello`. */
export interface OpenConnection {
  /** How many other connections the Slack app had when this one opened. 0 if Slack didn't say. */
  readonly others: number;
  /** Resolves when Slack announces that it will close the connection: time to open another. */
  readonly closingSoon: Promise<void>;
  readonly closed: Promise<void>;
  close(): Promise<void>;
}

/** A connection that closes sooner than this is treated as a failure, so the next attempt is delayed. */
const minUptimeMs = 10_000;

/** How long requests may still arrive over a connection that Slack is about to close. */
const lingerMs = 10_000;

/**
 * The error codes with which Slack refuses the app or its token. They make startup fail, because retrying won't help.
 */
const permanentErrorCodes = new Set([
  ...deadTokenCodes,
  'missing_scope',
  'not_allowed_token_type',
  'link_disabled',
  'app_not_found',
]);

const reconnectBackoff: Backoff = { initialMs: 200, maxMs: 30_000, jitter: [0.5, 1] };

const stopTimeoutMs = 3_000;

/**
 * Keeps a connection up until it is stopped. The client's own reconnecting is off: it waits five seconds
 * after every refresh, and a single failed `apps.connections.open` ends it with an unhandled rejection
 * (node-slack-sdk#2656). Here the next connection is opened as soon as Slack announces a refresh, the two
 * overlap for a while, and failures are retried forever, with growing pauses.
 */
export function superviseConnection(options: SuperviseOptions): Connection {
  const { name, clock, log } = options;
  const stopping = new AbortController();
  const stopped = new Promise<void>((resolve) => stopping.signal.addEventListener('abort', () => resolve()));
  const open = new Set<OpenConnection>();
  let up = false;
  let problem: string | undefined = 'is not open yet';
  const { promise: firstUp, ...settleFirst } = Promise.withResolvers<void>();
  firstUp.catch(() => undefined);

  /** Runs one connection until another is needed. Returns how long to wait before opening that one. */
  async function runConnection(failures: number): Promise<number> {
    const since = clock.monotonic();
    let connection: OpenConnection;
    try {
      connection = await openConnection(options.createReceiver(), clock, stopped);
    } catch (error) {
      return recordFailure(toSlackError(error), failures);
    }
    open.add(connection);
    options.onOpen(connection);
    up = true;
    problem = undefined;
    settleFirst.resolve();
    log.info({ name }, 'Slack connection open');
    await Promise.race([connection.closed, connection.closingSoon, stopped]);
    up = false;
    problem = 'is being opened again';
    void closeLater(connection);
    log.info({ name, ms: Math.round(clock.monotonic() - since) }, 'Slack connection ended');
    return clock.monotonic() - since < minUptimeMs ? backoffMs(failures + 1) : 0;
  }

  /**
   * Closes a replaced connection after a delay, because Slack may still deliver requests over it until it has
   * switched to the new one.
   */
  async function closeLater(connection: OpenConnection): Promise<void> {
    await waitAtMost(clock, lingerMs, Promise.race([connection.closed, stopped]));
    await connection.close();
    open.delete(connection);
  }

  function recordFailure(error: SlackError, failures: number): number {
    if (permanentErrorCodes.has(error.code)) settleFirst.reject(error);
    const pause = Math.max(error.retryAfterMs, backoffMs(failures + 1));
    problem = `could not be opened (${error.code}), next attempt in ${Math.ceil(pause / 1000)} s`;
    const fields = { name, code: error.code, attempt: failures + 1, ms: Math.round(pause) };
    if (!stopping.signal.aborted) log.warn(fields, 'Slack connection failed');
    return pause;
  }

  function backoffMs(failures: number): number {
    return backoff(reconnectBackoff, failures, options.random);
  }

  const running = (async () => {
    for (let failures = 0; !stopping.signal.aborted;) {
      const pause = await runConnection(failures);
      failures = pause === 0 ? 0 : failures + 1;
      if (pause > 0) await clock.sleep(pause, stopping.signal).catch(() => undefined);
    }
  })();

  return {
    isUp: () => up,
    problem: () => (problem === undefined ? undefined : `Slack connection ${name} ${problem}`),
    firstUp,
    async stop() {
      stopping.abort(new Error('stopping'));
      settleFirst.resolve();
      const closed = Promise.all([running, ...[...open].map((connection) => connection.close())]);
      await waitAtMost(clock, stopTimeoutMs, closed);
    },
  };
}

const closeTimeoutMs = 2_000;

const openTimeoutMs = 20_000;

/**
 * Opens a connection, unless `stopped` resolves first. Throws `SlackError`. A receiver can be used for one
 * connection only.
 */
export async function openConnection(
  { client }: SocketModeReceiver,
  clock: Clock,
  stopped: Promise<void> = new Promise(() => undefined),
): Promise<OpenConnection> {
  const closed = new Promise<void>((resolve) => client.on('disconnected', () => resolve()));
  const closingSoon = new Promise<void>((resolve) => interceptDisconnectWarning(client, resolve));
  let others = 0;
  client.once('ws_message', (data: unknown) => {
    others = (parseNotice(data)?.num_connections ?? 1) - 1;
  });
  const close = async (): Promise<void> => {
    await waitAtMost(clock, closeTimeoutMs, client.disconnect());
  };
  // If a client is closed before Slack's `hello`, it rejects with undefined.
  const started = client.start().then(
    () => true,
    (error: unknown) => {
      throw error === undefined ? new SlackError('unanswered', 'closed_before_hello') : toSlackError(error);
    },
  );
  const ended = stopped.then(() => Promise.reject(new SlackError('unanswered', 'stopping')));
  try {
    const greeted = await waitAtMost(clock, openTimeoutMs, Promise.race([started, ended]));
    if (greeted === undefined) throw new SlackError('unanswered', 'no_hello');
  } catch (error) {
    // The client may still open the connection that we have given up on.
    started.then(close, () => undefined);
    await close();
    throw toSlackError(error);
  }
  return { others, closingSoon, closed, close };
}

type Client = SocketModeReceiver['client'];

/**
 * When Slack announces that it will close a connection in about ten seconds, the client closes it at once. Requests
 * that Slack has already sent are lost, and the user sees a command fail. This function hides the announcement from
 * the client, so that the connection stays open while another is opened. `ws_message` is an internal event of the
 * client. If an upgrade removes it, the client returns to its default behaviour, and a test fails.
 */
function interceptDisconnectWarning(client: Client, leave: () => void): void {
  const handlers = client.listeners('ws_message') as ((data: unknown, isBinary: boolean) => void)[];
  if (handlers.length === 0) return;
  client.removeAllListeners('ws_message');
  client.on('ws_message', (data: unknown, isBinary: boolean) => {
    const { type, reason } = parseNotice(data) ?? {};
    if (type === 'disconnect' && (reason === 'warning' || reason === 'refresh_requested')) leave();
    else for (const handle of handlers) handle(data, isBinary);
  });
}

const Notice = z.object({ type: z.string(), reason: z.string(), num_connections: z.int() }).partial();

function parseNotice(data: unknown): z.infer<typeof Notice> | undefined {
  if (typeof data !== 'string' || !/"(?:hello|disconnect)"/.test(data)) return undefined;
  try {
    return Notice.parse(JSON.parse(data));
  } catch {
    return undefined;
  }
}
