/** Keeps the bot logged in to Vault. */

import { readFile, stat } from 'node:fs/promises';
import { type Call, untilAborted } from '../../core/call.ts';
import { ChatelaineError, describeUnknown, type ErrorCode, isFault } from '../../core/errors.ts';
import type { Log } from '../../core/log.ts';
import type { VaultSession } from '../../ports/vault.ts';
import type { Answer } from '../http.ts';
import {
  type ApiRequest,
  type Attempt,
  answerFault,
  apiPath,
  isVaultAnswer,
  Login,
  Renewal,
  sendRequest,
  TokenFacts,
  unexpectedAnswer,
  type Wire,
} from './request.ts';

/**
 * Sends a request with the bot's token, and logs in again if Vault no longer recognises that token. Throws
 * vault-unreachable, vault-no-answer, or any login error.
 */
export type RequestAsBot = (attempt: Attempt, request: ApiRequest, call: Call) => Promise<Answer>;

export function createBotClient(wire: Wire, session: Session, log: Log): RequestAsBot {
  async function once(attempt: Attempt, request: ApiRequest, call: Call, token: string): Promise<Answer> {
    const started = wire.clock.monotonic();
    const headers = { ...request.headers, ...actorHeaders(call), 'x-vault-token': token };
    const answer = await sendRequest(wire, attempt, { ...request, headers }, call.signal);
    const ms = Math.round(wire.clock.monotonic() - started);
    const { method } = request;
    log.debug(
      { requestId: call.requestId, method, path: attempt.path, status: answer.status, ms },
      'asked Vault',
    );
    return answer;
  }

  return async (attempt, request, call) => {
    const token = await session.token(call.signal);
    const answer = await once(attempt, request, call, token);
    if (answer.status !== 403) return answer;
    const other = await session.replace(token, call.signal);
    if (other === undefined) return answer;
    /*
     * Retry once, even for a write. Vault checks the token and the policy before a request reaches the secrets
     * engine, so a request that got a 403 was not applied. A second 403 is final.
     */
    return once(attempt, request, call, other);
  };
}

export type VaultAuth =
  | {
      readonly kind: 'kubernetes';
      /** Where the auth method is mounted: `kubernetes`. */
      readonly mount: string;
      readonly role: string;
      /** The ServiceAccount token. It is read again for each login, because the kubelet replaces it. */
      readonly tokenFile: string;
    }
  | { readonly kind: 'token-file'; readonly file: string };

/** For this long after a failed login, callers get the same error without another attempt. */
const failureCacheMs = 1_000;

const minBackoffMs = 1_000;

const maxBackoffMs = 60_000;

const minSleepMs = 1_000;

/** setTimeout takes at most 2^31-1 ms, and fires at once for more: a TTL of 768 h would renew in a loop. */
const maxSleepMs = 24 * 60 * 60_000;

/**
 * Manages the bot's token. It logs in, renews the token after about two thirds of its lifetime, and logs in again if
 * renewal isn't possible. It keeps retrying while Vault is sealed or unreachable, so that the bot can start and help
 * during an outage.
 */
export class Session {
  readonly #wire: Wire;
  readonly #auth: VaultAuth;
  readonly #log: Log;
  readonly #closing = new AbortController();
  #issued: ActiveToken | undefined;
  #attempt: Promise<string> | undefined;
  #failure: { readonly error: unknown; readonly why: string; readonly at: number } | undefined;
  #wake = new AbortController();
  #loop: Promise<void> | undefined;

  constructor(wire: Wire, auth: VaultAuth, log: Log) {
    this.#wire = wire;
    this.#auth = auth;
    this.#log = log;
  }

  /** Logs in and keeps the token renewed in the background. */
  start(): void {
    this.#loop ??= this.#keepAlive();
  }

