import { expect, onTestFinished, test } from 'vitest';
import { failureReason } from '../../../../../src/changes/delivery/pods/blame.ts';
import { podBaselineOf } from '../../../../../src/changes/delivery/pods/evidence.ts';
import type { Container } from '../../../../../src/core/ports/pods.ts';
import { readChanges } from '../../../../../src/keys/metadata/changes.ts';
import { findObstacleInPods } from '../../../../../src/workflows/rollback/conditions.ts';
import { FakeWorker } from '../../../../support/fake-worker.ts';
import { timeoutSignal } from '../../../../support/fast-clock.ts';
import { openHarness } from '../../../../support/harness.ts';
import { container, pod } from '../../../../support/pods.ts';
import { wordsOf } from '../../../../support/read-card.ts';

const [a, b, c] = ['a', 'b', 'c'].map((each) => `sha256:${each.repeat(64)}`);

const running = (app: string | undefined, init = a) =>
  pod({
    containers: [
      container({ name: 'migrate', isInit: true, imageDigest: init }),
      container({ imageDigest: app }),
    ],
  });

function reasonAfter(old: ReturnType<typeof pod>[], failing: ReturnType<typeof pod>, problem = {}) {
  const before = podBaselineOf(old, { now: 0, settleMs: 0, rolloutMs: 0 });
  return failureReason(
    { before },
    [failing],
    { cause: 'crash', pod: 'web-1', container: 'app', ...problem },
    0,
  );
}

test.each([
  ['the same images', [running(a)], running(a), {}, undefined],
  ['a new image', [running(a)], running(b), {}, 'app'],
  ['a new init container', [running(a)], running(a, b), {}, 'migrate'],
  ['two new images', [running(a)], running(b, b), {}, 'app'],
  ['an image that another old pod had', [running(a), running(b)], running(b), {}, undefined],
  [
    'an image that only an evicted pod had',
    [running(a), { ...running(c), phase: 'evicted' }],
    running(c),
    {},
    'app',
  ],
  ['no earlier digest', [running(undefined)], running(b), {}, undefined],
  ['no digest now', [running(a)], running(undefined), {}, undefined],
  ['a pull Secret that is refused', [running(a)], running(undefined, b), { cause: 'image-pull' }, undefined],
  ['another excuse', [running(a)], running(b), { excuse: 'node' }, undefined],
])('a failure with %s', (_what, old, failing, problem, suspect) => {
  expect(reasonAfter(old, failing, problem).newImage?.container).toBe(suspect);
});

test.each([
  [true, 'other-cause'],
  [undefined, undefined],
])(
  'a second workload’s crash, next to a new image (server: %s), has the obstacle %s',
  (isServer, obstacle) => {
    const failed = (digest: string | undefined) => ({
      state: 'failed',
      reason: reasonAfter([running(a)], running(digest)),
    });
    expect(findObstacleInPods([{ ...failed(b), isServer }, failed(a)])).toBe(obstacle);
  },
);

const name = 'media/jellyfin';

const crashed = {
  runningSince: undefined,
  restartCount: 2,
  lastExit: { exitCode: 1, isOutOfMemory: false, startedAt: 0, finishedAt: 0 },
};

/** Rotates the key of an app that runs the image `a` until it is restarted. */
async function rotate(restarted: Partial<Container>) {
  const harness = openHarness({ worker: new FakeWorker() });
  onTestFinished(() => harness.operations.close());
  harness.cluster.restartedContainers.set(name, restarted);
  const listPods = harness.cluster.pods.bind(harness.cluster);
  harness.cluster.pods = async (...request) =>
    (await listPods(...request)).map((each) => ({
      ...each,
      containers: each.containers.map((listed) => ({ imageDigest: a, ...listed })),
    }));
  const card = await harness.ask(`secret rotate ${name} api-key`);
  const metadata = await harness.vault.metadata(name, { signal: timeoutSignal(5_000) });
  return { card, version: metadata.currentVersion, outcome: readChanges(metadata).get(8)?.outcome };
}

const change = 'now runs another image (sha256:bbbbbbbbbbbb instead of sha256:aaaaaaaaaaaa)';

test('a crash with a new image is red and offers Undo, but the value stays and isn’t blamed', async () => {
  const { card, version, outcome } = await rotate({ ...crashed, imageDigest: b });
  expect(card.state).toBe('failure');
  expect(wordsOf(card)).toContain(change);
  expect(wordsOf(card)).toContain(`@${a}`);
  expect(card.actions?.map(({ label }) => label)).toContain('Undo');
  expect(version).toBe(8);
  expect(outcome).toBe('unverified');
});

test('a crash with the same image is blamed on the value', async () => {
  expect((await rotate(crashed)).outcome).toBe('failing');
});

test('a green result names a new image', async () => {
  const { card } = await rotate({ imageDigest: b });
  expect(card.state).toBe('success');
  expect(wordsOf(card)).toContain(change);
});
