/** Lists the kinds of stored records for the doctor. */

import { checkOf, checkOfJournals, type RecordCheck } from '../../engine/doctor.ts';
import type { Operation } from '../../engine/operation.ts';
import { valueRequests } from '../../interfaces/web/one-time-links.ts';
import { unrecordedWrites } from '../../keys/catalog/unrecorded-writes.ts';
import { leakMemory } from '../../keys/leaks/leak-memory.ts';
import { leakedObjects } from '../../keys/leaks/leaked-objects.ts';
import { rolePolicies } from '../../keys/records/role-policies.ts';
import { closedFileLeaks } from '../../workflows/bootstrap/past-leaks.ts';
import { announcedFreezes } from '../../workflows/freeze/announced-freezes.ts';
import { freezeRecord } from '../../workflows/freeze/state.ts';
import { confirmationRecords } from '../../workflows/health/confirmations.ts';
import { dataConfirmation } from '../../workflows/lost-data/open-losses.ts';
import { deletedPathKind } from '../../workflows/proposals/deleted-paths.ts';
import { proposalKind } from '../../workflows/proposals/proposal.ts';
import { unapprovedMerges } from '../../workflows/proposals/unapproved-merges.ts';
import { monthlyThread } from '../../workflows/rotation/schedule/monthly-thread.ts';
import { scheduleProblems } from '../../workflows/rotation/schedule/reported.ts';
import { lastScheduledRun } from '../../workflows/rotation/schedule/schedule.ts';
import { features } from '../features.ts';
import { welcomedUsers } from '../watchers/welcome.ts';

/** Every kind of record that this release stores. The doctor reports a signed record of any other kind. */
export function recordChecks(operations: readonly Operation[] | undefined): readonly RecordCheck[] {
  return [
    checkOfJournals(operations),
    ...features.flatMap(({ records = [] }) => records),
    checkOf(announcedFreezes),
    checkOf(confirmationRecords),
    checkOf(dataConfirmation),
    checkOf(deletedPathKind),
    checkOf(freezeRecord),
    checkOf(lastScheduledRun),
    checkOf(leakedObjects),
    checkOf(leakMemory),
    checkOf(monthlyThread),
    checkOf(proposalKind),
    checkOf(rolePolicies),
    checkOf(scheduleProblems),
    checkOf(unapprovedMerges),
    checkOf(closedFileLeaks),
    checkOf(unrecordedWrites),
    checkOf(valueRequests),
    checkOf(welcomedUsers),
  ];
}
