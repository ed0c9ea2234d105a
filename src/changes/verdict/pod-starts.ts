/** Estimates how long a workload's pods may take to become ready. */

import type { Pod } from '../../core/ports/pods.ts';

/** Leaves half of a one-minute outage for the rollback. */
const minStartLimitMs = 30_000;

/** A start on a busy node, or with a cold cache, can take several times as long as the last one. */
const slowStartFactor = 4;

/** Returns when the last container of a pod started, or undefined unless all of them are running. */
export function runningSinceOf({ containers }: Pod): number | undefined {
  const starts = containers.filter(({ isInit }) => !isInit).map(({ runningSince }) => runningSince);
  return starts.length > 0 && starts.every((each) => each !== undefined) ? Math.max(...starts) : undefined;
}

/**
 * Returns how long the slowest ready pod took to become ready once its containers ran. A pod that was unready for a
 * moment at some later time makes the result too long, which only means that the bot waits longer.
 */
export function usualStartMs(pods: readonly Pod[]): number | undefined {
  const times = pods.flatMap((pod) => {
    const since = runningSinceOf(pod);
    return pod.isReady && since !== undefined ? Math.max(0, pod.readinessSince - since) : [];
  });
  return times.length === 0 ? undefined : times.reduce((longest, each) => Math.max(longest, each));
}

/** How long a running pod may stay unready: well beyond its usual start, and at least as long as its probes allow. */
export function startLimitMs({ containers }: Pod, usualMs: number): number {
  const allowed = containers.map(({ allowedStartMs = 0 }) => allowedStartMs);
  return Math.max(minStartLimitMs, slowStartFactor * usualMs, ...allowed);
}
