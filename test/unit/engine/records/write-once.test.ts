import { expect, test, vi } from 'vitest';
import { z } from 'zod';
import { amendError } from '../../../../src/core/errors.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { fault } from '../../../support/fake-vault.ts';
import { recordsIn } from '../../../support/records.ts';

const call = { signal: new AbortController().signal, requestId: 'r' };
const noAnswer = amendError(fault('kubernetes-unreachable'), { outcomeUnknown: true });
const kind = { name: 'link', schema: z.strictObject({ spent: z.boolean() }) };

async function open() {
  const leases = new FakeLeases();
  const links = recordsIn(leases).of(kind);
  const before = await links.keep({ spent: false }, call);
  return { leases, links, spend: () => links.change(before, { spent: true }, call) };
}

/** The next write gets no answer. `meanwhile` decides what is stored. */
function loseNext(leases: FakeLeases, method: 'create' | 'replace', meanwhile: (lease) => unknown): void {
  vi.spyOn(leases, method).mockImplementationOnce(async (lease) => {
    await meanwhile(lease);
    throw noAnswer;
  });
}

test.each([true, false])('a change without an answer succeeds (stored at first: %s)', async (isStored) => {
  const { leases, links, spend } = await open();
  loseNext(leases, 'replace', (lease) => isStored && leases.replace(lease));
  expect((await spend())?.record).toEqual({ spent: true });
  expect((await links.get(call))?.record).toEqual({ spent: true });
});

test('a new record that was stored without an answer is this pod’s own', async () => {
  const leases = new FakeLeases();
  loseNext(leases, 'create', (lease) => leases.create(lease));
  expect((await recordsIn(leases).of(kind).keep({ spent: false }, call))?.record).toEqual({ spent: false });
});

test('the same change by another pod isn’t taken for this one', async () => {
  const { leases, spend } = await open();
  loseNext(leases, 'replace', (lease) =>
    leases.replace({ ...lease, renewTime: '2020-01-01T00:00:00.000000Z' }),
  );
  await expect(spend()).rejects.toBe(noAnswer);
});
