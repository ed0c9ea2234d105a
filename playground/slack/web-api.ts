/** Dispatches calls to the methods of the mock Slack Web API. */

import type { Received, Reply } from '../http-stand-in.ts';
import { findUser, type Method, type MethodContext, openDirect } from './method.ts';
import { chatMethods } from './methods-chat.ts';
import { viewMethods } from './methods-views.ts';
import { type ApiCall, malformed, readCall, SlackError, stringArgument } from './read-call.ts';
import type { SeedUser } from './seed.ts';
import type { Fields } from './shapes.ts';

/** Faults of the Web API, which can be changed at runtime. */
export interface ApiFaults {
  /** The number of further calls that are answered with 429. */
  rateLimited: number;
  /** The Retry-After value of those responses, in seconds. */
  retryAfter: number;
  /** The number of upcoming `chat.*` calls that succeed, but whose connection is closed before the response. */
  loseAnswer: number;
  /** apps.connections.open returns internal_error. */
  refuseOpen: boolean;
  /** Maps methods to the error that they return, such as `{ 'views.open': 'internal_error' }`. */
  failing: Record<string, string>;
}

interface WebApi {
  answer(received: Received): Reply;
}

const usersInfo: Method = {
  token: 'bot',
  scope: 'users:read',
  run: (context, args) => {
    const user = findUser(context, stringArgument(args, 'user', 'user_not_found'));
    return { user: userObject(context, user) };
  },
};

const usersList: Method = {
  token: 'bot',
  scope: 'users:read',
  run(context, args) {
    const all = [...context.workspace.users.values()];
    const start = Number(args['cursor'] ?? 0);
    const end = start + Number(args['limit'] ?? all.length);
    return {
      members: all.slice(start, end).map((user) => userObject(context, user)),
      response_metadata: { next_cursor: end < all.length ? String(end) : '' },
    };
  },
};

function userObject({ workspace }: MethodContext, user: SeedUser): Fields {
  const { team } = workspace.seed;
  const profile = { real_name: user.realName, display_name: user.name, team: user.teamId };
  const base = {
    id: user.id,
    team_id: user.teamId,
    name: user.name,
    deleted: user.kind === 'deactivated',
    is_bot: user.kind === 'bot',
    is_app_user: false,
    updated: 0,
    profile,
  };
  // As on Slack, a deactivated account is returned without its roles.
  if (user.kind === 'deactivated') return base;
  return {
    ...base,
    real_name: user.realName,
    tz: 'Europe/Berlin',
    is_admin: user.admin === true,
    is_owner: false,
    is_primary_owner: false,
    is_restricted: user.kind === 'guest' || user.kind === 'single-channel guest',
    is_ultra_restricted: user.kind === 'single-channel guest',
    ...(user.teamId === team.id ? {} : { is_stranger: user.kind === 'stranger' }),
  };
}

const conversationsOpen: Method = {
  token: 'bot',
  scope: 'im:write',
  run(context, args) {
    const ids = stringArgument(args, 'users', 'users_list_not_supplied').split(',');
    if (ids.length > 1) throw new SlackError('not_enough_users');
    const channel = openDirect(context, findUser(context, ids[0] ?? ''));
    return { channel: { id: channel.id, is_im: true, user: channel.directWith } };
  },
};

const authTest: Method = {
  token: 'bot',
  run: ({ workspace: { seed } }) => ({
    url: `https://${seed.team.domain}.slack.example/`,
    team: seed.team.name,
    user: 'chatelaine',
    team_id: seed.team.id,
    user_id: seed.app.botUser,
    bot_id: seed.app.botId,
    is_enterprise_install: false,
  }),
};

const connectionsOpen: Method = {
  token: 'app',
  scope: 'connections:write',
  run: ({ sockets, socketBase }) => ({ url: sockets.ticketUrl(socketBase()) }),
};

const peopleMethods: Readonly<Record<string, Method>> = {
  'auth.test': authTest,
  'apps.connections.open': connectionsOpen,
  'users.info': usersInfo,
  'users.list': usersList,
  'conversations.open': conversationsOpen,
};

const methods: Readonly<Record<string, Method>> = { ...chatMethods, ...peopleMethods, ...viewMethods };

const cut: Reply = { take: (_response, request) => request.socket.destroy() };

