/** Helpers shared by the bot's HTTP servers. */

import { createServer, type IncomingMessage, type Server, type ServerResponse } from 'node:http';
import { type AddressInfo, connect } from 'node:net';
import { ChatelaineError } from '../core/errors.ts';
import type { PropertyName } from '../core/names.ts';
import { containsAgeIdentity, isUnsealShare } from '../core/pasted-keys.ts';
import { SecretValue } from '../core/secret-value.ts';
import type { DeliveryResult, WebhookReceiver } from '../ports/git-host.ts';
import type { SecretValues } from '../ports/vault.ts';

export interface ServedWebhooks {
  readonly port: number;
  close(): Promise<void>;
}

export const webhookPath = '/webhook';

const bodyErrorStatuses = { 'too-large': 413, busy: 503, broken: 400 } as const;

const statuses: Readonly<Record<DeliveryResult, number>> = {
  taken: 202,
  again: 200,
  refused: 401,
  unreadable: 400,
};

/**
 * Serves the Git host's webhook on its own port, because the health port must not be exposed. Deliveries are
 * acknowledged before they are acted on. Throws config-invalid if the port can't be used.
 */
export async function serveWebhooks(port: number, receiver: WebhookReceiver): Promise<ServedWebhooks> {
  const bodies = new BodyReader();
  const answer = async (request: IncomingMessage): Promise<number> => {
    if (request.url !== webhookPath) return 404;
    if (request.method !== 'POST') return 405;
    const body = await bodies.read(request);
    if (body.state !== 'read') return bodyErrorStatuses[body.state];
    return statuses[receiver.receive(headersOf(request), body.bytes)];
  };
  const server = createServer(
    { maxHeaderSize: 16 * 1024, connectionsCheckingInterval: 1_000, requestTimeout: 10_000 },
    (request, response) => {
      void answer(request).then((status) => respond(response, status));
    },
  );
  server.headersTimeout = 5_000;
  server.keepAliveTimeout = 5_000;
  server.maxConnections = 64;
  // Threat: a response or a logged error could quote a malformed request.
  server.on('clientError', (_error, socket) => socket.destroy());
  await listen(server, { port, what: 'the webhook', key: 'git.webhook.port' });
  return {
    port: (server.address() as AddressInfo).port,
    close: () => closeServer(server),
  };
}

/**
 * Node joins repeated headers into one string, so a repeated signature header fails verification. Only `set-cookie`
 * is an array.
 */
function headersOf({ headers }: IncomingMessage): Readonly<Record<string, string | undefined>> {
  return Object.fromEntries(
    Object.entries(headers).map(([name, text]) => [name, Array.isArray(text) ? undefined : text]),
  );
}

/** Closes the connection unless the body was certainly read to the end. */
function respond(response: ServerResponse, status: number): void {
  const isRead = status < 300 || status === statuses.refused;
  const connection = isRead ? {} : { connection: 'close' };
  response.writeHead(status, { 'cache-control': 'no-store', ...connection }).end();
}

function closeServer(server: Server): Promise<void> {
  return new Promise((resolve) => {
    server.close(() => resolve());
    server.closeAllConnections();
  });
}

/**
 * Starts listening. Throws config-invalid if the port can't be used. `key` is the configuration key that sets the
 * port.
 */
export function listen(
  server: Server,
  { port, what, key }: { readonly port: number; readonly what: string; readonly key: string },
): Promise<void> {
  return new Promise((resolve, reject) => {
    server.once('error', () =>
      reject(
        new ChatelaineError({
          code: 'config-invalid',
          doing: `serving ${what} on port ${port}`,
          wrong: 'the port can’t be used',
          state: 'Chatelaine did not start.',
          next: `Choose another one with ${key}.`,
        }),
      ),
    );
    server.listen(port, resolve);
  });
}

/**
 * Serves the probes. /healthz succeeds while the process responds. /readyz returns 503 until the caches are filled
 * and Slack is connected. The reason is only logged, because untrusted clients may reach this port. A sealed Vault
 * doesn't make the bot unready, because that is when it is needed. Throws config-invalid if the port can't be used.
 */
export function serveHealth(port: number, isReady: () => boolean): Promise<ServedText> {
  return serveText({ port, what: 'health', key: 'web.port' }, async (url) => {
    if (url === '/healthz') return [200, 'ok\n'];
    if (url !== '/readyz') return notFound;
    return isReady() ? [200, 'ok\n'] : [503, 'not ready\n'];
  });
}

