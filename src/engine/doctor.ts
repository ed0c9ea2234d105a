/** The doctor check for stored records that the bot can't use. */

import { isKnownError } from '../core/errors.ts';
import { type DoctorCheck, type Finding, findingsFor, listSome } from '../core/ports/doctor.ts';
import type { Lease } from '../core/ports/leases.ts';
import { journals } from './journal/entry.ts';
import { type Operation, whyNotResumable } from './operation.ts';
import { isOptionalKind, type RecordKind, type RecordStore } from './records/records.ts';
import type { RejectedRecord } from './records/rejected.ts';

interface Problem extends Pick<RejectedRecord, 'lease' | 'reason'> {
  readonly problem: RejectedRecord['problem'] | 'ignored';
}

/** A kind of record, with its type erased so that all kinds fit in one list. */
export interface RecordCheck {
  readonly name: string;
  /** See `RecordKind`. */
  readonly replacesUnsigned?: boolean | undefined;
  check(records: RecordStore, lease: Lease): Problem | undefined;
}

export function checkOf<T>(kind: RecordKind<T>): RecordCheck {
  return {
    name: kind.name,
    replacesUnsigned: kind.replacesUnsigned,
    check: (records, lease) => records.read(kind, lease).rejected,
  };
}

/**
 * Returns the check for journals. If `operations` is given, it also checks that this release could resume each
 * unfinished operation.
 */
export function checkOfJournals(operations: readonly Operation[] | undefined): RecordCheck {
  return {
    name: journals.name,
    check(records, lease) {
      const { record, rejected } = records.read(journals, lease);
      if (record === undefined || record.phase === 'closed' || operations === undefined) return rejected;
      const reason = whyNotResumable(operations, record);
      return reason === undefined ? undefined : { lease, problem: 'unreadable', reason };
    },
  };
}

const findings = findingsFor('Kubernetes');

const maxListed = 10;

/** Reports unsigned records and unreadable ones separately, because their remedies differ. */
export function createStoredRecordInspector(
  records: RecordStore,
  checks: readonly RecordCheck[],
): DoctorCheck {
  function problemOf(lease: Lease): Problem | undefined {
    const known = checks.find(({ name }) => name === records.kindOf(lease));
    if (known !== undefined) return known.check(records, lease);
    const ifSigned = isOptionalKind(records.kindOf(lease)) ? 'ignored' : 'unreadable';
    const problem = records.isSigned(lease) ? ifSigned : 'unsigned';
    return { lease, problem, reason: 'contains a record type that this release doesn’t support' };
  }

  return {
    area: 'Kubernetes',
    async inspect(call) {
      try {
        const problems = (await records.listRecords(call)).flatMap((lease) => problemOf(lease) ?? []);
        const { unsigned, unreadable, ignored } = Object.groupBy(problems, ({ problem }) => problem);
        return [
          unsignedFinding(unsigned),
          ...(unreadable === undefined ? [] : [unreadableFinding(unreadable)]),
          ...(ignored === undefined ? [] : [ignoredFinding(ignored)]),
        ];
      } catch (error) {
        if (!isKnownError(error)) throw error;
        return [findings.fromError('unknown', error)];
      }
    },
  };
}

function unsignedFinding(unsigned: readonly Problem[] | undefined): Finding {
  if (unsigned === undefined)
    return findings.ok('records in Leases are signed', 'all with this installation’s keys');
  return findings.error(
    'some Leases contain records that this bot didn’t sign. They aren’t trusted, and an unsigned freeze record blocks all changes',
    listSome(unsigned.map(({ lease }) => lease.name)),
    [
      'This happens after a restore from a backup or an upgrade, if a signing key was removed too early, or if someone else can write Leases in the bot’s namespace. To review the records, run ',
      { code: 'chatelaine migrate' },
      '.',
    ],
  );
}

function unreadableFinding(unreadable: readonly Problem[]): Finding {
  return findings.error(
    'some Leases contain signed records that this release can’t read, so the actions that depend on them are blocked',
    listSome(
      unreadable.map(({ lease, reason }) => `${lease.name} ${reason}`),
      maxListed,
    ),
    'Upgrade Chatelaine to the release that wrote these records. As a last resort, review each Lease and delete it.',
  );
}

function ignoredFinding(ignored: readonly Problem[]): Finding {
  return findings.note(
    'some Leases contain optional records of a newer release, which this release ignores',
    listSome(ignored.map(({ lease }) => lease.name)),
    'They block nothing. Keep them for your next upgrade.',
  );
}
