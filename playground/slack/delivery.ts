/** Delivers commands, interactions and events from the mock Slack to the app. */

import { createHmac, randomUUID } from 'node:crypto';
import type { WebSocket } from 'ws';
import type { SlackClock } from './clock.ts';
import { type Fields, isFields } from './shapes.ts';
import type { Sockets } from './sockets.ts';

type EnvelopeType = 'slash_commands' | 'interactive' | 'events_api';

/** How long Slack waits for an acknowledgement before it shows the user an error. */
const acknowledgeMs = 3000;

/** The outcome of a delivery. */
export type Delivered =
  | { readonly kind: 'acknowledged'; readonly payload: Fields; readonly tookMs: number }
  | { readonly kind: 'operation_timeout'; readonly tookMs: number }
  | { readonly kind: 'dispatch_failed'; readonly tookMs: number };

interface DeliveryOptions {
  readonly sockets: Sockets;
  /** If this returns a target, payloads are sent there as signed HTTP requests instead of over Socket Mode. */
  readonly http: () => SignedHttp | undefined;
  readonly scale: number;
  readonly clock: SlackClock;
  /** Delivers each envelope twice, over the same connection or another one. */
  readonly duplicate: () => false | 'same' | 'other';
}

/** Delivers envelopes to the app, and waits at most three seconds for the acknowledgement. */
export class Delivery {
  readonly #options: DeliveryOptions;
  readonly #waiting = new Map<string, (payload: unknown) => void>();

  constructor(options: DeliveryOptions) {
    this.#options = options;
  }

  /** Handles an acknowledgement. Late and duplicate acknowledgements are ignored. */
  acknowledged(envelopeId: string, payload: unknown): void {
    this.#waiting.get(envelopeId)?.(payload);
    this.#waiting.delete(envelopeId);
  }

  /**
   * Delivers a payload. Never rejects: timeouts and failures are returned as outcomes, which Slack shows to the user.
   */
  async send(type: EnvelopeType, payload: Fields, retry: Fields = {}): Promise<Delivered> {
    const started = performance.now();
    const limit = acknowledgeMs * this.#options.scale;
    const { clock, duplicate } = this.#options;
    const http = this.#options.http();
    const answer =
      http === undefined
        ? await this.#sendOverSocket({ type, payload, ...retry }, limit)
        : await postSigned(http, { type, payload, limit, clock, twice: duplicate() !== false });
    const tookMs = performance.now() - started;
    if (answer === 'operation_timeout' || answer === 'dispatch_failed') return { kind: answer, tookMs };
    return { kind: 'acknowledged', payload: isFields(answer) ? answer : {}, tookMs };
  }

  #sendOverSocket(content: Fields, limit: number): Promise<unknown> {
    const envelope = {
      envelope_id: randomUUID(),
      accepts_response_payload: content['type'] !== 'events_api',
      ...content,
    };
    const connection = this.#options.sockets.send(envelope);
    if (connection === undefined) return Promise.resolve('dispatch_failed');
    this.#repeat(envelope, connection);
    return new Promise((resolve) => {
      const cancel = this.#options.clock.startTimer(limit, () => {
        this.#waiting.delete(envelope.envelope_id);
        resolve('operation_timeout');
      });
      this.#waiting.set(envelope.envelope_id, (payload) => {
        cancel();
        resolve(payload ?? {});
      });
    });
  }

  #repeat(envelope: Fields, connection: WebSocket): void {
    const how = this.#options.duplicate();
    if (how === 'same') this.#options.sockets.sendAgain(envelope, connection);
    if (how === 'other') this.#options.sockets.send(envelope, connection);
  }
}

/** Where an app listens for signed requests, instead of using Socket Mode. */
export interface SignedHttp {
  readonly requestUrl: string;
  readonly signingSecret: string;
  /** Seconds added to the signing clock, to simulate a replay or a wrong clock. */
  readonly skewSeconds?: number;
}

interface SignedRequest {
  readonly type: EnvelopeType;
  readonly payload: Fields;
  /** The timeout in milliseconds. */
  readonly limit: number;
  readonly clock: SlackClock;
  readonly twice: boolean;
}

/** Returns `v0=` and the HMAC of `v0:timestamp:body` (docs.slack.dev/authentication/verifying-requests-from-slack). */
function sign(secret: string, timestamp: number, body: string): string {
  return `v0=${createHmac('sha256', secret).update(`v0:${timestamp}:${body}`).digest('hex')}`;
}

/** Posts a signed payload as Slack does. Returns the response body, `operation_timeout` or `dispatch_failed`. */
export async function postSigned(http: SignedHttp, request: SignedRequest): Promise<unknown> {
  const json = request.type === 'events_api';
  const body = json ? JSON.stringify(request.payload) : formOf(request.type, request.payload);
  const contentType = json ? 'application/json' : 'application/x-www-form-urlencoded';
  const raw = { body, contentType, limit: request.limit, clock: request.clock };
  if (request.twice) void post(http, raw);
  return post(http, raw);
}

function formOf(type: EnvelopeType, payload: Fields): string {
  if (type === 'interactive') return new URLSearchParams({ payload: JSON.stringify(payload) }).toString();
  const fields = Object.entries(payload).map(([key, value]) => [key, String(value)]);
  return new URLSearchParams(Object.fromEntries(fields) as Record<string, string>).toString();
}

interface Raw {
  readonly body: string;
  readonly contentType: string;
  readonly limit: number;
  readonly clock: SlackClock;
}

async function post(http: SignedHttp, { body, contentType, limit, clock }: Raw): Promise<unknown> {
  const timestamp = Math.floor(Date.now() / 1000) + (http.skewSeconds ?? 0);
  const timeout = new AbortController();
  const cancel = clock.startTimer(limit, () => timeout.abort());
  try {
    const response = await fetch(http.requestUrl, {
      method: 'POST',
      body,
      headers: {
        'content-type': contentType,
        'user-agent': 'Slackbot 1.0 (+https://api.slack.com/robots)',
        'x-slack-request-timestamp': String(timestamp),
        'x-slack-signature': sign(http.signingSecret, timestamp, body),
      },
      signal: timeout.signal,
    });
    const text = await response.text();
    if (!response.ok) return 'dispatch_failed';
    return readAnswer(text);
  } catch {
    return timeout.signal.aborted ? 'operation_timeout' : 'dispatch_failed';
  } finally {
    cancel();
  }
}

function readAnswer(text: string): unknown {
  if (text === '') return {};
  try {
    return JSON.parse(text) as unknown;
  } catch {
    return { text };
  }
}

/** Sends the two requests with which Slack verifies a request URL: the challenge and the slash command SSL check. */
export async function verifyRequestUrl(
  http: SignedHttp,
  clock: SlackClock,
): Promise<{ readonly challenge: boolean; readonly sslCheck: boolean }> {
  const challenge = crypto.randomUUID();
  const verification = JSON.stringify({ type: 'url_verification', token: 'unused', challenge });
  const answer = await post(http, {
    body: verification,
    contentType: 'application/json',
    limit: 3000,
    clock,
  });
  const check = await post(http, {
    body: 'ssl_check=1&token=unused',
    contentType: 'application/x-www-form-urlencoded',
    limit: 3000,
    clock,
  });
  const echoed = typeof answer === 'object' && answer !== null && JSON.stringify(answer).includes(challenge);
  return { challenge: echoed, sslCheck: typeof check === 'object' };
}
