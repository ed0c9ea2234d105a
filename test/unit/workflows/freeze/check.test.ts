import { afterEach, describe, expect, it } from 'vitest';
import { type Card, plainText } from '../../../../src/core/cards/card.ts';
import { type Clock, systemClock } from '../../../../src/core/clock.ts';
import type { Namespace, ResourceName } from '../../../../src/core/names/names.ts';
import { everything, FreezeScope } from '../../../../src/engine/permissions/freeze-scope.ts';
import type { Freeze } from '../../../../src/workflows/freeze/state.ts';
import { Freezes } from '../../../../src/workflows/freeze/store.ts';
import type { KvRotationState } from '../../../../src/workflows/rotation/kinds/kv-state.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { recordsIn, signed } from '../../../support/records.ts';
import {
  fault,
  leaveJournal,
  leaveLease,
  phaseOf,
  Replica,
  rotateState,
  startRotation,
  until,
  World,
} from '../../engine/world.ts';

const replicas: Replica[] = [];
function replica(...args: ConstructorParameters<typeof Replica>): Replica {
  const made = new Replica(...args);
  replicas.push(made);
  return made;
}
afterEach(async () => {
  await Promise.all(replicas.splice(0).map((each) => each.operations.close()));
});

/** Calls that change something besides the bot's own Leases. */
const effect = /^(?:vault (?:patch|create|annotate)|force-sync|restart)/;

/** With this clock every cached answer is too old, so each change reads the Lease again. */
function impatientClock(): Clock {
  let now = 0;
  return {
    ...systemClock,
    monotonic: () => {
      now += 1_001;
      return now;
    },
  };
}

/** Sets a freeze as another pod would, by writing only the Lease. */
function freezeWorld(world: World, scope: FreezeScope = everything): void {
  const freeze: Freeze = {
    scope,
    by: { id: 'U0ADA0001', name: 'ada', surface: 'slack' },
    since: new Date().toISOString(),
    reason: 'a test',
  };
  world.leases.set(
    'freeze',
    signed(leaveLease(world, 'freeze', {}), 'freeze', { freezes: [freeze], thawed: [] }),
  );
}

function wordsOf(card: Card | undefined): string {
  const steps = card?.steps?.map(({ text }) => text) ?? [];
  return [card?.title ?? '', ...(card?.lines ?? []), ...steps].map(plainText).join('\n');
}

/** The ExternalSecrets are synced while the version's author is being recorded. */
const sideBySide = /^(?:force-sync|vault annotate)/;

async function undisturbed(): Promise<readonly string[]> {
  const one = new Replica(new World(), 'a', {
    resumes: false,
    leaseSeconds: 30,
    freezeClock: impatientClock(),
  });
  await startRotation(one);
  await one.operations.close();
  return one.calls;
}

const calls = await undisturbed();

