import { describe, expect, test } from 'vitest';
import type { Leases } from '../../../../../src/core/ports/leases.ts';
import { FakeLeases } from '../../../../support/fake-leases.ts';
import { call, codeOf, startCluster } from '../../cluster.ts';

const journal = {
  name: 'op-1',
  labels: { 'chatelaine.dev/kind': 'operation' },
  annotations: { 'chatelaine.dev/journal': '{"step":"write"}' },
  owner: 'replica-a',
  durationSeconds: 15,
  renewTime: '2026-11-24T02:00:00.123456Z',
  transitions: 0,
};

describe.each([
  ['the API server', async () => (await startCluster({ impatient: true })).adapter.leases],
  ['the unit tests', async () => new FakeLeases()],
] satisfies [string, () => Promise<Leases>][])('a lease of %s', (_whose, open) => {
  test('is created once, read back unchanged, replaced and removed', async () => {
    const leases = await open();
    const made = await leases.create(journal, call());
    expect(made).toMatchObject(journal);
    expect(await codeOf(leases.create(journal, call()))).toBe('kubernetes-conflict');
    expect(await leases.get('op-1', call())).toEqual(made);
    const renewed = await leases.replace({ ...made, owner: 'replica-b', transitions: 1 }, call());
    expect(renewed).toMatchObject({ owner: 'replica-b', transitions: 1, uid: made.uid });
    expect(renewed.resourceVersion).not.toBe(made.resourceVersion);
    await leases.remove(renewed, call());
    expect(await leases.get('op-1', call())).toBeUndefined();
    await leases.remove(renewed, call());
  });

  test('that has changed in the meantime can be neither replaced nor removed', async () => {
    const leases = await open();
    const old = await leases.create(journal, call());
    const now = await leases.replace(old, call());
    const newer = await leases.replace({ ...now, owner: 'replica-b' }, call());
    expect(await codeOf(leases.replace(old, call()))).toBe('kubernetes-conflict');
    expect(await codeOf(leases.remove(old, call()))).toBe('kubernetes-conflict');
    await leases.remove(newer, call());
    expect(await codeOf(leases.replace(newer, call()))).toBe('kubernetes-missing');
  });

  test('is treated as a different lease if it was recreated under the same name', async () => {
    const leases = await open();
    const old = await leases.create(journal, call());
    await leases.remove(old, call());
    const made = await leases.create(journal, call());
    expect(await codeOf(leases.remove(old, call()))).toBe('kubernetes-conflict');
    expect((await leases.get('op-1', call()))?.uid).toBe(made.uid);
  });

  test('is listed by its label, sorted by name', async () => {
    const leases = await open();
    for (const each of ['op-2', 'op-1', 'op-3']) await leases.create({ ...journal, name: each }, call());
    await leases.create({ ...journal, name: 'lock-1', labels: { 'chatelaine.dev/kind': 'lock' } }, call());
    const found = await leases.list({ key: 'chatelaine.dev/kind', value: 'operation' }, call());
    expect(found.map((each) => each.name)).toEqual(['op-1', 'op-2', 'op-3']);
  });

  test('is left out of a list that excludes one of its labels', async () => {
    const leases = await open();
    await leases.create(journal, call());
    await leases.create({ ...journal, name: 'op-2', labels: { ...journal.labels, done: 'true' } }, call());
    const found = await leases.list({ key: 'chatelaine.dev/kind', without: 'done' }, call());
    expect(found.map((each) => each.name)).toEqual(['op-1']);
  });
});

test('a failed Lease write is an error', async () => {
  const { adapter, standIn, received } = await startCluster({ impatient: true });
  standIn.faults.leaseWritesFail = true;
  expect(await codeOf(adapter.leases.create(journal, call()))).toBe('kubernetes-unreachable');
  // Writes are never retried automatically.
  expect(received.filter(({ method }) => method === 'POST')).toHaveLength(1);
});
