import { createHash, randomUUID } from 'node:crypto';
import { WebClient, type WebClientOptions } from '@slack/web-api';
import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import { type Clock, waitAtMost } from '../core/call.ts';
import type { Card } from '../core/card.ts';
import { ChatelaineError, isKnownError, isUnsentCode } from '../core/errors.ts';
import type { Log } from '../core/log.ts';
import type { Actor } from '../core/names.ts';
import { renderCard, renderFallback, type SlackMessage } from './render.ts';

export interface ClientOptions {
  readonly token: string;
  readonly apiUrl?: string | undefined;
  readonly fetch?: Fetch | undefined;
  readonly logger: NonNullable<WebClientOptions['logger']>;
  /** For a single attempt. */
  readonly timeoutMs: number;
}

export type Fetch = NonNullable<WebClientOptions['fetch']>;

/** Calls a method; throws `SlackError`. */
export type SlackCall = (method: SlackMethod, args: Record<string, unknown>) => Promise<unknown>;

export type SlackMethod = keyof typeof methodScopes;

/** The token is held in this closure and nowhere else. */
export function createSlackCall(options: ClientOptions): SlackCall {
  const client = new WebClient(options.token, clientOptions(options));
  return async (method, args) => {
    try {
      return await client.apiCall(method, args);
    } catch (error) {
      throw toSlackError(error);
    }
  };
}

/**
 * The options of all our clients. None of them retries: web-api would repeat a post whose answer was lost,
 * and a rate limit on one method would hold up all others.
 */
export function clientOptions(options: Omit<ClientOptions, 'token'>): WebClientOptions {
  return {
    slackApiUrl: options.apiUrl,
    fetch: options.fetch,
    logger: options.logger,
    timeout: options.timeoutMs,
    retryConfig: { retries: 0 },
    rejectRateLimitedCalls: true,
    // Threat: if a method name is a URL, that URL receives the token.
    allowAbsoluteUrls: false,
  };
}

/** Classifies a library's error by its codes, never by its text. */
export function toSlackError(error: unknown): SlackError {
  if (error instanceof SlackError) return error;
  const code = property(error, 'code');
  if (code === 'slack_webapi_rate_limited_error') {
    return new SlackError('limited', 'ratelimited', Number(property(error, 'retryAfter')) * 1000 || 1_000);
  }
  if (code === 'slack_webapi_platform_error')
    return platformError(property(property(error, 'data'), 'error'));
  if (code === 'slack_webapi_http_error') {
    return new SlackError('unanswered', `http_${Number(property(error, 'statusCode')) || 0}`);
  }
  const cause = property(property(error, 'original'), 'cause');
  const systemCode = safeCode(property(cause, 'code'), 'no_answer');
  const isUnsent = isUnsentCode(systemCode, property(cause, 'syscall'));
  return new SlackError(isUnsent ? 'unsent' : 'unanswered', systemCode);
}

/**
 * Why a call failed, and whether it may be retried. limited: not done, wait; unsent: it never reached Slack;
 * unanswered: it may have been done; refused: retrying won't help.
 */
export type SlackErrorKind = 'limited' | 'unsent' | 'unanswered' | 'refused';

/** Keeps nothing of the library's error, which has headers, bodies and a `cause`. */
export class SlackError extends Error {
  override readonly name = 'SlackError';
  readonly kind: SlackErrorKind;
  /** Slack's own code (`not_in_channel`), or the system's (`ECONNREFUSED`). */
  readonly code: string;
  readonly retryAfterMs: number;

  constructor(kind: SlackErrorKind, code: string, retryAfterMs = 0) {
    super(`Slack: ${code}`);
    this.kind = kind;
    this.code = code;
    this.retryAfterMs = retryAfterMs;
  }
}

function property(value: unknown, key: string): unknown {
  return typeof value === 'object' && value !== null ? (value as Record<string, unknown>)[key] : undefined;
}

/** Errors inside Slack: the call may still have been carried out. */
const serverErrorCodes = new Set([
  'internal_error',
  'fatal_error',
  'service_unavailable',
  'request_timeout',
  'team_added_to_org',
  'accesslimited',
]);

function platformError(error: unknown): SlackError {
  const code = safeCode(error, 'not_json');
  if (code === 'ratelimited' || code === 'rate_limited') return new SlackError('limited', code, 1_000);
  return new SlackError(serverErrorCodes.has(code) || code === 'not_json' ? 'unanswered' : 'refused', code);
}

