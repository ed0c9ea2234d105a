/** Keeps the bot logged in to Vault. */

import { stat } from 'node:fs/promises';
import { type Backoff, backoff } from '../../../core/async/backoff.ts';
import { untilAborted } from '../../../core/async/promises.ts';
import {
  type ChatelaineError,
  describeUnknown,
  errorBeforeChange,
  isKnownError,
} from '../../../core/errors.ts';
import type { Log } from '../../../core/log.ts';
import type { VaultSession } from '../../../core/ports/vault.ts';
import {
  type IssuedToken,
  logIn,
  lookUpToken,
  type OwnToken,
  renewToken,
  revokeToken,
  storeWrappedResponse,
  type VaultAuth,
} from './auth.ts';
import type { VaultConnection } from './request.ts';

/** For this long after a failed login, callers get the same error without another attempt. */
const failureCacheMs = 1_000;

const authBackoff: Backoff = { initialMs: 1_000, maxMs: 60_000, jitter: [0.75, 1.25] };

const minSleepMs = 1_000;

/** The kubelet replaces a ServiceAccount token two minutes or more before it expires, so it outlasts a login by this much. */
const minJwtLifeMs = 60_000;

/**
 * The longest single sleep. setTimeout fires at once for a delay above 2^31-1 ms, so without this cap a token with a
 * TTL of 768 h would make the renewal loop spin.
 */
const maxSleepMs = 24 * 60 * 60_000;

/**
 * Manages the bot's token. It logs in, renews the token after about two thirds of its lifetime, and logs in again if
 * renewal isn't possible. It keeps retrying while Vault is sealed or unreachable, so that the bot can start and help
 * during an outage.
 */
export class Session {
  readonly #connection: VaultConnection;
  readonly #auth: VaultAuth | OwnToken;
  readonly #log: Log;
  readonly #closing = new AbortController();
  #issued: ActiveToken | undefined;
  #pendingLogin: Promise<string> | undefined;
  #failure: { readonly error: unknown; readonly why: string; readonly at: number } | undefined;
  #wake = new AbortController();
  #loop: Promise<void> | undefined;
  /** The token that `probe` couldn't renew. */
  #notRenewed: ActiveToken | undefined;
  #loggedInAt = Number.NEGATIVE_INFINITY;

  constructor(connection: VaultConnection, auth: VaultAuth | OwnToken, log: Log) {
    this.#connection = connection;
    this.#auth = auth;
    this.#log = log;
  }

