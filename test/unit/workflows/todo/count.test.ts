import { expect, test } from 'vitest';
import { systemClock } from '../../../../src/core/clock.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { MetadataCache } from '../../../../src/keys/catalog/metadata-cache.ts';
import { WorkCount, workReadings } from '../../../../src/workflows/todo/count.ts';
import { FakeCluster } from '../../../support/fake-cluster.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { FakeVault } from '../../../support/fake-vault.ts';
import { failListsOf, recordsIn } from '../../../support/records.ts';
import { dropEncryptionKey } from '../../../support/removed-key.ts';

/** Runs the count's loop for some minutes of simulated time. */
async function countFor(minutes: number, ready: boolean, leases = new FakeLeases(), sources = {}) {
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
    ...sources,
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

test('counts a removed encryption key of a path that the bot has never delivered', async () => {
  const [vault, cluster, leases] = [new FakeVault(() => 0), new FakeCluster(), new FakeLeases()];
  dropEncryptionKey({ vault, cluster });
  const metadataCache = new MetadataCache({ vault, clock: systemClock, records: recordsIn(leases) });
  const { work } = await countFor(1, true, leases, {
    metadataCache,
    secretSync: cluster,
    workloads: cluster,
  });
  expect(work.get('key-removed')).toBe(1);
});