/** If a body isn't JSON, web-api puts all of it where the code should be. Only a single word may pass. */
function safeCode(code: unknown, otherwise: string): string {
  return typeof code === 'string' && /^\w{1,60}$/.test(code) ? code : otherwise;
}

export interface Poster {
  /** Posts a card in a channel. Throws `SlackError`. */
  post(channel: string, card: Card, signal: AbortSignal, options?: PostOptions): Promise<PostedCard>;
  /** Posts a card as a direct message. Throws `SlackError`. */
  postToPerson(user: string, card: Card, signal: AbortSignal, options?: PostOptions): Promise<PostedCard>;
}

interface PostOptions {
  /** Posts in this message's thread. */
  readonly thread?: string | undefined;
  /** Posting again under the same name yields the same message. */
  readonly name?: string | undefined;
}

export interface PostedCard extends Posted {
  /** The message in whose thread it is. */
  readonly thread?: string;
  /** The message had been posted before, and shows an earlier card. */
  readonly isOutdated: boolean;
}

interface PostTarget extends ThreadTarget {
  readonly channel: string;
}

interface RetryWindow {
  /** When the post was requested, by the monotonic clock. */
  readonly since: number;
  readonly signal: AbortSignal;
  readonly name?: string | undefined;
}

const Posted = z.object({ channel: z.string(), ts: z.string() });

export type Posted = z.infer<typeof Posted>;

/** Slack's servers must not fetch links that a card quotes, or turn names in it into mentions. */
export const noPreviewsOrMentions = {
  unfurl_links: false,
  unfurl_media: false,
  parse: 'none',
  link_names: false,
} as const;

/** How long a post may wait and be retried, by kind of error, before the work goes on without a card. */
const maxWaitMs = { limited: 60_000, unsent: 15_000, unanswered: 15_000, refused: -1 } as const;

/**
 * Slack posts one message per id, and answers a second request with the first one's message. Its
 * documentation mentions the id only in two errors of chat.postMessage, so nothing may depend on it: a post
 * without an answer is retried just once. If Slack ignored the id, that would make one message too many.
 */
function messageId(target: PostTarget, name: string = randomUUID()): string {
  const hex = createHash('sha256')
    .update(JSON.stringify([target, name]))
    .digest('hex');
  const parts = [hex.slice(0, 8), hex.slice(8, 12), `4${hex.slice(13, 16)}`, `8${hex.slice(17, 20)}`];
  return [...parts, hex.slice(20, 32)].join('-');
}

const maxUnanswered = 2;

const Message = z.object({ message: z.object({ text: z.string() }) });

/** Whether Slack answered with another card's message. It alters some characters, so only words count. */
function isOfAnotherCard(answer: unknown, { text }: SlackMessage): boolean {
  const words = (some: string): string => some.replace(/[^\p{L}\p{N}]+/gu, '');
  const posted = Message.safeParse(answer);
  return posted.success && words(posted.data.message.text) !== words(text);
}

const Opened = z.object({ channel: z.object({ id: z.string() }) });

/**
 * Posts new messages, one at a time in each channel, because Slack accepts about one a second.
 *
 * Threat: a second card for the same work. One of the two would say "working" forever, with buttons that
 * work. So each message has an id, by which Slack finds it again if its answer was lost.
 */
