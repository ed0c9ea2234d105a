/** Finds out whether a Vault that has an active node does its work, with as few audited requests as possible. */

import { untilAborted, waitAtMost } from '../../../core/async/promises.ts';
import { type ChatelaineError, isKnownError } from '../../../core/errors.ts';
import type { VaultFault } from '../../../core/ports/vault.ts';
import { type HttpResponse, NoResponse, withTimeout } from '../http.ts';
import { logIn, type OwnToken, revokeToken, type VaultAuth } from './auth.ts';
import { isFromVault, isRedirect, type RequestInfo } from './errors.ts';
import type { VaultConnection } from './request.ts';
import { isServed, type ServingOptions, sendAnonymousRequest } from './serving-check.ts';
import type { Session } from './session.ts';

/** How long a served write and a login are trusted. An idle bot thus adds fewer than four audited requests a minute. */
const trustMs = { write: 20_000, login: 180_000 };

/** How long a failure stands for a caller that sets no age. A view would otherwise contradict another pod's all-clear. */
export const failureTrustMs = 5_000;

const requestTimeoutMs = 6_000;

/** How long a poll of the nodes waits for a write, and how soon it tries a failed one again. */
const pollWrite = { waitMs: 500, retryMs: 5_000 };

export interface HealthCheckOptions extends Pick<ServingOptions, 'address' | 'namespace'> {
  readonly connection: VaultConnection;
  readonly session: Session;
  readonly auth: VaultAuth | OwnToken;
  readonly usesTls: boolean;
}

/**
 * The evidence is a write, because Vault can answer reads from its cache while its storage is full. The probe renews the
 * bot's token, which Vault has to audit and to store. A token outlives a broken auth method, so logins are tested too.
 */
export class HealthCheck {
  readonly #options: HealthCheckOptions;
  #wroteAt = Number.NEGATIVE_INFINITY;
  #loggedInAt = Number.NEGATIVE_INFINITY;
  #connectedAt: number;
  #failsWrites = false;
  #failed: { readonly fault: VaultFault; readonly at: number } | undefined;
  #pending: Promise<VaultFault | undefined> | undefined;

  constructor(options: HealthCheckOptions) {
    this.#options = options;
    this.#connectedAt = options.connection.clock.monotonic();
  }

  /** Takes evidence from a request that the bot makes anyway. A failure only makes the next check send a probe. */
  async observe({ writes }: RequestInfo, request: Promise<HttpResponse>): Promise<HttpResponse> {
    let status = 500;
    try {
      const response = await request;
      status = response.status;
      return response;
    } finally {
      if (isFailure(status)) this.#wroteAt = Number.NEGATIVE_INFINITY;
      else if (writes && status < 300) this.#wroteAt = this.#now();
    }
  }

