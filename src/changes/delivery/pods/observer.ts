/** Lists a workload's pods again and again, and knows what those lists show about the time that has passed. */

import type { Pod } from '../../../core/ports/pods.ts';
import { stallMs } from '../../../engine/journal/stalls.ts';
import type { StepContext } from '../../../engine/operation.ts';
import type { PodList } from '../observe-pods.ts';
import { runOf } from './evidence.ts';

/** A kubelet retries its status updates every ten seconds. */
const kubeletCatchUpMs = 15_000;

type ObserverContext = Pick<StepContext<never>, 'clock' | 'id' | 'stalls'>;

type Unreadable = Exclude<PodList, readonly Pod[]>;

/** All durations are on this process's clock, and carry over to a run that resumes after a stall. */
export class PodObserver {
  readonly #context: ObserverContext;
  readonly #list: () => Promise<PodList>;
  /** When each thing that was true in the last list was first seen. */
  readonly #firstSeen: Map<string, number>;
  readonly #seenNow = new Set<string>();
  /** Separate from `#firstSeen`, because a resumed run checks the rollout before it looks for settled pods. */
  readonly #readySince: Map<string, number>;
  #listStalledAt = Number.NEGATIVE_INFINITY;
  #probe: 'unneeded' | 'needed' | 'done' = 'unneeded';

  /** `name` identifies one restart of one workload. */
  constructor(context: ObserverContext, name: string, list: () => Promise<PodList>) {
    this.#context = context;
    this.#list = list;
    this.#firstSeen = context.stalls.timesFor(`${context.id} ${name} seen`);
    this.#readySince = context.stalls.timesFor(`${context.id} ${name} ready`);
  }

  /** Lists the pods and judges them. Does so twice if `judge` has to know that the list is up to date. */
  async check<Result>(judge: (pods: readonly Pod[]) => Result): Promise<Result | Unreadable> {
    this.#probe = 'unneeded';
    const first = await this.#checkOnce(judge);
    if (this.#probe === 'unneeded') return first;
    await this.#context.stalls.probe();
    this.#probe = 'done';
    return this.#checkOnce(judge);
  }

  async #checkOnce<Result>(judge: (pods: readonly Pod[]) => Result): Promise<Result | Unreadable> {
    const { clock } = this.#context;
    const askedAt = clock.monotonic();
    const pods = await this.#list();
    if ('code' in pods || clock.monotonic() - askedAt > stallMs) this.#listStalledAt = clock.monotonic();
    if ('code' in pods) return pods;
    this.#seenNow.clear();
    const result = judge(pods);
    keepOnly(this.#firstSeen, this.#seenNow);
    return result;
  }

  /**
   * Whether kubelets could have reported everything before this list. Ask before concluding something from the absence
   * of news. While only writes stall, lists still answer, and show a crashed pod as healthy and a ready one as starting.
   * So a list only counts if it follows a write, and no recent request has met a stall.
   */
  isUpToDate(): boolean {
    const { clock, stalls } = this.#context;
    const calmMs = Math.min(stalls.msSinceLast(), clock.monotonic() - this.#listStalledAt);
    if (calmMs < kubeletCatchUpMs) return false;
    if (this.#probe === 'unneeded') this.#probe = 'needed';
    return this.#probe === 'done';
  }

  /** Returns for how long something has been true in every list. */
  lastedMs(what: string): number {
    this.#seenNow.add(what);
    return this.#msSinceFirst(this.#firstSeen, what);
  }

  /** Takes all pods that are ready now. Returns those whose containers have been running and ready for this long. */
  settled(ready: readonly Pod[], settleMs: number): readonly Pod[] {
    const keyOf = (pod: Pod): string => `${runOf(pod)} ready at ${pod.readinessSince}`;
    keepOnly(this.#readySince, new Set(ready.map(keyOf)));
    return ready.filter((pod) => this.#msSinceFirst(this.#readySince, keyOf(pod)) >= settleMs);
  }

  #msSinceFirst(times: Map<string, number>, key: string): number {
    const now = this.#context.clock.monotonic();
    const first = times.get(key) ?? now;
    times.set(key, first);
    return now - first;
  }
}

function keepOnly(times: Map<string, number>, keys: ReadonlySet<string>): void {
  for (const key of times.keys()) if (!keys.has(key)) times.delete(key);
}