/** Handles all methods: checks the rate limit, the token and the scope, then runs the method. */
export function makeWebApi(
  context: MethodContext,
  faults: ApiFaults,
  options: { scale: number; limits: boolean },
): WebApi {
  const limiter = new RateLimiter(options.scale);
  const { app } = context.workspace.seed;

  function waitOf(call: ApiCall): number {
    if (faults.rateLimited > 0) {
      faults.rateLimited -= 1;
      return faults.retryAfter;
    }
    return options.limits ? limiter.take(call.method, call.args) : 0;
  }

  function run(call: ApiCall): Fields {
    const method = methods[call.method];
    if (method === undefined) throw malformed('unknown_method', { req_method: call.method });
    checkToken(call.token, method, app);
    const failure = faults.failing[call.method];
    if (failure !== undefined) throw new SlackError(failure);
    if (call.method === 'apps.connections.open' && faults.refuseOpen) throw new SlackError('internal_error');
    return method.run(context, call.args);
  }

  function answer(received: Received): Reply {
    let call: ApiCall | undefined;
    try {
      call = readCall(received);
      const wait = methods[call.method] === undefined ? 0 : waitOf(call);
      if (wait > 0) return limited(wait);
      const body = { ok: true, ...run(call) };
      return lost(call) ? cut : { status: 200, headers: scopesOf(methods[call.method], app), body };
    } catch (error) {
      if (!(error instanceof SlackError)) throw error;
      return { status: 200, body: { ok: false, error: error.message, ...error.extra } };
    }
  }

  function lost(call: ApiCall): boolean {
    if (faults.loseAnswer <= 0 || !call.method.startsWith('chat.')) return false;
    faults.loseAnswer -= 1;
    return true;
  }

  return { answer };
}

/** Allows `burst` calls at once, then `perMinute`. Real limits: docs.slack.dev/apis/web-api/rate-limits. */
interface Limit {
  readonly perMinute: number;
  readonly burst: number;
  /** The name of an argument. Each of its values has a separate limit. */
  readonly per?: string;
}

const tier = (perMinute: number): Limit => ({ perMinute, burst: perMinute });

const defaultLimit = tier(50);

/** Keeps a token bucket per method, or per method and channel. Times are milliseconds on a monotonic clock. */
class RateLimiter {
  readonly #buckets = new Map<string, Bucket>();
  readonly #now: () => number;

  /** A `scale` below 1 shortens the rate limit windows, for tests. */
  constructor(scale: number) {
    this.#now = () => performance.now() / scale;
  }

  /** Returns 0 if the call is allowed, and otherwise the Retry-After value in seconds. */
  take(method: string, args: Readonly<Record<string, unknown>>): number {
    const limit = limits[method] ?? defaultLimit;
    const key = limit.per === undefined ? method : `${method} ${String(args[limit.per])}`;
    const now = this.#now();
    const bucket = this.#buckets.get(key) ?? { tokens: limit.burst, at: now };
    const tokens = Math.min(limit.burst, bucket.tokens + ((now - bucket.at) / 60_000) * limit.perMinute);
    const passes = tokens >= 1;
    this.#buckets.set(key, { tokens: passes ? tokens - 1 : tokens, at: now });
    return passes ? 0 : Math.max(1, Math.ceil(((1 - tokens) * 60) / limit.perMinute));
  }
}

interface Bucket {
  tokens: number;
  at: number;
}

const limits: Readonly<Record<string, Limit>> = {
  // "About one a second per channel", with short bursts allowed.
  'chat.postMessage': { perMinute: 60, burst: 4, per: 'channel' },
  'chat.postEphemeral': tier(100),
  'views.open': tier(100),
  'views.push': tier(100),
  'views.update': tier(100),
  'views.publish': tier(100),
  'users.info': tier(100),
  'users.list': tier(20),
  'usergroups.list': tier(20),
  'usergroups.users.list': tier(20),
  'conversations.list': tier(20),
  'auth.test': tier(600),
  'apps.connections.open': tier(20),
};

interface Tokens {
  readonly botToken: string;
  readonly appToken: string;
  readonly scopes?: readonly string[];
}

function checkToken(token: string, method: Method, app: Tokens): void {
  if (token === '') throw new SlackError('not_authed');
  if (token !== app.botToken && token !== app.appToken) throw new SlackError('invalid_auth');
  const wanted = method.token === 'bot' ? app.botToken : app.appToken;
  if (token !== wanted) throw new SlackError('not_allowed_token_type');
  if (method.token === 'app' || method.scope === undefined || app.scopes === undefined) return;
  if (!app.scopes.includes(method.scope)) {
    throw new SlackError('missing_scope', { needed: method.scope, provided: app.scopes.join(',') });
  }
}

function limited(seconds: number): Reply {
  return {
    status: 429,
    headers: { 'retry-after': String(seconds) },
    body: { ok: false, error: 'ratelimited' },
  };
}

const usualScopes = ['commands', 'chat:write', 'users:read', 'im:write', 'app_mentions:read', 'im:history'];

/**
 * Returns the header with the token's scopes, which Slack sends with every response. Default: our manifest's scopes.
 */
function scopesOf(
  method: Method | undefined,
  { scopes = usualScopes }: Tokens,
): Readonly<Record<string, string>> {
  const given = method?.token === 'app' ? ['connections:write'] : scopes;
  return { 'x-oauth-scopes': given.join(',') };
}
