/** Sends requests to Vault's HTTP API. */

import nodeVault from 'node-vault';
import type { Clock } from '../../../core/clock.ts';
import type { ChatelaineError } from '../../../core/errors.ts';
import type { VaultMount, VaultPath } from '../../../core/names/names.ts';
import { exchange, type HttpResponse, isServerError, type NoResponse, type Transport } from '../http.ts';
import { isRedirect, isSealed, noResponseError, type RequestInfo } from './errors.ts';

/** Sends one request and returns the response, whatever its status. Throws NoResponse. */
export type Send = (request: ApiRequest, signal: AbortSignal) => Promise<HttpResponse>;

/** A request to Vault's API. */
export interface ApiRequest {
  readonly method: 'GET' | 'POST' | 'PATCH';
  /** Relative to /v1/, with every segment encoded. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly json?: Readonly<Record<string, unknown>>;
  /** As in `Call`. */
  readonly isDeciding?: true | undefined;
}

/** The options that node-vault passes to its transport. */
interface TransportRequest {
  readonly method: string;
  readonly uri: string;
  readonly headers: Readonly<Record<string, string>>;
  readonly json?: unknown;
  readonly signal: AbortSignal;
}

/**
 * Creates a node-vault client that uses our own transport. The default transport (axios) sends the token along
 * redirects, honours HTTP_PROXY, has no timeout, and throws errors that contain the token and the body.
 *
 * This also overrides the settings that node-vault reads from the environment (VAULT_TOKEN, VAULT_NAMESPACE,
 * VAULT_PREFIX, VAULT_SKIP_VERIFY), silences its debug output, and bypasses its response handling, which treats any
 * path containing `sys/health` as a success.
 */
export function openClient(address: string, namespace: string | undefined, transport: Transport): Send {
  const send = ({ method, uri: url, headers, json, signal }: TransportRequest): Promise<HttpResponse> => {
    const body = json === undefined ? undefined : JSON.stringify(json);
    return transport.send({ method, url, headers, body, signal });
  };
  const client = Object.assign(
    nodeVault({ endpoint: address, 'request-promise': { defaults: () => send }, debug: () => undefined }),
    {
      token: '',
      namespace: namespace ?? '',
      pathPrefix: '',
      handleVaultResponse: (response: unknown) => Promise.resolve(response),
    },
  );
  return async ({ method, path, headers, json }, signal) => {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const response: unknown = await client.request({
      method,
      path: `/${path}`,
      // Vault can require this header as protection against server-side request forgery, where an attacker can't set
      // headers.
      headers: {
        'x-vault-request': 'true',
        ...(json === undefined ? {} : { 'content-type': type }),
        ...headers,
      },
      json,
      signal,
    });
    return response as HttpResponse;
  };
}

export interface VaultConnection {
  readonly send: Send;
  readonly transport: Transport;
  readonly clock: Clock;
  /** Returns a number from 0 to 1. It is Math.random except in tests. */
  readonly random: () => number;
}

/** The timeout for a request, including its retries. */
const timeoutMs = 10_000;

/**
 * Sends a request with retries, and returns the response, whatever its status. Throws vault-unreachable,
 * vault-no-answer, or any error from `exchange`.
 */
export function sendRequest(
  { send, transport, clock, random }: VaultConnection,
  info: RequestInfo,
  request: ApiRequest,
  caller: AbortSignal,
): Promise<HttpResponse> {
  const options = {
    clock,
    random,
    activity: info.activity,
    timeoutMs,
    isDeciding: request.method === 'GET' && request.isDeciding,
    onSilence: () => transport.reconnect(),
    isRepeatable: request.method === 'GET' || info.isRepeatable === true,
    isTransient,
    toFault(error: NoResponse): ChatelaineError {
      // A dead node closes no connection, so each idle one would make another request time out.
      if (error.isSent) transport.reconnect();
      return noResponseError(info, error);
    },
  };
  return exchange(options, caller, async (signal) => {
    for (let attempt = 1; ; attempt += 1) {
      const response = await send(request, signal);
      if (isNodeUnavailable(response.status)) transport.reconnect();
      if (!isSealed(response) || attempt === maxSealedAttempts || signal.aborted) return response;
    }
  });
}

/**
 * How often to send a request that keeps reaching a sealed node. By default, the charts' `vault` Service also routes
 * to sealed nodes. A sealed node applies nothing, so even a write is resent at once on a new connection. With one of
 * three nodes sealed, all attempts fail for 1 request in 59,000.
 */
const maxSealedAttempts = 10;

/**
 * Whether the status comes from a sealed node, or a standby without a leader. A new connection may reach a healthy
 * node.
 */
function isNodeUnavailable(status: number): boolean {
  return status === 503 || isRedirect(status);
}

/**
 * Whether to retry after a delay. That includes a 412, which comes from a node that hasn't yet replicated an earlier
 * write. It excludes a sealed node, because `sendRequest` has already retried that case.
 */
function isTransient(response: HttpResponse): boolean {
  if (isSealed(response)) return false;
  return isServerError(response) || response.status === 412 || isRedirect(response.status);
}

/**
 * Builds a path relative to /v1/, encoding each segment. The branded name types already reject `..`, `?`, `#` and
 * `%`. This is a second line of defence, for plain strings from the configuration.
 */
export function apiPath(...parts: readonly string[]): string {
  return parts
    .flatMap((part) => part.split('/'))
    .filter((segment) => segment !== '' && segment !== '.' && segment !== '..')
    .map(encodeURIComponent)
    .join('/');
}

/** The KV v2 endpoint that a request uses. */
export type KvArea = 'data' | 'metadata' | 'subkeys' | 'delete';

/** Returns the path as it appears in policies: `kv/data/media/jellyfin`. */
export function policyPath(mount: VaultMount, area: KvArea, path: VaultPath | ''): string {
  return path === '' ? `${mount}/${area}/` : `${mount}/${area}/${path}`;
}
