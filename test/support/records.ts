/** Helpers for tests of the bot's signed records. */

import { z } from 'zod';
import { type Clock, systemClock } from '../../src/core/clock.ts';
import { silentLog } from '../../src/core/log.ts';
import type { Lease, Leases } from '../../src/core/ports/leases.ts';
import { RecordStore, type RecordStoreOptions } from '../../src/engine/records/records.ts';
import { FakeLeases } from './fake-leases.ts';
import { fault } from './fake-vault.ts';

export const botKeys = {
  bot: ['a-key-of-the-bot'],
  terminal: ['a-key-of-terminals'],
  agent: ['a-key-of-agents'],
};

/** A record store on these Leases, with the test signing keys. */
export function recordsIn(
  leases: Leases,
  options: Partial<Pick<RecordStoreOptions, 'log' | 'keys'>> & { readonly clock?: Clock } = {},
): RecordStore {
  return new RecordStore({ leases, clock: systemClock, log: silentLog, keys: botKeys, ...options });
}

/** Returns the Lease with `value` as its signed record. The value is not validated. */
export function signed(lease: Lease, role: string, value: unknown): Lease {
  const kind = { name: role, schema: z.unknown() };
  return recordsIn(new FakeLeases()).encode(kind, lease, value);
}

/** Like `signed`, as a release with a newer record format would write it. */
export function signedInFormat(format: number, lease: Lease, role: string, value: unknown): Lease {
  const kind = { name: role, schema: z.unknown(), formats: { newest: format, of: () => format } };
  return recordsIn(new FakeLeases()).encode(kind, lease, value);
}

/** The JSON object in a Lease, as it is stored. */
export function contentOf({ annotations }: Lease): Record<string, unknown> {
  return JSON.parse(annotations['chatelaine.dev/record'] ?? '') as Record<string, unknown>;
}

/** Stores any value as the bot's signed record, replacing a Lease of that name. */
export function putSigned(leases: FakeLeases, name: string, role: string, value: unknown): Lease {
  const time = '2026-01-01T00:00:00.000000Z';
  const identity = { name, uid: leases.nextRevision(), resourceVersion: leases.nextRevision() };
  const spec = { owner: '', durationSeconds: 1, renewTime: time, transitions: 0 };
  const lease = signed({ ...identity, ...spec, labels: {}, annotations: {}, createdAt: time }, role, value);
  leases.stored.set(name, lease);
  return lease;
}

/** Makes the API server refuse to list one kind of record. */
export function failListsOf(leases, { name }, code: Parameters<typeof fault>[0] = 'kubernetes-denied'): void {
  const list = leases.list.bind(leases);
  leases.list = (wanted, call) =>
    JSON.stringify(wanted).includes(name) ? Promise.reject(fault(code, 'no access')) : list(wanted, call);
}
