/** Starts the messages about new apps, one set for each mount. */

import type { BackgroundTask, TaskContext } from '../../tasks.ts';
import { OfferWatch } from './watch.ts';

/** A new app only waits until the other ExternalSecrets of its commit have failed too. */
const defaultWaitSeconds = 3;

export function watchNewApps({ channel, mounts, ...context }: TaskContext): readonly BackgroundTask[] {
  if (channel === undefined) return [];
  const { configuration, fleet, signals } = context;
  const waitMs = (configuration.alerts?.failingSeconds ?? defaultWaitSeconds) * 1000;
  const watches = new Map(
    mounts.map(({ id, ports, instance, vaultName }) => {
      const data = () => signals.dataWatchOf?.(vaultName);
      return [
        id,
        new OfferWatch({ ...context, ...channel, home: fleet.home, ports, instance, waitMs, data }),
      ];
    }),
  );
  signals.coverFailures = async (id, failures, call) => watches.get(id)?.cover(failures, call);
  return [...watches.values()].map(({ store }) => ({
    loops: () => store.loops('messages about new apps'),
    problems: () => store.problems(),
    reports: () => store.reports(),
    flush: (signal) => store.flush(signal),
  }));
}
