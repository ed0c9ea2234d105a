/** Lists the stored record of each kind of incident, for the doctor and the recent activity. */

import type { RecordKind } from '../../engine/records/records.ts';
import type { Incidents } from '../../workflows/health/incident.ts';
import { restartRecord } from '../../workflows/health/restarts.ts';
import { sealRecord } from '../../workflows/health/seal-state.ts';
import { dataRecord } from '../../workflows/lost-data/record.ts';
import { clusterRecord } from './cluster/incidents.ts';
import { failureRecord } from './failure/incidents.ts';
import { linkRecord } from './link/incidents.ts';
import { memberRecord } from './members/incidents.ts';
import { referenceRecord } from './reference/incidents.ts';
import { snapshotRecord } from './snapshot/incidents.ts';

/** `subject` completes "an incident about …". */
export const incidentRecords: readonly {
  readonly record: RecordKind<Incidents>;
  readonly subject: string;
}[] = [
  { record: sealRecord, subject: 'Vault or one of its nodes' },
  { record: restartRecord, subject: 'a Vault node that keeps restarting' },
  { record: memberRecord, subject: 'a Vault node that isn’t configured' },
  { record: dataRecord, subject: 'data that Vault may have lost' },
  { record: linkRecord, subject: 'External Secrets, a secret store or Vault’s TLS certificate' },
  { record: failureRecord, subject: 'failing ExternalSecrets' },
  { record: referenceRecord, subject: 'a pod that lacks a Secret or a key' },
  { record: clusterRecord, subject: 'an unavailable cluster' },
  { record: snapshotRecord, subject: 'missing Vault snapshots' },
];
