/** Sets up Bolt to receive Slack's requests, over Socket Mode or HTTP. */

import { App, type Receiver, SocketModeReceiver } from '@slack/bolt';
import type { Dispatcher } from 'undici';
import { waitAtMost } from '../../../core/async/promises.ts';
import type { Clock } from '../../../core/clock.ts';
import { ChatelaineError, describeUnknown } from '../../../core/errors.ts';
import type { Log } from '../../../core/log.ts';
import { type ClientOptions, clientOptions } from '../api/client.ts';
import { describeSlackFailure } from '../api/errors.ts';
import type { Identity } from '../identity.ts';
import { createHttpReceiver } from './http-receiver.ts';
import { type OpenConnection, openConnection, superviseConnection } from './socket.ts';

export interface ReceiveOptions extends Omit<ClientOptions, 'token' | 'timeoutMs' | 'onTokenChecked'> {
  readonly mode: SlackMode;
  readonly identity: Identity;
  /** Opens the Socket Mode connections. Default: they are direct. */
  readonly socketPool?: Dispatcher | undefined;
  readonly clock: Clock;
  readonly log: Log;
  readonly random: () => number;
}

/** How requests arrive: over connections that we open, or as signed HTTP requests. */
export type SlackMode =
  | { readonly mode: 'socket'; readonly appToken: string }
  | { readonly mode: 'http'; readonly signingSecret: string; readonly port: number; readonly path: string };

export interface SlackReceiver {
  readonly app: App;
  /** Slack may send a request to the connection that counts, so that only closes after `drain`. */
  checkConnections?(countPods: () => Promise<number>, drain: () => Promise<unknown>): Promise<void>;
  isAppShared?(): boolean;
  hasSeenOtherConnections?(): Promise<boolean>;
  /** Throws slack-refused if Slack refuses the token; while Slack is down, it keeps trying. */
  start(): Promise<void>;
  stop(): Promise<void>;
  connectionCount(): number;
  problems(): readonly string[];
}

export function createSlackReceiver(options: ReceiveOptions): SlackReceiver {
  return options.mode.mode === 'socket'
    ? receiveOverSockets(options, options.mode.appToken)
    : receiveOverHttp(options, options.mode);
}

/** Bolt needs one permanent receiver, but each of our connections creates its own. */
const placeholderReceiver: Receiver = {
  init: () => undefined,
  start: async () => undefined,
  stop: async () => undefined,
};

/** The bot keeps two connections, because Slack refreshes each every few hours and a command fails if none is open. */
const connectionNames = ['first', 'second'] as const;

const firstConnectionTimeoutMs = 10_000;

function receiveOverSockets(options: ReceiveOptions, appToken: string): SlackReceiver {
  const { clock, log, logger, random } = options;
  const app = createApp(options, placeholderReceiver);
  const createReceiver = (): SocketModeReceiver => {
    const receiver = new SocketModeReceiver({
      appToken,
      dispatcher: options.socketPool,
      logger,
      autoReconnectEnabled: false,
      installerOptions: { clientOptions: boltClientOptions(options) },
    });
    receiver.init(app);
    return receiver;
  };
  let latest = 0;
  const onOpen = ({ others }: OpenConnection): void => {
    latest = Math.max(latest, others);
  };
  let streak = 0;
  let connections: ReturnType<typeof superviseConnection>[] = [];
  const stop = async (): Promise<void> => {
    await Promise.all(connections.map((connection) => connection.stop()));
  };
  return {
    app,
    // Slack only counts connections when one opens, which is just when old ones linger. So a surplus must be
    // confirmed by two more counts in a row. A surplus of one may be another pod that is counting.
    async checkConnections(countPods, drain) {
      const expected = connectionNames.length * (latest > connectionNames.length ? await countPods() : 1);
      if (latest > expected) {
        const extra = await openConnection(createReceiver(), clock).catch(() => undefined);
        if (extra === undefined) return;
        latest = extra.others;
        await drain();
        await extra.close();
      }
      streak = latest > expected + 1 ? streak + 1 : 0;
      // Slack keeps counting a socket whose end it never saw, and sends commands to it (slackapi/python-slack-sdk#1940).
      if (streak === 2)
        log.warn(
          { count: latest },
          'another installation may be using this Slack app, or Slack is still counting dead connections',
        );
    },
    isAppShared: () => streak >= 2,
    // `hello` counts the connections at that moment, so only the last one's count includes all of our own.
    async hasSeenOtherConnections() {
      if (!connections.some((each) => each.isUp())) return false;
      const allUp = Promise.allSettled(connections.map(({ firstUp }) => firstUp));
      await waitAtMost(clock, firstConnectionTimeoutMs, allUp);
      return latest >= connectionNames.length;
    },
    async start() {
      await app.init();
      connections = connectionNames.map((name) =>
        superviseConnection({ name, createReceiver, clock, log, random, onOpen }),
      );
      try {
        const anyUp = Promise.any(connections.map(({ firstUp }) => firstUp));
        await waitAtMost(clock, firstConnectionTimeoutMs, anyUp);
      } catch (error) {
        await stop();
        const refused = error instanceof AggregateError ? (error.errors[0] as unknown) : error;
        throw describeSlackFailure(
          refused,
          'opening Slack connections',
          'The bot can’t receive Slack requests.',
        );
      }
    },
    stop,
    connectionCount: () => connections.filter((connection) => connection.isUp()).length,
    problems: () =>
      connections.map((connection) => connection.problem()).filter((each) => each !== undefined),
  };
}

