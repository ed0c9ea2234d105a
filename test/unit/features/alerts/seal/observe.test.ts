import { expect, test } from 'vitest';
import type { Replica } from '../../../../../src/core/ports/vault.ts';
import { updateSeals } from '../../../../../src/features/alerts/seal/incidents.ts';
import { VaultObserver } from '../../../../../src/features/alerts/seal/observe.ts';
import { initialSealState } from '../../../../../src/workflows/health/seal-state.ts';
import { FakeCluster } from '../../../../support/fake-cluster.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };

const answers = {
  A: { state: 'active' },
  S: { state: 'standby' },
  E: { state: 'sealed', unseal: { given: 0, needed: 3, of: 5 } },
  R: { state: 'unreachable', isRefused: true },
  '-': { state: 'unreachable', isSilent: true },
};

/** The incidents after a healthy poll and then these, which take two seconds each. A letter stands for a node. */
async function incidentsAfter(polls: readonly string[]) {
  let [now, nodes, state] = [0, '', initialSealState];
  const cluster = new FakeCluster();
  const replicas = async (): Promise<Replica[]> => {
    now += 2_000;
    return nodes.split('').map((each, index) => ({ name: `vault-${index}`, address: '', ...answers[each] }));
  };
  const observer = new VaultObserver({
    ownCauses: () => ({ explainsSecret: () => false }),
    vault: { replicas, fault: async () => undefined },
    cluster,
    secretSync: cluster,
    clock: { now: () => now, monotonic: () => now, sleep: () => new Promise(() => {}) },
    pollMs: 1_500,
    failingMs: 60_000,
  });
  for (nodes of ['ASS', ...polls])
    state = updateSeals(state, await observer.observe(call, state, []), { stableMs: 300_000 });
  return state.incidents;
}

const silence = (seconds: number, nodes = '---'): string[] =>
  Array.from({ length: seconds / 2 }, () => nodes);

test.each<[string, string[], string[]]>([
  ['14 seconds of silence', silence(14), []],
  ['two such silences', [...silence(14), 'ASS', ...silence(14)], []],
  ['16 seconds of silence', silence(16), ['emergency']],
  ['16 seconds of silence of a standby', silence(16, 'AS-'), ['warning']],
  ['two refused connections', ['RRR', 'RRR'], ['emergency']],
  ['two refused connections of a standby', ['ASR', 'ASR'], ['warning']],
  ['a refused connection after a silent poll', ['---', 'RRR'], ['emergency']],
  ['a seal during a silence', [...silence(6), '-E-'], ['warning']],
  ['a short silence beside a sealed node', ['ASE', ...silence(14, '--E')], ['warning']],
  ['a silent leader whose standbys are sealed', silence(4, '-EE'), ['emergency']],
])('the incidents after %s', async (_, polls, severities) => {
  expect((await incidentsAfter(polls)).map(({ worst }) => worst)).toEqual(severities);
});

test('silence is no recovery from a crash', async () => {
  expect(await incidentsAfter(['RRR', 'RRR', ...silence(4)])).toMatchObject([
    { severity: 'emergency', entries: [] },
  ]);
});

test('an incident begins with the silence, so that the resync covers what failed meanwhile', async () => {
  expect(await incidentsAfter(silence(16))).toMatchObject([{ since: new Date(2_000).toISOString() }]);
});

test('a pod that doesn’t know the paths in use yet has no evidence that a policy was repaired', async () => {
  const observer = new VaultObserver({
    ownCauses: () => ({ explainsSecret: () => false }),
    vault: {
      replicas: async () => [{ name: 'vault-0', address: '', state: 'active' }],
      fault: async () => undefined,
    },
    cluster: { health: () => ({ ready: false }) },
    clock: { now: () => 0, monotonic: () => 0, sleep: () => new Promise(() => {}) },
    pollMs: 1_500,
    failingMs: 60_000,
  });
  const state = { ...initialSealState, fault: { cause: 'policy-denied' } };
  expect((await observer.observe(call, state, [])).evidence).toBe('unknown');
});
