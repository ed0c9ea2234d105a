/** Sends one request to the API server, with retries. */

import type { Call, Clock } from '../../core/call.ts';
import { ChatelaineError, describeUnknown, isKnownError } from '../../core/errors.ts';
import type { Log } from '../../core/log.ts';
import { headerSafe } from '../../core/text.ts';
import type { HttpResponse, NoResponse } from '../http.ts';
import { exchange, sendOnce } from '../http.ts';
import type { Connection } from './connection.ts';
import type { Asked } from './errors.ts';
import { noAnswerFault, refusalFault, unexpectedAnswer } from './errors.ts';
import type { ServerClock } from './server-clock.ts';

export interface SendOptions {
  readonly connection: Connection;
  readonly clock: Clock;
  readonly serverClock: ServerClock;
  readonly log: Log;
  /** Returns a number from 0 to 1, for jitter. */
  readonly random: () => number;
  readonly userAgent: string;
}

/** Sends one request and returns its JSON. Throws a ChatelaineError for anything else. */
export type Send = (ask: Ask, call: Call) => Promise<unknown>;

export interface Ask extends Asked {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  readonly path: string;
  readonly query?: Readonly<Record<string, string>>;
  readonly body?: unknown;
  readonly contentType?: string;
  /** The timeout for all attempts together. Default: 10 s. */
  readonly timeoutMs?: number;
  /** Set if the request stores nothing, whatever its HTTP method, so that it is safe to retry. */
  readonly onlyAsks?: boolean;
}

const defaultTimeoutMs = 10_000;

/**
 * The only place that sends requests to the API server and turns its refusals into errors for users. The body of a
 * refusal is searched for a policy name, and goes nowhere else.
 */
export function createSend(options: SendOptions): Send {
  const { clock, random, log } = options;
  return async (ask, call) => {
    const started = clock.monotonic();
    const fields = () => ({ ...fieldsOf(ask, call), ms: Math.round(clock.monotonic() - started) });
    const how = {
      clock,
      random,
      doing: ask.doing,
      timeoutMs: ask.timeoutMs ?? defaultTimeoutMs,
      isRepeatable: ask.method === 'GET' || ask.onlyAsks === true,
      toFault: (error: NoResponse) => noAnswerFault(ask, error),
    };
    try {
      const answer = await exchange(how, call.signal, (signal) =>
        sendWithToken(options, ask, { ...call, signal }),
      );
      const body = bodyOf(ask, answer, clock.now());
      log.trace(fields(), 'kubernetes answered');
      return body;
    } catch (error) {
      const { status, wrong: reason } = isKnownError(error) ? error : {};
      log.debug({ ...fields(), code: describeUnknown(error), status, reason }, 'kubernetes did not do it');
      throw error;
    }
  };
}

function bodyOf(ask: Ask, answer: HttpResponse, now: number): unknown {
  if (answer.status < 200 || answer.status >= 300) throw refusalFault(ask, answer, now);
  if (!answer.isJson) throw unexpectedAnswer(ask);
  return answer.body;
}

/** A request whose token was rejected had no effect, so even a write is safe to resend with a new token. */
async function sendWithToken(options: SendOptions, ask: Ask, call: Call): Promise<HttpResponse> {
  const answer = await send(options, ask, call);
  if (answer.status !== 401) return answer;
  options.connection.forgetToken();
  return send(options, ask, call);
}

async function send(
  { connection, serverClock, userAgent }: SendOptions,
  ask: Ask,
  call: Call,
): Promise<HttpResponse> {
  const { headers, dispatcher } = await connection.authorise().catch((error: unknown) => {
    throw credentialFault(ask, error);
  });
  const { method, body, contentType = 'application/json' } = ask;
  const readDate = serverClock.startReading();
  const answer = await sendOnce(dispatcher, {
    method,
    url: urlOf(connection.server, ask),
    headers: {
      ...headers,
      accept: 'application/json',
      'user-agent': userAgentOf(userAgent, call),
      ...(body === undefined ? {} : { 'content-type': contentType }),
    },
    body: body === undefined ? undefined : JSON.stringify(body),
    signal: call.signal,
  });
  readDate(answer.header('date'));
  return answer;
}

function credentialFault(ask: Ask, error: unknown): ChatelaineError {
  return new ChatelaineError({
    code: 'kubernetes-denied',
    doing: ask.doing,
    wrong: `the bot's credentials for Kubernetes can’t be read (${systemCode(error)})`,
    state: 'Nothing changed.',
    next: 'Check the token and CA files that the configuration names.',
  });
}

function systemCode(error: unknown): string {
  const code = error instanceof Error && 'code' in error ? error.code : undefined;
  return typeof code === 'string' && /^\w{1,40}$/.test(code) ? code : 'no code';
}

function urlOf(server: string, { path, query }: Ask): string {
  return query === undefined ? server + path : `${server}${path}?${new URLSearchParams(query).toString()}`;
}

/** `chatelaine/1.2.0 request/7f3a9c01 actor/U024BE7LH`: this ends up in the API server's audit log. */
function userAgentOf(base: string, { requestId, actor }: Call): string {
  const who = actor === undefined ? '' : ` actor/${headerSafe(actor.id)}`;
  return `${base} request/${headerSafe(requestId)}${who}`;
}

function fieldsOf({ method, where }: Ask, { requestId, actor }: Call) {
  const named = where === 'version' ? {} : { kind: where.kind, namespace: where.namespace, name: where.name };
  return { ...named, requestId, actor: actor?.id, method };
}
