/** Lists the open and recently ended incidents of all kinds. */

import type { Call } from '../core/call.ts';
import type { RecordKind, RecordStore } from '../engine/records.ts';
import { failureRecord } from './failure-incidents.ts';
import { incidentHistory, uniqueIncidents } from './history.ts';
import type { Incidents } from './incident.ts';
import { sealRecord } from './seal-state.ts';
import { snapshotRecord } from './snapshot-incidents.ts';

const kinds: readonly { readonly record: RecordKind<Incidents>; readonly subject: string }[] = [
  { record: sealRecord, subject: 'a sealed or unreachable Vault node' },
  { record: failureRecord, subject: 'failing ExternalSecrets' },
  { record: snapshotRecord, subject: 'missing Vault snapshots' },
];

export interface RecentIncidents {
  readonly incidents: readonly {
    /** Completes "an incident about …". */
    readonly subject: string;
    readonly since: string;
    readonly endedAt?: string | undefined;
  }[];
  /** The number of records that are unsigned or unreadable. */
  readonly rejected: number;
}

/** Throws Kubernetes errors. */
export async function readRecentIncidents(store: RecordStore, call: Call): Promise<RecentIncidents> {
  const [history, current] = await Promise.all([
    store.of(incidentHistory).get(call),
    Promise.all(kinds.map(({ record }) => store.of(record).get(call))),
  ]);
  const open = kinds.flatMap(({ record }, index) =>
    (current[index]?.record?.incidents ?? []).map(({ number, since, endedAt }) => ({
      kind: record.role,
      number,
      since,
      endedAt,
    })),
  );
  return {
    incidents: uniqueIncidents([...open, ...(history?.record ?? [])]).map(({ kind, ...times }) => ({
      ...times,
      subject: kinds.find(({ record }) => record.role === kind)?.subject ?? 'another problem',
    })),
    rejected: [history, ...current].filter((each) => each?.rejected !== undefined).length,
  };
}