/**
 * Serves /metrics on its own port, so that a NetworkPolicy can restrict it to Prometheus. The metrics reveal how many
 * secrets are overdue and when Vault is sealed. Throws config-invalid if the port can't be used.
 */
export function serveMetrics(port: number, readMetrics: () => Promise<string>): Promise<ServedText> {
  return serveText({ port, what: 'metrics', key: 'web.metrics.port' }, async (url) =>
    url === '/metrics' ? [200, await readMetrics()] : notFound,
  );
}

export interface ServedText {
  close(): Promise<void>;
}

type TextAnswer = readonly [status: number, text: string];

const notFound: TextAnswer = [404, 'not found\n'];

async function serveText(
  place: Parameters<typeof listen>[1],
  answer: (url: string | undefined) => Promise<TextAnswer>,
): Promise<ServedText> {
  const limits = { requestTimeout: 5_000, headersTimeout: 5_000, connectionsCheckingInterval: 1_000 };
  const server = createServer(limits, (request, response) => {
    const respondWith = ([status, text]: TextAnswer): void => {
      // `version` refers to the Prometheus text format. Probes ignore it.
      const type = 'text/plain; version=0.0.4; charset=utf-8';
      response.writeHead(status, { 'content-type': type, 'cache-control': 'no-store' }).end(text);
    };
    // Catch every failure, so that a client can't crash the process.
    answer(request.url).then(respondWith, () => respondWith([500, 'failed\n']));
  });
  await listen(server, place);
  return { close: () => closeServer(server) };
}

/** More than enough for a connection to localhost. */
const connectTimeoutMs = 2_000;

/** Whether any process is listening on a local port. It connects without sending data. */
export function isListening(port: number, signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host: '127.0.0.1', port, signal, timeout: connectTimeoutMs });
    const end = (listens: boolean): void => {
      socket.destroy();
      resolve(listens);
    };
    socket.once('connect', () => end(true));
    socket.once('timeout', () => end(false));
    socket.once('error', () => end(false));
  });
}

/**
 * The form parts for each value: a single-line field, a multi-line field, a file, and the choice about a final line
 * break.
 */
const partsPerField = 4;

/**
 * Parses a submitted form without validating its values. Returns undefined if the body isn't a multipart form, or has
 * too many parts for this number of fields. Never throws, because a parser error could quote the body.
 */
export async function readForm(
  body: Buffer,
  contentType: string,
  fields: number,
): Promise<FormData | undefined> {
  try {
    const boundary = /^multipart\/form-data;\s*boundary="?([\w'()+,./:=?-]{1,70})"?\s*$/i.exec(
      contentType,
    )?.[1];
    if (boundary === undefined || hasMoreParts(body, `--${boundary}`, fields * partsPerField))
      return undefined;
    const bytes = new Uint8Array(body);
    return await new Response(bytes, { headers: { 'content-type': contentType } }).formData();
  } catch {
    return undefined;
  }
}

/**
 * Threat: a megabyte of empty parts would keep the parser busy for seconds. The final delimiter doesn't start a part.
 */
function hasMoreParts(body: Buffer, delimiter: string, maxParts: number): boolean {
  let at = body.indexOf(delimiter);
  for (let parts = 0; at >= 0; parts += 1) {
    if (parts > maxParts) return true;
    at = body.indexOf(delimiter, at + delimiter.length);
  }
  return false;
}

/** Either all the requested values, or the problem with each invalid one. */
export type EnteredValues =
  | { readonly state: 'good'; readonly values: SecretValues }
  | { readonly state: 'wrong'; readonly problems: ReadonlyMap<PropertyName, string> };

/** Reads the values of these fields, exactly as they were entered. */
export async function readValues(data: FormData, fields: readonly PropertyName[]): Promise<EnteredValues> {
  const values = new Map<PropertyName, SecretValue>();
  const problems = new Map<PropertyName, string>();
  for (const [index, name] of fields.entries()) {
    const given = await readField(data, index);
    const problem = 'problem' in given ? given.problem : findProblem(given.text);
    if (problem !== undefined || 'problem' in given) problems.set(name, problem ?? '');
    else values.set(name, new SecretValue(given.text));
  }
  return problems.size === 0 ? { state: 'good', values } : { state: 'wrong', problems };
}

type FieldResult = { readonly text: string } | { readonly problem: string };

