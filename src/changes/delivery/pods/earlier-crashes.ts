/** Tells a crash from before an operation from a new one. Someone may have removed its cause, which only the next start shows. */

import type { Pod } from '../../../core/ports/pods.ts';
import type { PodProblem } from '../../../core/reasons/pods.ts';

/** `first` are the pods as the operation first saw them. */
export function isEarlierCrash(
  problem: PodProblem,
  first: readonly Pod[] | undefined,
  now: readonly Pod[],
): boolean {
  if (problem.cause !== 'crash' && problem.cause !== 'out-of-memory') return false;
  const exitedAt = (pods: readonly Pod[] = []): number | undefined =>
    pods.find(({ name }) => name === problem.pod)?.containers.find(({ name }) => name === problem.container)
      ?.lastExit?.finishedAt;
  return exitedAt(first) !== undefined && exitedAt(first) === exitedAt(now);
}
