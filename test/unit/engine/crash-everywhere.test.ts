import { describe, expect, it } from 'vitest';
import { Replica, startRotation, until, World } from './world.ts';

/** The calls of a rotation without any crash. */
async function callsWithoutCrash(): Promise<readonly string[]> {
  const replica = new Replica(new World(), 'a', { resumes: false, leaseSeconds: 30 });
  await startRotation(replica);
  await replica.operations.close();
  return replica.calls;
}

const calls = await callsWithoutCrash();

/** Kills replica a before or after one call, lets b take over, and returns the world when the operation has ended. */
async function crashAt(moment: 'before' | 'after', at: number): Promise<World> {
  const world = new World();
  const a: Replica = new Replica(world, 'a', {
    resumes: false,
    hooks: {
      at: (when, _call, number) => {
        if (when === moment && number === at) a.kill();
      },
    },
  });
  void startRotation(a);
  const b = new Replica(world, 'b');
  const neverBegan = at === 1 && moment === 'before';
  await until('the operation has ended', () => isClosed(world) || neverBegan);
  await b.operations.close();
  return world;
}

function isClosed(world: World): boolean {
  return [...world.leases.values()].some((lease) =>
    (lease.annotations['chatelaine.dev/record'] ?? '').includes('"phase":"closed"'),
  );
}

describe('a bot pod that crashes', () => {
  it('makes many calls at which it can crash', () => {
    expect(calls.length).toBeGreaterThan(15);
    expect(calls).toContain('vault patch');
  });

  it.concurrent.each(
    calls.flatMap((call, index) => [
      { call, at: index + 1, moment: 'before' as const },
      { call, at: index + 1, moment: 'after' as const },
    ]),
  )('$moment call $at, $call: the operation ends once', async ({ call, at, moment }) => {
    const world = await crashAt(moment, at);
    const written = world.versions.slice(7);
    if (call === 'lease create op-request1' && moment === 'before') {
      expect(written).toHaveLength(0);
      return;
    }
    // Exactly one version, by either replica: check-and-set allows no second one.
    expect(written).toHaveLength(1);
    // Only one card shows the end. A message that was posted but not saved in the journal may still say that it is working.
    const ended = world.lastCards().filter((card) => card.state !== 'working');
    expect(ended).toHaveLength(1);
    const [card] = ended;
    const text = JSON.stringify(card);
    expect(text).toMatch(
      /Version 8 is live in media\/jellyfin and home\/homarr\. Restarted media\/\w+ and media\/\w+/,
    );
    // Replica a died before it could record its write, so the author is reported as unknown, never guessed.
    if (written[0]?.who === 'a' && call === 'vault patch') {
      expect(card?.state).toBe('warning');
      expect(text).toContain('someone else may have written it');
    }
    if (written[0]?.who === 'b') expect(card?.state).toBe('success');
    expect(world.cluster.restarted).toEqual(['media/jellyfin']);
    expect([...world.marks.values()]).toEqual(['request1', 'request1']);
    expect([...world.leases.keys()].filter((name) => name.startsWith('lock-'))).toEqual([]);
  });
});
