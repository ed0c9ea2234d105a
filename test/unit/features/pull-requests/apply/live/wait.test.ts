import { expect, test } from 'vitest';
import { systemClock } from '../../../../../../src/core/clock.ts';
import type { Container } from '../../../../../../src/core/ports/pods.ts';
import { waitForObject } from '../../../../../../src/features/pull-requests/apply/live/wait.ts';
import { externalSecret, workload } from '../../../../../support/fake-cluster.ts';
import { container, pod } from '../../../../../support/pods.ts';

const unknown = { state: 'unknown', doubt: { code: 'template-unreadable' } };
const unchanged = { state: 'unchanged' };

/** Waits for two added keys. Each check gets the next pair of effects, and the deadline passes after the last one. */
async function resultAfter(checks: readonly (readonly object[])[]): Promise<unknown> {
  const plex = externalSecret('media/plex', ['media/plex']);
  const effects = checks.flat();
  const deadline = new AbortController();
  const context = {
    state: {
      object: { kind: 'ExternalSecret', namespace: 'media', name: 'plex' },
      path: 'media/plex',
      progress: { change: 'add', properties: ['token', 'session'], proposal: { number: 1 }, live: undefined },
    },
    save: async (change: object) => void Object.assign(context.state, change),
    call: { signal: new AbortController().signal },
    within: () => ({ signal: deadline.signal }),
    clock: {
      ...systemClock,
      async sleep() {
        if (effects.length === 0) deadline.abort(new DOMException('late', 'TimeoutError'));
      },
    },
    cluster: { health: () => ({ ready: true }) },
    secretSync: {
      externalSecret: () => plex,
      predictEffects: async () => [{ reader: plex, ...effects.shift() }],
    },
  };
  await waitForObject(context as never);
  return context.state.progress.live;
}

test('an added key that can’t be followed through the template is reported as unknown', async () => {
  expect(await resultAfter([[{ state: 'changed' }, unknown]])).toEqual({
    state: 'unverifiable',
    text: 'can’t tell whether ExternalSecret media/plex has the change: Chatelaine can’t read its template, so the value may not reach its Secret',
  });
});

test('an added key that is certainly missing at the last check is reported as a failure', async () => {
  const checks = [
    [unknown, unknown],
    [unknown, unchanged],
  ];
  expect(await resultAfter(checks)).toEqual({
    state: 'failed',
    text: 'ExternalSecret media/plex has not been updated in the cluster',
  });
});

/** Waits for a new secret that has synced. Each check sees the next state of its app's container, until the deadline. */
async function resultWithApp(states: readonly Partial<Container>[]): Promise<unknown> {
  const remaining = [...states];
  const deadline = new AbortController();
  const name = { namespace: 'media', name: 'plex' };
  const context = {
    state: {
      object: { kind: 'ExternalSecret', ...name },
      path: 'media/plex',
      progress: { change: 'new', properties: ['token'], version: 1, live: undefined },
      readers: [{ ...name, state: 'live' }],
      consumers: [],
      settleMs: 30_000,
    },
    save: async (change: object) => void Object.assign(context.state, change),
    call: { signal: new AbortController().signal },
    passGate: async () => ({}),
    within: () => ({ signal: deadline.signal }),
    clock: {
      now: () => 100_000,
      async sleep() {
        if (remaining.length === 0) deadline.abort(new DOMException('late', 'TimeoutError'));
      },
    },
    cluster: { health: () => ({ ready: true }) },
    secretSync: { externalSecret: () => externalSecret('media/plex', ['media/plex']) },
    workloads: {
      workloadsUsing: () => [workload('media/plex')],
      otherHolders: async () => [],
      pods: async () => [
        pod({ owner: { kind: 'Deployment', name: 'plex' }, containers: [container(remaining.shift())] }),
      ],
    },
  };
  await waitForObject(context as never);
  return context.state.progress.live;
}

const waitingForSecret = { runningSince: undefined, startError: 'config-error' } as const;
const justStarted = { runningSince: 99_000 };
const crashed = {
  runningSince: undefined,
  lastExit: { exitCode: 3, isOutOfMemory: false, startedAt: 90_000, finishedAt: 95_000 },
};

test.each([
  ['done once its app has started and settled', [waitingForSecret, justStarted, {}], 'done', 'has v1'],
  [
    'failed if its app crashes after starting',
    [waitingForSecret, justStarted, crashed],
    'failed',
    'exit code 3',
  ],
])('a new secret is %s', async (_what, states, state, text) => {
  expect(await resultWithApp(states)).toEqual({ state, text: expect.stringContaining(text) as string });
});