export function createPoster(call: SlackCall, clock: Clock): Poster {
  const turns = new Map<string, Promise<unknown>>();

  /** A post that is aborted before its turn is neither sent nor waited for. */
  async function inTurn<T>(channel: string, signal: AbortSignal, work: () => Promise<T>): Promise<T> {
    const givenUp = Promise.withResolvers<never>();
    let started = false;
    const start = async (): Promise<T> => {
      if (signal.aborted) throw turnMissed();
      started = true;
      return work();
    };
    const giveUp = (): void => {
      if (!started) givenUp.reject(turnMissed());
    };
    const turn = (turns.get(channel) ?? Promise.resolve()).then(start);
    const settled: Promise<unknown> = turn
      .catch(() => undefined)
      .finally(() => turns.get(channel) === settled && turns.delete(channel));
    turns.set(channel, settled);
    if (signal.aborted) giveUp();
    signal.addEventListener('abort', giveUp, { once: true });
    try {
      return await Promise.race([turn, givenUp.promise]);
    } finally {
      signal.removeEventListener('abort', giveUp);
    }
  }

  async function send(target: PostTarget, card: Card, id: string): Promise<PostedCard> {
    let isOutdated = false;
    const posted = await sendCard(card, async (message) => {
      // A thread is seen only by those who follow it.
      const isBroadcast = target.thread_ts !== undefined && card.isLoud === true;
      const args = {
        ...target,
        ...(isBroadcast ? { reply_broadcast: true } : {}),
        client_msg_id: id,
        ...message,
        ...noPreviewsOrMentions,
      };
      const answer = await call('chat.postMessage', args);
      isOutdated = isOfAnotherCard(answer, message);
      return answer;
    });
    return { ...posted, ...(target.thread_ts === undefined ? {} : { thread: target.thread_ts }), isOutdated };
  }

  async function attempt(
    target: PostTarget,
    card: Card,
    { since, signal, name }: RetryWindow,
  ): Promise<PostedCard> {
    let id = messageId(target, name);
    let unanswered = 0;
    for (let failures = 0; ; failures += 1) {
      try {
        return await send(target, card, id);
      } catch (error) {
        const slackError = toSlackError(error);
        // Somebody has deleted the message with this id.
        const isDeleted = slackError.code === 'duplicate_message_not_found' && failures === 0;
        if (isDeleted) {
          id = messageId(target);
          continue;
        }
        if (slackError.kind === 'unanswered') unanswered += 1;
        const pause = slackError.kind === 'limited' ? slackError.retryAfterMs : 500 * 2 ** failures;
        const isTooLate = clock.monotonic() + pause > since + maxWaitMs[slackError.kind];
        if (isTooLate || unanswered >= maxUnanswered) throw slackError;
        await clock.sleep(pause, signal).catch(() => {
          throw slackError;
        });
      }
    }
  }

  const post: Poster['post'] = (channel, card, signal, { thread, name } = {}) => {
    const window = { since: clock.monotonic(), signal, name };
    const target = { channel, thread_ts: thread };
    return inTurn(channel, signal, () => attempt(target, card, window));
  };
  return {
    post,
    async postToPerson(user, card, signal, options) {
      const opened = Opened.safeParse(await call('conversations.open', { users: user }));
      if (!opened.success) throw new SlackError('unanswered', 'no_channel');
      return post(opened.data.channel.id, card, signal, options);
    },
  };
}

function turnMissed(): SlackError {
  return new SlackError('unsent', 'no_turn');
}

const refusedBlocksCodes = new Set([
  'invalid_blocks',
  'msg_blocks_too_long',
  'msg_too_long',
  'invalid_blocks_format',
]);

/**
 * Sends a card, or its fallback if Slack refuses the blocks: an undocumented limit must not cost anybody the
 * answer. Throws what `send` throws.
 */
export async function sendCard(
  card: Card,
  send: (message: SlackMessage) => Promise<unknown>,
): Promise<Posted> {
  let answer: unknown;
  try {
    answer = await send(renderCard(card));
  } catch (error) {
    if (!refusedBlocksCodes.has(toSlackError(error).code)) throw error;
    answer = await send(renderFallback(card));
  }
  const posted = Posted.safeParse(answer);
  return posted.success ? posted.data : { channel: '', ts: '' };
}

/** Shows a card to one person only. Never throws. */
export type NotifyPerson = (recipient: Recipient, card: Card, signal: AbortSignal) => Promise<void>;

export interface Recipient {
  readonly user: string;
  /** Absent in their direct messages with the bot. */
  readonly channel?: string | undefined;
  /** There, or in the channel. Slack shows no message for one person in a thread that has no reply yet. */
  readonly thread?: string | undefined;
  readonly responseUrl?: string | undefined;
  /** A direct message of the same name is posted once. */
  readonly name?: string | undefined;
}

interface ThreadTarget {
  readonly thread_ts?: string;
}

const responseTimeoutMs = 5_000;

/** How long Slack may be unreachable before the person is left without an answer. */
const notifyTimeoutMs = 10 * 60_000;

/**
 * Tries the response URL (five uses within 30 minutes, any channel), then an ephemeral message, then a direct
 * message, and starts over while Slack is unreachable. If Slack's answer was lost, the person may see the
 * card twice, which is better than not at all.
 */
