import { describe, expect, test } from 'vitest';
import { countServing, findFailure } from '../../../../src/changes/verdict/pod-health.ts';
import type { Container, Pod } from '../../../../src/core/ports/pods.ts';
import { container, pod } from '../../../support/pods.ts';

const second = 1_000;
const now = 3_600 * second;
const rules = { now, settleMs: 30 * second, rolloutMs: 300 * second };

/** A container whose last run lasted `ranFor` seconds and ended `ago` seconds ago. */
function exited(ranFor: number, ago: number, more: Partial<Container> = {}, exitCode = 1): Container {
  const finishedAt = now - ago * second;
  const lastExit = { exitCode, isOutOfMemory: false, startedAt: finishedAt - ranFor * second, finishedAt };
  return container({ restartCount: 1, runningSince: finishedAt, lastExit, ...more });
}

const stopped = { runningSince: undefined };

const unreadyFor = (seconds: number, more: Partial<Pod> = {}) =>
  pod({ isReady: false, readinessSince: now - seconds * second, ...more });

const causeOf = (...pods: Pod[]) => findFailure(pods, rules)?.cause;

describe('a container', () => {
  test.each([
    ['in its back-off', exited(5, 1, stopped), 'crash'],
    ['that keeps exiting with code 0', exited(5, 1, stopped, 0), 'crash'],
    ['that is Ready between two crashes', exited(5, 20), 'crash'],
    ['that hasn’t yet outlived a long run', exited(120, 200), 'crash'],
    ['that was killed once, and has settled', exited(500, 35, {}, 137), undefined],
    ['that was killed once, and hasn’t settled', exited(500, 20, {}, 137), 'crash'],
    ['that keeps being killed', exited(500, 35, { restartCount: 2 }, 137), 'crash'],
    ['that has outlived its last run', exited(5, 31), undefined],
    ['that restarted once after running for days', exited(200_000, 5), undefined],
    ['that is a failed init container', exited(1, 1, { isInit: true, ...stopped }), 'crash'],
    ['that is a finished init container', exited(1, 1, { isInit: true, ...stopped }, 0), undefined],
  ])('%s', (_what, each, cause) => {
    expect(causeOf(pod({ containers: [container(), each] }))).toBe(cause);
  });

  test('that has exited since the change counts even if it has recovered', () => {
    const pods = [pod({ containers: [exited(5, 100)] })];
    expect(findFailure(pods, { ...rules, since: now - 110 * second })).toMatchObject({
      exitCode: 1,
      restartCount: 1,
    });
  });
});

describe('one exit after the change', () => {
  const since = { ...rules, since: 0, secrets: ['app'] };
  const other = { name: 'logs', references: [{ secret: 'logs', readAt: 'container-start' }] };
  const lost = exited(5, 1, { restartCount: 3 }, 255);
  const init = container({ name: 'render', isInit: true });

  test.each([
    ['of a container that reads the value', [exited(5, 1)], 'crash'],
    ['of a container that reads another Secret', [container(), exited(5, 1, other)], undefined],
    [
      'of that container, if it has exited before',
      [container(), exited(5, 1, { ...other, restartCount: 2 })],
      'crash',
    ],
    ['of that container, if an init container reads the value', [init, exited(5, 1, other)], 'crash'],
    ['in a pod that gets the value in an unknown way', [exited(5, 1, other)], 'crash'],
    ['on SIGKILL', [exited(500, 35, {}, 137)], 'crash'],
    ['for a resize', [exited(5, 1, {}, 0)], undefined],
    ['on SIGTERM', [exited(5, 1, {}, 143)], undefined],
    ['in a reboot', [{ ...lost, lastExit: { ...lost.lastExit, isLost: true } }], undefined],
  ])('%s', (_what, containers, cause) => {
    expect(findFailure([pod({ containers })], since)?.cause).toBe(cause);
  });

  test.each([
    ['after a reboot', { sandboxChangedAt: now - 60 * second }, undefined],
    ['as its node shut down', { sandboxChangedAt: now }, undefined],
    ['long after a reboot', { sandboxChangedAt: now - 400 * second }, 'crash'],
    ['in the pod’s first sandbox', { sandboxChangedAt: now - 500 * second }, 'crash'],
    ['in a pod that was added since', { sandboxChangedAt: now, createdAt: now - 60 * second }, 'crash'],
  ])('with an error %s', (_what, more, cause) => {
    const pods = [unreadyFor(60, { containers: [exited(5, 1, { ...stopped, restartCount: 3 })], ...more })];
    expect(findFailure(pods, { ...since, runningAt: now - 500 * second })?.cause).toBe(cause);
  });

  test('doesn’t hide a crash in another pod', () => {
    const killed = exited(5, 1, { ...other, ...stopped, restartCount: 0 });
    const excused = unreadyFor(1, {
      containers: [container(), { ...killed, lastExit: { ...killed.lastExit, isOutOfMemory: true } }],
    });
    expect(findFailure([excused, pod({ name: 'web-2', containers: [exited(5, 1)] })], since)?.pod).toBe(
      'web-2',
    );
  });

  test.each([
    [60, undefined],
    [300, 'node'],
  ])(
    'an unreachable node is a failure only after minutes, and keeps its excuse (%d s)',
    (seconds, excuse) => {
      const pods = [unreadyFor(seconds, { isCutOff: true })];
      expect(findFailure(pods, { ...since, rolloutMs: 30 * second })?.excuse).toBe(excuse);
    },
  );
});