  /** Implements `Vault.fault`. Concurrent callers share one check. */
  async fault(signal: AbortSignal, wantedAgeMs?: number): Promise<VaultFault | undefined> {
    const failed = this.#failed;
    const maxAgeMs = wantedAgeMs ?? (failed === undefined ? Number.POSITIVE_INFINITY : failureTrustMs);
    const isFresh = (at: number, ms: number): boolean => this.#now() - at < Math.min(ms, maxAgeMs);
    if (failed !== undefined && isFresh(failed.at, trustMs.write)) return failed.fault;
    const loggedInAt = Math.max(this.#loggedInAt, this.#options.session.loggedInAt);
    const testsLogin = failed !== undefined || !isFresh(loggedInAt, trustMs.login);
    const testsWrite = !isFresh(this.#wroteAt, trustMs.write);
    // Connections are replaced together with a probe if there is one, so that both see the same certificate.
    this.#refreshConnections(Math.min(maxAgeMs, (testsWrite ? 0.5 : 1.25) * trustMs.write));
    if (!testsLogin && !testsWrite) return undefined;
    this.#pending ??= this.#check(testsLogin).finally(() => {
      this.#pending = undefined;
    });
    return untilAborted(this.#pending, signal);
  }

  /** Whether Vault failed the last write, or else login, as opposed to refusing it. A slow check counts for the next call. */
  async failsWrites(signal: AbortSignal): Promise<boolean> {
    const check = this.fault(signal, this.#failsWrites ? pollWrite.retryMs : Number.POSITIVE_INFINITY);
    await waitAtMost(this.#options.connection.clock, pollWrite.waitMs, check);
    return this.#failsWrites;
  }

  /** An open connection outlives its certificate, so only a new one shows what other clients get. */
  #refreshConnections(maxAgeMs: number): void {
    const { usesTls, connection } = this.#options;
    if (!usesTls || this.#now() - this.#connectedAt < maxAgeMs) return;
    this.#connectedAt = this.#now();
    connection.transport.reconnect();
  }

  async #check(testsLogin: boolean): Promise<VaultFault | undefined> {
    const fault = await this.#findFault(testsLogin);
    this.#failed = fault && { fault, at: this.#now() };
    if (fault === undefined) [this.#wroteAt, this.#failsWrites] = [this.#now(), false];
    return fault;
  }

  async #findFault(testsLogin: boolean): Promise<VaultFault | undefined> {
    const { session, auth } = this.#options;
    const loginCause = auth.kind === 'kubernetes' ? 'login-refused' : 'token-refused';
    const began = this.#now();
    const noToken = await this.#errorOf((signal) => session.token(signal));
    if (noToken !== undefined) return this.#explain(noToken, loginCause);
    const probe: { result?: Awaited<ReturnType<Session['probe']>> } = {};
    const notStored = await this.#errorOf(async (signal) => {
      // A second attempt keeps a single lost connection from being shown as an outage.
      probe.result = await session.probe(signal).catch(() => session.probe(signal));
    });
    if (notStored !== undefined || probe.result === 'outdated')
      return this.#checkRenewal(notStored, loginCause);
    const unwritable = probe.result === 'read' ? await this.#checkStorage() : undefined;
    return unwritable ?? this.#checkLogin(probe.result, testsLogin && session.loggedInAt < began, loginCause);
  }