export function createNotifyPerson(options: {
  readonly call: SlackCall;
  readonly poster: Poster;
  readonly clock: Clock;
  readonly fetch: Fetch;
  /** Overrides the address of the Web API, for tests. Response URLs must then have the same origin. */
  readonly apiUrl?: string | undefined;
  readonly log: Log;
}): NotifyPerson {
  const { call, poster, clock, log } = options;

  async function respond(url: string | undefined, message: SlackMessage & ThreadTarget): Promise<void> {
    if (url === undefined || !isSlackResponseUrl(url, options.apiUrl))
      throw new SlackError('refused', 'no_response_url');
    const response = await options
      .fetch(url, {
        method: 'POST',
        headers: { 'content-type': 'application/json; charset=utf-8' },
        // Threat: `in_channel` would publish the command that the person typed along with the answer.
        body: JSON.stringify({ ...message, response_type: 'ephemeral', replace_original: false }),
        redirect: 'error',
        signal: AbortSignal.timeout(responseTimeoutMs),
      })
      .catch(() => {
        throw new SlackError('unanswered', 'no_answer');
      });
    const text = await response.text().catch(() => '');
    if (!response.ok) throw responseError(response.status, text);
  }

  return async ({ user, channel, thread, responseUrl, name }, card, signal) => {
    const inThread: ThreadTarget = thread === undefined ? {} : { thread_ts: thread };
    const ways: (() => Promise<unknown>)[] = [
      () => sendCard(card, (message) => respond(responseUrl, { ...message, ...inThread })),
      ...(channel === undefined
        ? []
        : [
            () =>
              sendCard(card, (message) =>
                call('chat.postEphemeral', {
                  channel,
                  user,
                  ...inThread,
                  ...message,
                  ...noPreviewsOrMentions,
                }),
              ),
          ]),
      () => poster.postToPerson(user, card, signal, { name, ...(channel === undefined ? { thread } : {}) }),
    ];
    const deadline = clock.monotonic() + notifyTimeoutMs;
    for (let pause = 1_000; clock.monotonic() < deadline; pause = Math.min(pause * 2, 30_000)) {
      const errors: SlackError[] = [];
      for (const way of ways) {
        const slackError = await way().then(() => undefined, toSlackError);
        if (slackError === undefined) return;
        errors.push(slackError);
      }
      const codes = errors.map(({ code }) => code).join(', ');
      log.info({ actor: user, reason: codes }, 'person not reached');
      if (errors.every(({ kind }) => kind === 'refused')) break;
      const goesOn = await clock.sleep(pause, signal).then(
        () => true,
        () => false,
      );
      if (!goesOn) break;
    }
    log.warn({ actor: user }, 'person not reached, and given up');
  };
}

/** Threat: a forged URL would receive what only this person may see. */
function isSlackResponseUrl(url: string, apiUrl: string | undefined): boolean {
  if (!URL.canParse(url)) return false;
  const { origin, hostname, protocol } = new URL(url);
  if (apiUrl !== undefined) return origin === new URL(apiUrl).origin;
  return protocol === 'https:' && ['hooks.slack.com', 'hooks.slack-gov.com'].includes(hostname);
}

function responseError(status: number, text: string): SlackError {
  const code = /\b(invalid_blocks|msg_blocks_too_long|used_url|expired_url)\b/.exec(text)?.[1];
  const passes = status === 429 || status >= 500;
  return new SlackError(passes ? 'unanswered' : 'refused', code ?? `http_${status}`);
}

export interface MemberCheck {
  /** Throws not-permitted for anybody but a full member, slack-unreachable if Slack doesn't say who it is. */
  check(claimed: ClaimedUser): Promise<Actor>;
}

/** The person behind a request, according to its payload. */
export interface ClaimedUser {
  readonly user: string;
  /** The person's own team, if the payload has it. The payload's `team` is where it happened. */
  readonly team?: string | undefined;
}

/** One action causes several requests: a command, its form, and one for each letter typed into a select. */
const memberCacheMs = 10_000;

/** How long a known member is still served while Slack doesn't answer. */
const memberFallbackMs = 5 * 60_000;

/** A form has to be acknowledged within three seconds, so we don't wait for a slow answer. */
const slowAnswerMs = 1_000;

/**
 * The answer of `users.info`. The flags that rule somebody out must be present and false, because an absent
 * field proves nothing. Only `is_stranger` may be absent.
 */
const UserInfo = z.object({
  user: z.object({
    id: z.string(),
    team_id: z.string(),
    deleted: z.literal(false),
    is_bot: z.literal(false),
    is_restricted: z.literal(false),
    is_ultra_restricted: z.literal(false),
    is_stranger: z.literal(false).optional(),
    name: z.string().optional(),
    real_name: z.string().optional(),
    profile: z.object({ display_name: z.string().optional() }).optional(),
    enterprise_user: z.object({ teams: z.array(z.string()).optional() }).optional(),
  }),
});

/**
 * Serves only full members of our own team: external people in a shared channel can press buttons, and Bolt
 * doesn't check who they are. Fails closed. Refusals are not cached, so a guest who becomes a member is let
 * in.
 */
