/** Creates the monitor that reports a Vault node which keeps restarting. */

import type { Call } from '../../../core/async/call.ts';
import { type Restart, type RestartState, restartRecord } from '../../../workflows/health/restarts.ts';
import { duplicateCard, vaultStatusAction } from '../cards.ts';
import { Monitor } from '../monitor.ts';
import { type SharedMonitorOptions, withVaultAndCluster } from '../monitor-options.ts';
import type { VaultObserver } from '../seal/observe.ts';
import { restartLoopCard } from './cards.ts';
import { updateRestarts } from './incidents.ts';
import { mayBeSamePod, type PodSource } from './pods.ts';

export function monitorRestarts(
  options: SharedMonitorOptions,
  { instance, shownName, workloads }: Record<'instance' | 'shownName', string | undefined> & PodSource,
  { restarts, addresses }: VaultObserver,
): Monitor<RestartState, readonly Restart[]> {
  const source = { workloads, home: options.home };
  // The pods are listed once for each restart.
  const counts = new WeakMap<Restart, boolean>();
  async function observe(call: Call): Promise<readonly Restart[]> {
    const latest = [...restarts.latest.values()];
    for (const each of latest.filter((restart) => !counts.has(restart)))
      counts.set(each, await mayBeSamePod(source, { at: each.at, address: addresses.get(each.node) }, call));
    return latest.filter((each) => counts.get(each));
  }
  return new Monitor({
    ...options,
    subject: 'restart',
    alertname: 'ChatelaineVaultRestarts',
    everyMs: options.pollMs,
    timeoutMs: undefined,
    observe,
    decide: ({ state, seen, at }) => ({ state: updateRestarts(state, seen, at) }),
    record: { ...restartRecord, instance },
    cards: {
      incident: (_, loop) =>
        withVaultAndCluster(restartLoopCard(loop, addresses.get(loop.node)), shownName, options),
      duplicate: (loop) => duplicateCard(loop, vaultStatusAction),
    },
  });
}
