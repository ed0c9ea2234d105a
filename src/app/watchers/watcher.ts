/** The interface that all background watchers share. */

import type { VaultFault } from '../../core/ports/vault.ts';
import type { Role } from '../../engine/leader-election.ts';
import type { Loop } from '../../engine/loops.ts';
import type { LinkProblem } from '../../features/incidents/link/incidents.ts';
import type { ObservedReplica } from '../../features/incidents/seal/state.ts';
import type { ProposalWatch } from '../../features/proposals/watch/watch.ts';
import type { WorkReadings } from '../../features/todo/count.ts';

/** The values that the watchers have measured, for the metrics. Only the leader pod has them. */
export type Readings = WorkReadings &
  ReturnType<ProposalWatch['readings']> & {
    /** The nodes of the main Vault. */
    readonly replicas?: readonly ObservedReplica[];
    /** The number of failing ExternalSecrets, whether or not they were reported. */
    readonly failing?: number;
    readonly snapshotsMissing?: boolean;
    /** When the last successful snapshot finished. */
    readonly lastSnapshot?: string;
    /**
     * The number of active freezes. It is 1 while the record of freezes is unreadable, because the bot then treats
     * everything as frozen.
     */
    readonly freezes?: number;
    /** By the name of the Vault. */
    readonly vaultFaults?: ReadonlyMap<string, VaultFault['cause'] | 'none' | undefined>;
    /** The problem of each incident that is still seen, about External Secrets, a store or a certificate. */
    readonly brokenLinks?: readonly LinkProblem['code'][];
    /**
     * The nodes of each additional Vault and, in the next field, the number of failing ExternalSecrets in each
     * cluster. Both maps are absent if only one cluster and one mount are configured. A value is undefined while it
     * is unknown.
     */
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

/**
 * Wraps `role` so that it returns 'follower' during quiet hours, even on the leader. Only the leader sends reminders,
 * so a reminder loop that uses the result waits until the quiet hours end.
 */
export function unlessQuiet(role: () => Role, isQuiet: () => boolean): () => Role {
  return () => (isQuiet() ? 'follower' : role());
}
