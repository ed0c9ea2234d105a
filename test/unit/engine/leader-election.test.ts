import { describe, expect, test } from 'vitest';
import { silentLog } from '../../../src/core/log.ts';
import { Leadership } from '../../../src/engine/leader-election.ts';
import { AbsentLeases } from '../features/alerts/watch-world.ts';

const signal = new AbortController().signal;

/** Candidates for one Lease of 10 s, each with a clock that the test moves. */
function election(graceMs = 60_000) {
  const leases = new AbsentLeases();
  const candidate = (owner: string) => {
    const time = { now: 1_000 };
    const clock = { now: () => time.now, monotonic: () => time.now, sleep: async () => undefined };
    const leadership = new Leadership({
      leases,
      clock,
      log: silentLog,
      owner,
      durationSeconds: 10,
      graceMs,
    });
    return {
      leadership,
      role: () => leadership.role(),
      pass(seconds: number) {
        time.now += seconds * 1000;
      },
      look: () => leadership.campaign(signal),
    };
  };
  return { leases, candidate };
}

describe('a leader', () => {
  test('is the first candidate, and leads as long as it renews its Lease', async () => {
    const { candidate } = election();
    const [first, second] = [candidate('first'), candidate('second')];
    for (let round = 0; round < 5; round += 1) {
      await first.look();
      await second.look();
      expect([first.role(), second.role()]).toEqual(['leader', 'follower']);
      first.pass(6);
      second.pass(6);
    }
  });

  test('is replaced when another candidate has seen no change of its Lease for the whole duration', async () => {
    const { candidate } = election();
    const [first, second] = [candidate('first'), candidate('second')];
    await first.look();
    await second.look();
    second.pass(9.9);
    await second.look();
    expect(second.role()).toBe('follower');
    second.pass(0.2);
    await second.look();
    expect(second.role()).toBe('leader');
  });

  test.each([
    ['died before the other started', { owner: 'first', outageId: expect.any(String) }],
    ['died while the other watched', { owner: 'first', outageId: undefined }],
    ['stepped down', undefined],
  ])('that %s is the predecessor %j', async (how, expected) => {
    const { candidate } = election();
    const [first, second] = [candidate('first'), candidate('second')];
    await first.look();
    if (how !== 'died before the other started') await second.look();
    await (how === 'stepped down' ? first.leadership.stepDown(signal) : first.look());
    await second.look();
    second.pass(11);
    await second.look();
    expect(second.role()).toBe('leader');
    expect(second.leadership.predecessor()).toEqual(expected && expect.objectContaining(expected));
  });

  test('loses the leadership during a long pause', async () => {
    const { candidate, leases } = election();
    const [first, second] = [candidate('first'), candidate('second')];
    await first.look();
    await second.look();
    second.pass(10.1);
    await second.look();
    first.pass(30);
    // Even before it asks the API server.
    expect(first.role()).toBe('follower');
    await first.look();
    expect(first.role()).toBe('follower');
    expect(leases.real.stored.get('leader')).toMatchObject({ owner: 'second', transitions: 1 });
  });

  test('steps down at 70 % of the duration, and watches alone while nobody can be elected', async () => {
    const { candidate, leases } = election();
    const first = candidate('first');
    await first.look();
    leases.away = true;
    first.pass(6.9);
    await first.look();
    expect(first.role()).toBe('leader');
    first.pass(0.2);
    await first.look();
    expect(first.role()).toBe('alone');
    expect(first.leadership.problem()).toContain('this pod runs the background tasks anyway');
    leases.away = false;
    await first.look();
    expect(first.role()).toBe('leader');
    expect(first.leadership.problem()).toBeUndefined();
  });

  test('is joined by the followers after the grace period, since it may be gone', async () => {
    const { candidate, leases } = election(60_000);
    const [first, second] = [candidate('first'), candidate('second')];
    await first.look();
    await second.look();
    leases.away = true;
    second.pass(59);
    await second.look();
    expect(second.role()).toBe('follower');
    second.pass(2);
    await second.look();
    expect(second.role()).toBe('alone');
    leases.away = false;
    first.pass(5);
    await first.look();
    await second.look();
    expect([first.role(), second.role()]).toEqual(['leader', 'follower']);
  });

  test('recognises its own Lease after a lost response', async () => {
    const { candidate, leases } = election();
    const first = candidate('first');
    await first.look();
    const lease = leases.real.stored.get('leader');
    if (lease === undefined) throw new Error('there is no lease');
    leases.real.stored.set('leader', { ...lease, resourceVersion: '99' });
    await first.look();
    expect(first.role()).toBe('leader');
  });

  test('is elected again after its Lease was deleted by hand', async () => {
    const { candidate, leases } = election();
    const first = candidate('first');
    await first.look();
    leases.real.stored.delete('leader');
    await first.look();
    expect(first.role()).toBe('leader');
    expect(leases.real.stored.get('leader')?.owner).toBe('first');
  });

  test('is not replaced because of a duration of 0', async () => {
    const { candidate, leases } = election();
    const second = candidate('second');
    await candidate('first').look();
    const lease = leases.real.stored.get('leader');
    if (lease === undefined) throw new Error('there is no lease');
    leases.real.stored.set('leader', { ...lease, durationSeconds: 0 });
    await second.look();
    second.pass(1);
    await second.look();
    expect(second.role()).toBe('follower');
  });
});

test('pods that lose the API server together give the outage the same ID, and the next one another', async () => {
  const { leases, candidate } = election();
  const pods = [candidate('first'), candidate('second')];
  const idsOfOutage = async (): Promise<readonly string[]> => {
    for (const isAway of [false, true]) {
      leases.away = isAway;
      for (const pod of pods) {
        pod.pass(8);
        await pod.look();
      }
    }
    return pods.map(({ leadership }) => leadership.outage().id);
  };
  const [first, second] = [await idsOfOutage(), await idsOfOutage()];
  expect(first[1]).toBe(first[0]);
  expect(second[1]).toBe(second[0]);
  expect(second[0]).not.toBe(first[0]);
});
