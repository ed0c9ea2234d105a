/** Watches the pods of an operation that has finished several deliveries, which may be in different mounts. */

import { mapConcurrently } from '../core/async/map-concurrently.ts';
import { poll } from '../core/async/poll.ts';
import type { VaultPath } from '../core/names/names.ts';
import { watchIntervalMs, watchPods } from '../delivery/pods/recheck.ts';
import type { ConsumerProgress } from '../delivery/state.ts';
import type { WatchContext } from '../engine/operation.ts';
import type { ViewName } from '../ports/fleet.ts';
import { retractVerifiedVersion } from '../secrets/metadata/record-version.ts';

export interface FinishedDelivery {
  /** Absent if it is the view in which the operation runs. */
  readonly view?: ViewName | undefined;
  readonly consumers: readonly ConsumerProgress[];
  /** The KV version that was delivered, if any. */
  readonly written?: { readonly path: VaultPath; readonly version?: number | undefined } | undefined;
}

const maxConcurrentDeliveries = 4;

/**
 * Checks the pods until one fails, and then returns the updated consumers of each delivery in which one did. Returns
 * undefined if none has failed after `timeoutMs`.
 */
export function watchDeliveries(
  context: WatchContext<unknown>,
  deliveries: readonly FinishedDelivery[],
  timeoutMs: number,
): Promise<readonly (ConsumerProgress[] | undefined)[] | undefined> {
  const intervalMs = watchIntervalMs(deliveries.flatMap(({ consumers }) => consumers));
  return poll(context, { intervalMs, timeoutMs }, async () => {
    const changes = await mapConcurrently(deliveries, maxConcurrentDeliveries, async (delivery) => {
      const { view, consumers, written } = delivery;
      const { clock, call, log } = context;
      const { workloads, vault } = context.portsFor(() => (written ? [written.path] : []), view);
      const inView = { workloads, vault, clock, call, log, within: (ms: number) => context.within(ms) };
      const changed = await watchPods(inView, consumers, 0);
      if (changed !== undefined && written !== undefined) await retractVerifiedVersion(inView, written);
      return changed;
    });
    return changes.some((each) => each !== undefined) ? changes : undefined;
  });
}
