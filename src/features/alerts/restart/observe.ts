/** Recognises a node's short restarts from repeated polls. */

import type { Replica } from '../../../core/ports/vault.ts';
import { isoTime } from '../../../workflows/health/incident.ts';
import type { Restart } from '../../../workflows/health/restarts.ts';

const maxShortMs = 30_000;

/** A node that goes down again within this time hasn't recovered, so its downtime continues. */
const recoveryMs = 10_000;

interface Downtime {
  readonly from: number;
  /** The last poll that found the node down. */
  readonly to: number;
  /** A node that only doesn't answer may be running behind a faulty network. */
  readonly hasStopped: boolean;
}

export class ShortRestarts {
  /** The latest of each node. */
  readonly latest = new Map<string, Restart>();
  /** Lacks a node until it has been seen up, because the start of its downtime is unknown. */
  readonly #nodes = new Map<string, Downtime | 'up'>();

  /** Returns the nodes whose downtime may still turn out to be short. */
  observe(replicas: readonly Replica[], now: number): readonly string[] {
    for (const node of replicas) {
      if (node.state === 'active' || node.state === 'standby') this.#noteUp(node.name, now);
      else this.#noteDown(node, now);
    }
    return [...this.#nodes].flatMap(([name, down]) => (down !== 'up' && isShort(down) ? name : []));
  }

  forget(): void {
    this.#nodes.clear();
    this.latest.clear();
  }

  #noteDown({ name, state, isRefused, sealedNamespace }: Replica, now: number): void {
    const known = this.#nodes.get(name);
    if (known === undefined || sealedNamespace !== undefined) return;
    const { from, hasStopped } = known === 'up' ? { from: now, hasStopped: false } : known;
    this.#nodes.set(name, {
      from,
      to: now,
      hasStopped: hasStopped || state === 'sealed' || isRefused === true,
    });
  }

  #noteUp(node: string, now: number): void {
    const down = this.#nodes.get(node) ?? 'up';
    if (down !== 'up' && Math.abs(now - down.to) < recoveryMs) return;
    if (down !== 'up' && down.hasStopped && isShort(down))
      this.latest.set(node, { node, at: isoTime(down.from) });
    this.#nodes.set(node, 'up');
  }
}

function isShort({ from, to }: Downtime): boolean {
  return to >= from && to - from < maxShortMs;
}
