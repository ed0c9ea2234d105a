import { expect, test, vi } from 'vitest';
import { shortLock } from '../../../src/engine/short-lock.ts';
import { FakeLeases } from '../../support/fake-leases.ts';
import { fault } from '../../support/fake-vault.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { until } from '../../support/until.ts';

const call = { signal: new AbortController().signal, requestId: 'r-1' };
const nothing = async (): Promise<void> => undefined;

function open() {
  const leases = new FakeLeases();
  const clock = fastClock(100);
  return { leases, clock, lock: shortLock(leases, clock) };
}

test('a lock that is never released delays its own key for 12 seconds, and no other', async () => {
  const { leases, clock, lock } = open();
  void lock('a', call, () => new Promise(() => undefined));
  await until('the Lease', () => leases.stored.size === 1);
  const start = clock.monotonic();
  await lock('b', call, nothing);
  expect(clock.monotonic()).toBe(start);
  await lock('a', call, nothing);
  expect(clock.monotonic() - start).toBeGreaterThanOrEqual(12_000);
  expect(leases.stored.size).toBe(0);
});

test('work that fails releases the lock', async () => {
  const { leases, lock } = open();
  const error = fault('vault-denied');
  await expect(lock('a', call, () => Promise.reject(error))).rejects.toBe(error);
  expect(leases.stored.size).toBe(0);
});

test('a request that was sent twice doesn’t wait for its own Lease', async () => {
  const { leases, clock, lock } = open();
  const create = leases.create.bind(leases);
  vi.spyOn(leases, 'create').mockImplementationOnce((lease) => create(lease).then(() => create(lease)));
  const start = clock.monotonic();
  await lock('a', call, nothing);
  expect(clock.monotonic()).toBe(start);
});
