/** Restarts an Argo Rollout with `spec.restartAt`. A change to its pod template would start a canary instead. */

import type { Call } from '../../../core/async/call.ts';
import type { RolloutBaseline, WorkloadName } from '../../../core/ports/workloads.ts';
import type { RolloutContext } from '../context.ts';
import { fetchWorkload, parseWorkload } from '../fetch-workload.ts';

/**
 * An arbitrary `restartAt` for the dry run that reads the API server's clock. The server records its current time in
 * `managedFields` only if the request changes the field.
 */
const placeholderTime = 1_000;

/** Added to the local time if the API server doesn't report its own, in case the local clock is slightly behind. */
const clockMarginMs = 5_000;

/**
 * Sets `spec.restartAt`, so that the controller replaces all current pods. `mark` identifies this request: if the
 * last restart was requested with the same `mark`, nothing is changed. Throws kubernetes-conflict.
 */
export async function restartArgoRollout(
  { api, clock }: RolloutContext,
  workload: WorkloadName,
  { mark, activity }: { readonly mark: string; readonly activity: string },
  call: Call,
): Promise<RolloutBaseline> {
  const current = await fetchWorkload(api, workload, call);
  const { uid, resourceVersion, argo } = current;
  if (argo?.requested?.mark === mark) return { workload, uid, generation: 0, restartAt: argo.restartAt };

  const request = { where: { ...workload, kind: 'Rollout' }, mark, resourceVersion, activity } as const;
  // The controller keeps pods that were created in the second of `restartAt` or later. So the time must be the next
  // second on the API server's clock, or a pod that started just before the Secret changed would be kept.
  const trial = await api.setRestartAt({ ...request, restartAt: placeholderTime, isDryRun: true }, call);
  const now = parseWorkload(workload, trial, activity).argo?.requested?.at ?? clock.now() + clockMarginMs;
  const nextSecond = Math.floor(now / 1_000) * 1_000 + 1_000;
  const restartAt = nextSecond === argo?.restartAt ? nextSecond + 1_000 : nextSecond;
  const patched = parseWorkload(workload, await api.setRestartAt({ ...request, restartAt }, call), activity);
  return { workload, uid, generation: patched.rollout.generation, restartAt };
}
