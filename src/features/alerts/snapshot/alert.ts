/** Creates the monitor that reports missing snapshots of Vault. */

import { formatObjectName } from '../../../core/names/names.ts';
import type { SnapshotStatus, Snapshots } from '../../../core/ports/snapshots.ts';
import { duplicateCard } from '../cards.ts';
import { Monitor } from '../monitor.ts';
import { type SharedMonitorOptions, withVaultAndCluster } from '../monitor-options.ts';
import { readinessAction, snapshotCard } from './cards.ts';
import { type SnapshotRules, type SnapshotState, snapshotRecord, updateSnapshots } from './incidents.ts';

export interface MonitoredSnapshots {
  readonly snapshots: Snapshots;
  readonly rules: SnapshotRules;
  readonly pollMs: number;
}

/** The snapshots cover only the main Vault, which alerts call `shownName`. */
export function monitorSnapshots(
  options: SharedMonitorOptions,
  { snapshots, rules, pollMs }: MonitoredSnapshots,
  shownName?: string,
): Monitor<SnapshotState, SnapshotStatus> {
  const cronJob = formatObjectName(snapshots.cronJob);
  return new Monitor({
    ...options,
    subject: 'snapshot',
    alertname: 'ChatelaineSnapshots',
    pollMs,
    everyMs: pollMs,
    timeoutMs: 15_000,
    observe: (call) => snapshots.status(call),
    decide: ({ state, seen, at }) => ({ state: updateSnapshots(state, seen, { now: at, rules }) }),
    record: snapshotRecord,
    // Missing snapshots break nothing immediately, so the alert can wait for the end of quiet hours.
    mustWait: options.isQuiet,
    cards: {
      incident: (_, incident) =>
        withVaultAndCluster(snapshotCard(incident, cronJob, rules), shownName, options),
      duplicate: (incident) => duplicateCard(incident, readinessAction),
    },
  });
}
