/** Judges a restart for which Kubernetes creates no pods. */

import { isKnownError } from '../../core/errors.ts';
import { ResourceName } from '../../core/names/names.ts';
import type { CreationRefusal } from '../../core/reasons/pods.ts';
import type { Reason } from '../../core/reasons/reason.ts';
import type { Pod } from '../../ports/pods.ts';
import type { Workloads } from '../../ports/workloads.ts';
import { type ConsumerProgress, type DeliveryState, formatWorkload } from '../state.ts';
import { hasSwitched } from './servers.ts';

/** Reads the cache. Returns undefined while that is loading, as it may be after a takeover. */
export function findCreationRefusal(
  { workloads }: { readonly workloads: Pick<Workloads, 'workloadsUsing'> },
  consumer: ConsumerProgress,
): CreationRefusal | undefined {
  const secret = ResourceName.safeParse(consumer.secrets?.[0]).data;
  if (secret === undefined) return undefined;
  try {
    return workloads
      .workloadsUsing(consumer.namespace, secret)
      .find((each) => formatWorkload(each) === formatWorkload(consumer))?.creationRefusal;
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return undefined;
  }
}

export function hasNoPods(pods: readonly Pod[]): boolean {
  return pods.every(({ phase }) => phase === 'evicted');
}

interface OtherWorkloads extends Pick<DeliveryState, 'consumers'> {
  /** Set by `splitByCluster`, which hides the workloads of other clusters. Never stored. */
  readonly hasSwitchedElsewhere?: boolean;
}

interface Observation {
  readonly pods: readonly Pod[];
  readonly serving: number;
  readonly refusal: CreationRefusal | undefined;
}

/**
 * An undo can't lift a refusal. It only helps old pods whose value may have stopped working, because a database or
 * another workload has switched to the new one.
 */
export function notCreatedReason(
  { consumers, hasSwitchedElsewhere = false }: OtherWorkloads,
  { before }: ConsumerProgress,
  { pods, serving, refusal }: Observation,
): Reason {
  const failure = { code: 'pods-not-created', serving, before: before?.health } as const;
  if (refusal === undefined) return failure;
  if (hasNoPods(pods)) return { ...failure, refusal, excuse: 'no-pod' };
  return serving === 0 || hasSwitchedElsewhere || consumers.some(hasSwitched)
    ? { ...failure, refusal }
    : { code: 'pods-refused', refusal };
}
