import { afterEach, describe, expect, it } from 'vitest';
import { plainText } from '../../src/core/card.ts';
import { systemClock } from '../../src/core/clock.ts';
import { Journal } from '../../src/engine/journal.ts';
import type { Lease, Leases } from '../../src/ports/leases.ts';
import { recordsIn } from '../support/records.ts';
import type { Hooks } from './world.ts';
import { fault, leaveJournal, phaseOf, Replica, rotateState, startRotation, until, World } from './world.ts';

const replicas: Replica[] = [];
function replica(...args: ConstructorParameters<typeof Replica>): Replica {
  const made = new Replica(...args);
  replicas.push(made);
  return made;
}
afterEach(async () => {
  await Promise.all(replicas.splice(0).map((each) => each.operations.close()));
});

/** Calls that go to the API server. */
const toKubernetes = /^(lease|force-sync|restart|watch-rollout)/;

/** An API server that is down for so long after a certain call; requests fail with `code`. */
function awayAfter(
  call: string,
  milliseconds: number,
  code: 'kubernetes-unreachable' | 'kubernetes-denied',
): Hooks {
  let since: number | undefined;
  return {
    at(moment, name) {
      if (moment === 'after' && name === call) since ??= performance.now();
      const away = since !== undefined && performance.now() - since < milliseconds;
      if (moment === 'before' && away && toKubernetes.test(name)) throw fault(code);
    },
  };
}

describe('an API server that is down during a rotation', () => {
  it('for less than the lease: the rotation waits, and ends as usual', async () => {
    const world = new World();
    const hooks = awayAfter('vault patch', 600, 'kubernetes-unreachable');
    const card = await startRotation(replica(world, 'a', { leaseSeconds: 5, hooks }));
    expect(card?.state).toBe('success');
    expect(world.versions).toHaveLength(8);
  });

  it('for less than a sync may take: readers are synced when it is back', async () => {
    const world = new World();
    const hooks = awayAfter('vault annotate', 400, 'kubernetes-unreachable');
    const card = await startRotation(replica(world, 'a', { leaseSeconds: 5, hooks }));
    expect(card?.state).toBe('success');
  });

  it('for longer than the lease: the same replica continues when it is back', async () => {
    const world = new World();
    const hooks = awayAfter('await-sync media/jellyfin', 700, 'kubernetes-unreachable');
    const a = replica(world, 'a', { leaseSeconds: 0.3, hooks });
    expect(await startRotation(a)).toBeUndefined();
    await until('a has ended it', () => phaseOf(world) === 'closed');
    expect(world.lastCards().map(({ state }) => state)).toEqual(['success']);
    expect(world.versions).toHaveLength(8);
    expect(world.rollouts.get('jellyfin')).toEqual(['request1']);
  });

  it('that refuses the journal after the write: the card does not say that nothing changed', async () => {
    const world = new World();
    const hooks = awayAfter('vault patch', 300, 'kubernetes-denied');
    const card = await startRotation(replica(world, 'a', { leaseSeconds: 5, hooks }));
    expect(card?.state).toBe('success');
  });

  it('that loses an answer and then fails: the save is repeated', async () => {
    const world = new World();
    let patched = false;
    let lost = 0;
    const a = replica(world, 'a', {
      leaseSeconds: 5,
      hooks: {
        at(moment, call) {
          patched ||= call === 'vault patch';
          if (!patched || lost > 1) return;
          const isAnswer = moment === 'after' && call.startsWith('lease replace');
          const isQuestion = moment === 'before' && call === 'lease get op-request1';
          if (!isAnswer && !isQuestion) return;
          lost += 1;
          throw fault('kubernetes-unreachable');
        },
      },
    });
    expect((await startRotation(a))?.state).toBe('success');
    expect(lost).toBe(2);
  });

  it('that loses the answers about the new journal: the rotation goes on all the same, with one card', async () => {
    const world = new World();
    let lost = 0;
    const a = replica(world, 'a', {
      leaseSeconds: 30,
      hooks: {
        at(moment, call) {
          if (moment !== 'after' || call !== 'lease create op-request1' || lost > 0) return;
          lost += 1;
          throw fault('kubernetes-unreachable');
        },
      },
    });
    expect((await startRotation(a))?.state).toBe('success');
    expect(world.messages.size).toBe(1);
    expect(world.versions).toHaveLength(8);
  });

  it('that can’t release the lock: the rotation has ended all the same', async () => {
    const world = new World();
    const a = replica(world, 'a', {
      leaseSeconds: 30,
      hooks: {
        at(moment, call) {
          if (moment === 'before' && call.startsWith('lease remove lock'))
            throw fault('kubernetes-unreachable');
        },
      },
    });
    expect((await startRotation(a))?.state).toBe('success');
    expect(phaseOf(world)).toBe('closed');
    // The remaining lock blocks nobody.
    world.custom['chatelaine-versions'] = '';
    const card = await startRotation(replica(world, 'b', { leaseSeconds: 30 }), 'second', { before: 8 });
    expect(card?.state).toBe('success');
  });

  it('that accepts the journal, and then no lock for longer than the lease: it starts when the API server is back', async () => {
    const world = new World();
    const a = replica(world, 'a', {
      leaseSeconds: 0.3,
      hooks: awayAfter('lease create op-request1', 500, 'kubernetes-unreachable'),
    });
    expect(await startRotation(a)).toBeUndefined();
    await until('it is done', () => phaseOf(world) === 'closed');
    expect(world.versions).toHaveLength(8);
  });
});

