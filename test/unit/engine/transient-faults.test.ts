import { describe, expect, it, test, vi } from 'vitest';
import { systemClock } from '../../../src/core/clock.ts';
import type { ErrorCode } from '../../../src/core/errors.ts';
import type { JournalEntry } from '../../../src/engine/journal/entry.ts';
import { acquireLocks } from '../../../src/engine/locks.ts';
import { FakeLeases } from '../../support/fake-leases.ts';
import { recordsIn } from '../../support/records.ts';
import { fault, Replica, startRotation, World } from './world.ts';

/** The faults that any call can get, grouped by server. */
const faults: readonly (readonly [calls: RegExp, ...codes: ErrorCode[]])[] = [
  [/^vault (?!patch)/, 'vault-unreachable', 'vault-sealed', 'vault-no-answer'],
  [/^vault patch/, 'vault-unreachable', 'vault-sealed'],
  [/^(force-sync|restart|watch-rollout)/, 'kubernetes-unreachable', 'cache-not-ready', 'deadline-passed'],
  // Another secret of the same app is delivered at the same time.
  [/^(force-sync|restart)/, 'kubernetes-conflict'],
  [/^lease/, 'kubernetes-unreachable'],
];

async function rotate(failing?: string, code?: ErrorCode) {
  let failures = 0;
  const replica = new Replica(new World(), 'a', {
    leaseSeconds: 30,
    resumes: false,
    hooks: {
      at(moment, call) {
        // Fail more often than any client retries on its own.
        if (moment !== 'before' || call !== failing || failures === 3 || code === undefined) return;
        failures += 1;
        throw fault(code);
      },
    },
  });
  const card = await startRotation(replica);
  await replica.operations.close();
  return { card, calls: replica.calls, failures };
}

/**
 * These calls precede the journal, so the requester gets the error immediately. The last calls are not
 * essential.
 */
const notWaits = /^lease (create|get freeze|get lock|remove|get op)/;

describe('a rotation continues after transient faults', async () => {
  const { calls } = await rotate();
  const waits = [...new Set(calls)].filter((call) => !notWaits.test(call));
  const table = waits.flatMap((call) =>
    faults.flatMap(([of, ...codes]) => (of.test(call) ? codes.map((code) => [call, code] as const) : [])),
  );

  it.concurrent.each(table)('%s: %s', async (call, code) => {
    const { card, failures } = await rotate(call, code);
    expect(failures).toBe(3);
    expect(card?.state).toBe('success');
  });
});

test('an operation keeps its lock if the API server fails while another pod takes it over', async () => {
  const leases = new FakeLeases();
  const options = { records: recordsIn(leases), clock: systemClock };
  const entry = { locks: [{ key: 'kv/media/jellyfin', what: 'rotating it' }] } as JournalEntry;
  const acquire = () =>
    acquireLocks(
      options,
      { id: 'one', entry, acquired: new Map() },
      { signal: new AbortController().signal, requestId: 'r' },
    );
  await acquire();
  vi.spyOn(leases, 'create').mockRejectedValueOnce(fault('kubernetes-unreachable'));
  await expect(acquire()).rejects.toMatchObject({ code: 'kubernetes-unreachable' });
  expect([...leases.stored.values()].map(({ owner }) => owner)).toEqual(['one']);
});