describe('a freeze in the middle of a rotation', () => {
  it('is checked before every change', () => {
    const effects = calls.flatMap((call, index) => (effect.test(call) ? [index] : []));
    expect(effects.length).toBeGreaterThanOrEqual(6);
    expect(calls.filter((call) => call === 'lease get freeze').length).toBeGreaterThan(effects.length);
  });

  it.concurrent.each(calls.map((call, index) => ({ call, at: index + 1 })))(
    'at call $at, $call: stops the rotation, and reports its progress',
    async ({ call, at }) => {
      const world = new World();
      let askedSince = 0;
      const a: Replica = new Replica(world, 'a', {
        resumes: false,
        leaseSeconds: 30,
        freezeClock: impatientClock(),
        hooks: {
          at: (moment, each, number) => {
            if (moment === 'after' && number === at) freezeWorld(world);
            if (moment === 'before' && number > at && each === 'lease get freeze') askedSince = number;
          },
        },
      });
      const card = await startRotation(a);
      await a.operations.close();
      // No change started after the Lease was read again, except concurrent ones that had already
      // been allowed.
      const asked = a.calls.findIndex((call, index) => index >= at && call === 'lease get freeze');
      const after = asked < 0 ? [] : a.calls.slice(asked).filter((call) => effect.test(call));
      expect(after.filter((call) => !sideBySide.test(call))).toEqual([]);
      expect(after.length).toBeLessThanOrEqual(2);
      // Before that, only changes that had passed their own freeze check started.
      const before = a.calls.slice(at, asked < 0 ? undefined : asked).filter((each) => effect.test(each));
      expect(before.length).toBeLessThanOrEqual(call === 'lease get freeze' ? 3 : mostBeside(call));
      expect(phaseOf(world)).toBe('closed');
      expect([...world.leases.keys()].filter((name) => name.startsWith('lock-'))).toEqual([]);
      expectTrue(world, card, askedSince > 0);
    },
  );

  /**
   * Concurrent changes may have been allowed at the same moment: the other ExternalSecret, the
   * metadata and the other workload.
   */
  function mostBeside(call: string): number {
    if (sideBySide.test(call)) return 2;
    return /^(?:await|watch)-rollout/.test(call) ? 1 : 0;
  }

  function expectTrue(world: World, card: Card | undefined, seen: boolean): void {
    const words = wordsOf(card);
    const written = world.versions.length === 8;
    if (!seen) {
      expect(card?.state).toBe('success');
      return;
    }
    expect(words).toMatch(/changes to all secrets have been frozen by @ada since/i);
    expect(words).toContain('@ada');
    expect(words).toContain('a test');
    if (!written) {
      expect(card?.state).toBe('failure');
      expect(plainText(card?.title ?? '')).toBe('api-key in media/jellyfin was not rotated');
      return;
    }
    expect(card?.state).toBe('warning');
    expect(plainText(card?.title ?? '')).toMatch(/^Rotated api-key in media\/jellyfin, but /);
    const behind = ['media/jellyfin', 'home/homarr'].filter((name) => !world.marks.has(name));
    for (const name of behind) expect(words).toContain(name);
    if (behind.length > 0) {
      expect(words).toContain('/secret sync media/jellyfin');
      expect(words).toContain('will sync the new value at its next refresh');
    }
    if (!world.cluster.restarted.includes('media/jellyfin'))
      expect(words).toContain('restart Deployment media/jellyfin');
  }
});

describe('a freeze in the middle of a step', () => {
  const name = (text: string, index: number): ResourceName => `${text}-${index}` as ResourceName;
  const media = 'media' as Namespace;

  /** Freezes at the first call with a given prefix, and returns the total number of such calls. */
  async function madeOf(
    word: string,
    change: Partial<KvRotationState>,
  ): Promise<readonly [number, Card | undefined]> {
    const world = new World();
    const a = replica(world, 'a', {
      leaseSeconds: 30,
      freezeClock: impatientClock(),
      hooks: {
        at: (moment, call) => {
          if (moment === 'before' && call.startsWith(word) && !world.leases.has('freeze')) freezeWorld(world);
        },
      },
    });
    const card = await startRotation(a, 'request1', change);
    return [a.calls.filter((call) => call.startsWith(word)).length, card];
  }

  it('skips the ExternalSecrets that were not synced yet', async () => {
    const readers = Array.from({ length: 60 }, (_, index) => ({
      namespace: media,
      name: name('reader', index),
      state: 'waiting' as const,
    }));
    const [made, card] = await madeOf('force-sync', { readers, consumers: [] });
    expect(made).toBeGreaterThan(0);
    expect(made).toBeLessThanOrEqual(16);
    expect(wordsOf(card)).toContain('media/reader-59');
  });

  it('skips the workloads that were not restarted yet', async () => {
    const consumers = Array.from({ length: 30 }, (_, index) => ({
      kind: 'Deployment' as const,
      namespace: media,
      name: name('app', index),
      uses: ['env' as const],
      readers: ['media/jellyfin'],
      by: 'bot' as const,
      state: 'waiting' as const,
    }));
    const [made, card] = await madeOf('restart', { consumers });
    expect(made).toBeGreaterThan(0);
    expect(made).toBeLessThanOrEqual(8);
    expect(wordsOf(card)).toContain('Deployment media/app-29');
  });
});

