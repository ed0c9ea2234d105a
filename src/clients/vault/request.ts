/** Sends requests to Vault's HTTP API. */

import nodeVault from 'node-vault';
import type { Clock } from '../../core/call.ts';
import type { VaultMount, VaultPath } from '../../core/names.ts';
import type { Answer, NoAnswer, Transport } from '../http.ts';
import { exchange, isServerFault } from '../http.ts';
import type { Attempt } from './errors.ts';
import { isRedirect, noAnswerFault } from './errors.ts';

/** Sends one request and returns the response, whatever its status. Throws NoAnswer. */
export type Ask = (request: ApiRequest, signal: AbortSignal) => Promise<Answer>;

/** A request to Vault's API. */
export interface ApiRequest {
  readonly method: 'GET' | 'POST' | 'PATCH';
  /** Relative to /v1/, with every segment encoded. */
  readonly path: string;
  readonly headers?: Readonly<Record<string, string>>;
  readonly json?: Readonly<Record<string, unknown>>;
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
export function openClient(address: string, namespace: string | undefined, transport: Transport): Ask {
  const send = ({ method, uri: url, headers, json, signal }: TransportRequest): Promise<Answer> => {
    const body = json === undefined ? undefined : JSON.stringify(json);
    return transport.send({ method, url, headers, body, signal });
  };
  const client = Object.assign(
    nodeVault({ endpoint: address, 'request-promise': { defaults: () => send }, debug: () => undefined }),
    {
      token: '',
      namespace: namespace ?? '',
      pathPrefix: '',
      handleVaultResponse: (answer: unknown) => Promise.resolve(answer),
    },
  );
  return async ({ method, path, headers, json }, signal) => {
    const type = method === 'PATCH' ? 'application/merge-patch+json' : 'application/json';
    const answer: unknown = await client.request({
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
    return answer as Answer;
  };
}

export interface Wire {
  readonly ask: Ask;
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
  { ask, transport, clock, random }: Wire,
  asked: Attempt,
  request: ApiRequest,
  caller: AbortSignal,
): Promise<Answer> {
  const options = {
    clock,
    random,
    doing: asked.doing,
    timeoutMs,
    isRepeatable: request.method === 'GET' || asked.isRepeatable === true,
    isTransient,
    toFault: (error: NoAnswer) => noAnswerFault(asked, error),
  };
  return exchange(options, caller, async (signal) => {
    const answer = await ask(request, signal);
    if (isOfOneReplica(answer.status)) transport.reconnect();
    return answer;
  });
}

/**
 * Whether the status comes from a sealed node, or a standby without a leader. A new connection may reach a healthy
 * node.
 */
function isOfOneReplica(status: number): boolean {
  return status === 503 || isRedirect(status);
}

/** 412 comes from a node that hasn't yet replicated an earlier write. */
function isTransient(answer: Answer): boolean {
  return isServerFault(answer) || answer.status === 412 || isRedirect(answer.status);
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
