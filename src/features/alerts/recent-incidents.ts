/** Lists the open and recently ended incidents of all kinds. */

import type { Call } from '../../core/async/call.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import type { CommandContext } from '../../interfaces/dispatcher/command.ts';
import type { ActivityEntry } from '../../workflows/review/activity.ts';
import { incidentHistory, uniqueIncidents } from './history.ts';
import { incidentRecords } from './records.ts';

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
    Promise.all(incidentRecords.map(({ record }) => store.of(record).scan(call))),
  ]);
  const open = incidentRecords.flatMap(({ record: { name } }, index) =>
    (current[index]?.readable ?? []).flatMap(({ record, lease }) => {
      const instance = lease.name.slice(name.length + 1) || undefined;
      return [...record.incidents, ...(record.faultIncidents ?? [])].map(({ number, since, endedAt }) => ({
        kind: name,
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
      subject: incidentRecords.find(({ record }) => record.name === kind)?.subject ?? 'another problem',
    })),
    rejected: current.flatMap((each) => each.rejected).length + (history?.rejected === undefined ? 0 : 1),
  };
}

/** Lists the start and end of recent incidents. `rejected` counts unreadable records. */
export async function incidentActivity({
  records,
  noSigningKey,
  call,
}: CommandContext): Promise<{ readonly entries: readonly ActivityEntry[]; readonly rejected: number }> {
  if (noSigningKey !== undefined) return { entries: [], rejected: 0 };
  const { incidents, rejected } = await readRecentIncidents(records, call);
  const author = { by: undefined, system: 'Chatelaine' };
  const entries = incidents.flatMap(({ subject, since, endedAt }) => [
    { ...author, at: since, what: `opened an incident about ${subject}` },
    ...(endedAt === undefined
      ? []
      : [{ ...author, at: endedAt, what: `closed the incident about ${subject}` }]),
  ]);
  return { entries, rejected };
}
