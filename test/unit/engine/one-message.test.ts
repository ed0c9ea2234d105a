import { afterEach, describe, expect, it } from 'vitest';
import { fault, phaseOf, Replica, replicaTime, startRotation, until, World } from './world.ts';

const replicas: Replica[] = [];
function replica(...args: ConstructorParameters<typeof Replica>): Replica {
  const made = new Replica(...args);
  replicas.push(made);
  return made;
}
afterEach(async () => {
  await Promise.all(replicas.splice(0).map((each) => each.operations.close()));
});

const closed = (world: World) => until('it is closed', () => phaseOf(world) === 'closed');

/** A replica that is paused right after one of its calls, until it wakes up. */
function sleeper(isHere: (call: string, calls: readonly string[]) => boolean) {
  const asleep = Promise.withResolvers<void>();
  const calls: string[] = [];
  let sleeps = false;
  return {
    wake: asleep.resolve,
    sleeps: () => sleeps,
    at: (moment: 'before' | 'after', call: string): Promise<void> | undefined => {
      if (moment === 'after') calls.push(call);
      sleeps ||= moment === 'after' && isHere(call, calls);
      return sleeps ? asleep.promise : undefined;
    },
  };
}

describe('an operation has one message, even if its pod', () => {
  it('loses the lease between posting the message and saving its ID, then wakes up', async () => {
    const world = new World();
    const hooks = sleeper((call) => call === 'show');
    const work = startRotation(replica(world, 'a', { resumes: false, hooks }));
    replica(world, 'b');
    await closed(world);
    expect(world.messages.size).toBe(2);
    hooks.wake();
    expect(await work).toBeUndefined();
    expect([...world.messages.values()].map((cards) => cards.at(-1)?.state)).toEqual(['success']);
  });

  it('is paused during an edit, and wakes up after another pod has ended the operation', async () => {
    const world = new World();
    const hooks = sleeper((call) => call === 'await-sync media/jellyfin');
    const work = startRotation(replica(world, 'a', { resumes: false, hooks }));
    await until('it sleeps and shows progress', () => hooks.sleeps() && world.drafts.length > 0);
    const draft = world.drafts.at(-1);
    if (draft === undefined) throw new Error('a shows no progress');
    expect(draft.change.isStillWanted?.()).toBe(true);
    replica(world, 'b');
    await closed(world);
    expect(draft.change.isStillWanted?.()).toBe(false);
    // Slack has already received the request.
    world.messages.get(draft.message)?.push(draft.card);
    hooks.wake();
    draft.change.onOutdated?.();
    await until('the last card is back', () => world.lastCards()[0]?.state === 'success');
    await work;
  });

  it('wakes up after its lease has ended, and resumes the operation itself', async () => {
    const world = new World();
    const hooks = sleeper((call) => call === 'show');
    const work = startRotation(replica(world, 'a', { hooks }));
    await until('it sleeps', hooks.sleeps);
    const slept = replicaTime();
    await until('the lease has ended', () => replicaTime() - slept > 400);
    hooks.wake();
    await work;
    await closed(world);
    expect([...world.messages.values()].map((cards) => cards.at(-1)?.state)).toEqual(['success']);
  });

  it('saved the message ID but lost the response', async () => {
    const world = new World();
    const hooks = sleeper((call, calls) => call === 'lease replace op-request1' && calls.includes('show'));
    const work = startRotation(replica(world, 'a', { resumes: false, hooks }));
    replica(world, 'b');
    await closed(world);
    hooks.wake();
    expect(await work).toBeUndefined();
    expect(world.shown).toBe(1);
    expect([...world.messages.values()].map((cards) => cards.at(-1)?.state)).toEqual(['success']);
  });

  it('has to stop between posting and saving', async () => {
    const world = new World();
    const held = Promise.withResolvers<void>();
    let isStopping = false;
    const a = new Replica(world, 'a', {
      leaseSeconds: 600,
      resumes: false,
      hooks: {
        at: (moment, call) => {
          if (moment === 'after' && call === 'show') return held.promise;
          if (call === 'lease replace op-request1' && moment === 'before' && !isStopping)
            throw fault('kubernetes-unreachable');
          return undefined;
        },
      },
    });
    const work = startRotation(a).catch((error: unknown) => error);
    await until('it is shown', () => world.messages.size === 1);
    isStopping = true;
    const closing = a.operations.close();
    held.resolve();
    await closing;
    expect(await work).toMatchObject({ code: 'stopping' });
    replica(world, 'b');
    await closed(world);
    expect(world.shown).toBe(1);
    expect(world.lastCards().map(({ state }) => state)).toEqual(['success']);
  });

  it('has to stop while Slack is rejecting the message', async () => {
    const world = new World();
    const a = new Replica(world, 'a', {
      leaseSeconds: 600,
      resumes: false,
      hooks: {
        at: async (moment, call) => {
          if (moment !== 'before' || call !== 'show') return;
          await until('it stops', () => stopping);
          throw fault('slack-unreachable');
        },
      },
    });
    let stopping = false;
    const work = startRotation(a).catch((error: unknown) => error);
    await until('it shows', () => a.calls.includes('show'));
    const closing = a.operations.close();
    stopping = true;
    await closing;
    // An operation that another replica continues has not failed because of Slack.
    expect(await work).toMatchObject({ code: 'stopping' });
  });

  it('finds the journal deleted between posting and saving', async () => {
    const world = new World();
    const a = replica(world, 'a', {
      resumes: false,
      hooks: {
        at: (moment, call) => {
          if (moment === 'after' && call === 'show') world.leases.delete('op-request1');
        },
      },
    });
    expect((await startRotation(a))?.state).toBe('failure');
    expect(world.shown).toBe(1);
    expect(world.lastCards().map(({ state }) => state)).toEqual(['failure']);
  });
});
