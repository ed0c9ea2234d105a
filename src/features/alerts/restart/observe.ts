/** Recognises a node's short restarts from repeated polls. */

import type { Replica } from '../../../core/ports/vault.ts';
import { isoTime } from '../../../workflows/health/incident.ts';
import type { Restart } from '../../../workflows/health/restarts.ts';

export const maxShortMs = 30_000;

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
  readonly #downtimes = new Map<string, Downtime>();

  /** Returns the nodes whose downtime may still turn out to be short. */
  observe(replicas: readonly Replica[], now: number): readonly string[] {
    for (const node of replicas) {
      if (node.state === 'active' || node.state === 'standby') this.#noteUp(node.name, now);
      else if (node.sealedNamespace === undefined) this.#noteDown(node, now);
    }
    return [...this.#downtimes].flatMap(([name, down]) => (isShort(down) ? name : []));
  }

  forget(): void {
    this.#downtimes.clear();
    this.latest.clear();
  }

  #noteDown({ name, state, isRefused = false }: Replica, now: number): void {
    const { from = now, hasStopped = false } = this.#downtimes.get(name) ?? {};
    this.#downtimes.set(name, { from, to: now, hasStopped: hasStopped || state === 'sealed' || isRefused });
  }

  #noteUp(node: string, now: number): void {
    const down = this.#downtimes.get(node);
    if (down === undefined || Math.abs(now - down.to) < recoveryMs) return;
    if (down.hasStopped && isShort(down)) this.latest.set(node, { node, at: isoTime(down.from) });
    this.#downtimes.delete(node);
  }
}

function isShort({ from, to }: Downtime): boolean {
  return to >= from && to - from < maxShortMs;
}
