import { afterEach, describe, expect, it } from 'vitest';
import { plainText } from '../../../src/core/cards/card.ts';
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

/** An operation that has ended, but has not shown its last card. */
const done = {
  step: 6,
  phase: 'ended',
  tookMs: 1900,
  state: {
    ...rotateState(),
    write: { state: 'written', version: 8 },
    readers: rotateState().readers.map((reader) => ({ ...reader, state: 'live' })),
    databaseUsers: rotateState().databaseUsers.map((each) => ({ ...each, state: 'set' })),
    consumers: [],
  },
};

describe('the final message', () => {
  it('is posted again if it was deleted', async () => {
    const world = new World();
    const a = replica(world, 'a', {
      leaseSeconds: 30,
      hooks: {
        at(moment, call) {
          if (moment === 'before' && call === 'update') throw fault('slack-refused');
        },
      },
    });
    const card = await startRotation(a);
    expect(card?.state).toBe('success');
    expect(world.messages.size).toBe(2);
    expect(world.lastCards().at(-1)).toEqual(card);
    expect(phaseOf(world)).toBe('closed');
  });

  it('is sent to the requester if Slack rejects it everywhere else, and keeps no operation open', async () => {
    const world = new World();
    const a = replica(world, 'a', {
      hooks: {
        at(moment, call) {
          if (moment === 'before' && (call === 'update' || call === 'show')) throw fault('slack-refused');
        },
      },
    });
    await expect(startRotation(a)).rejects.toMatchObject({
      code: 'slack-refused',
      state: 'The result was “Rotated api-key in media/jellyfin”.',
    });
    expect(phaseOf(world)).toBe('closed');
  });

  it('waits for Slack, and blocks no other operation meanwhile', async () => {
    const world = new World();
    let down = true;
    const a = replica(world, 'a', {
      leaseSeconds: 30,
      hooks: {
        at(moment, call) {
          if (moment === 'before' && call === 'update' && down) throw fault('slack-unreachable');
        },
      },
    });
    const work = startRotation(a);
    await until('the work has ended', () => phaseOf(world) === 'ended' && a.calls.includes('update'));
    await until('its lock is gone', () => ![...world.leases.keys()].some((name) => name.startsWith('lock-')));
    expect(world.lastCards().map(({ state }) => state)).toEqual(['working']);
    down = false;
    expect((await work)?.state).toBe('success');
    expect(world.lastCards().map(({ state }) => state)).toEqual(['success']);
  });

  it('is the same no matter how many pods it takes to post it', async () => {
    const world = new World();
    leaveJournal(world, { ...done, takenOver: 50 });
    replica(world, 'a');
    await until('a has shown it', () => phaseOf(world) === 'closed');
    expect(world.lastCards().map(({ title }) => plainText(title))).toEqual([
      'Rotated api-key in media/jellyfin',
    ]);
  });

  it('is left to another pod if it is still waiting for Slack at shutdown', async () => {
    const world = new World();
    leaveJournal(world, { ...done, messageRef: { id: 'message-1' } });
    world.messages.set('message-1', []);
    const a = new Replica(world, 'a', {
      leaseSeconds: 600,
      hooks: {
        at(moment, call) {
          if (moment === 'before' && call === 'update') throw fault('slack-unreachable');
        },
      },
    });
    await until('a tries', () => a.calls.includes('update'));
    await a.operations.close();
    expect(world.leases.get('op-request1')?.owner).toBe('');
    replica(world, 'b');
    await until('b has shown it', () => phaseOf(world) === 'closed');
    expect(world.lastCards().map(({ state }) => state)).toEqual(['success']);
  });
});

describe('an operation that does not succeed', () => {
  it('names the workloads that still use the previous value', async () => {
    const world = new World();
    const [consumer] = rotateState().consumers;
    if (consumer === undefined) throw new Error('no consumer');
    const reason = { code: 'restart-skipped', cause: { code: 'not-permitted', namespace: 'media' } };
    const card = await startRotation(replica(world, 'a', { leaseSeconds: 30 }), 'request1', {
      consumers: [{ ...consumer, by: 'nobody', state: 'skipped', reason, outdated: true }],
    });
    expect(card?.state).toBe('warning');
    expect(plainText(card?.title ?? '')).toBe('Deployment media/jellyfin still uses the old api-key');
    expect(JSON.stringify(card?.lines)).toContain('Restart the workload to give it the new value.');
  });

  it('does not claim that nothing changed if a version was written', async () => {
    const world = new World();
    leaveJournal(world, {
      step: 3,
      state: { ...rotateState(), write: { state: 'written', version: 8 } },
    });
    const held = Promise.withResolvers<void>();
    // Someone removed the lock manually, and another request now holds it.
    const other = replica(world, 'other', {
      leaseSeconds: 30,
      resumes: false,
      hooks: { at: (_, call) => (call.startsWith('vault patch') ? held.promise : undefined) },
    });
    world.leases.delete('op-request1');
    const work = startRotation(other, 'second');
    await until('the other is at it', () => other.calls.some((call) => call.startsWith('vault patch')));
    leaveJournal(world, {
      step: 3,
      state: { ...rotateState(), write: { state: 'written', version: 8 } },
    });
    replica(world, 'b');
    await until('b has ended the first', () => phaseOf(world) === 'closed');
    const card = world.lastCards().find(({ state }) => state !== 'working');
    expect(card?.state).toBe('warning');
    expect(plainText(card?.title ?? '')).toContain(
      'Rotated api-key in media/jellyfin, but the new value hasn’t reached the cluster',
    );
    expect(JSON.stringify(card?.lines)).toContain(
      'but the operation stopped before it finished. @robin is already rotating',
    );
    expect(JSON.stringify(card)).not.toMatch(/changed nothing|nothing (?:was )?changed/i);
    held.resolve();
    await work;
  });
});
