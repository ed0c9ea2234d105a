import { expect, test } from 'vitest';
import { silentLog } from '../../../../src/core/log.ts';
import { WorkCount } from '../../../../src/features/todo/count.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { recordsIn } from '../../../support/records.ts';

/** Runs the count's loop for some minutes of simulated time, and returns how often it read Vault. */
async function readsWithin(minutes: number, ready: boolean): Promise<number> {
  const stop = new AbortController();
  let [elapsedMs, reads] = [0, 0];
  const clock = {
    now: () => elapsedMs,
    monotonic: () => elapsedMs,
    async sleep(ms: number) {
      elapsedMs += ms;
      if (elapsedMs >= minutes * 60_000) stop.abort();
    },
  };
  async function catalog() {
    reads += 1;
    return { paths: [], roles: [], checked: 0, unreadable: 0 };
  }
  const count = new WorkCount({
    clock,
    log: silentLog,
    role: () => 'leader',
    instance: 'staging',
    cluster: { health: () => ({ ready }) },
    secretSync: { externalSecrets: () => [], failures: async () => [] },
    metadataCache: { catalog },
    records: recordsIn(new FakeLeases(), { clock }),
  } as never);
  await count.loop().run(stop.signal);
  return reads;
}

test('counts only once in five minutes', async () => {
  expect(await readsWithin(9, true)).toBe(2);
});

test('doesn’t count while the cluster is loading, which would report an empty list', async () => {
  expect(await readsWithin(1, false)).toBe(0);
});
