/** Judges a restart for which Kubernetes creates no pods. */

import { isKnownError } from '../../../core/errors.ts';
import { ResourceName } from '../../../core/names/names.ts';
import type { Pod } from '../../../core/ports/pods.ts';
import type { Workloads } from '../../../core/ports/workloads.ts';
import type { CreationRefusal } from '../../../core/reasons/pods.ts';
import type { Reason } from '../../../core/reasons/reason.ts';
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
  readonly serving: number;
  readonly refusal: CreationRefusal | undefined;
}

/**
 * The value is never the cause. The workload counts as failing unless its old pods serve, and nothing has switched to the
 * new value that could lock them out.
 */
export function notCreatedReason(
  { consumers, hasSwitchedElsewhere = false }: OtherWorkloads,
  { before }: ConsumerProgress,
  { serving, refusal }: Observation,
): Reason {
  return refusal === undefined || serving === 0 || hasSwitchedElsewhere || consumers.some(hasSwitched)
    ? { code: 'pods-not-created', serving, before: before?.health, refusal }
    : { code: 'pods-refused', refusal };
}
