/** Rule 10: finds the changes that a pod sends while another pod has its operation, or could have taken it. */

import type { Lease } from '../../../../src/core/ports/leases.ts';
import { type CallObserver, isWrite, type PodName, type PortCall } from './delays.ts';
import type { Violation } from './judge.ts';
import { isClosed } from './state.ts';
import { clock } from './time.ts';

interface StoredJournal {
  readonly lease: Lease;
  readonly changedAt: number;
  readonly owners: ReadonlySet<string>;
}

/** It goes by the stored Leases alone, as a pod of any release does when it takes over. */
export class Ownership implements CallObserver {
  readonly violations: Violation[] = [];
  readonly #journals = new Map<string, StoredJournal>();
  /** A Job has a fixed name, so a late request only counts if the API server creates the Job. */
  readonly #lateJobs = new Map<PortCall, Violation>();

  get wasTakenOver(): boolean {
    return [...this.#journals.values()].some(({ lease }) => lease.transitions > 0);
  }

  onDone(call: PortCall, answer: unknown): void {
    const lateJob = this.#lateJobs.get(call);
    if (lateJob !== undefined) this.violations.push(lateJob);
    const lease = answer as Lease | undefined;
    if (call.port !== 'leases' || !isWrite(call) || !lease?.name.startsWith('op-')) return;
    const owners = new Set(this.#journals.get(lease.name)?.owners).add(lease.owner);
    this.#journals.set(lease.name, { lease, changedAt: clock.now(), owners });
  }

  /** A write to a Lease is a check-and-set, so any pod may try one. */
  onSent(call: PortCall): void {
    if (call.port === 'leases' || !isWrite(call)) return;
    const { pod, port, method } = call;
    const held = [...this.#journals.values()].filter(({ owners }) => owners.has(pod));
    const unfinished = held.filter(({ lease }) => lease.owner !== pod || !isClosed(lease));
    if (unfinished.length === 0 || unfinished.some((journal) => isHeldBy(pod, journal))) return;
    const isTaken = unfinished.some(({ lease }) => lease.owner !== pod);
    const kind = `a pod acts ${isTaken ? 'after another has taken over' : 'on an expired Lease'}`;
    const violation: Violation = { rule: 10, kind, about: `${port} ${method}` };
    if (port === 'jobs') this.#lateJobs.set(call, violation);
    else this.violations.push(violation);
  }
}

function isHeldBy(pod: PodName, { lease, changedAt }: StoredJournal): boolean {
  return lease.owner === pod && clock.now() - changedAt < lease.durationSeconds * 1000;
}
