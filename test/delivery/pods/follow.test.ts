import { describe, expect, test } from 'vitest';
import { PodFollower } from '../../../src/delivery/pods/follow.ts';
import { recheckPods, watchPods } from '../../../src/delivery/pods/recheck.ts';
import type { Pod } from '../../../src/ports/pods.ts';
import { container, pod } from '../../support/pods.ts';

const second = 1_000;
const workload = { kind: 'StatefulSet', namespace: 'media', name: 'web' };
const late = { state: 'late', ready: 0, wanted: 1, message: '' };

/** A context whose clock advances only while the bot sleeps. The rollout times out after 100 seconds. */
function contextWith(podsAt: (seconds: number) => readonly Pod[], state: object = { settleMs: 30 * second }) {
  let now = 0;
  const timeout = Promise.withResolvers();
  const call = { signal: new AbortController().signal };
  const sleep = async (ms: number) => {
    now += ms;
    if (now >= 100 * second) timeout.resolve(late);
    await new Promise(setImmediate);
  };
  return {
    call,
    within: () => call,
    clock: { now: () => now, monotonic: () => now, sleep },
    state: { rolloutMs: 100 * second, ...state },
    workloads: { pods: async () => podsAt(now / second), awaitRollout: () => timeout.promise },
  };
}

function follow(context: ReturnType<typeof contextWith>, shown: unknown[] = []) {
  const restart = { consumer: workload, ticket: { workload }, newPods: { since: -1, mark: 'op' } };
  return new PodFollower(context, { ...restart, show: ({ code }) => shown.push(code) });
}

const crashed = {
  runningSince: undefined,
  lastExit: { exitCode: 1, isOutOfMemory: false, startedAt: 0, finishedAt: 0 },
};

const crashing = (more: Partial<Pod> = {}) => pod({ containers: [container(crashed)], ...more });

describe('a rollout that runs out of time', () => {
  test.each([
    ['fails if one pod is stuck', () => 'web-0', 'failed'],
    [
      'is only late if its pods keep being replaced',
      (at: number) => `web-${Math.floor(at / 15)}`,
      'unfinished',
    ],
  ])('%s', async (_what, nameAt, state) => {
    const context = contextWith((at) => [pod({ name: 'done' }), pod({ name: nameAt(at), isReady: false })]);
    expect(await follow(context).untilRolledOut(context.call)).toMatchObject({ state });
  });
});

test('a workload that can’t create any pod fails before the timeout', async () => {
  const context = contextWith(() => []);
  expect(await follow(context).untilRolledOut(context.call)).toMatchObject({
    reason: { code: 'pods-not-created' },
  });
  expect(context.clock.now()).toBeLessThan(40 * second);
});

test.each([
  [0.25, 300],
  [5.25, 6_000],
])('an old pod that stops after %d s is seen to have stopped after %d ms', async (seconds, seenMs) => {
  const old = pod({ name: 'old', phase: 'terminating', createdAt: -second });
  const context = contextWith((at) => (at < seconds ? [pod(), old] : [pod()]), { settleMs: 0 });
  expect(await follow(context).untilVerified({ replicas: 1 })).toMatchObject({ state: 'ready' });
  expect(context.clock.now()).toBe(seenMs);
});

describe('during the settle time', () => {
  test('a pod that is deleted stops the green card, and the crash of its replacement is reported', async () => {
    const context = contextWith((at) => (at < 5 ? [pod()] : at < 10 ? [] : [crashing()]));
    const shown: unknown[] = [];
    const result = await follow(context, shown).untilVerified({ replicas: 1 });
    expect(shown.at(-1)).toBe('no-pods');
    expect(result).toMatchObject({ state: 'failed', reason: { code: 'pod-failing' } });
  });

  test('a pod that an autoscaler adds isn’t waited for, or counted as verified', async () => {
    const context = contextWith(() => [pod(), pod({ name: 'added', createdAt: second, isReady: false })]);
    const result = await follow(context).untilVerified({ replicas: 1 });
    expect(result).toMatchObject({ state: 'ready', newPods: { createdUntil: 0 } });
  });

  test('a journal from the previous release gets the default time', async () => {
    const context = contextWith((at) => [at < 20 ? pod() : crashing()], {});
    expect(await follow(context).untilVerified({ replicas: 1 })).toMatchObject({ state: 'failed' });
  });
});

describe('a verified workload', () => {
  const verified = {
    ...workload,
    by: 'bot',
    state: 'ready',
    why: '1 replica',
    newPods: { since: -1, createdUntil: 0 },
  };
  const longUnready = { isReady: false, readinessSince: -60 * second };

  test.each([
    ['whose pod works', [pod()], 'ready'],
    ['with a later pod that is slow to start', [pod(), pod({ createdAt: second, ...longUnready })], 'ready'],
    ['with a later pod that crashes', [pod(), crashing({ createdAt: second })], 'failed'],
    ['whose pod is no longer ready', [pod(longUnready)], 'failed'],
    ['whose pods are all terminating', [pod({ phase: 'terminating' })], 'late'],
    ['with an old pod', [pod(), pod({ createdAt: -second })], 'late'],
  ])('%s is checked again', async (_what, pods, state) => {
    expect(
      await recheckPods(
        contextWith(() => pods),
        [verified],
      ),
    ).toMatchObject([{ state }]);
  });

  test('from the previous release is checked again too', async () => {
    const consumers = await recheckPods(
      contextWith(() => [crashing()]),
      [{ ...verified, newPods: undefined }],
    );
    expect(consumers).toMatchObject([{ state: 'failed' }]);
  });

  test('isn’t blamed afterwards for an eviction', async () => {
    const pods = [pod({ phase: 'evicted', ...longUnready }), pod({ createdAt: second })];
    expect(
      await watchPods(
        contextWith(() => pods),
        [verified],
        60 * second,
      ),
    ).toBeUndefined();
  });
});
