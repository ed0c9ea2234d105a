/** Decides from repeated checks whether a Vault that has an active node works. */

import { waitAtMost } from '../../../core/async/promises.ts';
import type { Clock } from '../../../core/clock.ts';
import type { Vault, VaultFault } from '../../../core/ports/vault.ts';
import { isAccessFault, isLoginFault } from '../../../core/ports/vault-health.ts';
import { isoTime } from '../../../workflows/health/incident.ts';
import type { SealState } from '../../../workflows/health/seal-state.ts';
import type { Leading } from '../../tasks.ts';

/** `unknown` means that no check has finished since Vault got its leader, or that a failure is too new to report. */
export type ServiceEvidence = 'working' | 'unknown' | NonNullable<SealState['fault']>;

export interface EvidenceOptions extends Partial<Pick<Leading, 'apiServerOutage'>> {
  readonly vault: Pick<Vault, 'fault'>;
  readonly clock: Clock;
  readonly pollMs: number;
  /** How long checks must keep failing. A change of leader fails requests for a few seconds. */
  readonly confirmMs: number;
}

/** A login also needs the API server, which may be restarting. */
const loginPatience = 3;

/** How many leaders in a row must fail a check, if none of them lasts long enough to confirm a fault. */
const maxFailedLeaders = 3;

/** The failed checks since the last success, including those that outlasted their leader. */
interface FailedLeaders {
  readonly count: number;
  readonly lastTerm: number;
  readonly first: CheckStart;
  readonly last: CheckStart;
  readonly fault: VaultFault;
}

interface CheckStart {
  readonly time: string;
  /** On the monotonic clock. */
  readonly at: number;
}

export class VaultEvidence {
  readonly #options: EvidenceOptions;
  #evidence: ServiceEvidence = 'unknown';
  #failingSince: string | undefined;
  /** How long checks have failed while Vault had a leader, and when the last of them began. */
  #failed: { readonly ms: number; readonly at?: number } = { ms: 0 };
  #lastCause: (CheckStart & { readonly cause: VaultFault['cause'] }) | undefined;
  #lacksApiServer = false;
  #pending: Promise<void> | undefined;
  #maxAgeMs: number | undefined;
  /** Changes when Vault loses its leader, so that the result of an earlier check is dropped. */
  #term = 0;
  #failedLeaders: FailedLeaders | undefined;

  constructor(options: EvidenceOptions) {
    this.#options = options;
  }

  /** Whether the last check failed, even if that isn't reported yet. */
  isFailing(): boolean {
    return this.#failingSince !== undefined;
  }

  /** Whether the last check's login was refused while the API server, which Vault needs for it, was down. */
  lacksApiServer(): boolean {
    return this.#lacksApiServer;
  }

  /** Makes the next check distrust older evidence, because another client seems to have trouble with Vault. */
  doubt(): void {
    this.#maxAgeMs = 0;
  }

  /**
   * Discards the evidence. Until the outage is reported, the time for which checks have failed is kept, because a Vault that keeps
   * electing leaders that then fail would otherwise never be reported.
   */
  reset(isReported: boolean): void {
    this.#term += 1;
    this.#evidence = 'unknown';
    this.#maxAgeMs = 0;
    if (isReported) [this.#failingSince, this.#failedLeaders] = [undefined, undefined];
    this.#failed = { ms: this.#failed.ms };
  }

  /** Starts a check unless one is running, and waits for it only briefly, so that a hanging Vault delays no poll. */
  async read(isReported: boolean, signal: AbortSignal): Promise<ServiceEvidence> {
    const { clock, pollMs } = this.#options;
    if (this.#pending === undefined) {
      this.#pending = this.#check(isReported, signal).finally(() => {
        this.#pending = undefined;
      });
      await waitAtMost(clock, pollMs / 4, this.#pending);
    }
    return this.#evidence === 'unknown' && !isReported ? this.#evidenceOfLeaders() : this.#evidence;
  }

  #evidenceOfLeaders(): ServiceEvidence {
    if (this.#failedLeaders === undefined) return 'unknown';
    const { count, first, last, fault } = this.#failedLeaders;
    const hasLasted = last.at - first.at >= this.#confirmMs(fault, false);
    return count >= maxFailedLeaders && hasLasted ? confirmed(fault, first.time) : 'unknown';
  }

  #withFailedLeader(fault: VaultFault, term: number, began: CheckStart): FailedLeaders {
    const { count = 0, lastTerm, first = began } = this.#failedLeaders ?? {};
    return { count: term === lastTerm ? count : count + 1, lastTerm: term, first, last: began, fault };
  }

  #confirmMs(fault: VaultFault, isReported: boolean): number {
    return this.#options.confirmMs * (isLoginFault(fault) && !isReported ? loginPatience : 1);
  }

  async #check(isReported: boolean, signal: AbortSignal): Promise<void> {
    const { vault, clock, confirmMs } = this.#options;
    const term = this.#term;
    const began = { time: isoTime(clock.now()), at: clock.monotonic() };
    const retryMs = typeof this.#evidence === 'object' ? confirmMs : confirmMs / 3;
    const maxAgeMs = Math.min(this.#maxAgeMs ?? Infinity, this.isFailing() ? retryMs : Infinity);
    this.#maxAgeMs = undefined;
    const fault = await vault
      .fault({ signal, requestId: 'health' }, maxAgeMs)
      .then((found) => this.#withoutApiServer(found, isReported))
      .catch(() => 'unknown' as const);
    this.#failedLeaders = typeof fault === 'object' ? this.#withFailedLeader(fault, term, began) : undefined;
    if (term !== this.#term) return;
    if (typeof fault === 'object') this.#noteFailure(fault, began, isReported);
    else [this.#evidence, this.#failingSince] = [fault ?? 'working', undefined];
  }

  /** Vault can't review a login without the API server, which has its own alert. An open emergency needs proof to end. */
  #withoutApiServer(fault: VaultFault | undefined, isReported: boolean): VaultFault | undefined {
    this.#lacksApiServer =
      fault?.cause === 'login-refused' && this.#options.apiServerOutage?.() !== undefined;
    return this.#lacksApiServer && !isReported ? undefined : fault;
  }

  #countFailure(now: number): void {
    const { ms, at = now } = this.#failed;
    this.#failed = { ms: this.#failingSince === undefined ? 0 : ms + now - at, at: now };
  }

  #noteFailure(fault: VaultFault, began: CheckStart, isReported: boolean): void {
    this.#countFailure(began.at);
    this.#failingSince ??= began.time;
    if (this.#lastCause?.cause !== fault.cause) this.#lastCause = { ...began, cause: fault.cause };
    // A check that overlaps the recovery sees one request fail and the next succeed, which looks like another cause.
    const known = typeof this.#evidence === 'object' ? this.#evidence : fault;
    if (known.cause !== fault.cause && began.at - this.#lastCause.at < this.#options.confirmMs) return;
    if (isAccessFault(known) !== isAccessFault(fault)) this.#failingSince = this.#lastCause.time;
    const hasLasted = this.#lacksApiServer || this.#failed.ms >= this.#confirmMs(fault, isReported);
    this.#evidence = hasLasted ? confirmed(fault, this.#failingSince) : 'unknown';
  }
}

function confirmed(fault: VaultFault, since: string): ServiceEvidence {
  return { ...fault, why: fault.why.slice(0, 300), since };
}
