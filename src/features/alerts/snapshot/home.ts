/** Adds an open alert about missing snapshots to the home pages, which have no other way to learn of it. */

import { attempt } from '../../../core/async/interruption.ts';
import type { HomeSection } from '../../../workflows/review/home.ts';
import { snapshotRecord } from './incidents.ts';

export const snapshotNotes: HomeSection = async ({ records, snapshots }, _actor, call) => {
  return attempt(call, async () => {
    const stored = snapshots && (await records.of(snapshotRecord).get(call));
    const isOpen = stored?.record?.incidents.some(({ endedAt }) => endedAt === undefined);
    return { tasks: [], notes: isOpen ? ['An alert about missing Vault snapshots is open.'] : [] };
  }).recover((error) => ({ tasks: [], notes: [`Couldn’t check for missing snapshots: ${error.problem}.`] }));
};
