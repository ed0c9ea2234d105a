import { expect, test } from 'vitest';
import { evaluateArgoRollout } from '../../../../../src/adapters/workloads/argo-rollouts/outcome.ts';
import { readWorkload } from '../../../../../src/adapters/workloads/workload.ts';

const restartAt = '2026-01-01T12:00:00Z';
const at = Date.parse(restartAt);
const fresh = { createdAt: at, isReady: true };
const old = { createdAt: at - 1_000, isReady: true };
const byBot = { generation: 2, restartAt: at };
const byReloader = { generation: 2, values: 'canary/stable/0' };

function outcome(baseline, spec, status, pods) {
  const counts = { replicas: 1, updatedReplicas: 1, availableReplicas: 1 };
  const { argo, rollout } = readWorkload('Rollout', {
    metadata: { name: 'web', namespace: 'media', uid: 'u', resourceVersion: '1', generation: 2 },
    spec,
    status: { observedGeneration: '2', phase: 'Healthy', currentPodHash: 'stable', ...counts, ...status },
  });
  const result = evaluateArgoRollout(baseline, { argo, rollout, pods });
  return result.state === 'failed' ? (result.reason.status ?? result.reason.code) : result.state;
}

test.each([
  ['all pods are new', {}, [fresh], 'ready'],
  ['the update was aborted earlier', { phase: 'Degraded', abort: true }, [fresh], 'ready'],
  ['the generation isn’t observed', { observedGeneration: '1' }, [fresh], 'late'],
  ['the observed generation is a hash', { observedGeneration: '5f6c7d' }, [fresh], 'late'],
  ['the last pod was evicted, and the counts are stale', {}, [], 'late'],
  ['an old pod remains, although the phase is Healthy', {}, [fresh, old], 'restart-canceled'],
  ['an update is replacing the old pods', { phase: 'Progressing' }, [fresh, old], 'late'],
  ['the new pod missed its deadline', { phase: 'Degraded' }, [{ ...fresh, isReady: false }], 'Degraded'],
  ['the spec is invalid', { phase: 'Degraded', message: 'InvalidSpec: no Service' }, [old], 'InvalidSpec'],
])('the bot’s restart: %s', (_what, status, pods, expected) => {
  expect(outcome(byBot, { restartAt }, { restartedAt: restartAt, ...status }, pods)).toBe(expected);
});

test('the bot’s restart fails if restartAt is reverted', () => {
  expect(outcome(byBot, {}, {}, [old])).toBe('restart-at-reverted');
});

test.each([
  ['a finished restart', { restartAt }, { restartedAt: restartAt }, 'ready'],
  ['a promoted update', {}, { currentPodHash: 'new' }, 'ready'],
  ['a promoted update whose previous pods still run', {}, { currentPodHash: 'new', replicas: 2 }, 'late'],
  ['an aborted update', {}, { currentPodHash: 'new', phase: 'Degraded', abort: true }, 'update-aborted'],
  ['a rollback to the stable template', {}, {}, 'late'],
])('watching for Reloader: %s', (_what, spec, status, expected) => {
  expect(outcome(byReloader, spec, status, [fresh])).toBe(expected);
});

test('only the reason is kept of a message, because the rest can quote a value', () => {
  const { argo } = readWorkload('Rollout', {
    metadata: { name: 'web', namespace: 'media', uid: 'u', resourceVersion: '1', generation: 2 },
    spec: {},
    status: { phase: 'Degraded', message: 'RolloutAborted: Get "https://probe.example/?token=hunter2": EOF' },
  });
  expect(argo.message).toBe('RolloutAborted');
});