describe('a request whose journal is refused', () => {
  it('because of somebody else’s Lease fails with an error, and is not dropped', async () => {
    const a = replica(new World(), 'a', {
      resumes: false,
      hooks: {
        at(_, call) {
          if (call.startsWith('lease create')) throw fault('kubernetes-conflict');
        },
      },
    });
    await expect(startRotation(a)).rejects.toMatchObject({
      code: 'kubernetes-conflict',
      doing: 'saving this request',
    });
  });
});

describe('a journal', () => {
  const entry = {
    kind: 'rotate',
    requestId: 'r',
    actor: { id: 'U1', name: 'robin', surface: 'slack' as const },
    replyTo: {},
    startedAt: new Date().toISOString(),
    locks: [],
    step: 0,
    phase: 'working' as const,
    takenOver: 0,
    state: {},
  };

  it('whose renewal hangs is released before another replica may take over', async () => {
    const { promise: never } = Promise.withResolvers<Lease>();
    const leases = {
      create: async (lease) => ({ ...lease, uid: '1', resourceVersion: '1', createdAt: lease.renewTime }),
      replace: () => never,
    } satisfies Partial<Leases>;
    const options = {
      records: recordsIn(leases as unknown as Leases),
      clock: systemClock,
      holder: 'a',
      durationSeconds: 6,
    };
    const call = { signal: new AbortController().signal, requestId: 'r' };
    const begun = performance.now();
    const journal = await Journal.begin(options, 'x', entry, call);
    journal.startRenewing(call);
    await until('it is given up', () => journal.signal.aborted);
    expect(journal.signal.reason).toMatchObject({ code: 'lease-lost' });
    expect(performance.now() - begun).toBeLessThan(6_000);
    expect(journal.removed).toBe(false);
  });
});

describe('a write whose result is unknown', () => {
  it('is not reported as unchanged if the operation is ended by force', async () => {
    const world = new World();
    leaveJournal(world, {
      takenOver: 20,
      step: 1,
      state: { ...rotateState(), write: { state: 'intended' } },
    });
    replica(world, 'b');
    await until('b has ended it', () => phaseOf(world) === 'closed');
    const [card] = world.lastCards();
    expect(card?.state).toBe('warning');
    expect(plainText(card?.title ?? '')).toBe('api-key in media/jellyfin may have been rotated');
    expect(plainText(card?.lines?.[0] ?? '')).toMatch(/^The operation was interrupted more than/);
  });
});
