/** Serves the one-time page where users enter secret values. */

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import type { AddressInfo } from 'node:net';
import { LRUCache } from 'lru-cache';
import { refusedOutcome } from '../../changes/write/entry-outcome.ts';
import type { Call } from '../../core/async/call.ts';
import { deciding } from '../../core/async/decision.ts';
import { startTimer } from '../../core/async/timer.ts';
import { findShellCommands } from '../../core/cards/card.ts';
import { type CommandNames, renameCommands } from '../../core/cards/command-names.ts';
import { type KnownProduct, renderShellCommands } from '../../core/cards/commands.ts';
import type { Clock } from '../../core/clock.ts';
import { describeUnknown, isKnownError } from '../../core/errors.ts';
import type { Log } from '../../core/log.ts';
import type { KeyName } from '../../core/names/names.ts';
import { withReadableTimes } from '../../core/time.ts';
import type { EnteredValues, ValueHandler, ValueOutcome, ValueRequest } from '../../keys/values/request.ts';
import { readExpiries, readForm, readValues } from './form.ts';
import { pageTexts, renderForm, renderMessage, renderOutcome } from './html.ts';
import { listen } from './listen.ts';
import type { FoundRequest, RequestStore } from './one-time-links.ts';
import { BodyReader } from './request-body.ts';
import { pageHeaders } from './security-headers.ts';

export interface ServeOptions extends Omit<PageOptions, 'signal'> {
  readonly port: number;
}

export interface PageOptions {
  readonly publicUrl: string;
  readonly store: RequestStore;
  /** The handler that receives the values, for each kind of request. */
  readonly handlers: ReadonlyMap<string, ValueHandler>;
  /**
   * The configured slash command names. Commands that the page suggests are shown under these names, because users
   * type them in Slack.
   */
  readonly commandNames?: CommandNames;
  /** Decides whether the commands on the page use `bao` or `vault`. */
  readonly vaultProduct?: KnownProduct;
  readonly clock: Clock;
  readonly log: Log;
  readonly signal: AbortSignal;
}

export interface ServedPage {
  readonly port: number;
  /** Stops accepting requests, and aborts those in progress after a grace period. Never throws. */
  close(): Promise<void>;
}

/** The time allowed for receiving a complete request. */
const requestTimeoutMs = 30_000;

/**
 * Serves the one-time page. It has its own port, so that an Ingress can expose the page without exposing the health
 * endpoints. Throws config-invalid if the port can't be used.
 */
export async function servePage({ port, ...options }: ServeOptions): Promise<ServedPage> {
  const stop = new AbortController();
  const page = new Page({ ...options, signal: stop.signal });
  const headers = pageHeaders(options.publicUrl);
  const server = createServer(
    { maxHeaderSize: 16 * 1024, connectionsCheckingInterval: 1_000, requestTimeout: requestTimeoutMs },
    (request, response) => {
      void page.handle(request).then((reply) => send(request, response, { ...reply, headers }));
    },
  );
  server.headersTimeout = 10_000;
  server.keepAliveTimeout = 5_000;
  server.maxConnections = 256;
  await listen(server, { port, what: 'the one-time page', key: 'web.page.port' });
  return {
    port: (server.address() as AddressInfo).port,
    close: () => closeServer(server, stop),
  };
}

export interface Reply {
  readonly status: number;
  readonly body: string;
  /** Set if the request's body was not read to the end. */
  readonly closeConnection?: boolean;
}

/**
 * Answers the page's requests. Opening the page changes nothing, so link previews are harmless. The link is
 * used up only when the form is submitted with valid values.
 */
class Page {
  readonly #options: PageOptions;
  readonly #bodies = new BodyReader();
  readonly #unknownTokens = new UnknownTokenCounter();

  constructor(options: PageOptions) {
    this.#options = options;
  }

