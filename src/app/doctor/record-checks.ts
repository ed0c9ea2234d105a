/** Lists the kinds of stored records for the doctor. */

import { checkOf, checkOfJournals, type RecordCheck } from '../../engine/doctor.ts';
import type { Operation } from '../../engine/operation.ts';
import { offerMessageRecord } from '../../features/first-values/messages/record.ts';
import { announcedFreezes } from '../../features/freeze/announced-freezes.ts';
import { freezeRecord } from '../../features/freeze/state.ts';
import { newInstallations } from '../../features/gate/guards/young-mount.ts';
import { dataConfirmation } from '../../features/incidents/data/open-losses.ts';
import { incidentHistory } from '../../features/incidents/history.ts';
import { incidentRecords } from '../../features/incidents/records.ts';
import { openHomes } from '../../features/overview/home/open-homes.ts';
import { deletedPathKind } from '../../features/proposals/deleted-paths.ts';
import { proposalKind } from '../../features/proposals/proposal.ts';
import { confirmationRecords } from '../../features/recovery/confirmations.ts';
import { monthlyThread } from '../../features/rotation/schedule/monthly-thread.ts';
import { scheduleProblems } from '../../features/rotation/schedule/reported.ts';
import { lastScheduledRun } from '../../features/rotation/schedule/schedule.ts';
import { lastReminder } from '../../features/todo/reminder/reminder.ts';
import { lastReaders } from '../../features/unread-paths/last-readers.ts';
import { valueRequests } from '../../interfaces/web/one-time-links.ts';
import { unrecordedWrites } from '../../keys/catalog/unrecorded-writes.ts';
import { leakMemory } from '../../keys/records/leak-memory.ts';
import { leakedObjects } from '../../keys/records/leaked-objects.ts';
import { rolePolicies } from '../../keys/records/role-policies.ts';
import { welcomedUsers } from '../watchers/welcome.ts';

/** Every kind of record that this release stores. The doctor reports a signed record of any other kind. */
export function recordChecks(operations: readonly Operation[] | undefined): readonly RecordCheck[] {
  return [
    checkOfJournals(operations),
    ...incidentRecords.map(({ record }) => checkOf(record)),
    checkOf(announcedFreezes),
    checkOf(confirmationRecords),
    checkOf(dataConfirmation),
    checkOf(newInstallations),
    checkOf(deletedPathKind),
    checkOf(freezeRecord),
    checkOf(incidentHistory),
    checkOf(lastScheduledRun),
    checkOf(lastReaders),
    checkOf(lastReminder),
    checkOf(leakedObjects),
    checkOf(leakMemory),
    checkOf(monthlyThread),
    checkOf(offerMessageRecord),
    checkOf(openHomes),
    checkOf(proposalKind),
    checkOf(rolePolicies),
    checkOf(scheduleProblems),
    checkOf(unrecordedWrites),
    checkOf(valueRequests),
    checkOf(welcomedUsers),
  ];
}
