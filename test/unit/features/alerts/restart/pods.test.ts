import { expect, onTestFinished, test } from 'vitest';
import { mayBeSamePod } from '../../../../../src/features/alerts/restart/pods.ts';
import { FakeCluster } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { fastClock } from '../../../../support/fast-clock.ts';
import { says, startWatchWorld } from '../watch-world.ts';

const at = '2026-11-24T02:14:00.000Z';
const call = { signal: new AbortController().signal, requestId: 'test' };
const podUrl = 'http://vault-0.vault-internal.security.svc:8200';
const serviceUrl = 'http://vault-active.security.svc:8200';

function pod(name, createdAt, restartCount) {
  const owner = { kind: 'StatefulSet', name: name.replace(/-\d+$/, '') };
  return { name, owner, createdAt, containers: [{ restartCount }] };
}

const [old, young] = [Date.parse(at) - 60_000, Date.parse(at) - 2_000];

test.each([
  ['a pod that has restarted', podUrl, [pod('vault-0', old, 1)], true],
  ['a new pod', podUrl, [pod('vault-0', young, 0), pod('vault-1', old, 4)], false],
  ['a new pod whose sidecar has crashed', podUrl, [pod('vault-0', young, 1)], false],
  ['a pod that was only sealed', podUrl, [pod('vault-0', old, 0)], false],
  ['a restarted pod behind a Service', serviceUrl, [pod('vault-0', young, 0), pod('vault-1', old, 1)], true],
  ['a new pod behind a Service', serviceUrl, [pod('vault-0', young, 0), pod('db-0', old, 1)], false],
  ['a pod that isn’t listed', podUrl, [pod('db-0', young, 0)], true],
  ['a Vault outside the cluster', 'https://vault.example.com', [pod('vault-0', young, 0)], true],
])('whether a short outage counts for %s', async (_, address, pods, counts) => {
  expect(await mayBeSamePod({ workloads: { pods: async () => pods } }, { at, address }, call)).toBe(counts);
});

test('a short outage counts if the pods can’t be listed', async () => {
  const workloads = { pods: () => Promise.reject(fault('kubernetes-unreachable')) };
  expect(await mayBeSamePod({ workloads }, { at, address: podUrl }, call)).toBe(true);
});

test.each([
  ['three upgrades', true, []],
  ['three crashes', false, [expect.stringContaining('3 times')]],
])('the warnings after %s', async (_, isReplaced, warnings) => {
  const fast = fastClock(200);
  const clock = { ...fast, now: () => Date.parse(at) + fast.monotonic() };
  const node = { name: 'vault-0', address: podUrl, state: 'active' };
  let [current, lists] = [pod('vault-0', clock.now() - 60_000, 0), 0];
  const cluster = Object.assign(new FakeCluster(), {
    async pods({ namespace }) {
      lists += Number(namespace === 'security');
      return [current];
    },
  });
  const watched = { replicas: async () => [{ ...node }] };
  const world = await startWatchWorld({ watched, cluster, clock, pollMs: 1_000, leaseSeconds: 30 });
  onTestFinished(() => world.close());
  world.startReplica('first');
  const pass = (ms) => clock.sleep(ms, call.signal);
  await pass(5_000);
  for (const number of [1, 2, 3]) {
    node.state = 'sealed';
    current = isReplaced ? pod('vault-0', clock.now(), 0) : pod('vault-0', current.createdAt, number);
    await pass(5_000);
    node.state = 'active';
    await pass(20_000);
  }
  expect(world.messages.map(says).filter((text) => text.includes('keeps restarting'))).toEqual(warnings);
  expect(lists).toBe(3);
});
