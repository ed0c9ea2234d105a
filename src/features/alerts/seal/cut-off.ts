/** Decides from repeated polls whether a standby has lost its connection to the leader. */

import type { Replica } from '../../../core/ports/vault.ts';
import type { ObservedReplica } from '../../../workflows/health/seal-state.ts';

/** Longer than a standby takes to find the leader after an election or a restart. */
const confirmMs = 45_000;

interface Sighting {
  readonly raftIndex: number | undefined;
  readonly suspectSince: number | undefined;
}

/**
 * A standby is suspect if it says that it is cut off, or if its Raft log stands still behind the leader's. Autopilot
 * knows that too, but each request for its state is audited, and its node IDs needn't be the configured names.
 */
export class CutOffStandbys {
  readonly #last = new Map<string, Sighting>();

  /** Returns the nodes with `isCutOff` set only where that has lasted, or was reported and hasn't ended. */
  confirm(replicas: readonly Replica[], known: readonly ObservedReplica[], now: number): readonly Replica[] {
    const leader = replicas.find(({ state }) => state === 'active');
    return replicas.map((node) => {
      const { name, state, raftIndex } = node;
      const isReported = known.some((each) => each.name === name && each.isCutOff);
      const isSuspect =
        state === 'standby' &&
        (leader === undefined ? isReported : this.#isSuspect(node, leader, isReported));
      const since = this.#last.get(name)?.suspectSince ?? now;
      this.#last.set(name, { raftIndex, suspectSince: isSuspect ? since : undefined });
      return { ...node, isCutOff: isSuspect && (isReported || now - since >= confirmMs) };
    });
  }

  forget(): void {
    this.#last.clear();
  }

  #isSuspect({ name, product, isCutOff, raftIndex }: Replica, leader: Replica, isReported: boolean): boolean {
    // A health request that got no answer is no proof of a recovery.
    if (isCutOff ?? (isReported && product === 'hashicorp')) return true;
    if (raftIndex === undefined || leader.raftIndex === undefined) return false;
    return raftIndex < leader.raftIndex && raftIndex === (this.#last.get(name)?.raftIndex ?? raftIndex);
  }
}
