/** Snapshots of Vault on request, and the checklist for a restore. */

import type { Feature } from '../feature.ts';
import { takeSnapshot } from './snapshot/snapshot.ts';

export const snapshotsFeature: Feature = {
  name: 'snapshots',
  operations: () => [takeSnapshot],
};
