import { describe, expect, test } from 'vitest';
import { systemClock } from '../../../../src/core/clock.ts';
import { Confirmations } from '../../../../src/workflows/health/confirmations.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { admin, mediaPerson } from '../../../support/harness.ts';
import { recordsIn } from '../../../support/records.ts';

const call = { signal: new AbortController().signal, requestId: 'r' };

describe('confirmations', () => {
  test('are stored by item and person, newest first', async () => {
    const confirmations = new Confirmations(recordsIn(new FakeLeases()), systemClock);
    await confirmations.record('age-key', { by: admin, note: 'in the safe' }, call);
    await confirmations.record('shares', { by: admin }, call);
    await confirmations.record('shares', { by: mediaPerson }, call);
    await confirmations.record('age-key', { by: admin, note: 'still there' }, call);
    const kept = await confirmations.list(call);
    expect(kept.map(({ item, by, note }) => [item, by.id, note])).toEqual(
      expect.arrayContaining([
        ['age-key', admin.id, 'still there'],
        ['shares', admin.id, undefined],
        ['shares', mediaPerson.id, undefined],
      ]),
    );
    expect(kept).toHaveLength(3);
  });

  test('from several people at the same moment are all stored', async () => {
    const leases = new FakeLeases();
    const people = [admin, mediaPerson];
    await Promise.all(
      people.map((by) => new Confirmations(recordsIn(leases), systemClock).record('shares', { by }, call)),
    );
    expect(await new Confirmations(recordsIn(leases), systemClock).list(call)).toHaveLength(2);
  });
});
