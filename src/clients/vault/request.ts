/** Sends requests to Vault's HTTP API. */

import nodeVault from 'node-vault';
import { z } from 'zod';
import type { Clock } from '../../core/call.ts';
import { ChatelaineError, type ErrorCode } from '../../core/errors.ts';
import type { VaultMount, VaultPath } from '../../core/names.ts';
import { undeleteCommand } from '../../ports/vault.ts';
import { type Answer, exchange, isServerFault, type NoAnswer, type Transport } from '../http.ts';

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

/** Describes a Vault request for error messages and retry decisions. */
export interface Attempt {
  /** The action as a gerund: "writing kv/media/jellyfin". */
  readonly doing: string;
  /** The path as it appears in policies. The request needs `capability` on it. */
  readonly path: string;
  readonly capability: 'read' | 'list' | 'create' | 'patch' | 'update';
  /** Whether the request is a write, which may have been applied even if no response arrived. */
  readonly writes: boolean;
  /** The request is idempotent. */
  readonly isRepeatable?: true;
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

/** Redirects are never followed, because that would send the token to another address. */
export function isRedirect(status: number): boolean {
  return status >= 300 && status < 400;
}

/** 412 comes from a node that hasn't yet replicated an earlier write. */
function isTransient(answer: Answer): boolean {
  return isServerFault(answer) || answer.status === 412 || isRedirect(answer.status);
}

const lookAtReplicas = '`/vault status` shows the replicas.';

/** The error for a request that got no response. */
function noAnswerFault(
  asked: Attempt,
  { isSent: sent, why }: Pick<NoAnswer, 'isSent' | 'why'>,
): ChatelaineError {
  return fault(asked, {
    code: sent && asked.writes ? 'vault-no-answer' : 'vault-unreachable',
    wrong: `Vault ${why}${sent ? '' : '; nothing was sent'}`,
    next: lookAtReplicas,
    open: sent,
  });
}

interface Words {
  readonly code: ErrorCode;
  readonly wrong: string;
  readonly next: string;
  /** True if it is unknown whether a write was applied. */
  readonly open?: boolean;
}

function fault(asked: Attempt, { code, wrong, next, open = false }: Words, status?: number): ChatelaineError {
  const state = open && asked.writes ? 'The change may have been made or not.' : 'Nothing changed.';
  return new ChatelaineError({
    code,
    doing: asked.doing,
    wrong,
    state,
    next,
    isUnsure: open && asked.writes,
    status,
  });
}

const seconds = z.number().nonnegative();

export const Login = z.object({
  auth: z.object({
    client_token: z.string().min(1),
    policies: z.array(z.string()).nullish(),
    lease_duration: seconds,
    renewable: z.boolean(),
  }),
});

/** HashiCorp Vault and OpenBao both return the whole `auth` object from renew-self. */
export const Renewal = z.object({ auth: z.object({ lease_duration: seconds, renewable: z.boolean() }) });

export const TokenFacts = z.object({
  data: z.object({
    ttl: seconds,
    renewable: z.boolean().catch(false),
    policies: z.array(z.string()).nullish(),
    expire_time: z.string().nullish(),
  }),
});

export const Written = z.object({
  data: z.object({ version: z.int().positive(), created_time: z.string() }),
});

const VersionFacts = z.object({
  created_time: z.string(),
  deletion_time: z.string().catch(''),
  destroyed: z.boolean().catch(false),
});

export const Metadata = z.object({
  data: z.object({
    current_version: z.int().nonnegative(),
    oldest_version: z.int().nonnegative(),
    max_versions: z.int().nonnegative(),
    cas_required: z.boolean(),
    updated_time: z.string(),
    versions: z.record(z.string().regex(/^\d{1,9}$/), VersionFacts),
    custom_metadata: z.record(z.string(), z.string()).nullish(),
  }),
});

export type Metadata = z.infer<typeof Metadata>;

export const Subkeys = z.object({ data: z.object({ subkeys: z.record(z.string(), z.unknown()) }) });

export const Keys = z.object({ data: z.object({ keys: z.array(z.string()) }) });

/** The response of sys/capabilities-self: the token's capabilities for each path. */
export const CapabilitiesSelf = z.object({ data: z.record(z.string(), z.array(z.string())) });

/** The body of a 404 for a deleted or destroyed version. A 404 for a path that doesn't exist has no `data`. */
export const GoneVersion = z.union([
  z.object({ data: z.object({ metadata: z.object({ version: z.int(), destroyed: z.boolean() }) }) }),
  z.object({ data: z.object({ version: z.int(), destroyed: z.boolean() }) }),
]);

export const SealStatus = z.object({
  initialized: z.boolean(),
  sealed: z.boolean(),
  t: z.int().nonnegative(),
  n: z.int().nonnegative(),
  progress: z.int().nonnegative(),
  version: z.string().optional(),
  cluster_name: z.string().optional(),
  type: z.string().max(64).catch(''),
  recovery_seal: z.boolean().catch(false),
});

export const Leader = z.object({ ha_enabled: z.boolean(), is_self: z.boolean() });

/** The error for a failure status that the caller doesn't handle itself. */
export function answerFault(asked: Attempt, answer: Answer): ChatelaineError {
  return fault(asked, wordsFor(asked, answer), answer.status);
}

const unseal = 'See which replicas are sealed, and what unseals them, with /vault status.';

/** The error text for transient failures, by HTTP status. */
const notYetWords: Readonly<Record<number, Words>> = {
  412: {
    code: 'vault-unreachable',
    wrong: 'the replica that answered hasn’t caught up yet (HTTP 412)',
    next: lookAtReplicas,
  },
  429: {
    code: 'vault-unreachable',
    wrong: 'Vault is rate limiting the bot (HTTP 429)',
    next: 'Ask again in a minute.',
  },
};

function wordsFor(asked: Attempt, answer: Answer): Words {
  const { status } = answer;
  if (isSealed(answer)) return { code: 'vault-sealed', wrong: 'Vault is sealed', next: unseal };
  if (status === 403) return denied(asked);
  if (isRedirect(status) || (status === 503 && isVaultAnswer(answer))) {
    return {
      // A standby forwards requests, and also responds this way if the active node applied the write and then
      // crashed.
      code: asked.writes ? 'vault-no-answer' : 'vault-unreachable',
      wrong: 'no replica of Vault is active: only a standby answered',
      next: lookAtReplicas,
      open: true,
    };
  }
  const notYet = notYetWords[status];
  if (notYet !== undefined) return notYet;
  if (status < 500) {
    return {
      code: 'vault-unexpected',
      wrong: `Vault refused it (HTTP ${status}) without a reason that the bot knows`,
      next: "Vault's log has the reason.",
    };
  }
  // Vault may have failed partway through a write, or a proxy may have timed out while Vault completed it.
  return {
    code: asked.writes ? 'vault-no-answer' : 'vault-unreachable',
    wrong: `Vault or something in front of it failed (HTTP ${status})`,
    next: lookAtReplicas,
    open: true,
  };
}

/** The body of Vault's error responses, which distinguishes them from a proxy's. */
export const Refusal = z.object({ errors: z.array(z.string()) });

/** This is the only 503 that guarantees that the request was not applied. */
function isSealed({ status, body }: Answer): boolean {
  const errors = Refusal.safeParse(body).data?.errors ?? [];
  return status === 503 && errors.some((each) => each.includes('Vault is sealed'));
}

/**
 * Whether the error came from Vault itself. A service mesh or ingress may return 503 even after forwarding the
 * request.
 */
export function isVaultAnswer({ isJson, body }: Answer): boolean {
  return isJson && Refusal.safeParse(body).success;
}

function denied({ capability, path }: Attempt): Words {
  return {
    code: 'vault-denied',
    wrong: `the bot's policy does not allow ${capability} on ${path}`,
    next: 'Compare the policy in Vault with manifests/vault/chatelaine.hcl.',
  };
}

/** The error for a successful response with an unexpected body, such as a proxy's page or a different API version. */
export function unexpectedAnswer(asked: Attempt, { status }: Pick<Answer, 'status'>): ChatelaineError {
  const words: Words = {
    code: asked.writes ? 'vault-no-answer' : 'vault-unexpected',
    wrong: `the answer (HTTP ${status}) didn’t come from Vault`,
    next: 'Check whether a proxy stands between the bot and Vault.',
    open: true,
  };
  return fault(asked, words, status);
}

/** The error for a path that has no versions. */
export function missingFault({ doing }: Attempt, where: string): ChatelaineError {
  return new ChatelaineError({
    code: 'vault-missing',
    doing,
    wrong: `there is nothing at ${where}`,
    state: 'Nothing changed.',
    next: 'Check which path the ExternalSecret names, and whether it was ever written.',
    status: 404,
  });
}

/** The error for a path whose latest version was deleted or destroyed. */
export function deletedFault(
  { doing }: Attempt,
  where: string,
  { version, destroyed }: { readonly version: number; readonly destroyed: boolean },
): ChatelaineError {
  return new ChatelaineError({
    code: 'vault-deleted',
    doing,
    wrong: `v${version}, the newest at ${where}, was ${destroyed ? 'destroyed' : 'deleted'}`,
    state: 'Nothing changed.',
    next: destroyed
      ? 'It can’t be restored: somebody with the right to write there has to write a new version.'
      : `Somebody with the right to restores it (\`${undeleteCommand(where, version)}\`) or writes a new version.`,
    status: 404,
  });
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
