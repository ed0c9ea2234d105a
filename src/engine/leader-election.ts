import type { Backoff } from '../core/backoff.ts';
import { backoff } from '../core/backoff.ts';
import type { Call, Clock } from '../core/call.ts';
import { within } from '../core/call.ts';
import { describeUnknown, isKnownError } from '../core/errors.ts';
import type { Log } from '../core/log.ts';
import { describeDuration } from '../core/time.ts';
import type { Lease, Leases, NewLease } from '../ports/leases.ts';

export interface LeadershipOptions {
  readonly leases: Leases;
  readonly clock: Clock;
  readonly log: Log;
  /** Identifies this process. Never used again by a later one. */
  readonly holder: string;
  readonly durationSeconds: number;
  /** How long the API server may be unavailable before replicas that don't lead start to watch, too. */
  readonly graceMs: number;
}

const leaseName = 'leader';

/**
 * Elects one replica by a Lease. As with journals, clocks of different machines are never compared: a leader
 * counts as gone when its Lease has not changed for the Lease's duration by this process's own clock. The
 * leader itself gives up after 70 % of it, by a clock that continues while the process is paused.
 *
 * Alerts must not depend on what they warn about. So while the API server does not answer, the last leader
 * continues, and the others start after a grace period, since the last leader may be gone, too. Then two
 * replicas may report the same.
 */
export class Leadership {
  readonly #options: LeadershipOptions;
  #lease: Lease | undefined;
  #renewedAt = 0;
  #observed: { readonly resourceVersion: string; readonly since: number } | undefined;
  /** When the API server last answered, and when it last failed to. */
  #answeredAt: number;
  #failedAt = Number.NEGATIVE_INFINITY;
  #failure = '';
  #wasLastLeader = false;

  constructor(options: LeadershipOptions) {
    this.#options = options;
    this.#answeredAt = options.clock.monotonic();
  }

  /** Has to be checked each time before acting as the leader. */
  role(): Role {
    const now = this.#options.clock.monotonic();
    if (this.#lease !== undefined && now - this.#renewedAt <= this.#durationMs() * 0.7) return 'leader';
    // A replica that was paused has seen no recent failure: it asks the API server first.
    const failing = this.#failedAt > this.#answeredAt && now - this.#failedAt <= this.#durationMs();
    if (!failing) return 'follower';
    const patience = this.#wasLastLeader ? this.#durationMs() * 0.7 : this.#options.graceMs;
    return now - this.#answeredAt >= patience ? 'alone' : 'follower';
  }

  /** Why nobody can be elected. */
  problem(): string | undefined {
    if (this.#failedAt <= this.#answeredAt || this.role() === 'leader') return undefined;
    const alone = this.role() === 'alone' ? '; this replica watches all the same' : '';
    return `no leader can be elected (${this.#failure})${alone}`;
  }

  /** Stands for election until the signal ends it. */
  async run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const answered = await this.campaign(signal);
      const pause = answered ? this.#durationMs() / 3 : Math.min(1_000, this.#durationMs() / 6);
      await this.#options.clock.sleep(pause, signal).catch(() => undefined);
    }
  }

  /** Takes the Lease, renews it or follows. Returns whether the API server answered. Never throws. */
  async campaign(signal: AbortSignal): Promise<boolean> {
    try {
      await within({ signal, requestId: 'leader' }, this.#durationMs() / 3, 'electing a leader', (call) =>
        this.#tryToLead(call),
      );
      this.#answeredAt = this.#options.clock.monotonic();
      return true;
    } catch (error) {
      if (signal.aborted) return false;
      if (this.#failedAt <= this.#answeredAt)
        this.#options.log.warn({ reason: describeUnknown(error) }, 'no leader can be elected');
      this.#failedAt = this.#options.clock.monotonic();
      this.#failure = isKnownError(error) ? error.wrong : describeUnknown(error);
      return false;
    }
  }

  /** Lets another replica lead at once. Never throws. */
  async stepDown(signal: AbortSignal): Promise<void> {
    const lease = this.#lease;
    this.#lease = undefined;
    this.#wasLastLeader = false;
    if (lease === undefined) return;
    await within({ signal, requestId: 'leader' }, 2_000, 'handing over', (call) =>
      this.#options.leases.replace({ ...lease, holder: '' }, call),
    ).catch(() => undefined);
  }

  async #tryToLead(call: Call): Promise<void> {
    try {
      if (this.#lease !== undefined) await this.#write(this.#lease, this.#lease.transitions, call);
      else await this.#takeOrFollow(call);
    } catch (error) {
      if (!isKnownError(error, 'kubernetes-conflict', 'kubernetes-missing')) throw error;
      // Somebody else wrote it, or we did, and the answer was lost.
      this.#lease = undefined;
      await this.#takeOrFollow(call).catch((again: unknown) => {
        if (!isKnownError(again, 'kubernetes-conflict', 'kubernetes-missing')) throw again;
        this.#wasLastLeader = false;
      });
    }
  }

  async #takeOrFollow(call: Call): Promise<void> {
    const { leases, holder, clock } = this.#options;
    const at = clock.monotonic();
    const current = await leases.get(leaseName, call);
    if (current === undefined) {
      this.#setLease(await leases.create(this.#newLease(0), call), at);
    } else if (current.holder === holder) {
      await this.#write(current, current.transitions, call);
    } else if (current.holder === '' || this.#unchangedMs(current) >= this.#durationOf(current)) {
      await this.#write(current, current.transitions + 1, call);
    } else {
      this.#wasLastLeader = false;
    }
  }

  /** The API server refuses this (409) if anybody has written since `lease` was read. */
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
    this.#renewedAt = at;
    this.#wasLastLeader = true;
    this.#observed = undefined;
  }

  #unchangedMs({ resourceVersion }: Lease): number {
    const now = this.#options.clock.monotonic();
    if (this.#observed?.resourceVersion !== resourceVersion) this.#observed = { resourceVersion, since: now };
    return now - this.#observed.since;
  }

  /** Threat: a duration of 0, which would take it from a healthy leader. */
  #durationOf({ durationSeconds }: Lease): number {
    return durationSeconds > 0 ? durationSeconds * 1000 : this.#durationMs();
  }

  #durationMs(): number {
    return this.#options.durationSeconds * 1000;
  }

  #newLease(transitions: number): NewLease {
    const { holder, durationSeconds, clock } = this.#options;
    return {
      name: leaseName,
      labels: { 'chatelaine.dev/role': 'leader' },
      annotations: {},
      holder,
      durationSeconds,
      renewTime: new Date(clock.now()).toISOString().replace('Z', '000Z'),
      transitions,
    };
  }
}

