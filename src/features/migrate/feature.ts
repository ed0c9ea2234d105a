/** `chatelaine migrate`, which signs the records of old releases. */

import type { Feature } from '../feature.ts';
import { pullRequestsFeature } from '../pull-requests/feature.ts';
import { migrateRecords } from './cli.ts';
import { createOldRecordDoctorCheck } from './doctor.ts';

export const migrateFeature: Feature = {
  name: 'migrate',
  uses: [pullRequestsFeature],
  doctorChecks: ({ records, ownCluster }) =>
    records && ownCluster ? [createOldRecordDoctorCheck(records, ownCluster.permissions)] : [],
  terminalCommands: { migrate: migrateRecords },
};
