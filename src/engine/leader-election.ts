/** Elects the one bot pod that runs the background tasks. */

import { type Call, within } from '../core/async/call.ts';
import type { Clock } from '../core/clock.ts';
import { describeUnknown, isKnownError } from '../core/errors.ts';
import type { Log } from '../core/log.ts';
import type { Lease, Leases, NewLease } from '../core/ports/leases.ts';

export interface LeadershipOptions {
  readonly leases: Leases;
  readonly clock: Clock;
  readonly log: Log;
  /** Identifies this process. No later process uses the same value. */
  readonly owner: string;
  readonly durationSeconds: number;
  /** How long the API server may be unavailable before followers start monitoring too. */
  readonly graceMs: number;
}

/** A time in which this pod's requests for the leader's Lease have all failed. */
export interface ApiServerOutage {
  /** The same for all pods that lost the API server together, because it comes from the last Lease that they saw. */
  readonly id: string;
  /** When the first of those requests was sent, in milliseconds since 1970. */
  readonly since: number;
  readonly why: string;
  /** False while this pod still counts on a leader, so that the bot may yet ride it out. */
  readonly isLeaderless: boolean;
}

/** A leader that stopped without giving up its Lease. */
export interface Predecessor {
  readonly owner: string;
  /**
   * The `ApiServerOutage.id` that it had, if it lost the API server. Undefined if this pod saw it alive, and so has
   * the same ID for any outage that they shared.
   */
  readonly outageId: string | undefined;
  /** When it last renewed the Lease by its own clock, and when this pod took over, in milliseconds since 1970. */
  readonly renewedAt: number;
  readonly replacedAt: number;
}

const leaseName = 'leader';

/**
 * Elects one pod with a Lease. As with journals, the clocks of different machines are never compared: a leader counts
 * as gone when its Lease hasn't changed for the lease duration, by this process's own clock. The leader itself gives
 * up after 70% of the duration, by a clock that keeps running while the process is paused.
 *
 * Alerts must not depend on the systems they warn about. So while the API server doesn't answer, the last leader
 * continues. The other pods start after a grace period, because the last leader may be gone too. Two pods may then
 * send the same alert.
 */
export class Leadership {
  readonly #options: LeadershipOptions;
  #lease: Lease | undefined;
  #renewedAt = 0;
  #observed: { readonly resourceVersion: string; readonly since: number } | undefined;
  /** When the API server last answered, and when a request last failed. */
  #answeredAt: number;
  #failedAt = Number.NEGATIVE_INFINITY;
  #failure = '';
  #failingSince = 0;
  #lastSeen: Lease | undefined;
  #wasLastLeader = false;
  #firstVersion: string | undefined;
  #predecessor: Predecessor | undefined;

  constructor(options: LeadershipOptions) {
    this.#options = options;
    this.#answeredAt = options.clock.monotonic();
  }

  /** Returns this pod's current role. Check it before every action that only the leader may take. */
  role(): Role {
    if (this.#lease !== undefined && !this.#hasLapsed()) return 'leader';
    const now = this.#options.clock.monotonic();
    // A pod acts without an election only if its requests have failed recently. A pod that was merely paused has no
    // recent failure, so it stays a follower until it has tried the API server.
    const failing = this.#failedAt > this.#answeredAt && now - this.#failedAt <= this.#durationMs();
    if (!failing) return 'follower';
    const waitMs = this.#wasLastLeader ? this.#durationMs() * 0.7 : this.#options.graceMs;
    return now - this.#answeredAt >= waitMs ? 'alone' : 'follower';
  }

  /** Describes why no leader can be elected, if that is the case. */
  problem(): string | undefined {
    if (this.#failedAt <= this.#answeredAt || this.role() === 'leader') return undefined;
    const alone = this.role() === 'alone' ? '; this pod runs the background tasks anyway' : '';
    return `no leader can be elected (${this.#failure})${alone}`;
  }

  /** Differs between installations, also in namespaces of the same name. Undefined until the API server has answered. */
  installation(): string | undefined {
    return this.#lastSeen?.uid;
  }

  predecessor(): Predecessor | undefined {
    return this.#predecessor;
  }

  outage(): ApiServerOutage | undefined {
    if (this.#failedAt <= this.#answeredAt) return undefined;
    const seen = this.#lastSeen;
    return {
      id: seen ? outageIdAfter(seen) : this.#options.owner,
      since: this.#failingSince,
      why: this.#failure,
      isLeaderless: this.role() === 'alone',
    };
  }

  /** Takes part in the election until the signal aborts. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const answered = await this.campaign(signal);
      const pause = answered ? this.#durationMs() / 3 : Math.min(1_000, this.#durationMs() / 6);
      await this.#options.clock.sleep(pause, signal).catch(() => undefined);
    }
  }

  /** Acquires the Lease, renews it, or follows its owner. Returns whether the API server answered. Never throws. */
  async campaign(signal: AbortSignal): Promise<boolean> {
    const sentAt = this.#options.clock.now();
    try {
      await within({ signal, requestId: 'leader' }, this.#durationMs() / 3, 'electing a leader', (call) =>
        this.#tryToLead(call),
      );
      this.#answeredAt = this.#options.clock.monotonic();
      return true;
    } catch (error) {
      if (signal.aborted) return false;
      if (this.#failedAt <= this.#answeredAt) {
        this.#options.log.warn({ reason: describeUnknown(error) }, 'no leader can be elected');
        this.#failingSince = sentAt;
      }
      this.#failedAt = this.#options.clock.monotonic();
      this.#failure = isKnownError(error) ? error.problem : describeUnknown(error);
      return false;
    }
  }

  /** Releases the Lease, so that another pod can lead at once. Never throws. */
  async stepDown(signal: AbortSignal): Promise<void> {
    const lease = this.#lease;
    this.#lease = undefined;
    this.#wasLastLeader = false;
    if (lease === undefined) return;
    await within({ signal, requestId: 'leader' }, 2_000, 'handing over', (call) =>
      this.#options.leases.replace({ ...lease, owner: '' }, call),
    ).catch(() => undefined);
  }

  async #tryToLead(call: Call): Promise<void> {
    try {
      if (this.#lease !== undefined) await this.#renew(this.#lease, call);
      else await this.#takeOrFollow(call);
    } catch (error) {
      if (!isKnownError(error, 'kubernetes-conflict', 'kubernetes-missing')) throw error;
      // Another pod wrote the Lease, or the response to our own write was lost.
      this.#lease = undefined;
      await this.#takeOrFollow(call).catch((again: unknown) => {
        if (!isKnownError(again, 'kubernetes-conflict', 'kubernetes-missing')) throw again;
        this.#wasLastLeader = false;
      });
    }
  }

  async #takeOrFollow(call: Call): Promise<void> {
    const { leases, owner, clock } = this.#options;
    const at = clock.monotonic();
    const current = await leases.get(leaseName, call);
    this.#lastSeen = current;
    this.#firstVersion ??= current?.resourceVersion;
    if (current === undefined) {
      this.#setLease(await leases.create(this.#newLease(0), call), at);
    } else if (current.owner === owner) {
      await this.#renew(current, call);
    } else if (current.owner === '' || this.#unchangedMs(current) >= this.#durationOf(current)) {
      await this.#write(current, current.transitions + 1, call);
      this.#notePredecessor(current);
    } else {
      this.#wasLastLeader = false;
    }
  }

