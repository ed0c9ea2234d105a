/** Calls Vault's auth endpoints to manage a token. */

import { readFile } from 'node:fs/promises';
import { timeoutSignal } from '../../../core/async/timer.ts';
import { type ChatelaineError, type ErrorCode, errorBeforeChange } from '../../../core/errors.ts';
import type { HttpResponse } from '../http.ts';
import {
  isFromVault,
  parseResponse,
  queryInfo,
  type RequestInfo,
  responseError,
  updateInfo,
} from './errors.ts';
import { apiPath, sendRequest, type VaultConnection } from './request.ts';
import { AuthResponse, Renewal, TokenLookup, Wrapped } from './schemas.ts';

export type VaultAuth =
  | {
      readonly kind: 'kubernetes';
      /** The mount path of the auth method: `kubernetes`. */
      readonly mount: string;
      readonly role: string;
      /** The ServiceAccount token. It is read again for each login, because the kubelet replaces it. */
      readonly tokenFile: string;
    }
  | { readonly kind: 'token-file'; readonly file: string };

/** A person's own token. It is never renewed or revoked, and never reads a value. */
export interface OwnToken {
  readonly kind: 'own-token';
  readonly token: () => string | undefined;
  /** The KV mounts. */
  readonly mounts: readonly string[];
  /** Asked before each write. If absent, the token is only used to read. */
  readonly mayWrite?: (() => boolean) | undefined;
}

export interface IssuedToken {
  readonly token: string;
  readonly policies: readonly string[];
  /** Remaining milliseconds; 0 for a token that never expires. */
  readonly ttl: number;
  readonly renewable: boolean;
}

/** Returns undefined if Vault doesn't recognise the token. Safe to repeat. */
export async function lookUpToken(
  connection: VaultConnection,
  token: string,
  signal: AbortSignal,
  onRefusal?: (response: HttpResponse) => undefined,
): Promise<Omit<IssuedToken, 'token'> | undefined> {
  const info = queryInfo('read', 'auth/token/lookup-self', "looking up the bot's token");
  const request = { method: 'GET', path: info.path, headers: { 'x-vault-token': token } } as const;
  const response = await sendRequest(connection, info, request, signal);
  if (response.status === 403) return onRefusal?.(response);
  const { ttl, renewable, policies, expire_time: ends } = parseResponse(info, TokenLookup, response).data;
  // Vault reports 0 both for a token that never expires and in the last second of one that does.
  return {
    policies: policies ?? [],
    ttl: ttl > 0 || typeof ends !== 'string' ? ttl * 1000 : 1000,
    renewable,
  };
}

/**
 * Asks for a wrapped response, which Vault has to store. The response holds nothing secret, and expires after a second.
 * Throws unless it was stored. Safe to repeat.
 *
 * A standby of OpenBao 2.7.3 doesn't forward such a request under `auth/token`, and fails it.
 */
export async function storeWrappedResponse(
  connection: VaultConnection,
  token: string,
  signal: AbortSignal,
): Promise<void> {
  const info = queryInfo('update', 'sys/capabilities-self', 'testing Vault’s storage');
  const headers = { 'x-vault-token': token, 'x-vault-wrap-ttl': '1s' };
  const request = { method: 'POST', path: info.path, headers, json: { paths: [info.path] } } as const;
  parseResponse(info, Wrapped, await sendRequest(connection, info, request, signal));
}

/** Revokes the token in `headers`. Never throws: if revocation fails, the token expires on its own. */
export async function revokeToken(
  connection: VaultConnection,
  headers: Readonly<Record<string, string>>,
): Promise<void> {
  const path = 'auth/token/revoke-self';
  const info = updateInfo(path, "revoking the bot's token");
  const request = { method: 'POST', path, headers } as const;
  await sendRequest(connection, info, request, timeoutSignal(2_000)).catch(() => undefined);
}

/** Gets a token. Throws vault-login, vault-sealed, vault-unreachable, vault-no-answer, vault-unexpected. */
export async function logIn(
  connection: VaultConnection,
  auth: VaultAuth | OwnToken,
  signal: AbortSignal,
): Promise<IssuedToken> {
  if (auth.kind === 'own-token') return useOwnToken(connection, auth.token(), signal);
  if (auth.kind === 'token-file') {
    const token = await readToken(auth.file);
    const lookup = await lookUpToken(connection, token, signal);
    if (lookup === undefined)
      throw authError(`Vault rejected the token in ${auth.file}`, 'Replace it with a valid token.');
    return { token, ...lookup };
  }
  const jwt = await readToken(auth.tokenFile);
  const info = queryInfo('update', `auth/${auth.mount}/login`, 'logging in to Vault');
  const path = apiPath('auth', auth.mount, 'login');
  const request = { method: 'POST', path, json: { role: auth.role, jwt } } as const;
  const response = await sendRequest(connection, info, request, signal);
  if (response.status !== 200) throw refusedAuth(info, auth, response);
  const login = parseResponse(info, AuthResponse, response);
  const { client_token: token, policies, lease_duration: ttl, renewable } = login.auth;
  return { token, policies: policies ?? [], ttl: ttl * 1000, renewable };
}

