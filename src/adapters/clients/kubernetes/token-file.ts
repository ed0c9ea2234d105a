/** Authenticates with a token file that the kubelet replaces. */

import { readFileSync } from 'node:fs';
import type { User } from '@kubernetes/client-node';
import type { Clock } from '../../../core/clock.ts';

const authProviderName = 'chatelaine-token-file';

/**
 * How long a token is cached. The kubelet replaces a token after 80% of its lifetime, which is at least ten minutes,
 * so the bot reads the new token well before the old one expires.
 */
const tokenCacheMs = 20_000;

/**
 * Rereads the token file, because the kubelet replaces the token. client-node's own reader does so only once
 * a minute, keeps a refused token until then, and sends the file's trailing line break as part of the token.
 */
export class TokenFile {
  readonly #clock: Clock;
  #token: { readonly text: string; readonly file: string; readonly readAt: number } | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  isAuthProvider(user: User): boolean {
    return (user.authProvider as { readonly name?: string } | undefined)?.name === authProviderName;
  }

  /** Throws if the file can't be read. */
  async applyAuthentication(user: User, options: { headers?: unknown }): Promise<void> {
    const { file } = (user.authProvider as { readonly config: { readonly file: string } }).config;
    options.headers = { ...(options.headers as object), Authorization: `Bearer ${this.#read(file)}` };
  }

  forget(): void {
    this.#token = undefined;
  }

  #read(file: string): string {
    const now = this.#clock.monotonic();
    if (this.#token === undefined || this.#token.file !== file || now - this.#token.readAt > tokenCacheMs) {
      this.#token = { text: readFileSync(file, 'utf8').trim(), file, readAt: now };
    }
    return this.#token.text;
  }
}

export function tokenFileUser(file: string): User {
  return { name: 'chatelaine', authProvider: { name: authProviderName, config: { file } } };
}

export function hasTokenFile(user: User): boolean {
  return user.authProvider?.name === authProviderName;
}
