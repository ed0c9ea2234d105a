/** Which changes of Vault's state a trial reports. */

import { expect, test } from 'vitest';
import { alertCard } from '../../../../src/app/try/alerts.ts';
import { pollMs, type VaultNews, VaultWatch } from '../../../../src/app/try/vault-watch.ts';
import type { Replica } from '../../../../src/core/ports/vault.ts';

type Status = Pick<Replica, 'state' | 'clusterId'>;

const active: Status = { state: 'active', clusterId: 'ours' };
const sealed: Status = { state: 'sealed' };
const unreachable: Status = { state: 'unreachable' };

const call = { signal: new AbortController().signal, requestId: 'test' };

function setUp() {
  const time = { now: 0 };
  let current = active;
  const replicas = async () => [{ name: 'vault', address: 'https://vault.invalid', ...current }];
  const other = { name: 'vault-1', healthy: true };
  const raft = { status: { state: 'known', peers: [other] } };
  const watch = new VaultWatch(
    { replicas, raft: async () => structuredClone(raft.status) },
    { now: () => time.now },
  );
  /** Three polls in a row confirm a change. */
  async function poll(status: Status, times = 3): Promise<readonly VaultNews[]> {
    current = status;
    const news: VaultNews[] = [];
    for (let done = 0; done < times; done += 1) {
      news.push(...(await watch.poll(call)));
      time.now += pollMs;
    }
    return news;
  }
  return { time, poll, other, raft };
}

test('short gaps aren’t reported, and don’t add up', async () => {
  const { poll } = setUp();
  for (const status of [active, unreachable, active, unreachable]) expect(await poll(status, 2)).toEqual([]);
});

test('a node that alternates between sealed and unreachable is reported', async () => {
  const { poll } = setUp();
  await poll(sealed, 1);
  await poll(unreachable, 1);
  expect(await poll(sealed, 1)).toMatchObject([{ sight: 'down', since: 0 }]);
});

const coloursOf = (news: readonly VaultNews[]) => news.map((each) => alertCard(each, '').state);

test('the all-clear waits for another Raft member, which may be the node that was sealed', async () => {
  const { poll, other } = setUp();
  await poll(unreachable);
  other.healthy = false;
  expect(coloursOf(await poll(active, 20))).toEqual(['warning']);
  other.healthy = true;
  expect(coloursOf(await poll(active, 20))).toEqual(['success']);
});

test.each([
  [{ why: 'permission denied' }, 'info'],
  [{ isAbsent: true }, 'success'],
])('if the Raft state is unknown (%o), the all-clear is %s', async (unknown, colour) => {
  const { poll, raft } = setUp();
  await poll(sealed);
  raft.status = { state: 'unknown', ...unknown };
  expect(coloursOf(await poll(active, 20))).toEqual([colour]);
});

test('each change is reported once, with the time of its first poll', async () => {
  const { poll } = setUp();
  expect(await poll(active, 10)).toEqual([]);
  expect(await poll(sealed, 10)).toMatchObject([{ kind: 'changed', sight: 'down', since: 10 * pollMs }]);
  expect(await poll(active, 10)).toMatchObject([{ sight: 'unsealed', since: 20 * pollMs, wasDown: true }]);
});

test.for(['sealed', 'uninitialised'] as const)(
  'a Vault that is %s at the start is reported',
  async (state) => {
    const { poll } = setUp();
    expect(await poll({ state })).toMatchObject([{ sight: 'down', since: 0, wasDown: false }]);
    expect(await poll(active)).toMatchObject([{ sight: 'unsealed', wasDown: true }]);
  },
);

test('a seal gets one all-clear, even if Vault was unreachable in between', async () => {
  const { poll } = setUp();
  await poll(sealed);
  expect(await poll(unreachable)).toMatchObject([{ sight: 'unseen' }]);
  expect(await poll(active)).toMatchObject([{ sight: 'unsealed', wasDown: true }]);
  await poll(unreachable);
  expect(await poll(active)).toMatchObject([{ sight: 'unsealed', wasDown: false }]);
});

test('a standby counts as unsealed', async () => {
  const { poll } = setUp();
  await poll(sealed);
  expect(await poll({ ...active, state: 'standby' })).toMatchObject([{ sight: 'unsealed' }]);
});

test('another cluster ID is reported, and doesn’t replace the first', async () => {
  const { poll } = setUp();
  await poll(active, 1);
  expect(await poll({ ...active, clusterId: 'theirs' })).toMatchObject([{ sight: 'another' }]);
  expect(await poll(active)).toMatchObject([{ sight: 'unsealed' }]);
});

test('a node without a cluster ID doesn’t count as unsealed', async () => {
  expect(await setUp().poll({ state: 'active' })).toMatchObject([{ sight: 'unseen' }]);
});

test('a pause is reported once, and the polls before it confirm nothing', async () => {
  const { time, poll } = setUp();
  await poll(unreachable, 2);
  const until = 3_600_000;
  time.now = until;
  expect(await poll(unreachable, 3)).toEqual([{ kind: 'paused', since: pollMs, until }]);
  expect(await poll(unreachable, 1)).toMatchObject([{ sight: 'unseen', since: until + pollMs }]);
});
