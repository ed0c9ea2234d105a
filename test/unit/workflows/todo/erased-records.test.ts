/** A leak stays open although its path's metadata has lost it. */

import { expect, test, vi } from 'vitest';
import type { Card } from '../../../../src/core/cards/card.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { dayMs } from '../../../../src/core/time.ts';
import { MetadataCache } from '../../../../src/keys/catalog/metadata-cache.ts';
import { watchErasedRecords } from '../../../../src/workflows/todo/erased-records.ts';
import { fault } from '../../../support/fake-vault.ts';
import { canary, clock, openHarness, shownText } from '../../../support/harness.ts';
import { contentOf, putSigned, recordsIn } from '../../../support/records.ts';

const path = 'home/sonarr';
const call = { signal: new AbortController().signal, requestId: 'test' };
const policy = { 'chatelaine-locations': 'token=external', 'chatelaine-every': 'token=900d' };

async function reported() {
  const harness = openHarness();
  const { vault, leases, cluster } = harness;
  vault.put(path, { token: canary }, policy);
  await harness.ask(`secret leaked ${path} token --confirm`);
  const records = recordsIn(leases);
  const metadataCache = new MetadataCache({ vault, clock, records });
  const alerts: string[] = [];
  return {
    ...harness,
    alerts,
    record: [...leases.stored.keys()].find((name) => name.startsWith('leak-'))!,
    custom: () => vault.store.entry(path).custom,
    erase: (custom = {}) => void Object.assign(vault.store.entry(path), { custom: { ...custom } }),
    look: () => metadataCache.catalog(cluster.readersOf(path), call, { maxAgeMs: 0 }),
    /** One run of the leader's task. */
    async lead(days = 0) {
      const stop = new AbortController();
      const once = { ...clock, now: () => clock.now() + days * dayMs, sleep: async () => stop.abort() };
      const alert = async (card: Card) => alerts.push(shownText(card).replace(/\s+/g, ' '));
      const options = { ...harness.view, records, metadataCache, clock: once, log: silentLog, alert };
      await watchErasedRecords(
        options,
        () => true,
        () => false,
      ).run(stop.signal);
    },
    async steps(): Promise<readonly string[]> {
      // This refreshes the cache.
      await harness.ask(`secret status ${path}`);
      const { facts } = await harness.run(harness.read('secret todo --kind leaked'));
      return facts().todo.map(({ next }) => next);
    },
    /** Removes the fields that release 0.6.0 doesn't write. */
    downgrade(name: string, role: string, lease = leases.stored.get(name)) {
      const isNew = (field: string) => ['isOpen', 'unused'].includes(field);
      const text = JSON.stringify(contentOf(lease), (field, value) => (isNew(field) ? undefined : value));
      putSigned(leases, name, role, JSON.parse(text));
    },
  };
}

test('the leader puts the leak back but not the schedule, and says once what was erased', async () => {
  const t = await reported();
  await t.look();
  t.erase();
  expect(await t.steps()).toEqual(['revoke']);
  for (const step of [t.lead, t.look, t.lead]) await step();
  expect(t.custom()['chatelaine-values']).toContain('leaked:');
  expect(JSON.stringify(t.custom())).not.toMatch(/every|delete/);
  expect(t.alerts).toEqual([expect.stringMatching(/rotation schedule.*open leak stays.*ignore_changes/)]);
});

test('a path whose leak was closed only gets the notice', async () => {
  const t = await reported();
  await t.ask(`secret dismiss ${path} --kind leaked --reason harmless`);
  for (const step of [t.lead, t.look, t.erase, t.look, t.lead]) await step();
  expect(await t.steps()).toEqual([]);
  expect(t.alerts).toEqual([expect.stringContaining('kv/home/sonarr lost its rotation schedule')]);
});

test.each([
  [`mark-revoked ${path} token`, ['set']],
  [`leaked ${path} --withdraw --confirm`, []],
  [`dismiss ${path} --kind leaked --reason harmless`, []],
])('after a restore that loses only the report, `%s` works at once', async (line, expected) => {
  const t = await reported();
  t.erase(policy);
  await t.ask(`secret ${line}`);
  await t.lead();
  expect(await t.steps()).toEqual(expected);
});

test('its revocation comes back with it', async () => {
  const t = await reported();
  await t.ask(`secret mark-revoked ${path} token`);
  t.erase();
  expect(await t.steps()).toEqual(['set']);
});

test('withdrawing a later report leaves the erased one', async () => {
  const t = await reported();
  t.erase();
  await t.ask(`secret leaked ${path} token --confirm`);
  await t.ask(`secret leaked ${path} --withdraw --confirm`);
  expect(await t.steps()).toEqual(['revoke']);
});

test.each(['replace', 'remove'] as const)(
  'a withdrawal that can’t %s a Lease fails, and can be repeated',
  async (verb) => {
    const t = await reported();
    const withdraw = async () => (await t.ask(`secret leaked ${path} token --withdraw --confirm`)).state;
    const broken = vi.spyOn(t.leases, verb).mockRejectedValue(fault('kubernetes-denied'));
    expect([await withdraw(), await t.steps()]).toEqual(['failure', ['revoke']]);
    broken.mockRestore();
    expect([await withdraw(), await t.steps()]).toEqual(['success', []]);
  },
);

test('it outlasts a year, and the version that leaked', async () => {
  const t = await reported();
  await t.lead(400);
  for (let count = 0; count < 12; count += 1) t.vault.overwrite(path, { token: canary });
  t.erase();
  await t.lead(400);
  expect(t.custom()['chatelaine-values']).toContain('leaked:');
});

test('its own record stands in if the memory is lost too', async () => {
  const t = await reported();
  t.leases.stored.delete('past-leaks');
  t.erase();
  await t.lead();
  expect(await t.steps()).toEqual(['revoke']);
});

test('it outlasts the daily pass of release 0.6.0, which deletes its record', async () => {
  const t = await reported();
  t.erase();
  t.leases.stored.delete(t.record);
  expect(await t.steps()).toEqual(['revoke']);
  await t.lead();
  expect(t.leases.stored.has(t.record)).toBe(true);
});

test.each([
  ['left open stays open', `status ${path}`, ['revoke']],
  ['withdrew stays withdrawn', `leaked ${path} --withdraw --confirm`, []],
  ['closed stays closed', `rotate ${path} token`, []],
])('an erased leak that release 0.6.0 %s, although its record remains', async (_case, line, expected) => {
  const t = await reported();
  const record = t.leases.stored.get(t.record);
  t.custom()['chatelaine-locations'] = 'token=vault-only';
  await t.ask(`secret ${line}`);
  t.downgrade(t.record, 'leak', record);
  t.downgrade('past-leaks', 'past-leaks');
  t.erase();
  await t.lead();
  expect(await t.steps()).toEqual(expected);
});