/**
 * Creates the Bolt app, which only parses requests and routes them to listeners. It gets no bot token, so that it
 * can't log it: our own clients make the API calls. `authorize` only tells Bolt the bot's IDs.
 */
function createApp(options: ReceiveOptions, receiver: Receiver): App {
  const { identity, logger } = options;
  const app = new App({
    receiver,
    deferInitialization: true,
    convoStore: false,
    // The bot's own messages must be acknowledged like all others, or Slack would redeliver them.
    ignoreSelf: false,
    logger,
    clientOptions: boltClientOptions(options),
    authorize: async () => ({ botId: identity.botId(), botUserId: identity.botUserId() }),
  });
  deferAcknowledgements(app);
  return app;
}

/**
 * Leaves the acknowledgement of an event to its listener, as `context.acknowledge`. By default Bolt acknowledges an
 * event before any listener sees it. Threat: the bot pod dies in between, and the message is never answered.
 */
function deferAcknowledgements(app: App): void {
  const processEvent = app.processEvent.bind(app);
  app.processEvent = (received) => {
    if (received.body['type'] !== 'event_callback') return processEvent(received);
    const { ack: acknowledge, customProperties } = received;
    return processEvent({
      ...received,
      ack: async () => undefined,
      customProperties: { ...customProperties, acknowledge },
    });
  };
}

/** Returns a new object each time, because Bolt modifies it. */
function boltClientOptions({ apiUrl, fetch, logger }: ReceiveOptions): ReturnType<typeof clientOptions> {
  return clientOptions({ apiUrl, fetch, logger, timeoutMs: 10_000 });
}

const stopTimeoutMs = 3_000;

function receiveOverHttp(options: ReceiveOptions, mode: Extract<SlackMode, { mode: 'http' }>): SlackReceiver {
  const { clock, logger, log } = options;
  const receiver = createHttpReceiver({ ...mode, clock, logger });
  const app = createApp(options, receiver);
  let listening = false;
  return {
    app,
    async start() {
      await app.init();
      const server = await receiver.start(mode.port, requestTimeouts).catch((error: unknown) => {
        throw portError(mode.port, describeUnknown(error));
      });
      server.maxConnections = maxConnections;
      listening = true;
      log.info({ address: `:${mode.port}` }, 'listening for Slack requests');
    },
    async stop() {
      if (!listening) return;
      listening = false;
      await waitAtMost(clock, stopTimeoutMs, receiver.stop());
    },
    connectionCount: () => (listening ? 1 : 0),
    problems: () => (listening ? [] : ['not listening for Slack requests']),
  };
}

/*
 * Limits on how long a request may take, and on the number of connections. Threat: anyone who can reach the port
 * could fill the memory with large or slow requests. They need no valid signature, because the body has to be read
 * before its signature can be checked.
 */
const requestTimeouts = { headersTimeout: 5_000, requestTimeout: 10_000, connectionsCheckingInterval: 1_000 };

const maxConnections = 64;

function portError(port: number, why: string): ChatelaineError {
  return new ChatelaineError({
    code: 'config-invalid',
    activity: `listening for Slack on port ${port}`,
    problem: `port ${port} is not available (${why})`,
    state: 'The bot can’t receive Slack requests.',
    next: 'Free the port, or configure a different one.',
  });
}