describe('a pod', () => {
  const pulling = { containers: [container({ ...stopped, startError: 'image-pull' })] };

  test.each([
    ['that has just met a start error', unreadyFor(5, pulling), undefined],
    ['with a lasting start error', unreadyFor(20, pulling), 'image-pull'],
    ['that is slow to start', unreadyFor(200), undefined],
    ['that never gets ready', unreadyFor(300), 'not-ready'],
    ['that is never scheduled', unreadyFor(300, { phase: 'unschedulable' }), 'unschedulable'],
    ['that was evicted', unreadyFor(300, { phase: 'evicted' }), 'evicted'],
    [
      'that is killed while it terminates',
      pod({ phase: 'terminating', containers: [exited(5, 1, stopped)] }),
      undefined,
    ],
  ])('%s', (_what, each, cause) => {
    expect(causeOf(each)).toBe(cause);
  });

  const lacking = (secret: string) =>
    container({ ...stopped, startError: 'config-error', startErrorSecrets: [secret] });
  const crashingInit = (references: Container['references']) =>
    exited(1, 1, { ...stopped, name: 'init', isInit: true, restartCount: 3, references });

  test.each([
    ['has no image', pulling, 'no-pod'],
    ['has no node', { phase: 'unschedulable' }, 'no-pod'],
    ['waits for a volume', { containers: [container(stopped)] }, 'no-pod'],
    ['lacks another Secret', { containers: [lacking('other')] }, 'no-pod'],
    ['lacks a key of this Secret', { containers: [lacking('app')] }, undefined],
    [
      'crashes before anything reads the value',
      { containers: [crashingInit([]), container(stopped)] },
      'no-pod',
    ],
    [
      'crashes in an init container that reads it',
      { containers: [crashingInit(container().references), container(stopped)] },
      undefined,
    ],
    ['runs, but isn’t ready', {}, undefined],
  ])('that %s is only blamed on a value that it has met', (_what, more, excuse) => {
    const failure = findFailure([unreadyFor(300, more)], { ...rules, secrets: ['app'] });
    expect(failure).toBeDefined();
    expect(failure?.excuse).toBe(excuse);
  });

  test('that was evicted is ignored once it has been replaced', () => {
    expect(causeOf(unreadyFor(3_000, { phase: 'evicted' }), pod())).toBeUndefined();
  });

  test('that is still starting doesn’t hide one that crashes', () => {
    expect(causeOf(unreadyFor(1), pod({ containers: [exited(5, 1)] }))).toBe('crash');
  });

  test('that can’t be scheduled doesn’t hide one that started with the value and never gets ready', () => {
    const pending = unreadyFor(400, { phase: 'unschedulable' });
    expect([causeOf(pending, unreadyFor(400)), causeOf(pending, unreadyFor(1))]).toEqual([
      'not-ready',
      'unschedulable',
    ]);
  });

  test('serves only if it is ready, not terminating and not between two crashes', () => {
    const pods = [pod(), unreadyFor(1), pod({ phase: 'terminating' }), pod({ containers: [exited(5, 1)] })];
    expect(countServing(pods, rules)).toBe(1);
  });
});

describe('a pod that its init container has ended', () => {
  const containers = [exited(1, 5, { ...stopped, isInit: true, restartCount: 0 })];
  const crashed = unreadyFor(5, {
    phase: 'evicted',
    hasCrashed: true,
    revision: 'new',
    createdAt: 0,
    containers,
  });

  test.each([
    ['alone', [], 'crash'],
    ['while its replacement starts', [unreadyFor(1, { revision: 'new', createdAt: 1 })], 'crash'],
    ['once its replacement is ready', [pod({ revision: 'new', createdAt: 1 })], undefined],
    ['after its rollout was undone', [pod({ revision: 'old', createdAt: 0 })], undefined],
  ])('%s', (_when, others, cause) => {
    expect(causeOf(crashed, ...others)).toBe(cause);
  });

  test('counts against the value', () => {
    expect(findFailure([crashed], rules).excuse).toBeUndefined();
  });
});