  /** Never rejects. */
  handle(request: IncomingMessage): Promise<Reply> {
    return this.#route(request).catch((error: unknown) => {
      this.#options.log.error({ reason: describeUnknown(error) }, 'the one-time page failed');
      return this.textPage(500, 'failed');
    });
  }

  async #route(request: IncomingMessage): Promise<Reply> {
    const path = request.url ?? '';
    const token = /^\/value\/([A-Za-z0-9_-]{1,100})$/.exec(path)?.[1];
    if (token === undefined) return this.textPage(404, 'nothing');
    if (request.method === 'POST') return this.#post(request, token);
    if (request.method !== 'GET' && request.method !== 'HEAD') return this.textPage(405, 'nothing', true);
    return this.#show(request, token);
  }

  async #show(request: IncomingMessage, token: string): Promise<Reply> {
    const found = await this.#find(token);
    if (found === 'away') return this.textPage(503, 'away');
    if (found === undefined) return this.#unknown(request);
    return found.state === 'open' ? this.#form(token, found, new Map()) : this.textPage(410, found.state);
  }

  /**
   * Threat: someone without a link could tie up the server with large or slow uploads. The link is therefore looked
   * up before any of the body is read.
   */
  async #post(request: IncomingMessage, token: string): Promise<Reply> {
    if (!isSameOrigin(request, this.#options.publicUrl)) return this.textPage(403, 'elsewhere', true);
    const found = await this.#find(token);
    if (found === 'away') return this.textPage(503, 'away', true);
    if (found === undefined) return { ...this.#unknown(request), closeConnection: true };
    if (found.state !== 'open') {
      // Drain the body, because browsers read the response only after they finish sending.
      const { state } = await this.#bodies.read(request, token);
      return this.textPage(410, found.state, state !== 'read');
    }
    return this.#read(request, token, found);
  }

  async #read(request: IncomingMessage, token: string, found: FoundRequest): Promise<Reply> {
    const { fields } = found.request;
    const body = await this.#bodies.read(request, token);
    if (body.state === 'busy') return this.textPage(503, 'busy', true);
    if (body.state === 'too-large') return this.textPage(413, 'large', true);
    const type = request.headers['content-type'] ?? '';
    const form = body.state === 'read' ? await readForm(body.bytes, type, fields.length) : undefined;
    if (form === undefined) return this.textPage(400, 'broken');
    const entered = await readValues(form, fields);
    const { expiries, problems } = readExpiries(form, fields, this.#options.clock.now());
    if (entered.state === 'wrong')
      return this.#form(token, found, new Map([...problems, ...entered.problems]));
    if (problems.size > 0) return this.#form(token, found, problems);
    return this.#submit(token, { request: found.request, values: entered.values, expiries });
  }

  /** Marks the link as used before handling the values, so that only one of two concurrent submissions proceeds. */
  async #submit(token: string, entered: EnteredValues): Promise<Reply> {
    const { request } = entered;
    const { handlers, store, log, clock } = this.#options;
    const handler = handlers.get(request.kind);
    if (handler === undefined) return this.textPage(503, 'unsupported');
    const call = this.#call(request);
    try {
      if (!(await store.spend(token, call))) return this.textPage(410, 'used');
    } catch (error) {
      log.warn({ requestId: request.requestId, reason: describeUnknown(error) }, 'link not used up');
      return this.textPage(503, 'unspent');
    }
    const fields = { requestId: request.requestId, actor: request.actor.id, properties: request.fields };
    const started = clock.monotonic();
    log.info(fields, 'values entered');
    const outcome = await handler(entered, call).catch((error: unknown): ValueOutcome => {
      if (isKnownError(error)) return refusedOutcome(error);
      log.error({ ...fields, reason: describeUnknown(error) }, 'values not processed');
      return pageTexts.unverifiable(request.requestId);
    });
    log.info(
      { ...fields, outcome: outcome.state, ms: Math.round(clock.monotonic() - started) },
      'values processed',
    );
    const lines = this.#withCommandNames(outcome.lines, request.view?.vault).map(withReadableTimes);
    const shown = { ...outcome, title: withReadableTimes(outcome.title), lines };
    if (outcome.state !== 'refused') return { status: 200, body: renderOutcome(shown) };
    return { status: 409, body: await this.#refuse(token, shown, call) };
  }

  /** Shows the form again if the cause may pass. */
  async #refuse(token: string, refusal: ValueOutcome, call: Call): Promise<string> {
    const { store, log, clock } = this.#options;
    try {
      const found = refusal.canRetry === true ? await store.reopen(token, call) : undefined;
      if (found !== undefined) {
        log.info({ requestId: found.request.requestId }, 'link reopened');
        return renderForm({ token, found, problems: new Map(), now: clock.now(), refusal });
      }
    } catch (error) {
      log.warn({ requestId: call.requestId, reason: describeUnknown(error) }, 'link not reopened');
    }
    return renderOutcome({ ...refusal, lines: [...refusal.lines, pageTexts.usedUp] });
  }

  #form(token: string, found: FoundRequest, problems: ReadonlyMap<KeyName, string>): Reply {
    const now = this.#options.clock.now();
    const body = renderForm({ token, found, problems, now });
    return { status: problems.size === 0 ? 200 : 422, body };
  }

  async #find(token: string): Promise<FoundRequest | 'away' | undefined> {
    const { store, log } = this.#options;
    try {
      return await store.find(token, this.#call());
    } catch (error) {
      log.warn({ reason: describeUnknown(error) }, 'link not looked up');
      return 'away';
    }
  }

  #unknown(request: IncomingMessage): Reply {
    const address = request.socket.remoteAddress ?? '';
    const { tooMany, first } = this.#unknownTokens.count(address);
    if (first) this.#options.log.warn({ address }, 'many unknown links');
    return tooMany ? this.textPage(429, 'many') : this.textPage(404, 'unknown');
  }

  textPage(status: number, what: keyof typeof pageTexts.pages, closeConnection = false): Reply {
    const { title, lines } = pageTexts.pages[what];
    const body = renderMessage(title, this.#withCommandNames(lines), 'refused');
    return { status, body, closeConnection };
  }

  #withCommandNames(lines: readonly string[], vault?: string): readonly string[] {
    const { commandNames = {}, vaultProduct } = this.#options;
    return lines.map((line) =>
      renameCommands(
        renderShellCommands(findShellCommands(line), () => vaultProduct?.(vault)),
        commandNames,
      ),
    );
  }

  #call(request?: ValueRequest): Call {
    const { signal } = this.#options;
    const asked = request ? { requestId: request.requestId, actor: request.actor } : { requestId: 'page' };
    return deciding({ signal, ...asked });
  }
}

