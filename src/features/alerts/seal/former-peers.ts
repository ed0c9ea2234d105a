/** Follows which of the unreachable nodes have left the Raft cluster. */

import type { Clock } from '../../../core/clock.ts';
import { findFormerPeers } from '../../../core/ports/raft-members.ts';
import type { Replica, Vault } from '../../../core/ports/vault.ts';
import { findOpenIncident, type SealState } from '../../../workflows/health/seal-state.ts';

/** Vault audits each request for the Raft state. */
const intervalMs = 30_000;

export class FormerPeers {
  names: readonly string[] = [];
  readonly #vault: Pick<Vault, 'raft'>;
  readonly #clock: Clock;
  #askedAt = Number.NEGATIVE_INFINITY;

  constructor(vault: Pick<Vault, 'raft'>, clock: Clock) {
    this.#vault = vault;
    this.#clock = clock;
  }

  /** Takes each poll, and never delays it. Only an active node knows the members. */
  note(nodes: readonly Replica[], known: SealState, signal: AbortSignal): void {
    const away = nodes.filter(({ state }) => state === 'unreachable').map(({ name }) => name);
    const hasLeader = nodes.some(({ state }) => state === 'active');
    this.names = hasLeader ? this.names.filter((name) => away.includes(name)) : [];
    if (away.length === 0 || !hasLeader || findOpenIncident(known) === undefined) return;
    if (this.#clock.monotonic() - this.#askedAt < intervalMs) return;
    this.#askedAt = this.#clock.monotonic();
    void this.#read(nodes, signal).catch(() => undefined);
  }

  async #read(nodes: readonly Replica[], signal: AbortSignal): Promise<void> {
    const raft = await this.#vault.raft({ signal, requestId: 'seals' });
    if (raft.state === 'known') this.names = findFormerPeers(raft, nodes);
  }
}
