/** Creates the monitor that reports data which Vault may have lost. */

import type { PastLeaks } from '../../../core/ports/past-leaks.ts';
import type { Vault } from '../../../core/ports/vault.ts';
import { aboutVault } from '../../../workflows/health/named-vault.ts';
import { type DataMount, DataObserver } from '../../../workflows/lost-data/observe.ts';
import {
  type DataObservation,
  type DataState,
  dataRecord,
  updateData,
} from '../../../workflows/lost-data/record.ts';
import { duplicateCard, vaultStatusAction } from '../cards.ts';
import { Monitor, type MonitorOptions } from '../monitor.ts';
import { type SharedMonitorOptions, withClusterTiming } from '../monitor-options.ts';
import type { MonitoredVault } from '../seal/alert.ts';
import { Aftermath } from './aftermath.ts';
import { dataCard } from './cards.ts';
import { DataWatch, dataCheckTimeoutMs } from './data-watch.ts';

/** Pass `nodes` if no seal monitor polls them. */
export function monitorData(
  options: SharedMonitorOptions & Pick<MonitorOptions<DataState, DataObservation>, 'mustWait'>,
  vault: Pick<MonitoredVault, 'instance' | 'shownName' | 'mention'> & {
    readonly mounts: readonly DataMount[];
    readonly pastLeaks: PastLeaks;
  },
  nodes?: Pick<Vault, 'replicas'>,
): DataWatch {
  const { mounts, instance, shownName } = vault;
  const observer = new DataObserver({ ...options, mounts, instance });
  const aftermath = new Aftermath({ ...options, mounts, pastLeaks: vault.pastLeaks }, observer);
  const health = () => mounts.flatMap(({ secretSync }) => secretSync.syncHealth());
  const monitor = new Monitor<DataState, DataObservation>({
    ...withClusterTiming(options),
    subject: 'Vault data',
    alertname: 'ChatelaineVaultData',
    // The all-clear after a seal waits for this monitor.
    runsAlone: true,
    timeoutMs: dataCheckTimeoutMs,
    async observe(call, state) {
      if (nodes !== undefined)
        observer.noteNodes({ replicas: await nodes.replicas(call), evidence: 'unknown' });
      return aftermath.observe(call, state);
    },
    decide: ({ state, seen, at }) => ({ state: updateData(state, seen, at) }),
    onDecided(before, after) {
      if (after.last > before.last) options.log.warn({ name: shownName }, 'Vault may have lost data');
    },
    forget: () => observer.forget(),
    record: { ...dataRecord, instance },
    cards: {
      incident: ({ lastLoss }, incident) =>
        aboutVault(shownName, dataCard({ ...incident, lastLoss }, health(), vault)),
      duplicate: (incident) => duplicateCard(incident, vaultStatusAction),
    },
  });
  return new DataWatch(monitor, observer, options.clock);
}