export function createMemberCheck(options: {
  readonly call: SlackCall;
  readonly teamId: () => string | undefined;
  readonly clock: Clock;
}): MemberCheck {
  const members = new LRUCache<string, { readonly actor: Actor; readonly at: number }>({
    max: 5_000,
    ttl: memberFallbackMs,
    ttlResolution: 0,
    perf: { now: () => options.clock.monotonic() },
  });
  const pending = new Map<string, Promise<Actor>>();

  async function fetchMember(user: string, teamId: string): Promise<Actor> {
    const info = UserInfo.safeParse(await options.call('users.info', { user }).catch(unknownPerson));
    if (!info.success || info.data.user.id !== user || !belongsTo(info.data, teamId)) {
      members.delete(user);
      throw notMember();
    }
    const { name, real_name, profile } = info.data.user;
    const shown = [profile?.display_name, real_name, name].find((each) => each !== undefined && each !== '');
    const actor: Actor = { id: user, name: shown ?? user, surface: 'slack' };
    members.set(user, { actor, at: options.clock.monotonic() });
    return actor;
  }

  return {
    async check({ user, team }) {
      const teamId = options.teamId();
      if (teamId === undefined) throw slackDidNotSay('which workspace this is');
      if (team !== undefined && team !== teamId) throw notMember();
      const known = members.get(user);
      if (known !== undefined && options.clock.monotonic() - known.at < memberCacheMs) return known.actor;
      const running = pending.get(user) ?? fetchMember(user, teamId).finally(() => pending.delete(user));
      pending.set(user, running);
      if (known === undefined) return running;
      return waitAtMost(options.clock, slowAnswerMs, running).then(
        (actor) => actor ?? known.actor,
        (error: unknown) => {
          if (isKnownError(error, 'slack-unreachable')) return known.actor;
          throw error;
        },
      );
    },
  };
}

/** An unknown id is not a member. Any other error leaves the question open. */
function unknownPerson(error: unknown): undefined {
  const slackError = toSlackError(error);
  if (isUnknownPerson(slackError)) return undefined;
  throw slackDidNotSay(`who you are (${slackError.code})`);
}

export function isUnknownPerson({ code }: SlackError): boolean {
  return ['user_not_found', 'user_not_visible', 'users_not_found'].includes(code);
}

function slackDidNotSay(what: string): ChatelaineError {
  return new ChatelaineError({
    code: 'slack-unreachable',
    doing: 'checking who asks',
    wrong: `Slack didn’t confirm ${what}`,
    state: 'Nothing was read or changed.',
    next: 'Ask again in a moment. The same command works in a terminal, without Slack.',
  });
}

/** On Enterprise Grid a person is in several workspaces, and `team_id` is only one of them. */
function belongsTo({ user }: z.infer<typeof UserInfo>, teamId: string): boolean {
  return user.team_id === teamId || (user.enterprise_user?.teams ?? []).includes(teamId);
}

function notMember(): ChatelaineError {
  return new ChatelaineError({
    code: 'not-permitted',
    doing: 'checking who asks',
    wrong: 'only full members of this workspace can use Chatelaine',
    state: 'Nothing was read or changed.',
    next: 'Guests, bots and people from other workspaces have to ask one of them.',
  });
}

/** Puts a Slack error into words for people. `state` says how things are now. */
export function slackFault(slackError: SlackError, doing: string, state: string): ChatelaineError {
  const refused = slackError.kind === 'refused';
  return new ChatelaineError({
    code: refused ? 'slack-refused' : 'slack-unreachable',
    doing,
    wrong: refused ? `Slack refused it (${slackError.code})` : `Slack doesn’t answer (${slackError.code})`,
    state,
    next: refused ? 'Check the app’s installation and its scopes.' : 'Ask again once Slack is back.',
  });
}

/** The Web API methods that we call, with their scopes. The app's manifest asks for these and no others. */
export const methodScopes = {
  'auth.test': undefined,
  'users.info': 'users:read',
  'users.list': 'users:read',
  'views.open': undefined,
  'views.update': undefined,
  'views.publish': undefined,
  'chat.postMessage': 'chat:write',
  'chat.update': 'chat:write',
  'chat.delete': 'chat:write',
  'chat.postEphemeral': 'chat:write',
  'conversations.open': 'im:write',
  // Called with the app-level token, which has connections:write. A manifest can't ask for that scope.
  'apps.connections.open': undefined,
} as const;

/** The events that we subscribe to, with their scopes. None lets the bot read what isn't written to it. */
export const eventScopes = {
  app_mention: 'app_mentions:read',
  'message.im': 'im:history',
  app_home_opened: undefined,
} as const;
