/** Assembles the Slack adapter from its parts. */

import { LRUCache } from 'lru-cache';
import type { Call } from '../../core/async/call.ts';
import { decisionTimeoutMs } from '../../core/async/decision.ts';
import { untilAborted, waitAtMost } from '../../core/async/promises.ts';
import { ChatelaineError } from '../../core/errors.ts';
import type { Actor } from '../../core/names/names.ts';
import type { OperationSurface, StoredRequest } from '../../core/ports/surface.ts';
import type { Dispatcher } from '../dispatcher/dispatcher-interface.ts';
import { createSlackCall } from './api/client.ts';
import { lightFetch } from './api/light-fetch.ts';
import { channelUserKey, type SlackContext } from './context.ts';
import { refreshHomes } from './home-tab.ts';
import { createIdentity } from './identity.ts';
import { createMemberCheck } from './membership-check.ts';
import { createCardSurface, directMessageNotice } from './messages/card-surface.ts';
import { createNotifyPerson } from './messages/notify-person.ts';
import { createPoster } from './messages/post.ts';
import { createBoltLogger } from './receive/bolt-logger.ts';
import { createSeenRequests } from './receive/deduplicate.ts';
import { listen } from './receive/listeners.ts';
import { createSlackReceiver, type ReceiveOptions } from './receive/receive.ts';
import { createTurnQueue } from './receive/turn-queue.ts';
import { notifyWithNames, surfaceWithNames } from './renamed-commands.ts';
import { resumeStoredRequest } from './run-command.ts';
import { createWorkTracker } from './work-tracker.ts';

export interface SlackOptions
  extends Pick<ReceiveOptions, 'mode' | 'socketPool' | 'fetch' | 'clock' | 'log'> {
  readonly botToken: string;
  /** The workspace to serve. The token must belong to it. Default: the token's workspace. */
  readonly teamId?: string;
  /** Overrides the address of the Web API, for tests. Response URLs must then have the same origin. */
  readonly slackApiUrl?: string;
  /**
   * Maps a slash command to its command group: `{ '/secret': 'secret' }`. The names are configurable, because all
   * apps in a workspace share one namespace for slash commands.
   */
  readonly commands: Readonly<Record<string, string>>;
  /** The maximum number of message edits per minute, for all cards together. Slack allows about 50. */
  readonly editsPerMinute?: number;
  /** How long `close` waits for running work before it aborts it. */
  readonly drainTimeoutMs?: number;
  readonly random?: () => number;
}

export interface SlackAdapter {
  readonly surface: OperationSurface;
  /** Starts receiving. Keeps trying while Slack is down. Throws slack-refused if Slack refuses the token. */
  start(dispatcher: Dispatcher): Promise<void>;
  /** Answers a request whose bot pod died before answering it. */
  answer(request: StoredRequest): Promise<void>;
  /** Refreshes the Home tabs that users have open. Throws if the Leases can't be read. */
  refreshHomes(call: Call): Promise<void>;
  /** Stops receiving, then waits for running work and pending edits. Never throws. */
  close(): Promise<void>;
  health(): SlackHealth;
  /** Whether Slack has counted more connections than this process has. They may be dead ones. */
  hasSeenOtherConnections(): Promise<boolean>;
  /** Updates `isAppShared`, so call it every few minutes. Changes nothing if Slack doesn't answer. */
  checkConnections(countPods: () => Promise<number>): Promise<void>;
  /** Returns the actor if the user is currently a full member. Throws not-permitted, slack-unreachable. */
  readonly checkMember: (user: string) => Promise<Actor>;
}

export interface SlackHealth {
  /** Open connections; with signed HTTP, 1 while listening. */
  readonly connections: number;
  readonly isAppShared?: true | undefined;
  readonly isTokenRejected?: true | undefined;
  readonly problems: readonly string[];
}

const interactiveTimeoutMs = 3_000;

const postTimeoutMs = 10_000;

const acknowledgeTimeoutMs = 3_000;

const stopTimeoutMs = 2_000;

const flushTimeoutMs = 5_000;

const editBacklogWarning = 50;

/**
 * Creates the Slack adapter, which receives commands, button presses and forms, and posts the resulting messages. It
 * doesn't contact Slack before `start`.
 */
