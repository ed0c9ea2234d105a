/** What a restore brings back. The test runs each of the monitor's checks itself. */

import { setTimeout } from 'node:timers/promises';
import { expect, onTestFinished, test } from 'vitest';
import { silentLog } from '../../../src/core/log.ts';
import { SecretValue } from '../../../src/core/secret-value.ts';
import { Aftermath } from '../../../src/incidents/data/aftermath.ts';
import { dataCard } from '../../../src/incidents/data/cards.ts';
import { dataMountsOf } from '../../../src/incidents/data/hold.ts';
import { dataRecord, findOpenLoss, updateData } from '../../../src/incidents/data/incidents.ts';
import { DataObserver } from '../../../src/incidents/data/observe.ts';
import { readSyncTimes } from '../../../src/incidents/data/synced.ts';
import { startDueRotations } from '../../../src/rotation/schedule/schedule.ts';
import { pastLeaksOf } from '../../../src/secrets/leaks/reopen.ts';
import { externalSecret, workload } from '../../support/fake-cluster.ts';
import { fault } from '../../support/fake-vault.ts';
import { canary, clock, nightContext, openHarness, shownText } from '../../support/harness.ts';
import { recordsIn } from '../../support/records.ts';

const path = 'apps/web';
const call = { signal: new AbortController().signal, requestId: 'test' };
const named = 'reported as leaked or revoked: `token` in kv/apps/web.';

async function open(location = 'vault-only') {
  const harness = openHarness({ page: true });
  onTestFinished(() => harness.operations.close());
  const { vault, cluster, leases } = harness;
  const custom = { 'chatelaine-locations': `token=${location},other=vault-only` };
  vault.put(path, { token: canary, other: canary }, custom, 1);
  cluster.external.clear();
  const refresh = (more = {}) =>
    cluster.add(externalSecret(path, [path], { syncedResourceVersion: String(Math.random()), ...more }));
  refresh();
  cluster.run(workload(path));
  const records = recordsIn(leases);
  // The pauses between checks pass at once.
  let elapsed = 0;
  const cachedPaths = async () => [{ mount: vault.mount, path, metadata: await vault.metadata(path) }];
  const sources = {
    mounts: dataMountsOf(harness.view).map((each) => ({ ...each, cachedPaths })),
    records,
    instance: undefined,
    clock: { ...clock, monotonic: () => elapsed, sleep: async () => undefined },
    log: silentLog,
  };
  const observer = new DataObserver(sources);
  const aftermath = new Aftermath({ ...sources, pastLeaks: pastLeaksOf(sources) }, observer);
  const poll = (state: string) => observer.noteNodes({ replicas: [{ state }], evidence: 'unknown' });
  let state = dataRecord.empty;
  async function check(): Promise<void> {
    elapsed += 1_000;
    const seen = await aftermath.observe(call, state);
    if (seen !== undefined) state = updateData(state, seen, clock.now());
    const store = records.of(dataRecord);
    await store.save(await store.get(call), state, call);
  }
  poll('active');
  await check();
  let snapshot = structuredClone(vault.store.entry(path));
  return {
    ...harness,
    harness,
    check,
    refresh,
    isOpen: () => findOpenLoss(state) !== undefined,
    alert: () =>
      shownText(
        dataCard({ ...state.incidents.at(-1), lastLoss: state.lastLoss }, [], { mention: [] }),
      ).replace(/\s+/g, ' '),
    takeSnapshot() {
      snapshot = structuredClone(vault.store.entry(path));
    },
    revert: () => Object.assign(vault.store.entry(path), structuredClone(snapshot)),
    /** `meanwhile` runs before the bot looks at the restored Vault. */
    async restore(meanwhile = (): unknown => undefined) {
      refresh();
      await check();
      poll('sealed');
      this.revert();
      await meanwhile();
      poll('active');
      await check();
      await check();
    },
    async confirm() {
      await harness.ask('vault confirm data');
      await check();
    },
    async todo(): Promise<readonly string[]> {
      const { facts } = await harness.run(harness.read('secret todo'));
      return facts().todo.map(({ kind, key, next }) => `${kind} ${key}: ${next}`);
    },
    async set() {
      const { links } = await harness.ask(`secret set ${path} token`);
      const { request } = await harness.store.find(links[0].url.split('/').at(-1), call);
      const at = harness.messages.length;
      await harness.take({ request, values: new Map([['token', new SecretValue('new')]]) }, call);
      await expect.poll(() => JSON.stringify(harness.messages[at]?.at(-1)?.details)).toMatch(/Took/);
    },
  };
}

