/** Restarts a workload by annotating it. */

import type { KubernetesApi } from '../../clients/kubernetes/api.ts';
import { annotateOnce } from '../../clients/kubernetes/api.ts';
import { ChangeWaiter } from '../../clients/kubernetes/changes.ts';
import { unexpectedAnswer } from '../../clients/kubernetes/errors.ts';
import type { Call } from '../../core/call.ts';
import { ChatelaineError } from '../../core/errors.ts';
import { isTimeout } from '../../core/interruption.ts';
import { formatObjectName } from '../../core/names.ts';
import { plural } from '../../core/text.ts';
import type { RolloutBaseline, RolloutOutcome, WorkloadKind, WorkloadName } from '../../ports/workloads.ts';
import { isFluxKind } from '../../ports/workloads.ts';
import type { DeliveryContext } from '../delivery-context.ts';
import { ignoreUnreachable } from '../delivery-context.ts';
import { evaluateFlux, lateFlux } from '../flux/secret-consumers.ts';
import type { RolloutStatus, WorkloadSummary } from './workload.ts';
import { readWorkload } from './workload.ts';

export async function restart(
  { api, cache, guard }: DeliveryContext,
  workload: WorkloadName,
  mark: string,
  call: Call,
): Promise<RolloutBaseline> {
  const { kind, namespace, name } = workload;
  const doing = `${kind === 'Kustomization' ? 'asking Flux to reconcile' : 'restarting'} ${kind} ${formatObjectName(workload)}`;
  if (kind === 'CronJob' || kind === 'HelmRelease') throw notRestartable(kind, doing);
  await guard.require(kind, doing, call);
  const what = kind === 'Kustomization' ? 'reconcile' : 'restart';
  const change = { where: { kind, namespace, name }, what, mark, doing } as const;
  const { metadata } = await annotateOnce(api, change, cache.workloads.summary(workload), call);
  return {
    workload: { kind, namespace, name },
    uid: metadata.uid,
    generation: metadata.generation ?? 0,
    ...(kind === 'Kustomization' ? { mark } : {}),
  };
}

function notRestartable(kind: 'CronJob' | 'HelmRelease', doing: string): ChatelaineError {
  return new ChatelaineError({
    code: 'kubernetes-unexpected',
    doing,
    wrong: `a ${kind} can’t be restarted`,
    state: 'Nothing changed.',
    next: `Its next ${kind === 'CronJob' ? 'run' : 'upgrade'} reads the new value.`,
  });
}

/** Records the baseline for the next rollout, no matter who starts it. */
export async function watchRollout(
  { api }: DeliveryContext,
  workload: WorkloadName,
  call: Call,
): Promise<RolloutBaseline> {
  const { kind, namespace, name } = workload;
  const { uid, rollout, flux } = await fetchWorkload(api, workload, call);
  const ticket = { workload: { kind, namespace, name }, uid };
  return flux === undefined
    ? { ...ticket, generation: rollout.generation + 1 }
    : { ...ticket, generation: rollout.generation, values: flux.values };
}

export async function awaitRollout(
  context: DeliveryContext,
  ticket: RolloutBaseline,
  call: Call,
): Promise<RolloutOutcome> {
  const { workload } = ticket;
  const waiter = new ChangeWaiter(context.cache.changes, workload.kind, workload, context.clock);
  try {
    return await new RolloutWatch(context, ticket, call).run(waiter);
  } finally {
    waiter.close();
  }
}

class RolloutWatch {
  readonly #context: DeliveryContext;
  readonly #ticket: RolloutBaseline;
  readonly #call: Call;
  #workload: WorkloadSummary | undefined;
  #lastReadAt: number;

  constructor(context: DeliveryContext, ticket: RolloutBaseline, call: Call) {
    this.#context = context;
    this.#ticket = ticket;
    this.#call = call;
    this.#lastReadAt = context.clock.monotonic();
  }

