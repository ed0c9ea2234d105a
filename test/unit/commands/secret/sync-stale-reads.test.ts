import { expect, test } from 'vitest';
import { hadStaleRead } from '../../../../src/keys/metadata/changes.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { canary, openHarness } from '../../../support/harness.ts';

const path = 'apps/a';
const standby = { code: 'standby-read', unconfirmed: ['openbao-2'] };
const unclear = { code: 'template-unclear' };

function open(doubt: object = standby) {
  const harness = openHarness();
  const { vault, cluster } = harness;
  vault.put(path, { key: canary }, { 'chatelaine-locations': 'key=vault-only' }, 1);
  cluster.add(externalSecret(path, [`${path}#key`], { refreshTime: '2999-01-01T00:00:00Z' }));
  cluster.run(workload(path));
  const doubtSyncs = (reason: object) => cluster.syncs.set(path, { state: 'unverifiable', reason });
  doubtSyncs(doubt);
  const isStale = () => hadStaleRead(vault.store.entry(path), 2);
  return {
    vault,
    cluster,
    doubtSyncs,
    isStale,
    run: (verb: string, flags = '') => harness.ask(`secret ${verb} ${path} ${flags}`),
  };
}

test('after a stale read, an app restarts once, when the standbys have caught up', async () => {
  const { cluster, run, doubtSyncs, isStale } = open();
  await run('rotate');
  expect((await run('sync')).state).toBe('warning');
  expect(cluster.restarted).toHaveLength(1);
  for (const doubt of [unclear, unclear, standby, unclear]) {
    doubtSyncs(doubt);
    await run('sync');
    expect(cluster.restarted).toHaveLength(2);
    expect(isStale()).toBe(doubt === standby);
  }
});

test.each([
  ['', false],
  ['--no-restart', true],
])('a version that stays unverified after a clean sync %s is still stale: %s', async (flags, expected) => {
  const { run, doubtSyncs, isStale } = open();
  await run('rotate');
  doubtSyncs(unclear);
  await run('sync', flags);
  expect(isStale()).toBe(expected);
});

test('a stale read is recorded before the restarts', async () => {
  const { cluster, run, isStale } = open();
  const restart = cluster.restart.bind(cluster);
  const seen: boolean[] = [];
  cluster.restart = (...args) => {
    seen.push(isStale());
    return restart(...args);
  };
  await run('rotate');
  expect(seen).toEqual([true]);
});

test('a stale read is recorded if it is one of several doubts', async () => {
  const { run, isStale } = open({ code: 'several-doubts', first: unclear, rest: [standby] });
  await run('rotate');
  expect(isStale()).toBe(true);
});

test('a stale read of a version from outside the bot is recorded', async () => {
  const { vault, cluster, run, isStale } = open();
  vault.overwrite(path, { key: 'newer' });
  await run('sync');
  expect(isStale()).toBe(true);
  cluster.syncs.clear();
  expect((await run('sync')).state).toBe('success');
  expect(cluster.restarted).toHaveLength(2);
  expect(isStale()).toBe(false);
});
