/** Creates the monitor that reports a Vault node which keeps restarting. */

import { type Restart, type RestartState, restartRecord } from '../../../workflows/health/restarts.ts';
import { duplicateCard, vaultStatusAction } from '../cards.ts';
import { Monitor } from '../monitor.ts';
import { type SharedMonitorOptions, withVaultAndCluster } from '../monitor-options.ts';
import type { VaultObserver } from '../seal/observe.ts';
import { restartLoopCard } from './cards.ts';
import { updateRestarts } from './incidents.ts';

export function monitorRestarts(
  options: SharedMonitorOptions,
  { instance, shownName }: Record<'instance' | 'shownName', string | undefined>,
  { restarts, addresses }: VaultObserver,
): Monitor<RestartState, readonly Restart[]> {
  return new Monitor({
    ...options,
    subject: 'restart',
    everyMs: options.pollMs,
    timeoutMs: undefined,
    observe: async (): Promise<readonly Restart[]> => [...restarts.latest.values()],
    decide: ({ state, seen, at }) => ({ state: updateRestarts(state, seen, at) }),
    record: { ...restartRecord, instance },
    cards: {
      incident: (_, loop) =>
        withVaultAndCluster(restartLoopCard(loop, addresses.get(loop.node)), shownName, options),
      duplicate: (loop) => duplicateCard(loop, vaultStatusAction),
    },
  });
}