  /** Logs in and keeps the token renewed in the background. */
  start(): void {
    if (this.#auth.kind !== 'own-token') this.#loop ??= this.#keepAlive();
  }

  describe(): VaultSession {
    const { clock } = this.#connection;
    const issued = this.#activeToken();
    const known = {
      method: this.#auth.kind,
      ...(this.#auth.kind === 'kubernetes' ? { role: this.#auth.role } : {}),
      ...(this.#failure === undefined ? {} : { why: this.#failure.why }),
    };
    if (issued === undefined)
      return { ...known, state: this.#failure === undefined ? 'logged-out' : 'failing' };
    const expires = new Date(clock.now() + issued.endsAt - clock.monotonic());
    return {
      ...known,
      state: 'logged-in',
      policies: issued.policies,
      ...(issued.ttl === 0 ? {} : { expires: expires.toISOString() }),
    };
  }

  /** Returns the current token, logging in first if there is none. Throws if the login fails. */
  async token(signal: AbortSignal): Promise<string> {
    const issued = this.#activeToken();
    if (issued !== undefined && (await this.#fileState()) === issued.fileState) return issued.token;
    const { clock } = this.#connection;
    if (this.#failure !== undefined && clock.monotonic() - this.#failure.at < failureCacheMs)
      throw this.#failure.error;
    return untilAborted(this.#logInOnce(), signal);
  }

  /**
   * Returns a new token to retry with after a 403, or undefined if the token is still valid and the policy denied the
   * request. Both cases give the same 403, so this looks up the token in Vault. Throws if the login fails.
   */
  async replace(refused: string, signal: AbortSignal): Promise<string | undefined> {
    const newer = (): string | undefined => {
      const token = this.#activeToken()?.token;
      return token === refused ? undefined : token;
    };
    if (newer() !== undefined) return newer();
    if ((await lookUpToken(this.#connection, refused, signal)) !== undefined) return undefined;
    // Another caller may have got the same 403 and logged in during the lookup.
    if (newer() !== undefined) return newer();
    this.#issued = undefined;
    this.#log.info({ reason: 'token refused' }, 'logging in to Vault again');
    return untilAborted(this.#logInOnce(), signal);
  }

  /** When the session last logged in, by the monotonic clock. */
  get loggedInAt(): number {
    return this.#loggedInAt;
  }

  /** Replaces the token, although it may still work. Throws if the login fails, and then keeps the token. */
  async logInAgain(signal: AbortSignal): Promise<void> {
    await untilAborted(this.#logInOnce(), signal);
  }

  /**
   * Makes Vault store something, by renewing the token. Only looks up a token that can't be renewed, or that is a
   * person's. `outdated` means that the token works, but only a new one can be renewed. Throws unless Vault answers.
   */
  async probe(signal: AbortSignal): Promise<'stored' | 'read' | 'outdated' | 'refused'> {
    const issued = this.#activeToken();
    if (issued === undefined) return 'refused';
    const mayRenew = issued.renewable && this.#auth.kind !== 'own-token' && this.#notRenewed !== issued;
    if (mayRenew && (await renewToken(this.#connection, issued, signal)) !== undefined) return 'stored';
    this.#notRenewed = issued;
    if ((await lookUpToken(this.#connection, issued.token, signal)) !== undefined)
      return mayRenew && this.#mayHaveExpiredJwt() ? 'outdated' : 'read';
    // The next request logs in again.
    if (this.#issued === issued) this.#issued = undefined;
    return 'refused';
  }

  /** Makes Vault store something without involving the auth method. Throws unless it did. */
  async probeStorage(signal: AbortSignal): Promise<void> {
    await storeWrappedResponse(this.#connection, await this.token(signal), signal);
  }

  /** Stops renewing, and revokes the token if the session logged in to get it. */
  async close(): Promise<void> {
    const token = this.#activeToken()?.token;
    this.#closing.abort(stopping());
    await this.#loop;
    await this.#pendingLogin?.catch(() => undefined);
    this.#issued = undefined;
    if (token === undefined || this.#auth.kind !== 'kubernetes') return;
    await revokeToken(this.#connection, { 'x-vault-token': token });
  }

  #mayHaveExpiredJwt(): boolean {
    const ageMs = this.#connection.clock.monotonic() - this.#loggedInAt;
    return this.#auth.kind === 'kubernetes' && ageMs >= minJwtLifeMs;
  }

  #activeToken(): ActiveToken | undefined {
    const issued = this.#issued;
    if (issued === undefined || this.#connection.clock.monotonic() >= issued.endsAt) return undefined;
    return issued;
  }

  /** Concurrent callers share one login. */
  #logInOnce(): Promise<string> {
    if (this.#pendingLogin === undefined) {
      this.#pendingLogin = this.#logIn().finally(() => {
        this.#pendingLogin = undefined;
      });
      // The caller may have cancelled by the time it fails, and an unhandled rejection would crash the process.
      this.#pendingLogin.catch(() => undefined);
    }
    return this.#pendingLogin;
  }

  async #logIn(): Promise<string> {
    try {
      const fileState = await this.#fileState();
      this.#store(await logIn(this.#connection, this.#auth, this.#closing.signal), fileState);
      this.#loggedInAt = this.#connection.clock.monotonic();
      this.#log.info({ method: this.#auth.kind }, 'logged in to Vault');
      // Wake the renewal loop, because the new token has a different renewal time.
      this.#wake.abort();
      return this.#issued?.token ?? '';
    } catch (error) {
      this.#recordFailure(error, 'login to Vault failed');
      throw error;
    }
  }

  #store(issued: IssuedToken, fileState: string): void {
    const ttl = issued.ttl === 0 ? Number.POSITIVE_INFINITY : issued.ttl;
    const now = this.#connection.clock.monotonic();
    // Renew after about two thirds of the lifetime, with jitter so that bot pods don't all renew at once.
    const renewAt = now + ttl * (0.62 + this.#connection.random() * 0.08);
    this.#issued = { ...issued, endsAt: now + ttl, renewAt, fileState };
    this.#failure = undefined;
  }

  #recordFailure(error: unknown, message: string): void {
    if (this.#closing.signal.aborted) return;
    const why = isKnownError(error) ? error.problem : 'internal error';
    this.#failure = { error, why, at: this.#connection.clock.monotonic() };
    this.#log.warn({ code: describeUnknown(error), reason: why }, message);
  }

  /** Returns a fingerprint that changes when the token file is replaced. It is empty for Kubernetes auth. */
  async #fileState(): Promise<string> {
    if (this.#auth.kind !== 'token-file') return '';
    return stat(this.#auth.file).then(
      ({ mtimeMs, size, ino }) => `${mtimeMs} ${size} ${ino}`,
      () => 'missing',
    );
  }

  async #keepAlive(): Promise<void> {
    let failures = 0;
    while (!this.#closing.signal.aborted) {
      const succeeded = await this.#logInOrRenew();
      failures = succeeded ? 0 : failures + 1;
      await this.#sleep(succeeded ? this.#msUntilRenewal() : this.#backoff(failures));
    }
  }

  /** Logs in or renews, whichever is due. Returns whether it succeeded. */
  async #logInOrRenew(): Promise<boolean> {
    const issued = this.#activeToken();
    try {
      if (issued === undefined) await this.#logInOnce();
      else if (this.#msUntilRenewal() <= 0) await this.#renew(issued);
      return true;
    } catch {
      return false;
    }
  }

  /** Renews the token. Logs in again if the renewal fails, or if the token is close to its maximum TTL. */
  async #renew(issued: IssuedToken): Promise<void> {
    const renewed = issued.renewable ? await this.#tryToRenew(issued) : undefined;
    if (renewed !== undefined) this.#store(renewed, await this.#fileState());
    const isNearMaxTtl = renewed === undefined || renewed.ttl < issued.ttl / 2;
    if (renewed === undefined || (isNearMaxTtl && this.#auth.kind === 'kubernetes')) await this.#logInOnce();
  }

  async #tryToRenew(issued: IssuedToken): Promise<IssuedToken | undefined> {
    try {
      return await renewToken(this.#connection, issued, this.#closing.signal);
    } catch (error) {
      this.#recordFailure(error, 'renewal of the login to Vault failed');
      // A token from before an upgrade may never be renewable again. See `renewToken`.
      if (this.#auth.kind === 'kubernetes' && isKnownError(error) && error.status === 500) return undefined;
      throw error;
    }
  }

  #msUntilRenewal(): number {
    return (this.#activeToken()?.renewAt ?? 0) - this.#connection.clock.monotonic();
  }

  #backoff(failures: number): number {
    return backoff(authBackoff, failures - 1, this.#connection.random);
  }

  /** Sleeps for the given time, or until a login changes the renewal time. */
  async #sleep(milliseconds: number): Promise<void> {
    this.#wake = new AbortController();
    const signal = AbortSignal.any([this.#closing.signal, this.#wake.signal]);
    const wait = Math.min(Math.max(milliseconds, minSleepMs), maxSleepMs);
    await this.#connection.clock.sleep(wait, signal).catch(() => undefined);
  }
}

/** The token in use. Times are from the monotonic clock. */
interface ActiveToken extends IssuedToken {
  readonly endsAt: number;
  readonly renewAt: number;
  /** The fingerprint of the token file when it was read. */
  readonly fileState: string;
}

function stopping(): ChatelaineError {
  return errorBeforeChange({
    code: 'stopping',
    activity: 'sending a request to Vault',
    problem: 'this bot pod is shutting down',
    next: 'Try again in a moment.',
  });
}