/** The number of unknown tokens allowed per IP address per minute. Further ones get a 429. */
const maxUnknownTokens = 20;

/**
 * Counts requests with unknown link tokens per IP address, to rate-limit guessing. A valid token is never rate
 * limited: all users behind an Ingress share one address, so one guesser would otherwise lock everyone out.
 */
export class UnknownTokenCounter {
  readonly #counts = new LRUCache<string, { count: number }>({ max: 1_000, ttl: 60_000 });

  /**
   * Records an unknown token. `tooMany` means that the address is over the limit, and `first` that this request
   * crossed it.
   */
  count(address: string): { readonly tooMany: boolean; readonly first: boolean } {
    const counted = this.#counts.get(address) ?? { count: 0 };
    counted.count += 1;
    if (counted.count === 1) this.#counts.set(address, counted);
    return { tooMany: counted.count > maxUnknownTokens, first: counted.count === maxUnknownTokens + 1 };
  }
}

/**
 * Whether the form was submitted from the page itself. Threat: cross-site request forgery. An attacker would also
 * need the link's token, so this check is a second line of defence.
 *
 * For browsers that don't send `sec-fetch-site`, it checks the Origin header. `null` is accepted there, because the
 * page's Referrer-Policy makes browsers send that value.
 */
function isSameOrigin({ headers }: IncomingMessage, publicUrl: string): boolean {
  const site = headers['sec-fetch-site'];
  if (site !== undefined) return site === 'same-origin';
  const { origin } = headers;
  return origin === undefined || origin === 'null' || origin === new URL(publicUrl).origin;
}

function send(
  request: IncomingMessage,
  response: ServerResponse,
  { status, body, headers, closeConnection }: Reply & { readonly headers: Readonly<Record<string, string>> },
): void {
  if (response.destroyed) return;
  response.writeHead(status, {
    ...headers,
    'content-length': Buffer.byteLength(body),
    ...(closeConnection === true ? { connection: 'close' } : {}),
    ...(status === 429 || status === 503 ? { 'retry-after': '60' } : {}),
  });
  response.end(request.method === 'HEAD' ? undefined : body);
}

const closeTimeoutMs = 8_000;

function closeServer(server: Server, stop: AbortController): Promise<void> {
  return new Promise((resolve) => {
    const cancelDeadline = startTimer(closeTimeoutMs, () => {
      stop.abort(new Error('stopping'));
      server.closeAllConnections();
    });
    server.close(() => {
      cancelDeadline();
      resolve();
    });
    server.closeIdleConnections();
  });
}