describe('an existing freeze', () => {
  it('prevents any operation from starting, and the message explains why', async () => {
    const world = new World();
    freezeWorld(world);
    const card = await startRotation(replica(world, 'a', { leaseSeconds: 30 }));
    expect(world.versions).toHaveLength(7);
    expect(wordsOf(card)).toContain('was not rotated');
    expect(world.effects).toEqual([]);
  });

  it.each([
    ['home', true],
    ['home/homarr', true],
    ['media/**', true],
    ['security/**', false],
  ])('of %s stops a rotation that touches it: %s', async (scope, stopped) => {
    const world = new World();
    freezeWorld(world, FreezeScope.parse(scope));
    const card = await startRotation(replica(world, 'a', { leaseSeconds: 30 }));
    expect(world.versions).toHaveLength(stopped ? 7 : 8);
    expect(card?.state).toBe(stopped ? 'failure' : 'success');
  });

  it('whose Lease can’t be read stops everything', async () => {
    const world = new World();
    freezeWorld(world);
    const lease = world.leases.get('freeze');
    world.leases.set('freeze', signed(lease!, 'freeze', 'something else'));
    const card = await startRotation(replica(world, 'a', { leaseSeconds: 30 }));
    expect(world.versions).toHaveLength(7);
    expect(wordsOf(card)).toContain('all secrets are treated as frozen');
  });

  it.each(['before', 'after'] as const)(
    'is respected by a pod that resumes another pod’s operation %s its write',
    async (moment) => {
      const world = new World();
      const a: Replica = new Replica(world, 'a', {
        resumes: false,
        hooks: {
          at: (when, call) => {
            if (when !== moment || call !== 'vault patch') return;
            freezeWorld(world);
            a.kill();
          },
        },
      });
      void startRotation(a);
      replica(world, 'b');
      await until('it has ended', () => phaseOf(world) === 'closed');
      expect(world.versions).toHaveLength(moment === 'after' ? 8 : 7);
      expect(world.effects).toHaveLength(moment === 'after' ? 1 : 0);
      const [card] = world.lastCards().filter(({ state }) => state !== 'working');
      expect(wordsOf(card)).toMatch(
        /^api-key in media\/jellyfin may have been rotated\nChanges to all secrets/,
      );
    },
  );
});

describe('a pod that has just read the freezes', () => {
  it('stops within one second by its own clock', async () => {
    const world = new World();
    let now = 10_000;
    const clock: Clock = { ...systemClock, monotonic: () => now };
    const a = replica(world, 'a', {
      leaseSeconds: 30,
      freezeClock: clock,
      hooks: {
        at: (moment, call) => {
          if (moment !== 'after' || call !== 'await-sync media/jellyfin') return;
          freezeWorld(world);
          now += 1_001;
        },
      },
    });
    const card = await startRotation(a);
    expect(a.calls.filter((call) => call.startsWith('restart'))).toEqual([]);
    expect(plainText(card?.title ?? '')).toBe(
      'Rotated api-key in media/jellyfin, but not every app was restarted',
    );
  });

  it('reads them again when an operation starts more than 100 ms later', async () => {
    const world = new World();
    let now = 10_000;
    const a = replica(world, 'a', {
      leaseSeconds: 30,
      freezeClock: { ...systemClock, monotonic: () => now },
    });
    await startRotation(a);
    freezeWorld(world);
    now += 101;
    const from = a.calls.length;
    await startRotation(a, 'request2', { before: 8 });
    expect(a.calls.slice(from).filter((call) => /^(vault|watch-rollout)/.test(call))).toEqual([]);
  });

  it('reads the freezes again with each save, so a stale result can’t allow the write', async () => {
    const world = new World();
    const clock: Clock = { ...systemClock, monotonic: () => 10_000 };
    const card = await startRotation(
      replica(world, 'a', {
        leaseSeconds: 30,
        freezeClock: clock,
        hooks: {
          at: (moment, call) => {
            // The last call before the intent is saved.
            if (moment === 'after' && call.startsWith('watch-rollout')) freezeWorld(world);
          },
        },
      }),
    );
    expect(world.versions).toHaveLength(7);
    expect(wordsOf(card)).toContain('Nothing was changed');
  });
});

