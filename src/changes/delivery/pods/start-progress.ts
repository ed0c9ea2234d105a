/** Decides how much longer a restarted workload may take to start, given its past and the workloads it may depend on. */

import type { Pod } from '../../../core/ports/pods.ts';
import type { PodProblem } from '../../../core/reasons/pods.ts';
import { runningSinceOf, startLimitMs } from '../../verdict/pod-starts.ts';
import { type ConsumerProgress, formatWorkload } from '../state.ts';
import { runOf } from './evidence.ts';
import type { Peers } from './peers.ts';

/** How long a workload that has no pod serving waits for the other workloads. */
const peerWaitMs = 60_000;

export class StartProgress {
  readonly #name: string;
  readonly #usualMs: number | undefined;
  readonly #peers: Peers;
  readonly #lastedMs: (what: string) => number;
  readonly #crash = Promise.withResolvers<void>();
  #hasCrashed = false;
  #hasWaitedForPeers = false;

  /** `lastedMs` returns for how long something has been true at every check. */
  constructor(consumer: ConsumerProgress, peers: Peers, lastedMs: (what: string) => number) {
    this.#name = formatWorkload(consumer);
    this.#usualMs = consumer.before?.startMs;
    this.#peers = peers;
    this.#lastedMs = lastedMs;
  }

  get firstCrash(): Promise<void> {
    return this.#crash.promise;
  }

  /** Returns infinity while another workload may still switch. */
  peersSwitchedAt(): number | undefined {
    const isWaiting = this.#peers.isPending(this.#name, true) && !this.#hasWaitedForPeers;
    return isWaiting ? Number.POSITIVE_INFINITY : this.#peers.lastSwitch(this.#name);
  }

  /** Between two crashes a pod may be ready, so a workload that has crashed only counts as switched once it has settled. */
  reached(stage: 'rolled-out' | 'settled', now: number): void {
    if (stage === (this.#hasCrashed ? 'settled' : 'rolled-out'))
      this.#peers.report(this.#name, { phase: 'switched', at: now });
  }

  /** Takes note of a pod's problem. Returns the share of the time for a start that an outage has used up. */
  observe(pod: Pod, problem: PodProblem, serving: number): number {
    if (problem.excuse === 'peer') {
      const container = pod.containers.find(({ name }) => name === problem.container);
      this.#hasCrashed = true;
      this.#crash.resolve();
      this.#peers.report(this.#name, { phase: 'crashed', at: container?.lastExit?.startedAt ?? 0 });
      if (serving === 0 && this.#lastedMs('down') >= peerWaitMs) this.#hasWaitedForPeers = true;
    }
    const isUnready = problem.cause === 'not-ready' && problem.excuse === undefined;
    return isUnready && serving === 0 ? this.#shareOfLimit(pod) : 0;
  }

  /** Whether a pod has met the value, and has been unready for so long that it may be waiting for another workload. */
  hasStalled(pod: Pod, { cause, excuse }: PodProblem, rolloutMs: number): boolean {
    if (cause !== 'not-ready' || excuse !== undefined) return false;
    const limitMs = Math.max(startLimitMs(pod, this.#usualMs ?? 0), peerWaitMs);
    return this.#lastedMs(`${pod.name} stalled`) >= Math.min(limitMs, rolloutMs) / 2;
  }

  /** The time to schedule a pod, pull its image and run its init containers doesn't count. */
  #shareOfLimit(pod: Pod): number {
    if (this.#usualMs === undefined || runningSinceOf(pod) === undefined) return 0;
    const limitMs = startLimitMs(pod, this.#usualMs);
    // The pod may be waiting for another workload, so its time starts again when one has switched.
    const lastedMs = this.#lastedMs(`${runOf(pod)} starting after ${this.#peers.lastSwitch(this.#name)}`);
    return lastedMs / (this.#peers.isPending(this.#name) ? Math.max(limitMs, peerWaitMs) : limitMs);
  }
}
