/** Follows the restart or update of an Argo Rollout until it ends. */

import type { Call } from '../../../core/async/call.ts';
import { pollUntilDeadline } from '../../../core/async/poll.ts';
import type { RolloutBaseline, RolloutOutcome } from '../../../core/ports/workloads.ts';
import { type ChangeWaiter, ignoreUnreachable } from '../../clients/kubernetes/changes.ts';
import type { RolloutContext } from '../context.ts';
import { fetchWorkload } from '../fetch-workload.ts';
import { listPods } from '../list-pods.ts';
import { timedOutRollout } from '../rollout-outcome.ts';
import { evaluateArgoRollout } from './outcome.ts';

export async function awaitArgoRollout(
  context: RolloutContext,
  baseline: RolloutBaseline,
  waiter: ChangeWaiter,
  call: Call,
): Promise<RolloutOutcome> {
  let outcome: RolloutOutcome = timedOutRollout(undefined, 0);
  const pauses = { intervalMs: context.fallbackPollMs, waiter };
  await pollUntilDeadline({ clock: context.clock, call }, pauses, async () => {
    const observed = await observe(context, baseline, call).catch(ignoreUnreachable);
    outcome = observed === 'gone' ? { state: 'gone' } : (observed ?? outcome);
    return outcome.state === 'late' ? undefined : outcome;
  });
  return outcome;
}

/**
 * Reads the Rollout and then its pods, and evaluates them. In the opposite order, the last old pod could be evicted
 * between the two reads. The list would still have that pod while the status reports the restart as done, which looks
 * like a canceled restart.
 */
async function observe(
  context: RolloutContext,
  baseline: RolloutBaseline,
  call: Call,
): Promise<RolloutOutcome> {
  const { uid, argo, rollout } = await fetchWorkload(context.api, baseline.workload, call);
  if (uid !== baseline.uid || argo === undefined) return { state: 'gone' };
  const all = await listPods(context, baseline.workload, call);
  const pods = all.filter(({ phase }) => phase !== 'terminating' && phase !== 'evicted');
  return evaluateArgoRollout(baseline, { argo, rollout, pods });
}
