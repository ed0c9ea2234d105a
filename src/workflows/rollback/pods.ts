/** Reads from the pods what a rollback has to know: which never got the bad value, and how long the others failed. */

import type { RecheckContext } from '../../changes/delivery/pods/recheck.ts';
import {
  type ConsumerProgress,
  type DeliveryState,
  formatWorkload,
  isUnfinished,
} from '../../changes/delivery/state.ts';
import { workloadNameOf } from '../../changes/delivery/steps/prepare.ts';
import { findPodProblem } from '../../changes/verdict/pod-health.ts';
import { valueReadAt } from '../../changes/verdict/pod-values.ts';
import type { Call } from '../../core/async/call.ts';
import { decisionCall } from '../../core/async/decision.ts';
import { attempt } from '../../core/async/interruption.ts';
import { mapConcurrently } from '../../core/async/map-concurrently.ts';
import type { Pod } from '../../core/ports/pods.ts';
import type { StepContext } from '../../engine/operation.ts';
import { isBrokenByChange } from './conditions.ts';
import { type RollbackItem, restoredVersionOf } from './state.ts';

/** For the times that the result shows. */
const viewTimeoutMs = 5_000;

const maxConcurrentLists = 8;

/** Returns undefined if the pods can't be listed. */
async function listPods(
  context: RecheckContext,
  consumer: ConsumerProgress,
  call: Call = context.within(viewTimeoutMs),
): Promise<readonly Pod[] | undefined> {
  return attempt(context.call, async () => {
    const pods = await context.workloads.pods(workloadNameOf(consumer), call);
    return pods.filter(({ phase }) => phase !== 'evicted');
  }).recover(() => undefined);
}

/**
 * Spares the pods that have been running since before the rotation, such as those in a cluster whose turn never came.
 * Must run after the Secrets have the old value again, so that no pod can still pick up the bad one. Safe to repeat.
 */
export async function keepUntouchedPods(
  context: StepContext<DeliveryState>,
  item: RollbackItem,
): Promise<void> {
  const rotated = new Map(item.consumers.map((each) => [formatWorkload(each), each]));
  const consumers = await mapConcurrently(context.state.consumers, maxConcurrentLists, async (consumer) => {
    const earlier = rotated.get(formatWorkload(consumer));
    // Such a pod may have an even older credential, which is about to be revoked, or the value of a skipped version.
    const mayDiffer = item.hasIssuer === true || restoredVersionOf(item) < item.version - 1;
    if (mayDiffer && (earlier?.state === 'skipped' || earlier?.state === 'waiting')) return consumer;
    return earlier === undefined || !isUnfinished(consumer) ? consumer : spare(context, consumer, earlier);
  });
  context.update({ consumers: [...consumers] });
}

/** `earlier` is the workload as the rotation left it. */
async function spare(
  context: RecheckContext,
  consumer: ConsumerProgress,
  earlier: ConsumerProgress,
): Promise<ConsumerProgress> {
  const { before, state } = earlier;
  const wasRestarted = state !== 'skipped' && state !== 'waiting';
  if (before === undefined || (wasRestarted && consumer.by !== 'reloader')) return consumer;
  const pods = await listPods(context, consumer, decisionCall(context));
  if (pods === undefined) return consumer;
  const touched = pods.filter((pod) => (valueReadAt(pod) ?? Number.POSITIVE_INFINITY) > before.lastStartAt);
  if (!wasRestarted) return touched.length === 0 ? untouched(consumer) : consumer;
  const kept = before.revisions.filter((each) => touched.every(({ revision }) => revision !== each));
  return withoutRevisions(consumer, kept);
}

function untouched({ outdated: _outdated, ...consumer }: ConsumerProgress): ConsumerProgress {
  return { ...consumer, by: 'nobody', state: 'skipped', reason: { code: 'kept-old-value' } };
}

/**
 * Reloader puts a hash of the Secret into the pod template, so the old value brings back the old revision. Its pods
 * stay, and mustn't be taken for pods that missed the restart.
 */
function withoutRevisions(consumer: ConsumerProgress, kept: readonly string[]): ConsumerProgress {
  const { before } = consumer;
  if (before === undefined) return consumer;
  return {
    ...consumer,
    before: { ...before, revisions: before.revisions.filter((each) => !kept.includes(each)) },
  };
}

/** Returns the earliest time at which a broken workload is known to have failed. */
export async function findFailureStart(
  context: RecheckContext,
  { consumers, noticedAt }: RollbackItem,
): Promise<number> {
  const rules = { now: context.clock.now(), settleMs: Number.POSITIVE_INFINITY };
  const times = await mapConcurrently(
    consumers.filter(isBrokenByChange),
    maxConcurrentLists,
    async (each) => {
      const since = findPodProblem((await listPods(context, each)) ?? [], rules)?.since ?? noticedAt;
      // A pod without a probe that has been ready for days didn't fail before it got the value.
      return Math.max(since, each.newPods?.since ?? noticedAt);
    },
  );
  return Math.min(noticedAt, ...times);
}

/** Returns when the last broken workload became ready again, or undefined if the restore didn't verify all of them. */
export async function findRecovery(
  context: RecheckContext,
  { consumers, restore }: RollbackItem,
): Promise<number | undefined> {
  const broken = consumers.filter(isBrokenByChange);
  const verified = new Set(restore?.consumers.filter(({ state }) => state === 'ready').map(formatWorkload));
  if (!broken.every((each) => verified.has(formatWorkload(each)))) return undefined;
  const now = context.clock.now();
  if (broken.length === 0) return now;
  const times = await mapConcurrently(broken, maxConcurrentLists, async (each) => {
    const pods = (await listPods(context, each)) ?? [];
    const newest = Math.max(0, ...pods.map(({ readinessSince }) => readinessSince));
    // If only pods from before the rotation are left, the failure ended when the broken ones were removed.
    return newest > (each.newPods?.since ?? 0) ? newest : now;
  });
  return Math.max(...times);
}
