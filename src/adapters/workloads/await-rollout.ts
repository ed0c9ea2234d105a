/** Follows a workload's rollout until it ends. */

import type { Call } from '../../core/async/call.ts';
import { pollUntilDeadline } from '../../core/async/poll.ts';
import {
  isReconciled,
  type RolloutBaseline,
  type RolloutOutcome,
  type WorkloadName,
} from '../../core/ports/workloads.ts';
import { ChangeWaiter, ignoreUnreachable } from '../clients/kubernetes/changes.ts';
import { evaluateReconciliation, lateReconciliation } from '../flux/secret-consumers.ts';
import { awaitArgoRollout } from './argo-rollouts/await-rollout.ts';
import type { RolloutContext } from './context.ts';
import { fetchWorkload } from './fetch-workload.ts';
import { evaluateRollout, timedOutRollout } from './rollout-outcome.ts';
import type { WorkloadSummary } from './workload.ts';

/**
 * Records a workload's current state as a baseline, so that its next rollout can be recognised no matter who starts
 * it.
 */
export async function watchRollout(
  { api }: RolloutContext,
  workload: WorkloadName,
  call: Call,
): Promise<RolloutBaseline> {
  const { kind, namespace, name } = workload;
  const { uid, rollout, flux } = await fetchWorkload(api, workload, call);
  const baseline = { workload: { kind, namespace, name }, uid };
  return flux === undefined
    ? {
        ...baseline,
        generation: rollout.generation + 1,
        ...(rollout.revision !== undefined && { values: rollout.revision }),
      }
    : { ...baseline, generation: rollout.generation, values: flux.values };
}

export async function awaitRollout(
  context: RolloutContext,
  baseline: RolloutBaseline,
  call: Call,
): Promise<RolloutOutcome> {
  const { workload } = baseline;
  const waiter = new ChangeWaiter(context.changes, workload.kind, workload, context.clock);
  try {
    if (workload.kind === 'Rollout') return await awaitArgoRollout(context, baseline, waiter, call);
    return await new RolloutWatch(context, baseline, call).run(waiter);
  } finally {
    waiter.close();
  }
}

class RolloutWatch {
  readonly #context: RolloutContext;
  readonly #baseline: RolloutBaseline;
  readonly #call: Call;
  #workload: WorkloadSummary | undefined;
  #lastReadAt: number;

  constructor(context: RolloutContext, baseline: RolloutBaseline, call: Call) {
    this.#context = context;
    this.#baseline = baseline;
    this.#call = call;
    this.#lastReadAt = context.clock.monotonic();
  }

  async run(waiter: ChangeWaiter): Promise<RolloutOutcome> {
    const { clock, fallbackPollMs } = this.#context;
    const intervalMs = (): number => this.#lastReadAt + fallbackPollMs - clock.monotonic();
    const outcome = await pollUntilDeadline({ clock, call: this.#call }, { intervalMs, waiter }, () => {
      this.#updateFromCache();
      return this.#evaluate() ?? this.#readIfDue();
    });
    if (outcome !== undefined) return outcome;
    if (isReconciled(this.#baseline.workload.kind)) return lateReconciliation(this.#workload?.flux);
    const generation = this.#hasSameTemplate() ? Number.POSITIVE_INFINITY : this.#baseline.generation;
    return timedOutRollout(this.#workload?.rollout, generation);
  }

  /**
   * Takes the workload from the cache, but only if the cached copy is at least as new as the last one read, and has
   * the bot's annotation if one was set. No field shows how new a cached HelmRelease is, so HelmReleases are always
   * read from the API server.
   */
  #updateFromCache(): void {
    const { workload, uid, mark } = this.#baseline;
    if (workload.kind === 'HelmRelease') return;
    const cached = this.#context.index.summary(workload);
    if (cached?.uid !== uid || (mark !== undefined && cached.mark !== mark)) return;
    const known = this.#workload?.rollout.generation ?? 0;
    if (cached.rollout.generation >= known) this.#workload = cached;
  }

  #evaluate(): RolloutOutcome | undefined {
    const { workload, generation } = this.#baseline;
    if (this.#workload === undefined) return undefined;
    const { rollout, flux } = this.#workload;
    if (flux !== undefined) return evaluateReconciliation(this.#baseline, flux);
    return this.#hasSameTemplate() ? undefined : evaluateRollout(workload.kind, rollout, generation);
  }

  #hasSameTemplate(): boolean {
    const { values } = this.#baseline;
    return values !== undefined && this.#workload?.rollout.revision === values;
  }

  /** Polls occasionally, in case the watch is broken. */
  async #readIfDue(): Promise<RolloutOutcome | undefined> {
    const { api, clock, fallbackPollMs } = this.#context;
    if (clock.monotonic() - this.#lastReadAt < fallbackPollMs) return undefined;
    const read = await fetchWorkload(api, this.#baseline.workload, this.#call).catch(ignoreUnreachable);
    this.#lastReadAt = clock.monotonic();
    if (read === undefined) return undefined;
    if (read === 'gone' || read.uid !== this.#baseline.uid) return { state: 'gone' };
    this.#workload = read;
    return this.#evaluate();
  }
}
