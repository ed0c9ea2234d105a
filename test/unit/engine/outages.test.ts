import { afterEach, describe, expect, it } from 'vitest';
import { plainText } from '../../../src/core/cards/card.ts';
import type { Lease, Leases } from '../../../src/core/ports/leases.ts';
import { Journal } from '../../../src/engine/journal/journal.ts';
import { fastClock } from '../../support/fast-clock.ts';
import { recordsIn } from '../../support/records.ts';
import {
  fault,
  type Hooks,
  leaveJournal,
  phaseOf,
  Replica,
  replicaTime,
  rotateState,
  startRotation,
  until,
  World,
} from './world.ts';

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

/** Takes the API server down for this long after a given call. Requests fail with `code`. */
function awayAfter(
  call: string,
  milliseconds: number,
  code: 'kubernetes-unreachable' | 'kubernetes-denied',
): Hooks {
  let since: number | undefined;
  return {
    at(moment, name) {
      if (moment === 'after' && name === call) since ??= replicaTime();
      const away = since !== undefined && replicaTime() - since < milliseconds;
      if (moment === 'before' && away && toKubernetes.test(name)) throw fault(code);
    },
  };
}

describe('an API server outage during a rotation', () => {
  it('only delays the rotation if it is shorter than the lease', async () => {
    const world = new World();
    const hooks = awayAfter('vault patch', 600, 'kubernetes-unreachable');
    const card = await startRotation(replica(world, 'a', { leaseSeconds: 5, hooks }));
    expect(card?.state).toBe('success');
    expect(world.versions).toHaveLength(8);
  });

  it('only delays the syncs if it is shorter than the sync timeout', async () => {
    const world = new World();
    const hooks = awayAfter('vault annotate', 400, 'kubernetes-unreachable');
    const card = await startRotation(replica(world, 'a', { leaseSeconds: 5, hooks }));
    expect(card?.state).toBe('success');
  });

  it('is followed by the same pod resuming if it is longer than the lease', async () => {
    const world = new World();
    const hooks = awayAfter('await-sync media/jellyfin', 700, 'kubernetes-unreachable');
    const a = replica(world, 'a', { leaseSeconds: 0.3, hooks });
    expect((await startRotation(a))?.state).toBe('success');
    await until('a has ended it', () => phaseOf(world) === 'closed');
    expect(world.lastCards().map(({ state }) => state)).toEqual(['success']);
    expect(world.versions).toHaveLength(8);
    expect(world.cluster.restarted).toEqual(['media/jellyfin']);
  });

  it('doesn’t make the message claim that nothing changed if the journal fails after the write', async () => {
    const world = new World();
    const hooks = awayAfter('vault patch', 300, 'kubernetes-denied');
    const card = await startRotation(replica(world, 'a', { leaseSeconds: 5, hooks }));
    expect(card?.state).toBe('success');
  });

  it('causes the save to be repeated after a lost response and a failure', async () => {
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

  it('doesn’t stop the rotation or duplicate its message if the new journal’s responses are lost', async () => {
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

  it('doesn’t keep the rotation from ending if the lock can’t be released', async () => {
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

  it('delays the start if it comes between journal and lock and outlasts the lease', async () => {
    const world = new World();
    const a = replica(world, 'a', {
      leaseSeconds: 0.3,
      hooks: awayAfter('lease create op-request1', 500, 'kubernetes-unreachable'),
    });
    expect((await startRotation(a))?.state).toBe('success');
    await until('it is done', () => phaseOf(world) === 'closed');
    expect(world.versions).toHaveLength(8);
  });
});

describe('a request whose journal is refused', () => {
  it('fails with an error instead of being dropped if someone else owns the Lease', async () => {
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
      activity: 'saving this request',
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

  it('is released before another pod can take over if its renewal hangs', async () => {
    const { promise: never } = Promise.withResolvers<Lease>();
    const leases = {
      create: async (lease) => ({ ...lease, uid: '1', resourceVersion: '1', createdAt: lease.renewTime }),
      replace: () => never,
    } satisfies Partial<Leases>;
    const clock = fastClock(5);
    const options = {
      records: recordsIn(leases as unknown as Leases),
      clock,
      owner: 'a',
      durationSeconds: 6,
    };
    const call = { signal: new AbortController().signal, requestId: 'r' };
    const begun = clock.monotonic();
    const journal = await Journal.begin(options, 'x', entry, call);
    journal.startRenewing(call);
    await until('it is given up', () => journal.signal.aborted);
    expect(journal.signal.reason).toMatchObject({ code: 'lease-lost' });
    expect(clock.monotonic() - begun).toBeLessThan(6_000);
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
