/** The client for Slack's Web API, limited to the methods listed here. */

import { WebClient, type WebClientOptions } from '@slack/web-api';
import { timeoutSignal } from '../../../core/async/timer.ts';
import { deadTokenCodes, toSlackError } from './errors.ts';

export interface ClientOptions {
  readonly token: string;
  readonly apiUrl?: string | undefined;
  readonly fetch?: Fetch | undefined;
  readonly logger: NonNullable<WebClientOptions['logger']>;
  /** The timeout for a single attempt. */
  readonly timeoutMs: number;
  readonly onTokenChecked?: (isValid: boolean) => void;
}

export type Fetch = NonNullable<WebClientOptions['fetch']>;

/** Calls a method; throws `SlackError`. */
export type SlackCall = (method: SlackMethod, args: Record<string, unknown>) => Promise<unknown>;

export type SlackMethod = keyof typeof methodScopes;

/**
 * Returns a function that calls Slack's Web API with this token. The token stays inside the function's closure, where
 * other code can't read it.
 */
export function createSlackCall(options: ClientOptions): SlackCall {
  const client = new WebClient(options.token, clientOptions(options));
  return async (method, args) => {
    try {
      const answer = await client.apiCall(method, args);
      options.onTokenChecked?.(true);
      return answer;
    } catch (error) {
      if (deadTokenCodes.has(toSlackError(error).code)) options.onTokenChecked?.(false);
      throw toSlackError(error);
    }
  };
}

/**
 * The options for all Slack clients. Retries are off: web-api would repeat a post whose response was lost, and a rate
 * limit on one method would delay all other methods.
 */
export function clientOptions(options: Omit<ClientOptions, 'token'>): WebClientOptions {
  const send: Fetch = options.fetch ?? globalThis.fetch;
  return {
    slackApiUrl: options.apiUrl,
    // web-api's own `timeout` option would bypass our timer.
    fetch: (url, init) => send(url, { ...init, signal: timeoutSignal(options.timeoutMs) }),
    logger: options.logger,
    retryConfig: { retries: 0 },
    rejectRateLimitedCalls: true,
    // Threat: if a method name is a URL, that URL receives the token.
    allowAbsoluteUrls: false,
  };
}

/** The Web API methods that we call, with their scopes. The app's manifest asks for these and no others. */
export const methodScopes = {
  'auth.test': undefined,
  'users.info': 'users:read',
  'users.list': 'users:read',
  'views.open': undefined,
  'views.push': undefined,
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

/**
 * The events that the bot subscribes to, with their scopes. None of them lets the bot read messages that aren't
 * addressed to it.
 */
export const eventScopes = {
  app_mention: 'app_mentions:read',
  'message.im': 'im:history',
  app_home_opened: undefined,
} as const;