/**
 * alone: nobody can be elected, because the API server does not answer this replica, which watches all the
 * same. follower: another leads, or nobody knows yet.
 */
export type Role = 'leader' | 'alone' | 'follower';

/** Runs until its signal ends. */
export interface Loop {
  /** For people: "the watch for seals". */
  readonly name: string;
  run(signal: AbortSignal): Promise<void>;
}

export interface LeaderTask {
  /** For people: "the reminders of rotations". */
  readonly name: string;
  readonly everyMs: number;
  /** For each run. */
  readonly timeoutMs: number;
  readonly isLeader: () => boolean;
  readonly work: (call: Call) => Promise<void>;
  /** Drops what this replica knew as the leader: the next one knows better. */
  readonly forget?: () => void;
}

/** Runs a task periodically while this replica leads. If it fails, it is tried again the next time. */
export function everyWhileLeading(
  { clock, log }: { readonly clock: Clock; readonly log: Log },
  { name, everyMs, timeoutMs, isLeader, work, forget }: LeaderTask,
): Loop {
  let isFailing = false;
  async function once(signal: AbortSignal): Promise<void> {
    try {
      await within({ signal, requestId: 'leader' }, timeoutMs, name, work);
      isFailing = false;
    } catch (error) {
      if (signal.aborted) return;
      if (!isKnownError(error)) throw error;
      if (!isFailing)
        log.warn({ name, code: error.code, reason: error.wrong }, 'a task of the leader failed');
      isFailing = true;
    }
  }
  return {
    name,
    async run(signal) {
      while (!signal.aborted) {
        if (isLeader()) await once(signal);
        else forget?.();
        await clock.sleep(everyMs, signal).catch(() => undefined);
      }
    },
  };
}

export interface Supervised {
  /** Which loops have stopped, and why. */
  problems(): readonly string[];
  /** Stops all of them, and resolves once they have stopped. Never throws. */
  close(): Promise<void>;
}

const restartBackoff: Backoff = { initialMs: 1_000, maxMs: 60_000 };

/** The backoff is reset after a loop has run for this long. */
const stableAfterMs = 60_000;

/** Runs loops, and restarts each one that ends or throws, with growing pauses. */
export function supervise(
  loops: readonly Loop[],
  { clock, log }: { readonly clock: Clock; readonly log: Log },
): Supervised {
  const stop = new AbortController();
  const broken = new Map<string, string>();

  async function keep(loop: Loop): Promise<void> {
    const { name } = loop;
    let retry = 0;
    for (let attempt = 1; !stop.signal.aborted; attempt += 1) {
      const began = clock.monotonic();
      broken.delete(name);
      const why = await loop.run(stop.signal).then(() => 'it ended', describeUnknown);
      if (stop.signal.aborted) return;
      if (clock.monotonic() - began > stableAfterMs) retry = 0;
      const pause = backoff(restartBackoff, retry);
      broken.set(name, `${name} stopped (${why}), and begins anew within ${describeDuration(pause)}`);
      log.error({ name, reason: why, attempt, ms: pause }, 'a loop stopped');
      await clock.sleep(pause, stop.signal).catch(() => undefined);
      retry += 1;
    }
  }

  const running = loops.map(keep);
  return {
    problems: () => [...broken.values()],
    async close() {
      stop.abort(new Error('stopping'));
      await Promise.allSettled(running);
    },
  };
}
