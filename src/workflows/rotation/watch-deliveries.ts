/** Watches the pods of an operation that has finished several deliveries, which may be in different mounts. */

import type { Delivery } from '../../changes/delivery/deliveries.ts';
import { watchIntervalMs, watchPods } from '../../changes/delivery/pods/watch.ts';
import type { ConsumerProgress } from '../../changes/delivery/state.ts';
import { watchVersion } from '../../changes/write/watch-version.ts';
import { mapConcurrently } from '../../core/async/map-concurrently.ts';
import { poll } from '../../core/async/poll.ts';
import type { WatchContext } from '../../engine/operation.ts';

const maxConcurrentDeliveries = 4;

/**
 * Checks the pods until `watchPods` reports a change, and then returns the updated consumers of each delivery that
 * changed, by its index. Returns undefined if none has changed after `timeoutMs`.
 */
export function watchDeliveries(
  context: WatchContext<unknown>,
  deliveries: readonly Delivery[],
  timeoutMs: number,
): Promise<ReadonlyMap<number, ConsumerProgress[]> | undefined> {
  const intervalMs = watchIntervalMs(deliveries.flatMap(({ consumers }) => consumers));
  return poll(context, { intervalMs, timeoutMs }, async () => {
    const changes = await mapConcurrently(deliveries, maxConcurrentDeliveries, async (delivery) => {
      const { index, view, consumers, written } = delivery;
      const { workloads, vault } = context.portsFor(() => (written ? [written.path] : []), view);
      const inView = { ...context, workloads, vault };
      const changed = await (written
        ? watchVersion(inView, written, consumers, 0)
        : watchPods(inView, consumers, 0));
      return changed === undefined ? [] : [[index, changed] as const];
    });
    const changed = new Map(changes.flat());
    return changed.size > 0 ? changed : undefined;
  });
}
