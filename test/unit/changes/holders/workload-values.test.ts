import { describe, expect, test } from 'vitest';
import type { ObservedConsumer } from '../../../../src/changes/delivery/observe-pods.ts';
import type { NewestValue } from '../../../../src/changes/holders/newest-value.ts';
import { isBehind, mayHaveReloaded } from '../../../../src/changes/holders/workload-values.ts';
import type { ContainerReference, Pod } from '../../../../src/core/ports/pods.ts';
import type { SyncedSecret } from '../../../../src/core/ports/secret-sync.ts';
import type { Workload } from '../../../../src/core/ports/workloads.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { container, pod } from '../../../support/pods.ts';

/** Times are in seconds after the second in which the value was written. */
const at = (seconds: number): number => Date.parse('2030-01-01T12:00:00Z') + seconds * 1000;
const iso = (seconds: number): string => new Date(at(seconds)).toISOString();
const hour = 3_600;

const written: NewestValue = {
  isReadBy: () => true,
  writtenAt: iso(0.4),
  isWrittenByBot: false,
  isProven: false,
};

const startedAt = (seconds: number, more: Partial<Pod> = {}): Pod => pod({ createdAt: at(seconds), ...more });

const readySince = (seconds: number): Pick<SyncedSecret, 'ready'> => ({
  ready: { status: 'True', reason: 'SecretSynced', message: '', since: iso(seconds) },
});

interface Situation {
  readonly reader?: Partial<SyncedSecret>;
  readonly app?: Partial<Workload>;
  readonly value?: Partial<NewestValue>;
}

/** The ExternalSecret has been Ready for long, refreshes hourly, and last synced ten hours after the write. */
function consumerOf(pods: ObservedConsumer['pods'], { reader, app }: Situation): ObservedConsumer {
  const usual = { ...readySince(-100 * hour), refreshTime: iso(10 * hour) };
  return {
    reader: externalSecret('shop/app', ['shop/app'], { ...usual, ...reader }),
    workload: workload('shop/app', app),
    pods,
  };
}

function valueOf(pods: ObservedConsumer['pods'], situation: Situation = {}): 'old' | 'new' | 'unknown' {
  const [consumer, newest] = [consumerOf(pods, situation), { ...written, ...situation.value }];
  if (isBehind(consumer, newest, 'no')) return 'old';
  return isBehind(consumer, newest, 'unknown') ? 'unknown' : 'new';
}

const only = { isOnlyVersion: true };
const outage = { lateSyncs: [{ previous: at(-60), at: at(5 * hour) }] };
const restored = { reader: { ...readySince(3 * hour), syncsSince: at(2 * hour) }, value: { isProven: true } };
const reloaded = { restartedBy: { who: 'reloader' } } as const;

test.each<[string, number, Situation, string]>([
  ['before the write', -1, {}, 'old'],
  ['before the next refresh was due', hour / 2, {}, 'unknown'],
  ['after the next refresh was due', 2 * hour, {}, 'new'],
  ['after the last sync', 61, { reader: { refreshTime: iso(60) } }, 'new'],
  ['in the second of the last sync', 60, { reader: { refreshTime: iso(60) } }, 'unknown'],
  ['although the value has not been synced', 2 * hour, { reader: { refreshTime: iso(-1) } }, 'old'],
  ['in the second of the first sync of the only version', 5, { reader: readySince(5), value: only }, 'new'],
  ['before the first sync of the only version', 4, { reader: readySince(5), value: only }, 'unknown'],
  ['soon after a deleted path was created again', 5, { value: only }, 'unknown'],
  ['while its ExternalSecret was failing', 2 * hour, { reader: readySince(3 * hour) }, 'unknown'],
  ['after its ExternalSecret recovered', 61, { reader: readySince(60) }, 'new'],
  ['while External Secrets was down', 2 * hour, { reader: outage }, 'unknown'],
  ['after External Secrets came back', 6 * hour, { reader: outage }, 'new'],
  [
    'before its ExternalSecret was edited',
    2 * hour,
    { reader: { ...readySince(5), editedAt: at(3 * hour) }, value: only },
    'unknown',
  ],
  ['well after its ExternalSecret was edited', 5 * hour, { reader: { editedAt: at(3 * hour) } }, 'new'],
  ['because Reloader restarted it', 2, { app: reloaded }, 'new'],
  ['before a version that was verified without it', -1, { value: { isProven: true } }, 'new'],
  ['before its ExternalSecret was restored, after a verification', 2 * hour - 8, restored, 'unknown'],
  ['with a new ExternalSecret that later had an outage', 2 * hour, restored, 'new'],
])('a container that started %s', (_when, seconds, situation, expected) => {
  expect(valueOf([startedAt(seconds)], situation)).toBe(expected);
});