const leak = `secret leaked ${path} token --confirm`;

test.each([
  ['nothing else happens', () => undefined],
  [
    'a recovery reuses the lost version’s number first',
    (vault) => vault.overwrite(path, { token: 'recovered', other: canary }),
  ],
])('a closed leak is reopened, stays listed, and can be closed again, if %s', async (_what, meanwhile) => {
  const t = await open();
  await t.ask(leak);
  expect(await t.todo()).toEqual([]);
  await t.restore(() => meanwhile(t.vault));
  expect(t.alert()).toContain(named);
  await t.confirm();
  expect(t.isOpen()).toBe(false);
  expect(t.alert()).toContain(named);
  expect(await t.todo()).toEqual(['leaked token: rotate']);
  await t.ask(`secret rotate ${path} token`);
  expect(await t.todo()).toEqual([]);
  expect(t.vault.secrets.get(path).deleted).toContain(1);
});

test.each([
  ['still has its record', []],
  ['has dropped its record', ['chatelaine-values']],
])('a leak that was closed before the snapshot stays closed if the path %s', async (_what, dropped) => {
  const t = await open();
  await t.ask(leak);
  const { custom } = t.vault.store.entry(path);
  for (const name of dropped) delete custom[name];
  const before = { ...custom };
  t.takeSnapshot();
  await t.ask(`secret rotate ${path} other`);
  await t.restore();
  expect(t.isOpen()).toBe(true);
  expect(t.alert()).not.toContain('leaked');
  expect(t.vault.store.entry(path).custom).toEqual(before);
  expect(await t.todo()).toEqual([]);
});

test('a report also covers the older value that a restore brings back', async () => {
  const t = await open();
  await t.ask(`secret rotate ${path} token`);
  await t.ask(leak);
  await t.restore();
  expect(await t.todo()).toEqual(['leaked token: rotate']);
});

test('a second restore during the incident is checked too', async () => {
  const t = await open();
  await t.ask(leak);
  await t.restore();
  t.revert();
  await t.confirm();
  expect(await t.todo()).toEqual(['leaked token: rotate']);
});

test.each([
  ['has leaked', [leak], 'leaked token: set'],
  ['hasn’t leaked', [], 'revoked token: set'],
])('a revoked token that %s needs a new value, but no second revocation', async (_what, before, item) => {
  const t = await open('external');
  for (const line of before) await t.ask(line);
  await t.set();
  await t.ask(`secret mark-revoked ${path} token`);
  expect((await t.todo()).join()).not.toContain('token');
  await t.restore();
  expect(t.alert()).toContain(named);
  expect(await t.todo()).toEqual([item]);
});

test('an open leak is reopened without an alert if the restore lost no version', async () => {
  const t = await open('external');
  await t.ask(leak);
  await t.restore();
  expect(t.isOpen()).toBe(false);
  expect(await t.todo()).toEqual(['leaked token: revoke']);
});

test('a withdrawn report is forgotten', async () => {
  const t = await open('external');
  await t.ask(leak);
  await t.ask(`secret leaked ${path} --withdraw --confirm`);
  expect(await t.todo()).toEqual([]);
  await t.ask(`secret rotate ${path} other`);
  await t.restore();
  expect(await t.todo()).toEqual([]);
});

