/** Handles the login and token endpoints of the mock Vault. */

import { randomBytes } from 'node:crypto';
import type { Reply } from '../http-stand-in.ts';
import { noContent, refuse, secondsOf, unknownToken, type VaultRequest, withData } from './http.ts';

/** A role of the Kubernetes auth method, as created by setup.sh. */
export interface KubernetesRole {
  readonly serviceAccount: { readonly namespace: string; readonly name: string };
  readonly policies: readonly string[];
  /** The token lifetime in milliseconds. */
  readonly ttl: number;
  readonly maxTtl: number;
}

/**
 * Returns the ServiceAccount that a token belongs to, like a TokenReview. Returns undefined if the token is invalid.
 */
export type ReviewToken = (
  jwt: string,
) => Promise<{ readonly namespace: string; readonly name: string } | undefined>;

export interface Auth {
  readonly tokens: Tokens;
  readonly roles: Map<string, KubernetesRole>;
  readonly reviewToken: ReviewToken;
}

/** Answers POST auth/kubernetes/login. */
export async function answerLogin(
  { tokens, roles, reviewToken }: Auth,
  { body }: VaultRequest,
): Promise<Reply> {
  const { role: roleName, jwt } = body;
  if (typeof roleName !== 'string') return refuse(400, 'missing role');
  if (typeof jwt !== 'string') return refuse(400, 'missing jwt');
  const role = roles.get(roleName);
  if (role === undefined) return refuse(400, `invalid role name "${roleName}"`);
  // Vault gives the same answer if the API server can't be reached.
  const account = await reviewToken(jwt).catch(() => undefined);
  if (account === undefined) return refuse(403, 'permission denied');
  const { namespace, name } = role.serviceAccount;
  if (account.name !== name) return refuse(403, 'service account name not authorized');
  if (account.namespace !== namespace) return refuse(403, 'namespace not authorized');
  const token = tokens.create({
    policies: role.policies,
    ttl: role.ttl,
    maxTtl: role.maxTtl,
    displayName: `kubernetes-${namespace}-${name}`,
    path: 'auth/kubernetes/login',
    meta: { role: roleName, service_account_name: name, service_account_namespace: namespace },
  });
  return withData(null, 200, { auth: authOf(token, role.ttl) });
}

/** Answers auth/token/lookup-self, renew-self and revoke-self. The policy was already checked. */
export function answerToken(tokens: Tokens, { path, body, token }: VaultRequest): Reply {
  if (token === undefined) return unknownToken();
  if (path === 'auth/token/lookup-self') return withData(describe(token, tokens.left(token)));
  if (path === 'auth/token/revoke-self') {
    tokens.revoke(token.id);
    return noContent;
  }
  if (!token.renewable) return refuse(400, 'lease is not renewable');
  return withData(null, 200, { auth: authOf(token, tokens.renew(token, secondsOf(body['increment']))) });
}

function authOf(token: Token, lives: number): object {
  return {
    client_token: token.id,
    accessor: token.accessor,
    policies: token.policies,
    token_policies: token.policies,
    metadata: token.meta,
    lease_duration: Math.floor(lives / 1000),
    renewable: token.renewable,
    entity_id: '',
    token_type: 'service',
    orphan: true,
    mfa_requirement: null,
    num_uses: 0,
  };
}

function describe(token: Token, left: number): object {
  const ends = Number.isFinite(left);
  return {
    accessor: token.accessor,
    creation_time: Math.floor(token.createdAt / 1000),
    creation_ttl: token.ttl / 1000,
    display_name: token.displayName,
    entity_id: '',
    expire_time: ends ? new Date(token.expiresAt).toISOString() : null,
    explicit_max_ttl: 0,
    id: token.id,
    issue_time: new Date(token.createdAt).toISOString(),
    meta: token.meta,
    num_uses: 0,
    orphan: true,
    path: token.path,
    policies: token.policies,
    renewable: token.renewable,
    ttl: ends ? Math.floor(left / 1000) : 0,
    type: 'service',
  };
}

export interface Token {
  readonly id: string;
  readonly accessor: string;
  readonly policies: readonly string[];
  readonly displayName: string;
  /** The path that created the token, such as `auth/kubernetes/login`. */
  readonly path: string;
  readonly meta: Readonly<Record<string, string>> | null;
  readonly createdAt: number;
  /** The lifetime in milliseconds. 0 means that the token never expires. */
  readonly ttl: number;
  /** The maximum total lifetime in milliseconds, including renewals. 0 means no limit. */
  readonly maxTtl: number;
  readonly renewable: boolean;
  expiresAt: number;
}

type NewToken = Partial<Pick<Token, 'displayName' | 'path' | 'meta' | 'maxTtl' | 'renewable'>> & {
  readonly policies: readonly string[];
  readonly ttl: number;
};

export class Tokens {
  readonly #tokens = new Map<string, Token>();
  readonly #now: () => number;

  constructor(now: () => number) {
    this.#now = now;
  }

  create(wanted: NewToken, id = `s.${randomBytes(18).toString('base64url').replace(/[-_]/g, 'x')}`): Token {
    const createdAt = this.#now();
    const token: Token = {
      displayName: 'token',
      path: 'auth/token/create',
      meta: null,
      maxTtl: 0,
      renewable: wanted.ttl > 0,
      ...wanted,
      id,
      accessor: randomBytes(12).toString('hex'),
      createdAt,
      expiresAt: wanted.ttl === 0 ? Number.POSITIVE_INFINITY : createdAt + wanted.ttl,
    };
    this.#tokens.set(id, token);
    return token;
  }

  /** Undefined if the token is unknown, revoked or expired. Vault doesn't say which. */
  find(id: string): Token | undefined {
    const token = this.#tokens.get(id);
    if (token === undefined || token.expiresAt <= this.#now()) return undefined;
    return token;
  }

  /** Returns the remaining lifetime in milliseconds, or Infinity if the token never expires. */
  left(token: Token): number {
    return token.expiresAt - this.#now();
  }

  /** Renews a token and returns its new remaining lifetime in milliseconds. */
  renew(token: Token, increment: number | undefined): number {
    const end = token.maxTtl === 0 ? Number.POSITIVE_INFINITY : token.createdAt + token.maxTtl;
    // Read the clock only once. If it advanced between two reads, the TTL in whole seconds would be one too low.
    const now = this.#now();
    token.expiresAt = Math.min(now + (increment ?? token.ttl), end);
    return token.expiresAt - now;
  }

  revoke(id: string): void {
    this.#tokens.delete(id);
  }

  /** Removes all tokens except those that never expire. */
  expireAll(): void {
    for (const token of this.#tokens.values()) if (token.ttl > 0) this.#tokens.delete(token.id);
  }
}
