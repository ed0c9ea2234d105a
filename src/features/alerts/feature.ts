/** Alerts about Vault, External Secrets, clusters and snapshots. */

import { checkOf } from '../../engine/doctor.ts';
import type { Feature } from '../feature.ts';
import { incidentHistory } from './history.ts';
import { incidentActivity } from './recent-incidents.ts';
import { incidentRecords } from './records.ts';
import { snapshotNotes } from './snapshot/home.ts';
import { watchConfiguredAlerts } from './tasks.ts';

export const alertsFeature: Feature = {
  name: 'alerts',
  tasks: (context) => [watchConfiguredAlerts(context)],
  homeSections: [snapshotNotes],
  records: [...incidentRecords.map(({ record }) => checkOf(record)), checkOf(incidentHistory)],
  commandParts: { incidentActivity },
};
