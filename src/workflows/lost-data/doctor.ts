/** The doctor's note about a Vault that may have lost data. */

import { type DoctorCheck, findingsFor } from '../../core/ports/doctor.ts';
import { type FleetLayout, shownVaultName } from '../../core/ports/fleet.ts';
import type { RecordStore } from '../../engine/records/records.ts';
import { confirmDataCommand, lossTitles } from './cards.ts';
import { readOpenLosses } from './open-losses.ts';

export function createDataLossCheck(records: RecordStore, fleet: FleetLayout): DoctorCheck {
  return {
    area: 'Vault',
    inspect: async (call) =>
      (await readOpenLosses(records, call)).map(({ instance = fleet.main.vault, incident }) => {
        const vault = shownVaultName(fleet, instance);
        const note = findingsFor('Vault').note(
          lossTitles[incident.loss.code],
          `automatic syncs and rotations have been on hold since ${incident.since}`,
          ['Follow docs/runbooks/restore.md, then run ', confirmDataCommand(vault)],
        );
        return { ...note, vault };
      }),
  };
}
