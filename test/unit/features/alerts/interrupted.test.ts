import { expect, test } from 'vitest';
import { plainText } from '../../../../src/core/cards/card.ts';
import { findInterruptedChanges, InterruptedChanges } from '../../../../src/features/alerts/interrupted.ts';
import { MetadataCache } from '../../../../src/keys/catalog/metadata-cache.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { FakeLeases } from '../../../support/fake-leases.ts';
import { FakeVault } from '../../../support/fake-vault.ts';
import { recordsIn } from '../../../support/records.ts';

const call = { signal: new AbortController().signal, requestId: 'r-1' };

const allClear = { state: 'success', title: 'Vault has recovered' };
const pastOutage = { from: 0, to: 1, affects: () => true };

test.each([[[]], [['media/app']]])(
  'an incomplete lookup that found %j says so above the details',
  async (targets) => {
    const changes = new InterruptedChanges([{ interruptedBy: async () => ({ targets, isComplete: false }) }]);
    const { lines = [] } = await changes.addTo(allClear, pastOutage, call);
    expect(plainText(lines.at(-1) ?? '')).toContain('Couldn’t check every secret');
  },
);

test.each([
  [[], false],
  [['media/app'], true],
])('after a complete lookup that found %j, an incomplete one adds a doubt: %s', async (targets, doubts) => {
  const lookups = [
    { targets, isComplete: true },
    { targets: [], isComplete: false },
  ];
  const changes = new InterruptedChanges([{ interruptedBy: async () => lookups.shift() }]);
  await changes.addTo(allClear, pastOutage, call);
  expect((await changes.addTo(allClear, pastOutage, call)) !== undefined).toBe(doubts);
});

/** The bot has written version 2 ten seconds before an outage of ten seconds. */
function changeBeforeOutage(action: string) {
  let now = Date.parse('2026-11-01T00:00:00Z');
  const clock = { now: () => now, monotonic: () => now, sleep: () => new Promise<void>(() => {}) };
  // `put` dates its versions two hours back.
  const writtenAt = now;
  const vault = new FakeVault(() => writtenAt + 7_200_000);
  const write = (outcome: string) =>
    vault.put(
      'media/app',
      { key: 'x' },
      { 'chatelaine-changes': `v2=action=${action}&keys=key&keyCount=1&outcome=${outcome}` },
      2,
    );
  write('unverified');
  const metadataCache = new MetadataCache({ vault, clock, records: recordsIn(new FakeLeases()) });
  const secrets = [externalSecret('media/app', ['media/app#key'])];
  const outage = { from: now + 10_000, to: now + 20_000, affects: () => true };
  return {
    write,
    fillCache: () => metadataCache.catalog(secrets, call),
    async listed() {
      now = outage.to + 1_000;
      return (await findInterruptedChanges({ metadataCache, clock }, secrets, outage, call)).targets;
    },
  };
}

test.each([
  ['rotate', ['media/app']],
  ['create', []],
])('after an unverified %s, the all-clear lists %j', async (action, targets) => {
  expect(await changeBeforeOutage(action).listed()).toEqual(targets);
});

test('a change that another pod has verified isn’t listed from the cache', async () => {
  const { write, fillCache, listed } = changeBeforeOutage('rotate');
  await fillCache();
  write('verified');
  expect(await listed()).toEqual([]);
});