  describe(): VaultSession {
    const { clock } = this.#wire;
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
    const { clock } = this.#wire;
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
    if ((await lookUpToken(this.#wire, refused, signal)) !== undefined) return undefined;
    // Another caller may have got the same 403 and logged in during the lookup.
    if (newer() !== undefined) return newer();
    this.#issued = undefined;
    this.#log.info({ reason: 'token refused' }, 'logging in to Vault again');
    return untilAborted(this.#logInOnce(), signal);
  }

  /** Stops renewing, and revokes the token unless it came from a token file. */
  async close(): Promise<void> {
    const token = this.#activeToken()?.token;
    this.#closing.abort(stopping());
    await this.#loop;
    await this.#attempt?.catch(() => undefined);
    this.#issued = undefined;
    if (token === undefined || this.#auth.kind === 'token-file') return;
    await revokeToken(this.#wire, { 'x-vault-token': token });
  }

  #activeToken(): ActiveToken | undefined {
    const issued = this.#issued;
    if (issued === undefined || this.#wire.clock.monotonic() >= issued.endsAt) return undefined;
    return issued;
  }

  /** Concurrent callers share one login. */
  #logInOnce(): Promise<string> {
    if (this.#attempt === undefined) {
      this.#attempt = this.#logIn().finally(() => {
        this.#attempt = undefined;
      });
      // The caller may have cancelled by the time it fails, and an unhandled rejection would crash the process.
      this.#attempt.catch(() => undefined);
    }
    return this.#attempt;
  }

  async #logIn(): Promise<string> {
    try {
      const fileState = await this.#fileState();
      this.#store(await logIn(this.#wire, this.#auth, this.#closing.signal), fileState);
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
    const now = this.#wire.clock.monotonic();
    // Renew after about two thirds of the lifetime, with jitter so that bot pods don't all renew at once.
    const renewAt = now + ttl * (0.62 + this.#wire.random() * 0.08);
    this.#issued = { ...issued, endsAt: now + ttl, renewAt, fileState };
    this.#failure = undefined;
  }

  #recordFailure(error: unknown, message: string): void {
    if (this.#closing.signal.aborted) return;
    const why = isFault(error) ? error.wrong : 'a fault of the bot itself';
    this.#failure = { error, why, at: this.#wire.clock.monotonic() };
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
      const well = await this.#logInOrRenew();
      failures = well ? 0 : failures + 1;
      await this.#sleep(well ? this.#msUntilRenewal() : this.#backoff(failures));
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

  /** Renews the token. Logs in again if Vault refuses the renewal, or if the token is close to its maximum TTL. */
  async #renew(issued: IssuedToken): Promise<void> {
    const renewed = issued.renewable ? await this.#tryToRenew(issued) : undefined;
    if (renewed !== undefined) this.#store(renewed, await this.#fileState());
    const isAtItsEnd = renewed === undefined || renewed.ttl < issued.ttl / 2;
    if (renewed === undefined || (isAtItsEnd && this.#auth.kind === 'kubernetes')) await this.#logInOnce();
  }

  async #tryToRenew(issued: IssuedToken): Promise<IssuedToken | undefined> {
    try {
      return await renewToken(this.#wire, issued, this.#closing.signal);
    } catch (error) {
      this.#recordFailure(error, 'renewal of the login to Vault failed');
      throw error;
    }
  }

  #msUntilRenewal(): number {
    return (this.#activeToken()?.renewAt ?? 0) - this.#wire.clock.monotonic();
  }

  #backoff(failures: number): number {
    const wait = Math.min(minBackoffMs * 2 ** (failures - 1), maxBackoffMs);
    return wait * (0.75 + this.#wire.random() / 2);
  }

  /** Sleeps for the given time, or until a login changes the renewal time. */
  async #sleep(milliseconds: number): Promise<void> {
    this.#wake = new AbortController();
    const signal = AbortSignal.any([this.#closing.signal, this.#wake.signal]);
    const wait = Math.min(Math.max(milliseconds, minSleepMs), maxSleepMs);
    await this.#wire.clock.sleep(wait, signal).catch(() => undefined);
  }
}

/** The token in use. Times are from the monotonic clock. */
interface ActiveToken extends IssuedToken {
  readonly endsAt: number;
  readonly renewAt: number;
  /** The fingerprint of the token file when it was read. */
  readonly fileState: string;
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
  wire: Wire,
  token: string,
  signal: AbortSignal,
): Promise<Omit<IssuedToken, 'token'> | undefined> {
  const attempt: Attempt = {
    doing: "looking up the bot's token",
    path: 'auth/token/lookup-self',
    capability: 'read',
    writes: false,
  };
  const answer = await sendRequest(
    wire,
    attempt,
    { method: 'GET', path: attempt.path, headers: { 'x-vault-token': token } },
    signal,
  );
  if (answer.status === 403) return undefined;
  if (answer.status !== 200) throw answerFault(attempt, answer);
  const facts = TokenFacts.safeParse(answer.body);
  if (!facts.success) throw unexpectedAnswer(attempt, answer);
  const { ttl, renewable, policies, expire_time: ends } = facts.data.data;
  // Vault reports 0 both for a token that never expires and in the last second of one that does.
  return {
    policies: policies ?? [],
    ttl: ttl > 0 || typeof ends !== 'string' ? ttl * 1000 : 1000,
    renewable,
  };
}

/** Never throws. If revocation fails, the token expires on its own. */
export async function revokeToken(wire: Wire, headers: Readonly<Record<string, string>>): Promise<void> {
  const path = 'auth/token/revoke-self';
  const attempt: Attempt = { doing: "revoking the bot's token", path, capability: 'update', writes: true };
  const request = { method: 'POST', path, headers } as const;
  await sendRequest(wire, attempt, request, AbortSignal.timeout(2_000)).catch(() => undefined);
}

function stopping(): ChatelaineError {
  return new ChatelaineError({
    code: 'stopping',
    doing: 'asking Vault',
    wrong: 'this replica is shutting down',
    state: 'Nothing changed.',
    next: 'Ask again in a moment.',
  });
}

/** Gets a token. Throws vault-login, vault-sealed, vault-unreachable, vault-no-answer, vault-unexpected. */
export async function logIn(wire: Wire, auth: VaultAuth, signal: AbortSignal): Promise<IssuedToken> {
  if (auth.kind === 'token-file') {
    const token = await readToken(auth.file);
    const facts = await lookUpToken(wire, token, signal);
    if (facts === undefined)
      throw loginFault(`Vault does not know the token in ${auth.file}`, 'Put a valid one there.');
    return { token, ...facts };
  }
  const jwt = await readToken(auth.tokenFile);
  const attempt: Attempt = {
    doing: 'logging in to Vault',
    path: `auth/${auth.mount}/login`,
    capability: 'update',
    writes: false,
  };
  const path = apiPath('auth', auth.mount, 'login');
  const request = { method: 'POST', path, json: { role: auth.role, jwt } } as const;
  const answer = await sendRequest(wire, attempt, request, signal);
  if (answer.status !== 200) throw refusedLogin(attempt, auth, answer);
  const login = Login.safeParse(answer.body);
  if (!login.success) throw unexpectedAnswer(attempt, answer);
  const { client_token: token, policies, lease_duration: ttl, renewable } = login.data.auth;
  return { token, policies: policies ?? [], ttl: ttl * 1000, renewable };
}

async function readToken(file: string): Promise<string> {
  const token = await readFile(file, 'utf8').then(
    (text) => text.trim(),
    (error: NodeJS.ErrnoException) => error.code ?? 'unknown',
  );
  // A header can't contain line breaks or control characters, and the error about that would quote the token.
  if (/^[\x21-\x7e]{8,}$/.test(token)) return token;
  const why = /^E[A-Z]+$/.test(token) ? ` (${token})` : '';
  throw loginFault(`the token in ${file} can’t be used${why}`, 'Check how that file is mounted.');
}

function loginFault(
  wrong: string,
  next: string,
  status?: number,
  code: ErrorCode = 'vault-login',
): ChatelaineError {
  return new ChatelaineError({
    code,
    doing: 'logging in to Vault',
    wrong,
    state: 'Nothing changed.',
    next,
    status,
  });
}

function refusedLogin(
  attempt: Attempt,
  { mount, role }: Extract<VaultAuth, { kind: 'kubernetes' }>,
  answer: Answer,
): ChatelaineError {
  const { status } = answer;
  if (!isVaultAnswer(answer) || status === 503 || status === 429 || status < 400)
    return answerFault(attempt, answer);
  const how = `auth/${mount}, role ${role}`;
  if (status === 400)
    return loginFault(
      `Vault knows no such role (${how})`,
      'Create it: manifests/vault/setup.sh shows how.',
      status,
    );
  if (status === 403) {
    return loginFault(
      `Vault rejects the bot's ServiceAccount, or can’t verify it with the API server (${how})`,
      'Compare the role’s namespace, name and audience with the pod’s, then check manifests/vault/token-reviewer.yaml.',
      status,
    );
  }
  return loginFault(
    `Vault could not check the bot's ServiceAccount (${how}, HTTP ${status})`,
    "Look at Vault's access to the API server: manifests/vault/token-reviewer.yaml and auth/kubernetes/config.",
    status,
    // Treat a 5xx as transient: Vault returns it while electing a leader, for example.
    status >= 500 ? 'vault-unreachable' : 'vault-login',
  );
}

/**
 * Returns undefined if Vault refuses: the token was revoked, has reached its maximum TTL, or lacks permission to
 * renew itself. Safe to repeat.
 */
export async function renewToken(
  wire: Wire,
  issued: IssuedToken,
  signal: AbortSignal,
): Promise<IssuedToken | undefined> {
  const attempt: Attempt = {
    doing: "renewing the bot's token",
    path: 'auth/token/renew-self',
    capability: 'update',
    writes: false,
  };
  const headers = { 'x-vault-token': issued.token };
  const answer = await sendRequest(
    wire,
    attempt,
    { method: 'POST', path: attempt.path, headers, json: {} },
    signal,
  );
  if (answer.status === 400 || answer.status === 403) return undefined;
  if (answer.status !== 200) throw answerFault(attempt, answer);
  const renewal = Renewal.safeParse(answer.body);
  if (!renewal.success) throw unexpectedAnswer(attempt, answer);
  const { lease_duration: ttl, renewable } = renewal.data.auth;
  // Use at least one second, because 0 would mean that the token never expires.
  return { ...issued, ttl: Math.max(1, ttl) * 1000, renewable };
}

/**
 * Returns the headers that identify the user and the request in Vault's audit log. Threat: header injection through a
 * line break.
 */
export function actorHeaders({ actor, requestId }: Call): Record<string, string> {
  return {
    'x-chatelaine-request': headerSafe(requestId),
    ...(actor === undefined ? {} : { 'x-chatelaine-actor': headerSafe(actor.id) }),
  };
}

function headerSafe(text: string): string {
  return text.replace(/[^\w.:@-]/g, '_').slice(0, 64);
}