describe('a workload', () => {
  const reading = (seconds: number, reference: Partial<ContainerReference>) =>
    container({
      runningSince: at(seconds),
      references: [{ secret: 'app', readAt: 'container-start', ...reference }],
    });

  test('has the old value while one old pod is still terminating', () => {
    const marked = { value: { mark: 'op' }, app: { restartMark: 'op' } };
    const restarted = startedAt(0, { restartMark: 'op~1' });
    expect(valueOf([restarted], marked)).toBe('new');
    expect(valueOf([restarted, startedAt(-5, { phase: 'terminating' })], marked)).toBe('old');
  });

  test('is dated by its containers, not by when their pod was created', () => {
    expect(valueOf([startedAt(-5, { containers: [reading(2 * hour, {})] })])).toBe('new');
  });

  test.each<[string, Partial<ContainerReference>, string]>([
    ['the same key', { keys: ['token'] }, 'old'],
    ['another key', { keys: ['other'] }, 'new'],
    ['another Secret', { secret: 'other' }, 'new'],
    ['a mounted file', { readAt: 'always' }, 'new'],
  ])('with an older sidecar that reads %s', (_what, reference, expected) => {
    const containers = [reading(2 * hour, {}), reading(-5, reference)];
    const app = { references: [{ use: 'env', keys: ['token'] }] } as const;
    expect(valueOf([startedAt(-5, { containers })], { app })).toBe(expected);
  });

  test('that is waiting after a crash is dated by its last run', () => {
    const lastExit = { exitCode: 1, isOutOfMemory: false, startedAt: at(-5), finishedAt: at(-4) };
    expect(valueOf([startedAt(-9, { containers: [container({ runningSince: undefined, lastExit })] })])).toBe(
      'old',
    );
  });

  test('is unknown if its pods don’t use the Secret yet, or can’t be listed', () => {
    expect(valueOf([startedAt(0, { containers: [reading(2 * hour, { secret: 'other' })] })])).toBe('unknown');
    expect(valueOf({ code: 'pods-unreadable', error: 'forbidden' })).toBe('unknown');
  });
});

test.each([
  ['reloader', 0, 0, true],
  ['reloader', -1, 0, false],
  ['reloader', 0, -1, false],
  ['bot', 0, 0, false],
] as const)(
  'a restart by %s in second %s, with a sync in second %s, may be for the write: %s',
  (who, started, synced, expected) => {
    const situation = { app: { restartedBy: { who } }, reader: { refreshTime: iso(synced) } };
    expect(mayHaveReloaded(consumerOf([startedAt(started)], situation), written)).toBe(expected);
  },
);

test.each([
  ['a Kustomization', { kind: 'Kustomization', uses: ['substituteFrom'], appliedAt: iso(2 * hour) }],
  [
    'a pod that is restarted manually',
    { restartedBy: { who: 'no', reason: { code: 'on-delete-strategy' } } },
  ],
])('after a stale read, the value of %s is unknown', (_what, app) => {
  expect(valueOf([startedAt(2 * hour)], { app })).toBe('new');
  expect(valueOf([startedAt(2 * hour)], { app, value: { hadStaleRead: true } })).toBe('unknown');
});
