/** Lists the open and recently ended incidents of all kinds. */

import type { Call } from '../core/async/call.ts';
import type { RecordKind, RecordStore } from '../engine/records/records.ts';
import { clusterRecord } from './cluster/incidents.ts';
import { dataRecord } from './data/incidents.ts';
import { failureRecord } from './failure/incidents.ts';
import { incidentHistory, uniqueIncidents } from './history.ts';
import type { Incidents } from './incident.ts';
import { linkRecord } from './link/incidents.ts';
import { sealRecord } from './seal/state.ts';
import { snapshotRecord } from './snapshot/incidents.ts';

type StoredIncidents = Incidents & { readonly faultIncidents?: Incidents['incidents'] };

const kinds: readonly { readonly record: RecordKind<StoredIncidents>; readonly subject: string }[] = [
  { record: sealRecord, subject: 'Vault or one of its nodes' },
  { record: dataRecord, subject: 'data that Vault may have lost' },
  { record: linkRecord, subject: 'External Secrets, a secret store or Vault’s TLS certificate' },
  { record: failureRecord, subject: 'failing ExternalSecrets' },
  { record: clusterRecord, subject: 'an unavailable cluster' },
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
    Promise.all(kinds.map(({ record }) => store.of(record).scan(call))),
  ]);
  const open = kinds.flatMap(({ record: { role } }, index) =>
    (current[index]?.readable ?? []).flatMap(({ record, lease }) => {
      const instance = lease.name.slice(role.length + 1) || undefined;
      return [...record.incidents, ...(record.faultIncidents ?? [])].map(({ number, since, endedAt }) => ({
        kind: role,
        instance,
        number,
        since,
        endedAt,
      }));
    }),
  );
  return {
    incidents: uniqueIncidents([...open, ...(history?.record ?? [])]).map(({ kind, since, endedAt }) => ({
      since,
      endedAt,
      subject: kinds.find(({ record }) => record.role === kind)?.subject ?? 'another problem',
    })),
    rejected: current.flatMap((each) => each.rejected).length + (history?.rejected === undefined ? 0 : 1),
  };
}