  /** Tests a write with a token that can't be renewed. A person's token must not write. */
  async #checkStorage(): Promise<VaultFault | undefined> {
    const { session, auth } = this.#options;
    if (auth.kind === 'own-token') return undefined;
    const store = (signal: AbortSignal): Promise<void> => session.probeStorage(signal);
    const failure = await this.#errorOf((signal) => store(signal).catch(() => store(signal)));
    // A policy that denies the wrapped response says nothing about storage.
    if (failure === undefined || failure.status === 403) return undefined;
    const fault = await this.#explain(failure, 'writes-failing');
    this.#failsWrites ||= fault.cause === 'writes-failing';
    return fault;
  }

  async #checkLogin(
    probed: Awaited<ReturnType<Session['probe']>> | undefined,
    isDue: boolean,
    loginCause: VaultFault['cause'],
  ): Promise<VaultFault | undefined> {
    const { session, auth } = this.#options;
    if (probed !== 'refused' && !isDue) return undefined;
    // If this token can't be renewed, keep the new one, which perhaps can.
    const keepsToken = probed === 'read' && auth.kind === 'kubernetes';
    const refused = await this.#errorOf((signal) =>
      keepsToken ? session.logInAgain(signal) : this.#logIn(signal),
    );
    return refused && this.#explain(refused, loginCause, probed === 'stored');
  }

  /** A person's token is only looked up, and must not write. More requests would only worsen a rate limit. */
  #checkRenewal(
    notRenewed: Failure | undefined,
    loginCause: VaultFault['cause'],
  ): Promise<VaultFault | undefined> {
    const isFinal = notRenewed?.status === 429 || this.#options.auth.kind === 'own-token';
    return notRenewed !== undefined && isFinal
      ? this.#explain(notRenewed, 'writes-failing')
      : this.#logInAgain(notRenewed, loginCause);
  }

  /**
   * A renewal may depend on the login that made the token, and on the API server. So storage is only blamed if a new login
   * fails too, and so does a write that needs neither.
   */
  async #logInAgain(
    notRenewed: Failure | undefined,
    loginCause: VaultFault['cause'],
  ): Promise<VaultFault | undefined> {
    const { session, auth } = this.#options;
    const [refused, notStored] = await Promise.all([
      this.#errorOf((signal) => session.logInAgain(signal)),
      this.#errorOf((signal) => session.probeStorage(signal)),
    ]);
    if (notStored === undefined) return refused && this.#explain(refused, loginCause, true);
    // A Kubernetes login stores a token, whereas a token from a file is only looked up.
    if (refused === undefined && auth.kind === 'kubernetes') return undefined;
    // A policy that denies the wrapped response says nothing about storage.
    const failure = notRenewed ?? (notStored.status === 403 ? undefined : notStored);
    return failure ? this.#explain(failure, 'writes-failing') : refused && this.#explain(refused, loginCause);
  }

  async #logIn(signal: AbortSignal): Promise<void> {
    const { connection, auth } = this.#options;
    const { token } = await logIn(connection, auth, signal);
    this.#loggedInAt = this.#now();
    if (auth.kind === 'kubernetes') await revokeToken(connection, { 'x-vault-token': token });
  }

  async #errorOf(work: (signal: AbortSignal) => Promise<unknown>): Promise<Failure | undefined> {
    return this.#limited(async (signal) => {
      try {
        await work(signal);
        return undefined;
      } catch (error) {
        if (signal.aborted) return { problem: 'Vault didn’t respond in time', status: undefined };
        if (!isKnownError(error)) throw error;
        return error;
      }
    });
  }

  /** A request that needs neither a login nor storage tells whether Vault fails altogether, or only as `cause` says. */
  async #explain(
    { problem, status }: Failure,
    cause: VaultFault['cause'],
    hasStored = false,
  ): Promise<VaultFault> {
    this.#failsWrites = !hasStored && (status === undefined ? cause === 'writes-failing' : isFailure(status));
    if (status === 429) return { cause: 'rate-limited', why: problem };
    const { connection, address, namespace } = this.#options;
    return this.#limited(async (signal) => {
      const answer = await sendAnonymousRequest({ ...connection, address, namespace }, signal);
      if (answer instanceof NoResponse) return faultOfSilence(answer, signal);
      if (!isServed(answer)) return faultOfResponse(answer);
      // A single connection may have failed, or have reached a node that isn't active.
      return { cause: cause === 'writes-failing' && status === 503 ? 'unreachable' : cause, why: problem };
    });
  }

  #limited<T>(work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    return withTimeout(this.#options.connection.clock, new AbortController().signal, requestTimeoutMs, work);
  }

  #now(): number {
    return this.#options.connection.clock.monotonic();
  }
}

type Failure = Pick<ChatelaineError, 'problem' | 'status'>;

/** As opposed to a refusal. A standby that can't forward a request redirects it to the last leader, which may be gone. */
function isFailure(status: number): boolean {
  return status >= 500 || isRedirect(status);
}

function faultOfSilence(error: NoResponse, signal: AbortSignal): VaultFault {
  const { certificate, certificateNames, isSent } = error;
  const why = `Vault ${error.why}`;
  if (certificate !== undefined) return { cause: `certificate-${certificate}`, why, certificateNames };
  return { cause: isSent && signal.aborted ? 'requests-hanging' : 'unreachable', why };
}

function faultOfResponse(response: HttpResponse): VaultFault {
  const { status, needsTls } = response;
  if (needsTls) return { cause: 'unreachable', why: 'Vault requires TLS', needsTls };
  if (status === 429) return { cause: 'rate-limited', why: 'Vault or its proxy answered with HTTP 429' };
  if (isRedirect(status)) return { cause: 'unreachable', why: `the answer was a redirect (HTTP ${status})` };
  if (!isFromVault(response))
    return { cause: 'unreachable', why: `a proxy likely answered (HTTP ${status})` };
  return status === 503
    ? { cause: 'unreachable', why: 'a node that is sealed, or that knows no leader, answered (HTTP 503)' }
    : { cause: 'requests-failing', why: `Vault answered with HTTP ${status}` };
}
