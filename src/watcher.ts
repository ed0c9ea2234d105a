/** The interface that all background watchers share. */

import type { Role } from './engine/leader-election.ts';
import type { Loop } from './engine/loops.ts';
import type { FailureWatch } from './incidents/failure-watch.ts';
import type { ObservedReplica } from './incidents/seal-state.ts';
import type { SealWatch } from './incidents/seal-watch.ts';
import type { SnapshotWatch } from './incidents/snapshot-watch.ts';
import type { ProposalWatch } from './proposals/watch.ts';
import type { OverdueCount } from './rotation/overdue-count.ts';

/** The readings that only the leader has. `replicas` are those of the main Vault. */
export type Readings = ReturnType<SealWatch['readings']> &
  ReturnType<FailureWatch['readings']> &
  ReturnType<SnapshotWatch['readings']> &
  ReturnType<OverdueCount['readings']> &
  ReturnType<ProposalWatch['readings']> & {
    /** The number of active freezes. Counts as 1 while the record is unreadable, which freezes everything. */
    readonly freezes?: number;
    /** These two are absent if only one cluster and one mount are configured. A value is undefined while it is unknown. */
    readonly otherVaults?: ReadonlyMap<string, readonly ObservedReplica[] | undefined>;
    readonly failingByCluster?: ReadonlyMap<string, number | undefined>;
  };

export interface Watcher {
  loops(): readonly Loop[];
  /** Descriptions of the current problems. Empty if healthy. */
  problems(): readonly string[];
  readings(): Readings;
  /** Saves unsaved changes. Never throws. */
  flush(signal: AbortSignal): Promise<void>;
}

/** Reports every bot pod as a follower during quiet hours, so that reminders wait until those hours end. */
export function unlessQuiet(role: () => Role, isQuiet: () => boolean): () => Role {
  return () => (isQuiet() ? 'follower' : role());
}
