/** Lists the kinds of stored records for the doctor. */

import { checkOf, checkOfJournals, type RecordCheck } from '../../engine/doctor.ts';
import type { Operation } from '../../engine/operation.ts';
import { offerMessageRecord } from '../../first-values/messages/record.ts';
import { announcedFreezes } from '../../freeze/announced-freezes.ts';
import { freezeRecord } from '../../freeze/state.ts';
import { dataConfirmation } from '../../incidents/data/open-losses.ts';
import { incidentHistory } from '../../incidents/history.ts';
import { incidentRecords } from '../../incidents/records.ts';
import { openHomes } from '../../overview/home/open-homes.ts';
import { deletedPathKind } from '../../proposals/deleted-paths.ts';
import { proposalKind } from '../../proposals/proposal.ts';
import { confirmationRecords } from '../../recovery/confirmations.ts';
import { monthlyThread } from '../../rotation/schedule/monthly-thread.ts';
import { scheduleProblems } from '../../rotation/schedule/reported.ts';
import { lastScheduledRun } from '../../rotation/schedule/schedule.ts';
import { leakedObjects } from '../../secrets/leaked-objects.ts';
import { leakMemory } from '../../secrets/leaks/memory.ts';
import { rolePolicies } from '../../secrets/role-policies.ts';
import { lastReminder } from '../../todo/reminder/reminder.ts';
import { valueRequests } from '../../web/one-time-links.ts';
import { welcomedUsers } from '../watchers/welcome.ts';

/** Every kind of record that this release stores. The doctor reports a signed record of any other kind. */
export function recordChecks(operations: readonly Operation[] | undefined): readonly RecordCheck[] {
  return [
    checkOfJournals(operations),
    ...incidentRecords.map(({ record }) => checkOf(record)),
    checkOf(announcedFreezes),
    checkOf(confirmationRecords),
    checkOf(dataConfirmation),
    checkOf(deletedPathKind),
    checkOf(freezeRecord),
    checkOf(incidentHistory),
    checkOf(lastScheduledRun),
    checkOf(lastReminder),
    checkOf(leakedObjects),
    checkOf(leakMemory),
    checkOf(monthlyThread),
    checkOf(offerMessageRecord),
    checkOf(openHomes),
    checkOf(proposalKind),
    checkOf(rolePolicies),
    checkOf(scheduleProblems),
    checkOf(valueRequests),
    checkOf(welcomedUsers),
  ];
}
