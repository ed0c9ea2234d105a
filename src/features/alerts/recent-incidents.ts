/** Lists the open and recently ended incidents of all kinds. */

import type { CommandContext } from '../../interfaces/dispatcher/command.ts';
import type { ActivityEntry } from '../../workflows/review/activity.ts';
import { incidentHistory, type PastIncident, uniqueIncidents } from './history.ts';
import { incidentRecords } from './records.ts';

/** Lists the start and end of recent incidents. `rejected` counts unreadable records. Throws Kubernetes errors. */
export async function incidentActivity({
  records: store,
  noSigningKey,
  call,
}: CommandContext): Promise<{ readonly entries: readonly ActivityEntry[]; readonly rejected: number }> {
  if (noSigningKey !== undefined) return { entries: [], rejected: 0 };
  const [history, current] = await Promise.all([
    store.of(incidentHistory).get(call),
    Promise.all(incidentRecords.map(({ record }) => store.of(record).scan(call))),
  ]);
  const open = incidentRecords.flatMap(({ record: { name } }, index) =>
    (current[index]?.readable ?? []).flatMap(({ record, lease }) => {
      const instance = lease.name.slice(name.length + 1) || undefined;
      return record.incidents.map(({ number, since, endedAt }) => ({
        kind: name,
        instance,
        number,
        since,
        endedAt,
      }));
    }),
  );
  return {
    entries: uniqueIncidents([...open, ...(history?.record ?? [])]).flatMap(entriesOf),
    rejected: current.flatMap((each) => each.rejected).length + (history?.rejected === undefined ? 0 : 1),
  };
}

function entriesOf({ kind, since, endedAt }: PastIncident): readonly ActivityEntry[] {
  const subject = incidentRecords.find(({ record }) => record.name === kind)?.subject ?? 'another problem';
  const author = { by: undefined, system: 'Chatelaine' };
  const opened = { ...author, at: since, what: `opened an incident about ${subject}` };
  if (endedAt === undefined) return [opened];
  return [opened, { ...author, at: endedAt, what: `closed the incident about ${subject}` }];
}
