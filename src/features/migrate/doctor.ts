/** The doctor check that shows what the old release left unsigned. */

import { isKnownError } from '../../core/errors.ts';
import { Namespace } from '../../core/names/names.ts';
import { type DoctorCheck, type Finding, findingsFor } from '../../core/ports/doctor.ts';
import { count } from '../../core/text.ts';
import type { Permissions, Scope } from '../../engine/permissions/permissions.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { summarise, targetOf } from './describe.ts';
import { findOldLeases, type OldContent, type OldLease } from './old-leases.ts';

/** The most old records to list. Threat: many forged records push the other findings out of a Slack message. */
const maxShown = 12;

const findings = findingsFor('Kubernetes');

export function createOldRecordDoctorCheck(
  store: RecordStore,
  permissions: Pick<Permissions, 'allows'>,
): DoctorCheck {
  return {
    area: 'Kubernetes',
    async inspect(call) {
      const { actor } = call;
      // Without an actor, show every record. That is the case for `chatelaine doctor`, whose credentials can read the
      // Leases anyway.
      const maySee = (record: OldContent): boolean =>
        actor === undefined || permissions.allows(actor, 'read', scopeOf(record));
      try {
        return report(await findOldLeases(store, call), maySee);
      } catch (error) {
        if (!isKnownError(error)) throw error;
        return [findings.fromError('unknown', error)];
      }
    },
  };
}

function report(all: readonly OldLease[], maySee: (record: OldContent) => boolean): readonly Finding[] {
  if (all.length === 0) return [];
  const records = all.flatMap(({ lease, records: found }) => found.map((record) => ({ lease, record })));
  const shown = records.filter(({ record }) => maySee(record)).slice(0, maxShown);
  const hidden = records.length - shown.length;
  return [
    findings.warning(
      `an older version left unsigned content in ${count(all.length, 'Lease')}`,
      `anyone who can write Leases could have forged it${hidden === 0 ? '' : `; ${count(hidden, 'record')} not shown`}`,
      [
        'Run ',
        { code: 'chatelaine migrate' },
        ' in a bot pod to sign or delete each record. See docs/upgrading.md#migrating-old-records.',
      ],
    ),
    ...shown.map(
      ({ lease, record }): Finding => ({
        area: 'Kubernetes',
        state: 'warning',
        what: `unverified: ${summarise(record)}`,
        evidence: `Lease ${lease.name}`,
      }),
    ),
  ];
}

/**
 * Returns the namespace and Vault path for which a user needs the `read` permission to see a record. Freezes and
 * confirmations have neither, because `/vault status` and `/vault readiness` show them to everyone with that
 * permission.
 */
function scopeOf(record: OldContent): Scope {
  if (record.kind === 'proposal') return scopeFor(record.proposal.story.target, record.proposal.path);
  if (record.kind === 'deleted-path') return scopeFor(record.deletedPath.target, record.deletedPath.path);
  return record.kind === 'operation' ? scopeFor(targetOf(record.journal), record.journal.state.path) : {};
}

function scopeFor(target: string | undefined, path: Scope['path']): Scope {
  return { namespace: Namespace.safeParse(target?.split('/')[0]).data, path };
}