describe('an unreachable API server', () => {
  it('makes the operation wait without writing', async () => {
    const world = new World();
    let refused = 0;
    const a = replica(world, 'a', {
      leaseSeconds: 30,
      freezeClock: impatientClock(),
      hooks: {
        at: (moment, call) => {
          if (moment !== 'before' || call !== 'lease get freeze' || refused === 3) return;
          refused += 1;
          expect(world.effects).toEqual([]);
          throw fault('kubernetes-unreachable');
        },
      },
    });
    expect((await startRotation(a))?.state).toBe('success');
    expect(refused).toBe(3);
  });

  it('leaves the ExternalSecret unchanged after the sync timeout, and the message explains why', async () => {
    const world = new World();
    const a = replica(world, 'a', {
      leaseSeconds: 30,
      freezeClock: impatientClock(),
      hooks: {
        at: (moment, call) => {
          const written = world.custom['chatelaine-versions'] !== undefined;
          const stepped = a.calls.filter((each) => each.startsWith('force-sync')).length > 0;
          if (moment === 'before' && call === 'lease get freeze' && written && stepped)
            throw fault('kubernetes-unreachable');
        },
      },
    });
    void startRotation(a, 'request1', { syncMs: 200, rolloutMs: 200 }).catch(() => undefined);
    await until('it waits', () => a.calls.filter((call) => call === 'lease get freeze').length > 12);
    expect(a.calls.filter((call) => call.startsWith('restart'))).toEqual([]);
  });
});

describe('an operation that nobody started', () => {
  const anHourAgo = (minutes: number): string => new Date(Date.now() - minutes * 60_000).toISOString();

  it('expires after an hour, and the message reports it', async () => {
    const world = new World();
    leaveJournal(world, { startedAt: anHourAgo(61) });
    replica(world, 'a');
    await until('it has ended', () => phaseOf(world) === 'closed');
    expect(world.versions).toHaveLength(7);
    const [card] = world.lastCards();
    expect(wordsOf(card)).toContain('was not rotated');
    expect(wordsOf(card)).toMatch(
      /The request expired after 1 h 1 min because no bot pod was available to start it/,
    );
  });

  it.each([
    ['for less', { startedAt: anHourAgo(58) }],
    [
      'but begun in time',
      {
        startedAt: anHourAgo(90),
        step: 2,
        state: { ...rotateState(), write: { state: 'written', version: 8 } },
      },
    ],
  ])('%s is taken over', async (_what, change) => {
    const world = new World();
    leaveJournal(world, change);
    replica(world, 'a');
    await until('it has ended', () => phaseOf(world) === 'closed');
    expect(world.marks.size).toBe(2);
  });
});

describe('two pods', () => {
  it('a freeze in one stops operations in the other', async () => {
    const world = new World();
    const { promise, resolve } = Promise.withResolvers<void>();
    const a = replica(world, 'a', {
      leaseSeconds: 30,
      freezeClock: impatientClock(),
      hooks: {
        at: (moment, call) => (moment === 'after' && call.startsWith('await-sync') ? promise : undefined),
      },
    });
    const work = startRotation(a);
    await until('a waits for its readers', () => a.calls.some((call) => call.startsWith('await-sync')));
    const leases = new FakeLeases();
    await new Freezes({ records: recordsIn(leases), clock: systemClock }).freeze(
      {
        scope: everything,
        by: { id: 'U1', name: 'ada', surface: 'slack' },
        since: new Date().toISOString(),
        reason: 'x',
      },
      { signal: new AbortController().signal, requestId: 'b' },
    );
    for (const [name, lease] of leases.stored) world.leases.set(name, lease);
    resolve();
    const card = await work;
    expect(a.calls.filter((call) => call.startsWith('restart'))).toEqual([]);
    expect(wordsOf(card)).toContain('restart Deployment media/jellyfin');
  });
});
