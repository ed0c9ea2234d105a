import { createHash } from 'node:crypto';
import { App, HTTPReceiver, type Logger, type Receiver, SocketModeReceiver } from '@slack/bolt';
import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import { type Clock, waitAtMost } from '../core/call.ts';
import { ChatelaineError, describeUnknown } from '../core/errors.ts';
import type { Log } from '../core/log.ts';
import { clientOptions, type Fetch, slackFault, toSlackError } from './post.ts';
import { type Identity, superviseConnection } from './socket.ts';

export interface ReceiveOptions {
  readonly mode: SlackMode;
  readonly identity: Identity;
  readonly apiUrl?: string | undefined;
  readonly fetch?: Fetch | undefined;
  readonly clock: Clock;
  readonly log: Log;
  readonly logger: Logger;
  readonly random: () => number;
}

/** How requests arrive: over connections that we open, or as signed HTTP requests. */
export type SlackMode =
  | { readonly mode: 'socket'; readonly appToken: string }
  | { readonly mode: 'http'; readonly signingSecret: string; readonly port: number; readonly path: string };

export interface SlackReceiver {
  readonly app: App;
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

/** Two, because Slack refreshes each of them every few hours, and a command fails if none is open. */
const connectionNames = ['first', 'second'] as const;

const firstConnectionTimeoutMs = 10_000;

function receiveOverSockets(options: ReceiveOptions, appToken: string): SlackReceiver {
  const { clock, log, logger, random } = options;
  const app = createApp(options, placeholderReceiver);
  const createReceiver = (): SocketModeReceiver => {
    const receiver = new SocketModeReceiver({
      appToken,
      logger,
      autoReconnectEnabled: false,
      installerOptions: { clientOptions: boltClientOptions(options) },
    });
    receiver.init(app);
    return receiver;
  };
  let connections: ReturnType<typeof superviseConnection>[] = [];
  const stop = async (): Promise<void> => {
    await Promise.all(connections.map((connection) => connection.stop()));
  };
  return {
    app,
    async start() {
      await app.init();
      connections = connectionNames.map((name) =>
        superviseConnection({ name, createReceiver, clock, log, random }),
      );
      try {
        const anyUp = Promise.any(connections.map(({ firstUp }) => firstUp));
        await waitAtMost(clock, firstConnectionTimeoutMs, anyUp);
      } catch (error) {
        await stop();
        const refused = error instanceof AggregateError ? (error.errors[0] as unknown) : error;
        throw slackFault(
          toSlackError(refused),
          'opening Slack connections',
          'Nothing is received from Slack.',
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
 * Bolt parses requests and finds their listener. It gets no bot token: our own clients make the calls, and
 * Bolt can't log what it doesn't have. `authorize` only lets Bolt recognise and ignore the bot's own
 * messages.
 */
function createApp(options: ReceiveOptions, receiver: Receiver): App {
  const { identity, logger } = options;
  const app = new App({
    receiver,
    deferInitialization: true,
    convoStore: false,
    // They are acknowledged like all others, or Slack would deliver them again.
    ignoreSelf: false,
    logger,
    clientOptions: boltClientOptions(options),
    authorize: async () => ({ botId: identity.botId(), botUserId: identity.botUserId() }),
  });
  deferAcknowledgements(app);
  return app;
}

/**
 * Bolt acknowledges an event before any listener sees it. Threat: a replica that dies in between, so that nobody answers what
 * was said. So the acknowledgement is left to the listener, as `context.acknowledge`.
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

/** A new object each time, because Bolt changes it. */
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
        throw portFault(mode.port, describeUnknown(error));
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
 * Threat: anybody who reaches the port, even without a signature, could fill the memory with large or slow
 * requests. A signature covers the whole body, so the body has to be read first.
 */
const requestTimeouts = { headersTimeout: 5_000, requestTimeout: 10_000, connectionsCheckingInterval: 1_000 };

const maxConnections = 64;

/** More than Slack's largest payload, a form with all its fields filled in. */
const maxBodyBytes = 1024 * 1024;

const maxClockSkewSeconds = 5 * 60;

/**
 * Bolt's receiver for signed requests, made as strict as Slack's documentation: it also refuses timestamps
 * more than five minutes ahead, and marks a request whose signature was used before as replayed
 * (`context.replayed`). Only verified signatures are remembered, so that a forged request can't block a
 * genuine one.
 */
export function createHttpReceiver(options: {
  readonly signingSecret: string;
  readonly port: number;
  readonly path: string;
  readonly clock: Clock;
  readonly logger: Logger;
}): HTTPReceiver {
  const signatures = createDeliveries(options.clock);
  const receiver = new HTTPReceiver({
    signingSecret: options.signingSecret,
    endpoints: [options.path],
    port: options.port,
    logger: options.logger,
    bodyLimit: maxBodyBytes,
    customPropertiesExtractor: ({ headers }) => ({
      replayed: !signatures.markSeen(String(headers['x-slack-signature'])),
    }),
  });
  const listener = receiver.requestListener.bind(receiver);
  receiver.requestListener = (request, response) => {
    const sentAtSeconds = Number(request.headers['x-slack-request-timestamp'] ?? Number.NaN);
    if (sentAtSeconds > options.clock.now() / 1000 + maxClockSkewSeconds) {
      options.logger.warn('Refused a request with a timestamp from the future');
      response.writeHead(401).end();
      return;
    }
    // Bolt compares the whole header, and would answer 400 to one that names a charset.
    const type = request.headers['content-type'];
    if (type?.startsWith('application/x-www-form-urlencoded;') === true) {
      request.headers['content-type'] = 'application/x-www-form-urlencoded';
    }
    listener(request, response);
  };
  return receiver;
}

export interface Deliveries {
  /** Returns true only the first time. */
  markSeen(id: string): boolean;
}

/**
 * Longer than a signed request stays valid (five minutes before and after now), and longer than Slack keeps
 * redelivering.
 */
const deliveryMemoryMs = 15 * 60_000;

/** Recognises repeated deliveries: Slack may repeat a request, and a signed one can be replayed. */
export function createDeliveries(clock: Clock): Deliveries {
  const seen = new LRUCache<string, true>({
    max: 20_000,
    ttl: deliveryMemoryMs,
    ttlResolution: 0,
    perf: { now: () => clock.monotonic() },
  });
  return {
    markSeen(id) {
      if (seen.has(id)) return false;
      seen.set(id, true);
      return true;
    },
  };
}

function portFault(port: number, why: string): ChatelaineError {
  return new ChatelaineError({
    code: 'config-invalid',
    doing: `listening for Slack on port ${port}`,
    wrong: why,
    state: 'Nothing is received from Slack.',
    next: 'Free the port, or configure another.',
  });
}

/*
 * The parts of Slack's payloads that we use. Ids must match their format, because they go into calls,
 * journals and hashes. Everything else may have been chosen by a person, and is treated as text.
 */
const UserId = z.string().regex(/^[UW][A-Z0-9]{1,30}$/);

const ChannelId = z.string().regex(/^[A-Z][A-Z0-9]{1,30}$/);

const TeamId = z.string().regex(/^[TE][A-Z0-9]{1,30}$/);

const TriggerId = z.string().min(1).max(300);

const ResponseUrl = z.string().max(2_000);

/** Identifies a message in its channel. */
const Timestamp = z.string().regex(/^\d{1,12}\.\d{1,8}$/);

export const SlashCommand = z.object({
  command: z.string().min(1).max(100),
  text: z.string().default(''),
  user_id: UserId,
  team_id: TeamId,
  channel_id: ChannelId,
  trigger_id: TriggerId,
  response_url: ResponseUrl.optional(),
});

export type SlashCommand = z.infer<typeof SlashCommand>;

/**
 * `team_id` is the person's own workspace. The payload's `team` is where it happened: never use that for
 * authorization.
 */
const Person = z.object({ id: UserId, team_id: TeamId.optional() });

/** The current values of a form, by block id and action id. */
const StateValues = z.record(z.string(), z.record(z.string(), z.unknown()));

export const FormView = z.object({
  id: z.string().max(100),
  callback_id: z.string().max(255).default(''),
  private_metadata: z.string().max(3_000).default(''),
  hash: z.string().max(200).optional(),
  state: z.object({ values: StateValues }).default({ values: {} }),
  blocks: z.array(z.unknown()).default([]),
});

export type FormView = z.infer<typeof FormView>;

export const BlockActions = z.object({
  type: z.literal('block_actions'),
  user: Person,
  channel: z.object({ id: ChannelId }).optional(),
  container: z.object({ thread_ts: Timestamp.optional() }).optional(),
  trigger_id: TriggerId,
  response_url: ResponseUrl.optional(),
  actions: z
    .array(
      z.object({
        action_id: z.string(),
        value: z.string().max(2_000).optional(),
        text: z.object({ text: z.string() }).optional(),
      }),
    )
    .min(1),
  view: FormView.optional(),
});

export type BlockActions = z.infer<typeof BlockActions>;

export const BlockSuggestion = z.object({
  type: z.literal('block_suggestion'),
  user: Person,
  action_id: z.string().max(255),
  value: z.string().max(3_000).default(''),
  view: FormView,
});

export type BlockSuggestion = z.infer<typeof BlockSuggestion>;

export const ViewSubmission = z.object({
  type: z.literal('view_submission'),
  user: Person,
  trigger_id: TriggerId.optional(),
  view: FormView,
});

export type ViewSubmission = z.infer<typeof ViewSubmission>;

/** What an alert says is in its attachments. */
const Quoted = z.string().max(40_000).catch('');

export const Shortcut = z.object({
  type: z.enum(['shortcut', 'message_action']),
  callback_id: z.string().max(255),
  user: Person,
  trigger_id: TriggerId,
  /** Only a message shortcut has the rest. */
  channel: z.object({ id: ChannelId }).optional(),
  response_url: ResponseUrl.optional(),
  message: z
    .object({
      text: Quoted,
      attachments: z.array(z.object({ title: Quoted, text: Quoted, fallback: Quoted })).catch([]),
    })
    .optional(),
});

export type Shortcut = z.infer<typeof Shortcut>;

/**
 * What a person writes to the bot. Threat: an answer to another bot, or to itself, that never ends; and an edit, for which
 * Slack reports a mention once more.
 */
const messageFields = {
  user: UserId,
  /** The person's own workspace, in a channel that several share. */
  user_team: TeamId.optional(),
  channel: ChannelId,
  text: z.string().default(''),
  ts: Timestamp,
  thread_ts: Timestamp.optional(),
  subtype: z.literal('file_share').optional(),
  bot_id: z.undefined().optional(),
  edited: z.undefined().optional(),
};

const Message = z.union([
  z.object({ type: z.literal('app_mention'), ...messageFields }),
  z.object({ type: z.literal('message'), channel_type: z.literal('im'), ...messageFields }),
]);

export type Message = z.infer<typeof Message>;

const HomeOpened = z.object({ type: z.literal('app_home_opened'), user: UserId, tab: z.literal('home') });

/** Whatever else happens in a direct message is none of our business: `event` is undefined then. */
export const EventCallback = z.object({
  type: z.literal('event_callback'),
  event: z.union([Message, HomeOpened]).optional().catch(undefined),
});

export type EventCallback = z.infer<typeof EventCallback>;

/**
 * The same for every delivery of one action, in every replica. It is a hash because it goes into journals,
 * and a trigger id lets whoever has it open a modal.
 */
export function createDeliveryId(action: {
  readonly trigger: string;
  readonly team: string;
  readonly user: string;
}): string {
  return createHash('sha256')
    .update(JSON.stringify([action.trigger, action.team, action.user]))
    .digest('hex');
}

/** Resolves when it is the caller's turn. */
export type WaitForTurn = () => Promise<void>;

/**
 * Starts one piece of work per turn of the event loop, so that the work of earlier requests doesn't hold up
 * acknowledgements.
 */
export function createTurnQueue(): WaitForTurn {
  const waiting: (() => void)[] = [];

  function next(): void {
    waiting.shift()?.();
    if (waiting.length > 0) setImmediate(next);
  }

  return () =>
    new Promise((resolve) => {
      waiting.push(resolve);
      if (waiting.length === 1) setImmediate(next);
    });
}

export interface WorkTracker {
  track(work: Promise<void>): Promise<void>;
  /** Returns whether all work finished in time. */
  waitUntilIdle(timeoutMs: number): Promise<boolean>;
}

/** Tracks running work, so that a shutdown can wait for it. */
export function createWorkTracker(clock: Clock): WorkTracker {
  const running = new Set<Promise<void>>();
  return {
    async track(work) {
      running.add(work);
      try {
        await work;
      } finally {
        running.delete(work);
      }
    },
    async waitUntilIdle(timeoutMs) {
      const all = async (): Promise<true> => {
        while (running.size > 0) await Promise.allSettled(running);
        return true;
      };
      return (await waitAtMost(clock, timeoutMs, all())) ?? false;
    },
  };
}