  async run(waiter: ChangeWaiter): Promise<RolloutOutcome> {
    const { signal } = this.#call;
    while (!signal.aborted) {
      this.#updateFromCache();
      const outcome = this.#evaluate() ?? (await this.#readIfDue());
      if (outcome !== undefined) return outcome;
      await waiter.next(
        this.#lastReadAt + this.#context.fallbackPollMs - this.#context.clock.monotonic(),
        signal,
      );
    }
    if (!isTimeout(signal)) throw signal.reason;
    return isFluxKind(this.#ticket.workload.kind)
      ? lateFlux(this.#workload?.flux)
      : lateRollout(this.#workload?.rollout, this.#ticket.generation);
  }

  /**
   * Uses the cached object only if it is at least as new as the last read and the bot's annotation. A HelmRelease has
   * no field that would show this, so it is always read from the API server.
   */
  #updateFromCache(): void {
    const { workload, uid, mark } = this.#ticket;
    if (workload.kind === 'HelmRelease') return;
    const cached = this.#context.cache.workloads.summary(workload);
    if (cached?.uid !== uid || (mark !== undefined && cached.mark !== mark)) return;
    const known = this.#workload?.rollout.generation ?? 0;
    if (cached.rollout.generation >= known) this.#workload = cached;
  }

  #evaluate(): RolloutOutcome | undefined {
    const { workload, generation } = this.#ticket;
    if (this.#workload === undefined) return undefined;
    const { rollout, flux } = this.#workload;
    return flux === undefined
      ? evaluateRollout(workload.kind, rollout, generation)
      : evaluateFlux(this.#ticket, flux);
  }

  /** Polls occasionally, in case the watch is broken. */
  async #readIfDue(): Promise<RolloutOutcome | undefined> {
    const { api, clock, fallbackPollMs } = this.#context;
    if (clock.monotonic() - this.#lastReadAt < fallbackPollMs) return undefined;
    const read = await fetchWorkload(api, this.#ticket.workload, this.#call).catch(ignoreUnreachable);
    this.#lastReadAt = clock.monotonic();
    if (read === undefined) return undefined;
    if (read === 'gone' || read.uid !== this.#ticket.uid) return { state: 'gone' };
    this.#workload = read;
    return this.#evaluate();
  }
}

/** The outcome of a rollout that didn't finish in time. */
export function lateRollout(rollout: RolloutStatus | undefined, minGeneration: number): RolloutOutcome {
  if (rollout === undefined) return { state: 'late', ready: 0, wanted: 0, message: 'it was not seen' };
  const { desired, ready, updated } = rollout;
  if (rollout.generation < minGeneration) {
    return { state: 'late', ready: 0, wanted: desired, message: 'no rollout has begun' };
  }
  if (rollout.observedGeneration < rollout.generation) {
    return {
      state: 'late',
      ready: 0,
      wanted: desired,
      message: "the cluster's controller has not taken it up",
    };
  }
  // Old pods may be ready too, so only the ready pods beyond their number are certainly new.
  const readyOfNew = Math.max(0, Math.min(ready - oldPodCount(rollout), updated));
  return { state: 'late', ready: readyOfNew, wanted: desired, message: describeProgress(rollout) };
}

function oldPodCount({ total, updated }: RolloutStatus): number {
  return Math.max(0, total - updated);
}

function describeProgress(rollout: RolloutStatus): string {
  const { desired, updated, available } = rollout;
  const oldPods = oldPodCount(rollout);
  return oldPods === 0
    ? `${updated} of ${desired} pods replaced, ${available} available`
    : `${updated} of ${desired} pods replaced, ${oldPods} old ${plural(oldPods, 'one still runs', 'ones still run')}`;
}

/**
 * The outcome once the rollout has ended; undefined until then. Like `kubectl rollout status`, this looks
 * only at the status.
 */
export function evaluateRollout(
  kind: WorkloadKind,
  rollout: RolloutStatus,
  minGeneration: number,
): RolloutOutcome | undefined {
  const { generation, observedGeneration, desired } = rollout;
  if (generation < minGeneration || observedGeneration < generation) return undefined;
  const isStuck = rollout.conditions.some(
    ({ type, reason }) => type === 'Progressing' && reason === 'ProgressDeadlineExceeded',
  );
  if (isStuck) {
    return {
      state: 'failed',
      reason: 'ProgressDeadlineExceeded',
      message: `its new pods were not ready in time: ${describeProgress(rollout)}`,
    };
  }
  const isReplaced = rollout.updated >= desired && rollout.total <= rollout.updated;
  const isSettled = kind !== 'StatefulSet' || !rollout.revisionsDiffer;
  const isServing = rollout.ready >= desired && rollout.available >= desired;
  return isReplaced && isSettled && isServing ? { state: 'ready', replicas: desired } : undefined;
}

async function fetchWorkload(
  api: KubernetesApi,
  workload: WorkloadName,
  call: Call,
): Promise<WorkloadSummary> {
  const { kind, namespace, name } = workload;
  const where = { kind, namespace, name };
  const doing = `reading ${kind} ${formatObjectName(workload)}`;
  const object = await api.get(where, doing, call);
  try {
    return readWorkload(kind, object);
  } catch {
    throw unexpectedAnswer({ verb: 'get', where, doing });
  }
}
