/** Stores the tokens of the mock Vault. */

import { randomBytes } from 'node:crypto';

export interface Token {
  readonly id: string;
  readonly accessor: string;
  readonly policies: readonly string[];
  readonly displayName: string;
  /** The path that created the token, such as `auth/kubernetes/login`. */
  readonly path: string;
  readonly meta: Readonly<Record<string, string>> | null;
  /** The ServiceAccount token of the login, if the release stores it. */
  readonly jwt?: string;
  readonly createdAt: number;
  /** The lifetime in milliseconds. 0 means that the token never expires. */
  readonly ttl: number;
  /** The maximum total lifetime in milliseconds, including renewals. 0 means no limit. */
  readonly maxTtl: number;
  readonly renewable: boolean;
  expiresAt: number;
}

type NewToken = Partial<Pick<Token, 'displayName' | 'path' | 'meta' | 'jwt' | 'maxTtl' | 'renewable'>> & {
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