export function connectSlack(options: SlackOptions): SlackAdapter {
  const { clock, log, slackApiUrl: apiUrl, fetch = lightFetch } = options;
  const logger = createBoltLogger(log);
  let isTokenRejected: true | undefined;
  const onTokenChecked = (isValid: boolean): void => {
    isTokenRejected = !isValid || undefined;
  };
  const client = { token: options.botToken, apiUrl, fetch, logger, onTokenChecked };
  // Two clients, so that calls that a person is waiting for never queue behind posts, and fail fast.
  const interactive = createSlackCall({ ...client, timeoutMs: interactiveTimeoutMs });
  const posting = createSlackCall({ ...client, timeoutMs: postTimeoutMs });
  const poster = createPoster(posting, clock);
  const identity = createIdentity({ call: interactive, expected: options.teamId, clock, log });
  const commandNames = Object.fromEntries(
    Object.entries(options.commands).map(([name, word]) => [word, name]),
  );
  const notify = notifyWithNames(
    createNotifyPerson({ call: interactive, poster, clock, fetch, apiUrl, log }),
    commandNames,
  );
  // Slack's response URLs expire after 30 minutes.
  const responseUrls = new LRUCache<string, string>({ max: 1_000, ttl: 29 * 60_000 });
  const surface = createCardSurface({
    call: posting,
    poster,
    clock,
    log,
    editsPerMinute: options.editsPerMinute ?? 40,
    onDirectMessage(asked) {
      const responseUrl = responseUrls.get(channelUserKey(asked));
      if (responseUrl === undefined) return;
      const card = directMessageNotice(asked, identity.botUserId());
      void work.track(notify({ user: asked.user, responseUrl }, card, shutdown.signal));
    },
  });
  const cards = surfaceWithNames(surface, commandNames);
  const random = options.random ?? Math.random;
  const receiver = createSlackReceiver({ ...options, identity, apiUrl, fetch, logger, random });
  const shutdown = new AbortController();
  const started = Promise.withResolvers<SlackContext>();
  const unacknowledged = createWorkTracker(clock);
  const work = createWorkTracker(clock);

  function contextFor(dispatcher: Dispatcher): SlackContext {
    return {
      dispatcher,
      commandNames,
      members: createMemberCheck({
        call: createSlackCall({ ...client, timeoutMs: decisionTimeoutMs }),
        teamId: () => identity.teamId() ?? options.teamId,
        isGrid: () => identity.isGrid(),
        clock,
      }),
      seenRequests: createSeenRequests(clock),
      notify,
      cards,
      call: interactive,
      clock,
      log,
      signal: shutdown.signal,
      responseUrls,
      waitForTurn: createTurnQueue(),
      acknowledgements: new LRUCache({ max: 1_000, ttl: 60_000 }),
      botUserId: () => identity.botUserId(),
      shownHomes: new LRUCache({ max: 100 }),
    };
  }

  return {
    surface: cards,
    async start(dispatcher) {
      await identity.load(shutdown.signal);
      const slackContext = contextFor(dispatcher);
      started.resolve(slackContext);
      listen(receiver.app, { slackContext, commands: options.commands, unacknowledged, work });
      await receiver.start();
    },
    async answer(request) {
      await resumeStoredRequest(await untilAborted(started.promise, shutdown.signal), request);
    },
    async refreshHomes(call) {
      await refreshHomes(await untilAborted(started.promise, call.signal), call);
    },
    checkMember: async (user) =>
      (await untilAborted(started.promise, shutdown.signal)).members.check({ user }),
    async close() {
      await unacknowledged.waitUntilIdle(acknowledgeTimeoutMs);
      await receiver.stop();
      const ended = await work.waitUntilIdle(options.drainTimeoutMs ?? 10_000);
      shutdown.abort(stopping());
      if (!ended) await work.waitUntilIdle(stopTimeoutMs);
      await waitAtMost(clock, flushTimeoutMs, surface.drained());
    },
    hasSeenOtherConnections: async () => (await receiver.hasSeenOtherConnections?.()) === true,
    checkConnections: async (countPods) =>
      receiver.checkConnections?.(countPods, () => unacknowledged.waitUntilIdle(acknowledgeTimeoutMs)),
    health: () => ({
      connections: receiver.connectionCount(),
      isAppShared: receiver.isAppShared?.() || undefined,
      isTokenRejected,
      problems: [
        ...(isTokenRejected ? ['Slack rejected the bot token: replace it, then restart the bot'] : []),
        ...[identity.problem()].filter((each) => each !== undefined),
        ...receiver.problems(),
        ...(surface.pending() > editBacklogWarning
          ? [`${surface.pending()} message updates are pending`]
          : []),
      ],
    }),
  };
}

function stopping(): ChatelaineError {
  return new ChatelaineError({
    code: 'stopping',
    activity: 'working',
    problem: 'this bot pod is shutting down',
    state: 'The operation’s progress has been saved.',
    next: 'Another pod will resume the work.',
    outcomeUnknown: true,
  });
}