  #notePredecessor(lease: Lease): void {
    const { owner, resourceVersion, renewTime } = lease;
    const replacedAt = this.#options.clock.now();
    const renewedAt = Math.min(Date.parse(renewTime) || replacedAt, replacedAt);
    const outageId = resourceVersion === this.#firstVersion ? outageIdAfter(lease) : undefined;
    this.#predecessor = owner === '' ? undefined : { owner, outageId, renewedAt, replacedAt };
  }

  /** A leader that has given up in the meantime takes the Lease again, which counts as a transition. */
  #renew(lease: Lease, call: Call): Promise<void> {
    return this.#write(lease, lease.transitions + (this.#hasLapsed() ? 1 : 0), call);
  }

  #hasLapsed(): boolean {
    return this.#options.clock.monotonic() - this.#renewedAt > this.#durationMs() * 0.7;
  }

  /**
   * Acquires or renews the Lease. The API server rejects the write (409) if anyone else has written since `lease` was
   * read.
   */
  async #write(lease: Lease, transitions: number, call: Call): Promise<void> {
    const at = this.#options.clock.monotonic();
    this.#setLease(
      await this.#options.leases.replace({ ...lease, ...this.#newLease(transitions) }, call),
      at,
    );
  }

  #setLease(lease: Lease, at: number): void {
    if (this.#lease === undefined) this.#options.log.info({ count: lease.transitions }, 'leading');
    this.#lease = lease;
    this.#lastSeen = lease;
    this.#renewedAt = at;
    this.#wasLastLeader = true;
    this.#observed = undefined;
  }

  #unchangedMs({ resourceVersion }: Lease): number {
    const now = this.#options.clock.monotonic();
    if (this.#observed?.resourceVersion !== resourceVersion) this.#observed = { resourceVersion, since: now };
    return now - this.#observed.since;
  }

  /**
   * Returns a Lease's duration in milliseconds, or this pod's own setting if that duration is 0. Threat: a duration
   * of 0 would let this pod take the Lease from a healthy leader.
   */
  #durationOf({ durationSeconds }: Lease): number {
    return durationSeconds > 0 ? durationSeconds * 1000 : this.#durationMs();
  }

  #durationMs(): number {
    return this.#options.durationSeconds * 1000;
  }

  #newLease(transitions: number): NewLease {
    const { owner, durationSeconds, clock } = this.#options;
    return {
      name: leaseName,
      labels: { 'chatelaine.dev/role': 'leader' },
      annotations: {},
      owner,
      durationSeconds,
      renewTime: new Date(clock.now()).toISOString().replace('Z', '000Z'),
      transitions,
    };
  }
}

/** A follower can be cut off without a transition, so the hour tells such outages apart. */
function outageIdAfter({ owner, transitions, renewTime }: Lease): string {
  return `${owner} ${transitions} ${renewTime?.slice(0, 13)}`;
}

/**
 * `alone`: this pod can't reach the API server, so no election is possible, but it monitors anyway. `follower`:
 * another pod leads, or the leader isn't known yet.
 */
export type Role = 'leader' | 'alone' | 'follower';
