import { describe, expect, test } from 'vitest';
import type { Call } from '../../../../src/core/async/call.ts';
import { type Clock, systemClock } from '../../../../src/core/clock.ts';
import { FreezeScope } from '../../../../src/engine/permissions/freeze-scope.ts';
import { type Freeze, findBlockingFreeze, maxFreezes } from '../../../../src/workflows/freeze/state.ts';
import { Freezes } from '../../../../src/workflows/freeze/store.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { fault } from '../../../support/fake-vault.ts';
import { admin } from '../../../support/harness.ts';
import { recordsIn, signed } from '../../../support/records.ts';

const call: Call = { signal: new AbortController().signal, requestId: 'test' };
const scope = (text: string): FreezeScope => FreezeScope.parse(text);

function freezeOf(text: string): Freeze {
  return { scope: scope(text), by: admin, since: '2026-11-25T10:00:00.000Z', reason: 'a test' };
}

function asked(): { readonly leases: FakeLeases; readonly gets: string[] } {
  const gets: string[] = [];
  class Counting extends FakeLeases {
    override get(name: string) {
      gets.push(name);
      return super.get(name);
    }
  }
  return { leases: new Counting(), gets };
}

describe('freezes', () => {
  const at = (hour: number | undefined) => (hour === undefined ? undefined : `2026-11-25T${hour}:00:00.000Z`);

  test.each([
    [11, 11, false],
    [11, 13, true],
    [13, 11, true],
    [11, undefined, true],
    [undefined, 11, true],
  ])('until %s, then requested until %s, still apply at 12: %s', async (first, second, applies) => {
    let hour = 10;
    const clock = { ...systemClock, now: () => Date.parse(at(hour) ?? '') };
    const freezes = new Freezes({ records: recordsIn(new FakeLeases()), clock });
    for (const end of [first, second]) await freezes.freeze({ ...freezeOf('media'), until: at(end) }, call);
    hour = 12;
    expect(findBlockingFreeze(await freezes.read(), () => ['media'], []) !== undefined).toBe(applies);
  });

  test('of several scopes apply in all pods until each is thawed', async () => {
    const leases = new FakeLeases();
    const [a, b] = [1, 2].map(() => new Freezes({ records: recordsIn(leases), clock: systemClock })) as [
      Freezes,
      Freezes,
    ];
    expect(await a.freeze(freezeOf('media'), call)).toEqual({ outcome: 'done' });
    expect(await b.freeze(freezeOf('home/**'), call)).toEqual({ outcome: 'done' });
    expect(await b.freeze({ ...freezeOf('media'), reason: 'another' }, call)).toMatchObject({
      outcome: 'already',
      freeze: { reason: 'a test' },
    });
    const frozen = await b.read();
    expect(findBlockingFreeze(frozen, () => ['media'], [])).toMatchObject({ scope: 'media' });
    expect(findBlockingFreeze(frozen, () => ['home/x'], [])).toMatchObject({ scope: 'home/**' });
    expect(findBlockingFreeze(frozen, () => ['security'], [])).toBeUndefined();
    expect(await a.thaw(scope('media'), admin, call, false)).toMatchObject({
      outcome: 'done',
      thawed: { freeze: { scope: 'media' }, by: { id: admin.id } },
    });
    expect(await a.thaw(scope('media'), admin, call, false)).toMatchObject({ outcome: 'none' });
    expect(findBlockingFreeze(await b.read(), () => ['media'], [])).toBeUndefined();
    expect(findBlockingFreeze(await b.read(), () => undefined, [])).toMatchObject({ scope: 'home/**' });
  });

  test('that two pods write concurrently are both kept', async () => {
    const leases = new FakeLeases();
    const all = ['a', 'b', 'c', 'd'].map((each) =>
      new Freezes({ records: recordsIn(leases), clock: systemClock }).freeze(freezeOf(each), call),
    );
    expect(await Promise.all(all)).toEqual(all.map(() => ({ outcome: 'done' })));
    const frozen = await new Freezes({ records: recordsIn(leases), clock: systemClock }).read();
    for (const name of ['a', 'b', 'c', 'd'])
      expect(findBlockingFreeze(frozen, () => [name], [])).toBeDefined();
  });

  test('are limited to what fits into the Lease', async () => {
    const freezes = new Freezes({ records: recordsIn(new FakeLeases()), clock: systemClock });
    for (let count = 0; count < maxFreezes; count += 1) await freezes.freeze(freezeOf(`n${count}`), call);
    expect(await freezes.freeze(freezeOf('one-more'), call)).toEqual({ outcome: 'full' });
  });

  test.each([
    ['another form', { freezes: [] }],
    ['a scope that is none', { freezes: [{ ...freezeOf('a'), scope: 'a b' }], thawed: [] }],
    [
      'an unknown enum value',
      { freezes: [{ ...freezeOf('a'), by: { ...admin, surface: 'web' } }], thawed: [] },
    ],
    ['too many', { freezes: Array(60).fill(freezeOf('a')), thawed: [] }],
  ])('whose Lease contains %s count as a global freeze that no thaw removes', async (_what, state) => {
    const leases = new FakeLeases();
    const freezes = new Freezes({ records: recordsIn(leases), clock: systemClock });
    await freezes.freeze(freezeOf('media'), call);
    const lease = leases.stored.get('freeze');
    leases.stored.set('freeze', signed(lease!, 'freeze', state));
    const before = leases.stored.get('freeze');
    const refusal = { outcome: 'unreadable' };
    expect(await freezes.freeze(freezeOf('home'), call)).toMatchObject(refusal);
    expect(await freezes.thaw(scope('media'), admin, call, false)).toMatchObject(refusal);
    expect(await freezes.thaw(scope('**'), admin, call, true)).toMatchObject(refusal);
    expect(findBlockingFreeze(await freezes.read(), () => ['security'], [])).toMatchObject({
      unreadable: true,
    });
    expect(leases.stored.get('freeze')).toEqual(before);
  });

  test('that can’t be read cause an error for the user, and are read again next time', async () => {
    const leases = new FakeLeases();
    const freezes = new Freezes({ records: recordsIn(leases), clock: systemClock });
    const { get } = leases;
    leases.get = () => Promise.reject(fault('kubernetes-unreachable', 'the API server can’t be reached'));
    await expect(freezes.readRecent()).rejects.toMatchObject({
      code: 'kubernetes-unreachable',
      activity: 'checking for a freeze',
      state: expect.stringContaining('Nothing was changed'),
    });
    leases.get = get;
    expect(await freezes.readRecent()).toMatchObject({ freezes: [] });
  });

  test('are read at most once a second, however many callers need them', async () => {
    let now = 5_000;
    const clock: Clock = { ...systemClock, monotonic: () => now };
    const { leases, gets } = asked();
    const freezes = new Freezes({ records: recordsIn(leases), clock });
    await Promise.all([1, 2, 3].map(() => freezes.readRecent()));
    now += 1_000;
    await freezes.readRecent();
    expect(gets).toHaveLength(1);
    now += 1;
    await freezes.readRecent();
    expect(gets).toHaveLength(2);
    await freezes.read();
    expect(gets).toHaveLength(3);
  });
});