test('the leader remembers a leak that another release has closed', async () => {
  const t = await open();
  await t.ask(leak);
  t.leases.stored.delete('past-leaks');
  await t.restore();
  expect(await t.todo()).toEqual(['leaked token: rotate']);
});

test('a command is remembered although the leader never saw it', async () => {
  const t = await open();
  await t.check();
  await t.ask(leak);
  await t.restore();
  expect(await t.todo()).toEqual(['leaked token: rotate']);
});

test('a record that can’t be used is reported by the command and by the alert', async () => {
  const t = await open();
  await t.ask(leak);
  t.leases.stored.set('past-leaks', { ...t.leases.stored.get('past-leaks'), uid: 'restored' });
  expect(shownText(await t.ask(`secret leaked ${path} other --confirm`))).toMatch(
    /couldn’t record this outside/,
  );
  await t.restore();
  await t.confirm();
  expect(t.isOpen()).toBe(false);
  expect(t.alert()).toContain('Couldn’t check whether leaked or revoked values are back');
});

test('a confirmation waits for Vault to accept the reopened leak', async () => {
  const t = await open();
  await t.ask(leak);
  await t.restore(() => t.vault.fails.set('annotate', fault('vault-sealed', 'Vault is sealed')));
  await t.confirm();
  expect(t.isOpen()).toBe(true);
  expect(t.alert()).toContain('values are back: Vault is sealed.');
  t.vault.fails.clear();
  await t.check();
  expect(t.isOpen()).toBe(false);
  expect(await t.todo()).toEqual(['leaked token: rotate']);
});

test('a sync that follows the confirmation is no cause for a warning', async () => {
  const t = await open();
  await t.ask(`secret rotate ${path} token`);
  await t.restore();
  await t.ask('vault confirm data');
  t.refresh({ refreshTime: new Date(clock.now() + 1).toISOString() });
  await t.check();
  expect(t.alert()).toContain('Resumed syncs');
  expect(t.alert()).not.toContain('Since then');
});

test('pods that are older than a sync from the restored Vault only restart on request', async () => {
  const t = await open();
  const { cluster } = t;
  t.vault.put('apps/kept', { token: canary });
  await t.ask(`secret rotate ${path} token`);
  await t.restore();
  expect(t.alert()).not.toContain('synced');
  await clock.sleep(50, call.signal);
  const refreshTime = new Date(clock.now()).toISOString();
  t.refresh({ refreshTime });
  cluster.add(externalSecret('apps/kept', ['apps/kept'], { refreshTime }));
  await t.check();
  expect(t.alert()).toContain('Since then, apps/kept and apps/web have synced');
  // External Secrets reports whole seconds.
  await setTimeout(1_000);
  await t.confirm();
  expect(t.alert()).toContain('Since then, apps/web has synced');

  const status = await t.ask(`secret status ${path}`);
  expect(status).toMatchObject({ state: 'warning', title: expect.stringContaining('the only copy') });
  expect(status.actions.map(({ label }) => label)).not.toContain('Sync');
  cluster.restarted.length = 0;
  const due = [{ path, key: 'other', names: [path], days: 30, last: '', due: '' }];
  const night = nightContext(t.harness, 1);
  await startDueRotations({ ...night, syncedAfterLoss: await readSyncTimes(night) }, due);
  expect(t.vault.store.entry(path).current).toBe(1);
  t.vault.overwrite(path, { token: 'recovered', other: canary });
  expect(shownText(await t.ask(`secret sync ${path}`))).toContain('Chatelaine restarts nothing');
  expect(cluster.restarted).toEqual([]);

  cluster.restartedContainers.set(path, { runningSince: clock.now() });
  await t.ask(`secret sync ${path} --restart`);
  expect(cluster.restarted).toHaveLength(1);
  expect((await t.ask(`secret status ${path}`)).title).not.toContain('the only copy');
});
