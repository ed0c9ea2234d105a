/** Keeps Leases in this process, for a CLI that must leave nothing in the cluster. */

import { randomUUID } from 'node:crypto';
import { ChatelaineError } from '../../core/errors.ts';
import type { Lease, Leases } from '../../core/ports/leases.ts';

export function memoryLeases(): Leases {
  const stored = new Map<string, Lease>();
  const save = (lease: Omit<Lease, 'resourceVersion'>): Lease => {
    const saved = { ...lease, resourceVersion: randomUUID() };
    stored.set(lease.name, saved);
    return saved;
  };
  const assertUnchanged = ({ name, resourceVersion }: Lease): void => {
    if (stored.get(name)?.resourceVersion !== resourceVersion)
      throw leaseError(stored.has(name) ? 'kubernetes-conflict' : 'kubernetes-missing', name);
  };
  return {
    async create(lease) {
      if (stored.has(lease.name)) throw leaseError('kubernetes-conflict', lease.name);
      return save({ ...lease, uid: randomUUID(), createdAt: lease.renewTime });
    },
    async replace(lease) {
      assertUnchanged(lease);
      return save(lease);
    },
    get: async (name) => stored.get(name),
    list: async ({ key, value, without = '' }) =>
      [...stored.values()]
        .filter(
          ({ labels }) => key in labels && labels[key] === (value ?? labels[key]) && !(without in labels),
        )
        .toSorted((a, b) => (a.name < b.name ? -1 : 1)),
    async remove(lease) {
      if (stored.has(lease.name)) assertUnchanged(lease);
      stored.delete(lease.name);
    },
  };
}

function leaseError(code: 'kubernetes-conflict' | 'kubernetes-missing', name: string): ChatelaineError {
  return new ChatelaineError({
    code,
    activity: `saving the record ${name}`,
    problem: 'the record has changed since it was read',
    state: 'The record was not saved.',
    next: 'Try again.',
  });
}
