/** An in-memory fake of the Leases port. */

import type { Lease, LeaseSelector, Leases, NewLease } from '../../src/core/ports/leases.ts';
import { fault } from './fake-vault.ts';

/**
 * Implements the API server's optimistic concurrency. test/unit/adapters/clients/kubernetes/leases.test.ts checks that it matches.
 */
export class FakeLeases implements Leases {
  readonly stored = new Map<string, Lease>();
  #revision = 0;

  async create(lease: NewLease) {
    if (this.stored.has(lease.name)) throw fault('kubernetes-conflict');
    return this.#store({
      ...lease,
      uid: this.nextRevision(),
      resourceVersion: '',
      // This time comes from the test's clock.
      createdAt: lease.renewTime,
    });
  }

  async replace(lease: Lease) {
    if (!this.stored.has(lease.name)) throw fault('kubernetes-missing');
    this.#assertNewest(lease);
    return this.#store(lease);
  }

  async get(name: string) {
    return structuredClone(this.stored.get(name));
  }

  async list({ key, value, without = '' }: LeaseSelector) {
    const found = [...this.stored.values()].filter(
      ({ labels }) => !(without in labels) && (value === undefined ? key in labels : labels[key] === value),
    );
    return structuredClone(found.toSorted((a, b) => (a.name < b.name ? -1 : 1)));
  }

  async remove(lease: Lease) {
    this.#assertNewest(lease);
    this.stored.delete(lease.name);
  }

  nextRevision(): string {
    this.#revision += 1;
    return String(this.#revision);
  }

  #assertNewest({ name, resourceVersion }: Lease): void {
    const current = this.stored.get(name);
    if (current !== undefined && current.resourceVersion !== resourceVersion)
      throw fault('kubernetes-conflict');
  }

  #store(lease: Lease): Lease {
    const kept = structuredClone({ ...lease, resourceVersion: this.nextRevision() });
    this.stored.set(lease.name, kept);
    return structuredClone(kept);
  }
}