/** Reads one value, which the user must enter in exactly one way: as a single line, as multiple lines or as a file. */
async function readField(data: FormData, index: number): Promise<FieldResult> {
  const line = toText(data.get(`line-${index}`));
  // Browsers convert a textarea's line breaks from LF to CRLF when they submit it. Convert them back.
  const lines = toText(data.get(`lines-${index}`)).replaceAll('\r\n', '\n');
  const file = data.get(`file-${index}`);
  const upload = file instanceof File && (file.name !== '' || file.size > 0) ? file : undefined;
  const inputs = [line !== '', lines !== '', upload !== undefined].filter(Boolean).length;
  if (inputs === 0) return { problem: 'is empty' };
  if (inputs > 1) return { problem: 'was given in more than one way: use one of them' };
  if (line !== '') return { text: line };
  const text = upload === undefined ? lines : await readFileText(upload);
  if (text === undefined)
    return { problem: 'is a file that is no UTF-8 text: give it in base64, if its reader decodes that' };
  return applyLineBreakChoice(text, toText(data.get(`end-${index}`)));
}

function toText(entry: ReturnType<FormData['get']>): string {
  return typeof entry === 'string' ? entry : '';
}

export const maxValueBytes = 256 * 1024;

/** The exact text of a file, including a byte order mark. Undefined if the file isn't UTF-8. */
async function readFileText(file: File): Promise<string | undefined> {
  if (file.size > maxValueBytes) return 'x'.repeat(maxValueBytes + 1);
  try {
    return new TextDecoder('utf-8', { fatal: true, ignoreBOM: true }).decode(await file.arrayBuffer());
  } catch {
    return undefined;
  }
}

/** Editors end files with a line break that is rarely part of the value, so the user must choose whether to keep it. */
function applyLineBreakChoice(text: string, end: string): FieldResult {
  if (!text.endsWith('\n') || end === 'keep') return { text };
  if (end === 'remove') return { text: text.replace(/\r?\n$/, '') };
  return { problem: 'ends with a line break: say below whether it belongs to the value, and give it again' };
}

function findProblem(text: string): string | undefined {
  if (text === '') return 'is empty';
  if (Buffer.byteLength(text) > maxValueBytes) return `is longer than ${maxValueBytes / 1024} KiB`;
  if (isUnsealShare(text)) return looksLike('an unseal share', 'have new shares made');
  if (containsAgeIdentity(text)) return looksLike('the private key of an age recipient', 'make a new key');
  return undefined;
}

function looksLike(what: string, remedy: string): string {
  return `looks like ${what}, which Chatelaine never takes. It was not kept, logged or written, and did not pass Slack; but it left your machine for this server: treat it as exposed if others can listen on that way, and then ${remedy}`;
}

export type Body =
  | { readonly state: 'read'; readonly bytes: Buffer }
  | { readonly state: 'too-large' | 'busy' | 'broken' };

/** The size limit for one request body, including the multipart overhead. */
export const maxBodyBytes = 1024 * 1024;

/**
 * The size limit for all bodies being received at once. Threat: exhausting memory with many uploads that never
 * finish.
 */
const maxTotalBytes = 16 * 1024 * 1024;

/** The limit on concurrent uploads per link. It isn't per IP address, because all users behind an Ingress share one. */
const maxBodiesPerLink = 4;

/** Reads request bodies within limits per body, per link and in total. The HTTP server enforces the time limit. */
export class BodyReader {
  #pendingBytes = 0;
  readonly #pendingByLink = new Map<string, number>();

  /** Stops reading at the limit. Never throws. */
  async read(request: IncomingMessage, link?: string): Promise<Body> {
    if (link === undefined) return this.#read(request);
    const pending = this.#pendingByLink.get(link) ?? 0;
    if (pending >= maxBodiesPerLink) return { state: 'busy' };
    this.#pendingByLink.set(link, pending + 1);
    try {
      return await this.#read(request);
    } finally {
      const left = (this.#pendingByLink.get(link) ?? 1) - 1;
      if (left > 0) this.#pendingByLink.set(link, left);
      else this.#pendingByLink.delete(link);
    }
  }

  async #read(request: IncomingMessage): Promise<Body> {
    if (Number(request.headers['content-length'] ?? 0) > maxBodyBytes) return { state: 'too-large' };
    const chunks: Buffer[] = [];
    let size = 0;
    try {
      for await (const chunk of request as AsyncIterable<Buffer>) {
        size += chunk.length;
        this.#pendingBytes += chunk.length;
        chunks.push(chunk);
        if (size > maxBodyBytes) return { state: 'too-large' };
        if (this.#pendingBytes > maxTotalBytes) return { state: 'busy' };
      }
      return { state: 'read', bytes: Buffer.concat(chunks) };
    } catch {
      return { state: 'broken' };
    } finally {
      this.#pendingBytes -= size;
    }
  }
}