async function useOwnToken(
  connection: VaultConnection,
  token: string | undefined,
  signal: AbortSignal,
): Promise<IssuedToken> {
  const next = 'Log in with the Vault CLI, or set VAULT_TOKEN.';
  if (token === undefined) throw authError('you aren’t logged in to Vault', next);
  const lookup = /^[\x21-\x7e]+$/.test(token)
    ? await lookUpToken(connection, token, signal, assertNoGateway)
    : undefined;
  if (lookup === undefined) throw authError('your Vault token is invalid or has expired', next);
  return { token, ...lookup };
}

function assertNoGateway(refusal: HttpResponse): undefined {
  if (isFromVault(refusal)) return;
  throw authError(
    'a gateway in front of Vault refused the request (HTTP 403)',
    'If it requires a header, check VAULT_HEADERS.',
  );
}

async function readToken(file: string): Promise<string> {
  const token = await readFile(file, 'utf8').then(
    (text) => text.trim(),
    (error: NodeJS.ErrnoException) => error.code ?? 'unknown',
  );
  // Validate the token before it goes into a header. The HTTP library would reject line breaks and control characters
  // with an error that quotes the token.
  if (/^[\x21-\x7e]{8,}$/.test(token)) return token;
  const why = /^E[A-Z]+$/.test(token) ? ` (${token})` : '';
  throw authError(
    `can’t read a valid token from ${file}${why}`,
    'Check that the file is mounted and contains the token.',
  );
}

function authError(
  problem: string,
  next: string,
  status?: number,
  code: ErrorCode = 'vault-login',
): ChatelaineError {
  return errorBeforeChange({
    code,
    activity: 'logging in to Vault',
    problem,
    next,
    status,
  });
}

function refusedAuth(
  info: RequestInfo,
  { mount, role }: Extract<VaultAuth, { kind: 'kubernetes' }>,
  response: HttpResponse,
): ChatelaineError {
  const { status } = response;
  if (!isFromVault(response) || status === 503 || status === 429 || status < 400)
    return responseError(info, response);
  const how = `auth/${mount}, role ${role}`;
  if (status === 400)
    return authError(
      `the Vault role likely doesn’t exist (${how})`,
      'Create the role as shown in manifests/vault/setup.sh.',
      status,
    );
  if (status === 403) {
    return authError(
      `Vault rejected the bot’s ServiceAccount, or couldn’t verify it with the API server (${how})`,
      'Check that the Vault role matches the namespace, name and token audience of the bot’s ServiceAccount. Also check that Vault can review tokens, as set up in manifests/vault/token-reviewer.yaml.',
      status,
    );
  }
  return authError(
    `Vault failed the bot’s login (${how}, HTTP ${status})`,
    'Check Vault’s log. If only logins fail, check that Vault can reach the API server and review tokens. For the required setup, see manifests/vault/token-reviewer.yaml.',
    status,
    // Treat a 5xx as transient: Vault returns it while electing a leader, for example.
    status >= 500 ? 'vault-unreachable' : 'vault-login',
  );
}

/**
 * Returns undefined if Vault refuses: the token was revoked, has reached its maximum TTL, or lacks permission to
 * renew itself. Safe to repeat.
 *
 * Since 2.6.4 and 2.7.1, OpenBao also reviews the login's JWT at the API server (GHSA-gf3j-hm38-jhh5). It refuses once that
 * JWT has expired, and answers 500 for a token from before the upgrade, which has none stored.
 */
export async function renewToken(
  connection: VaultConnection,
  issued: IssuedToken,
  signal: AbortSignal,
): Promise<IssuedToken | undefined> {
  const info = queryInfo('update', 'auth/token/renew-self', "renewing the bot's token");
  const headers = { 'x-vault-token': issued.token };
  const request = { method: 'POST', path: info.path, headers, json: {} } as const;
  const response = await sendRequest(connection, info, request, signal);
  if (response.status === 400 || response.status === 403) return undefined;
  const { lease_duration: ttl, renewable } = parseResponse(info, Renewal, response).auth;
  // Use at least one second, because 0 would mean that the token never expires.
  return { ...issued, ttl: Math.max(1, ttl) * 1000, renewable };
}
