import { afterEach, describe, expect, it } from 'vitest';
import { plainText } from '../../../src/core/cards/card.ts';
import { fault, Replica, startRotation, until, World } from './world.ts';

const replicas: Replica[] = [];
function replica(...args: ConstructorParameters<typeof Replica>): Replica {
  const made = new Replica(...args);
  replicas.push(made);
  return made;
}
afterEach(async () => {
  await Promise.all(replicas.splice(0).map((each) => each.operations.close()));
});

/** A promise that `open` resolves. */
function gate(): { readonly wait: Promise<void>; readonly open: () => void } {
  const { promise, resolve } = Promise.withResolvers<void>();
  return { wait: promise, open: resolve };
}

describe('two bot pods', () => {
  it('rotate a secret once if both try, and the second names who is rotating it', async () => {
    const world = new World();
    const held = gate();
    const a = replica(world, 'a', {
      hooks: { at: (_, call) => (call === 'vault patch' ? held.wait : undefined) },
    });
    const b = replica(world, 'b');
    const first = startRotation(a, 'first');
    await until('a holds the lock', () => [...world.leases.keys()].some((name) => name.startsWith('lock-')));
    await expect(startRotation(b, 'second')).rejects.toMatchObject({
      code: 'already-at-work',
      problem: expect.stringContaining('@robin is already rotating media/jellyfin'),
    });
    held.open();
    expect((await first)?.state).toBe('success');
    expect(world.versions).toHaveLength(8);
    expect(world.leases.has('op-second')).toBe(false);
  });

  it('run a request once if both receive it', async () => {
    const world = new World();
    const [first, second] = await Promise.all([
      startRotation(replica(world, 'a'), 'same'),
      startRotation(replica(world, 'b'), 'same'),
    ]);
    expect([first?.state, second?.state].filter((state) => state !== undefined)).toEqual(['success']);
    expect(world.versions).toHaveLength(8);
    // It doesn't run again after it has ended either: that is why its journal stays for a while.
    expect(await startRotation(replica(world, 'c'), 'same')).toBeUndefined();
    expect(world.versions).toHaveLength(8);
  });

  it('stay consistent if one is paused mid-write for longer than its lease', async () => {
    const world = new World();
    const paused = gate();
    let pausedAt = 0;
    const a = replica(world, 'a', {
      resumes: false,
      hooks: {
        // From just before the PATCH, everything in a is paused, renewals too.
        at: (moment, call) => {
          if (pausedAt === 0 && moment === 'before' && call === 'vault patch') pausedAt = performance.now();
          return pausedAt > 0 ? paused.wait : undefined;
        },
      },
    });
    const work = startRotation(a);
    const b = replica(world, 'b');
    await until('b has ended it', () => world.lastCards().some((card) => card.state === 'success'));
    const before = {
      versions: world.versions.length,
      effects: [...world.effects],
      cards: world.lastCards().length,
    };
    expect(world.effects).toContain('b wrote v8');
    paused.open();
    expect(await work).toBeUndefined();
    expect(world.versions).toHaveLength(before.versions);
    expect(world.effects).toEqual(before.effects);
    expect(world.lastCards()).toHaveLength(before.cards);
    expect(b.calls).toContain('vault patch');
  });

  it('hand over immediately at shutdown, without waiting for the lease to expire', async () => {
    const world = new World();
    const held = gate();
    const a = new Replica(world, 'a', {
      leaseSeconds: 600,
      resumes: false,
      hooks: {
        at: (moment, call) => (moment === 'after' && call.startsWith('await-sync') ? held.wait : undefined),
      },
    });
    const work = startRotation(a).catch((error: unknown) => error);
    await until('a syncs', () => a.calls.some((call) => call.startsWith('await-sync')));
    const closing = a.operations.close();
    held.open();
    await closing;
    expect(await work).toMatchObject({ code: 'stopping' });
    replica(world, 'b', { leaseSeconds: 0.3 });
    await until('b has ended it', () => world.lastCards().some((card) => card.state === 'success'));
    expect(world.versions).toHaveLength(8);
  });
});

describe('a write whose response is lost', () => {
  it('is reported as possibly someone else’s', async () => {
    const world = new World();
    let lost = false;
    const a = replica(world, 'a', {
      leaseSeconds: 30,
      hooks: {
        at: (moment, call) => {
          if (moment !== 'after' || call !== 'vault patch' || lost) return;
          lost = true;
          throw fault('vault-no-answer');
        },
      },
    });
    const card = await startRotation(a);
    expect(card?.state).toBe('warning');
    expect(JSON.stringify(card)).toContain('someone else may have written it');
    expect(world.versions).toHaveLength(8);
  });

  it('is repeated if it had no effect', async () => {
    const world = new World();
    let lost = false;
    const a = replica(world, 'a', {
      leaseSeconds: 30,
      hooks: {
        at: (moment, call) => {
          if (moment !== 'before' || call !== 'vault patch' || lost) return;
          lost = true;
          throw fault('vault-no-answer');
        },
      },
    });
    expect((await startRotation(a))?.state).toBe('success');
    expect(world.versions).toHaveLength(8);
  });

  it('is not reported as unchanged if Vault is unreachable afterwards', async () => {
    const world = new World();
    const a = replica(world, 'a', {
      leaseSeconds: 30,
      hooks: {
        at: (moment, call) => {
          if (moment === 'after' && call === 'vault patch') throw fault('vault-no-answer');
          if (moment === 'before' && call === 'vault metadata') throw fault('vault-denied');
        },
      },
    });
    const card = await startRotation(a);
    expect(card?.state).toBe('warning');
    expect(plainText(card?.title ?? '')).toBe('api-key in media/jellyfin may have been rotated');
  });
});

describe('a change by someone else', () => {
  it('is not overwritten if it came after the rotation was planned', async () => {
    const world = new World();
    world.vault.overwrite('media/jellyfin', { 'api-key': 'theirs' });
    const card = await startRotation(replica(world, 'a'));
    expect(card?.state).toBe('failure');
    expect(plainText(card?.title ?? '')).toBe('api-key in media/jellyfin was not rotated');
    expect(world.versions).toHaveLength(8);
  });

  it('stops the operation with an explanation if it deletes the journal', async () => {
    const world = new World();
    const a = replica(world, 'a', {
      resumes: false,
      hooks: {
        at: (moment, call) => {
          if (moment === 'before' && call === 'vault patch') world.leases.delete('op-request1');
        },
      },
    });
    const card = await startRotation(a);
    expect(card?.state).toBe('warning');
    expect(plainText(card?.title ?? '')).toBe(
      'Rotated api-key in media/jellyfin, but the new value hasn’t reached the cluster',
    );
    expect(plainText(card?.lines?.[0] ?? '')).toContain('The operation’s saved progress was deleted');
    expect(world.lastCards()).toEqual([card]);
    expect([...world.leases.keys()]).toEqual([]);
  });
});
