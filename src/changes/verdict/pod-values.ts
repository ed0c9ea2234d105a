/** Dates the values that pods hold by when their containers started. */

import type { Container, ContainerReference, Pod } from '../../core/ports/pods.ts';

/** Selects the references to a value. */
export type ReadsValue = (reference: ContainerReference) => boolean;

/**
 * Returns when a pod read the oldest copy of a value that it still holds, or undefined if it holds none. Without
 * `reads`, every container counts. A pod's creation time doesn't date a value, because a pod waits for a missing Secret.
 */
export function valueReadAt({ containers, createdAt, phase }: Pod, reads?: ReadsValue): number | undefined {
  // A pod that is being stopped holds nothing once its last container has exited.
  if (phase !== 'active' && containers.every(({ runningSince }) => runningSince === undefined))
    return undefined;
  const times = containers.flatMap((container) => {
    const references = container.references.filter((each) => reads?.(each) ?? true);
    if (reads !== undefined && references.length === 0) return [];
    // A restarted container gets new environment variables, but may keep the files that were mounted for its first run.
    const keepsMount = references.some(({ readAt }) => readAt === 'pod-start');
    return (keepsMount && container.restartCount > 0 ? createdAt : startOf(container)) ?? [];
  });
  return times.length === 0 ? undefined : Math.min(...times);
}

/** An init container has ended, but the files that it wrote remain. Any other container loses its values as it exits. */
function startOf({ isInit, runningSince, lastExit }: Container): number | undefined {
  return runningSince ?? (isInit ? lastExit?.startedAt : undefined);
}
