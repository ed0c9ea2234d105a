import { expect, test } from 'vitest';
import { silentLog } from '../../../../src/core/log.ts';
import { WorkCount, workReadings } from '../../../../src/workflows/todo/count.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { failListsOf, recordsIn } from '../../../support/records.ts';

/** Runs the count's loop for some minutes of simulated time. */
async function countFor(minutes: number, ready: boolean, leases = new FakeLeases()) {
  const stop = new AbortController();
  let [elapsedMs, reads] = [0, 0];
  let readings = {};
  const clock = {
    now: () => elapsedMs,
    monotonic: () => elapsedMs,
    async sleep(ms: number) {
      readings = workReadings([count]);
      elapsedMs += ms;
      if (elapsedMs >= minutes * 60_000) stop.abort();
    },
  };
  async function catalog() {
    reads += 1;
    return { paths: [], roles: [], checked: 0, unreadable: 0 };
  }
  const count = new WorkCount({
    todoSources: [],
    clock,
    log: silentLog,
    role: () => 'leader',
    instance: 'staging',
    cluster: { health: () => ({ ready }) },
    secretSync: { externalSecrets: () => [], otherExternalSecrets: () => [] },
    workloads: { unreadyWorkloads: () => [] },
    readFailures: async () => [],
    metadataCache: { catalogWithLeaks: catalog },
    records: recordsIn(leases, { clock }),
  } as never);
  await count.loop().run(stop.signal);
  return { reads, ...readings };
}

test('counts only once in five minutes', async () => {
  expect(await countFor(9, true)).toMatchObject({ reads: 2, workIncomplete: 0 });
});

test('doesn’t count while the cluster is loading, which would report an empty list', async () => {
  expect(await countFor(1, false)).toEqual({ reads: 0 });
});

test('reports that the leaks couldn’t be read', async () => {
  const leases = new FakeLeases();
  failListsOf(leases, { name: 'leak' });
  expect(await countFor(1, true, leases)).toMatchObject({ workIncomplete: 1 });
});
