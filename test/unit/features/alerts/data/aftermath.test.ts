/** What a restore brings back. The test runs each of the monitor's checks itself. */

import { setImmediate } from 'node:timers/promises';
import { expect, onTestFinished, test, vi } from 'vitest';
import { pastLeaksOf } from '../../../../../src/changes/leaks/reopen.ts';
import { replaceTimer } from '../../../../../src/core/async/timer.ts';
import { silentLog } from '../../../../../src/core/log.ts';
import { SecretValue } from '../../../../../src/core/secret-value.ts';
import { Aftermath } from '../../../../../src/features/alerts/data/aftermath.ts';
import { dataCard } from '../../../../../src/features/alerts/data/cards.ts';
import { DataObserver } from '../../../../../src/workflows/lost-data/observe.ts';
import { readLosses } from '../../../../../src/workflows/lost-data/open-losses.ts';
import { dataMountsOf } from '../../../../../src/workflows/lost-data/probe.ts';
import { dataRecord, findOpenLoss, updateData } from '../../../../../src/workflows/lost-data/record.ts';
import { startDueRotations } from '../../../../../src/workflows/rotation/schedule/schedule.ts';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { simulateDeadlines } from '../../../../support/fast-clock.ts';
import { canary, clock, nightContext, openHarness, shownText } from '../../../../support/harness.ts';
import { inSlack } from '../../../../support/in-slack.ts';
import { wordsOf } from '../../../../support/read-card.ts';
import { failListsOf, recordsIn } from '../../../../support/records.ts';

const path = 'apps/web';
const call = { signal: new AbortController().signal, requestId: 'test' };
const named = 'reported as leaked or revoked: “token” in kv/apps/web.';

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
    await save(state);
  }
  async function save(next): Promise<void> {
    const store = records.of(dataRecord);
    await store.save(await store.get(call), next, call);
    state = (await store.get(call)).record;
  }
  poll('active');
  await check();
  let snapshot = structuredClone(vault.store.entry(path));
  return {
    ...harness,
    harness,
    check,
    refresh,
    save,
    state: () => state,
    /** Loses a version some seconds ago. Half a second later, these ExternalSecrets sync. */
    async lose(synced: readonly string[], secondsAgo = 30) {
      vault.overwrite(path, { token: 'lost', other: canary });
      await this.restore();
      const at = clock.now() - secondsAgo * 1_000;
      await save({ ...state, lastLoss: { ...state.lastLoss, intactAt: new Date(at).toISOString() } });
      cluster.restartedContainers.set(path, { runningSince: clock.now() - 60_000 });
      for (const name of synced)
        cluster.add(externalSecret(name, [name], { refreshTime: new Date(at + 500).toISOString() }));
      await check();
    },
    /** Adds a version that Vault still has, or one of a path that it no longer has. */
    async remember(other: string, isKept: boolean) {
      if (isKept) vault.put(other, { token: canary });
      const at = isKept ? Date.parse((await vault.metadata(other)).versions[0].createdTime) : 1;
      await save({
        ...state,
        versions: [...state.versions, { mount: vault.mount, path: other, version: 1, at }],
      });
    },
    listed: () => state.lastLoss.synced.map(({ name }) => name),
    isProtected: async () => (await harness.ask(`secret status ${path}`)).title.includes('the only copy'),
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

test('a withdrawal that only reaches Vault fails, and can be repeated', async () => {
  const t = await open('external');
  await t.ask(leak);
  const withdraw = () => t.ask(`secret leaked ${path} --withdraw --confirm`);
  const replace = t.leases.replace.bind(t.leases);
  t.leases.replace = (lease, given) =>
    lease.name === 'past-leaks' ? Promise.reject(fault('kubernetes-denied')) : replace(lease, given);
  expect((await withdraw()).state).toBe('failure');
  t.leases.replace = replace;
  await withdraw();
  expect(await t.todo()).toEqual([]);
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
  await t.ask(`secret rotate ${path} token`);
  await t.restore();
  await t.remember('apps/kept', true);
  expect(t.alert()).not.toContain('synced');
  await clock.sleep(50, call.signal);
  const refreshTime = new Date(clock.now()).toISOString();
  t.refresh({ refreshTime });
  cluster.add(externalSecret('apps/kept', ['apps/kept'], { refreshTime }));
  await t.check();
  expect(t.alert()).toContain('Since then, apps/kept and apps/web have synced');
  await t.confirm();
  expect(t.alert()).toContain('Since then, apps/web has synced');

  const status = await t.ask(`secret status ${path}`);
  expect(status).toMatchObject({ state: 'warning', title: expect.stringContaining('the only copy') });
  expect(status.actions.map(({ label }) => label)).not.toContain('Sync');
  expect(wordsOf(status)).not.toMatch(/run a sync/i);
  cluster.restarted.length = 0;
  const due = [{ path, key: 'other', names: [path], days: 30, last: '', due: '' }];
  const night = nightContext(t.harness, 1);
  await startDueRotations(night, due);
  expect(t.vault.store.entry(path).current).toBe(1);
  t.vault.overwrite(path, { token: 'recovered', other: canary });
  expect(shownText(await t.ask(`secret sync ${path}`))).toContain('Chatelaine restarts nothing');
  expect(cluster.restarted).toEqual([]);

  cluster.restartedContainers.set(path, { runningSince: clock.now() });
  await t.ask(`secret sync ${path} --restart`);
  expect(cluster.restarted).toHaveLength(1);
  expect((await t.ask(`secret status ${path}`)).title).not.toContain('the only copy');
});

test.each([
  ['no remembered version is left', false, ['apps/new', 'apps/older', path]],
  ['a remembered version is left', true, ['apps/new', path]],
])('a confirmation keeps every Secret that may have lost a value if %s', async (_what, isKept, expected) => {
  const t = await open();
  await t.lose([path, 'apps/new', 'apps/older']);
  await t.remember('apps/new', false);
  if (isKept) await t.remember('apps/kept', true);
  await t.confirm();
  expect(t.listed()).toEqual(expected);
});

test.each([true, false])(
  'a Secret that doesn’t fit in the list is protected (narrowed: %s)',
  async (isKept) => {
    const t = await open();
    await t.lose([...Array.from({ length: 120 }, (_, index) => `apps/a${index}`), path]);
    expect(t.listed()).not.toContain(path);
    if (isKept) await t.remember('apps/kept', true);
    await t.confirm();
    expect(t.listed()).toHaveLength(isKept ? 1 : 100);
    expect(await t.isProtected()).toBe(true);
  },
);

test('a loss that release 0.5.0 has ended doesn’t cover later syncs', async () => {
  const t = await open();
  await t.lose([]);
  const endedAt = new Date(clock.now() - 10_000).toISOString();
  const { incidents, ...rest } = t.state();
  await t.save({ ...rest, versions: [], incidents: incidents.map((each) => ({ ...each, endedAt })) });
  t.refresh({ refreshTime: new Date(clock.now()).toISOString() });
  expect(await t.isProtected()).toBe(false);
  await t.check();
  expect(t.state().lastLoss.confirmedAt).toBe(endedAt);
});

test('pods stay protected through later losses', async () => {
  const t = await open();
  await t.lose([path]);
  for (const secondsAgo of [20, 10]) {
    await t.confirm();
    await t.check();
    await t.lose([], secondsAgo);
    expect(t.isOpen()).toBe(true);
    expect(t.listed()).toEqual([]);
    expect(await t.isProtected()).toBe(true);
  }
});

test.each([
  `rotate ${path} other`,
  `set ${path} other`,
  `undo ${path}`,
  'rotate apps/*',
  `leaked ${path} other`,
])('`secret %s` asks before it restarts pods that may have the only copy', async (line) => {
  const t = await open();
  await t.ask(`secret rotate ${path} other`);
  t.takeSnapshot();
  await t.lose([path]);
  await t.confirm();
  t.cluster.restarted.length = 0;
  const card = await inSlack(t.harness, `secret ${line}`);
  expect(wordsOf(card)).toContain('Deployment apps/web may have the only copy');
  expect(card.actions.some(({ confirms }) => confirms)).toBe(true);
  expect(t.cluster.restarted).toEqual([]);
});

test('a confirmed rotation restarts such pods, and says so', async () => {
  const t = await open();
  await t.lose([path]);
  await t.confirm();
  const card = await t.harness.runAnyway(`secret rotate ${path} other`);
  expect(card.state).toBe('success');
  expect(wordsOf(card)).toContain('that copy is now gone');
  expect(t.cluster.restarted).toHaveLength(1);
});

test('a sync of a workload’s other secret doesn’t restart it', async () => {
  const t = await open();
  await t.lose([path]);
  await t.confirm();
  t.vault.put('apps/second', { token: canary });
  t.cluster.add(externalSecret('apps/second', ['apps/second'], { targetSecret: 'web' }));
  expect(wordsOf(await t.ask('secret sync apps/second'))).toContain('Chatelaine restarts nothing');
  expect(t.cluster.restarted).toEqual([]);
});

function dropLists({ leases }, times: number): void {
  const list = leases.list.bind(leases);
  let left = times;
  leases.list = (wanted, ...rest) =>
    wanted.value === dataRecord.name && left-- > 0
      ? Promise.reject(fault('kubernetes-unreachable'))
      : list(wanted, ...rest);
}

/** The workload is a version behind, so a sync would restart it. */
async function openBehind() {
  const t = await open();
  t.cluster.restartedContainers.set(path, { runningSince: clock.now() - 60_000 });
  t.vault.overwrite(path, { token: 'newer', other: canary });
  return t;
}

async function openWithUnreadableLosses(code?: string) {
  const t = await openBehind();
  failListsOf(t.leases, dataRecord, code);
  return t;
}

const unchecked = 'couldn’t check whether running pods';

test.each([1, 2])('a sync restarts the pods after %i failed lists of the record of losses', async (times) => {
  const t = await openBehind();
  dropLists(t, times);
  expect((await t.ask(`secret sync ${path}`)).state).toBe('success');
  expect(t.cluster.restarted).toEqual([path]);
});

test('one failed list of that record causes no question, and doesn’t stop the schedule', async () => {
  const t = await openBehind();
  dropLists(t, 1);
  expect(wordsOf(await inSlack(t.harness, `secret sync ${path}`))).not.toContain(unchecked);
  dropLists(t, 1);
  expect(await readLosses(nightContext(t.harness))).toHaveLength(1);
});

test('an unreadable record of losses stops the schedule, and commands say so', async () => {
  const t = await openWithUnreadableLosses();
  await expect(startDueRotations(nightContext(t.harness), [])).rejects.toMatchObject({
    code: 'kubernetes-denied',
  });
  for (const line of [`status ${path}`, `sync ${path} --no-restart`, `rotate ${path} other`])
    expect(wordsOf(await t.ask(`secret ${line}`))).toContain(unchecked);
});

test('the plan of a sync says why it skips a restart', async () => {
  const t = await open();
  await t.lose([path]);
  await t.confirm();
  t.vault.overwrite(path, { token: 'newer', other: canary });
  async function reasonFor(flags: string): Promise<string> {
    const { facts } = await t.harness.run(t.harness.read(`secret sync ${path} ${flags}`));
    return facts().plan.steps.find(({ kind }) => kind === 'Deployment').reason;
  }
  expect(await reasonFor('--dry-run')).toBe('last-copies');
  failListsOf(t.leases, dataRecord);
  expect(await reasonFor('--dry-run')).toBe('losses-unreadable');
  expect(await reasonFor('--dry-run --no-restart')).toBe('no-restart-flag');
});

test('without the record of losses, a sync only restarts pods on request', async () => {
  const t = await openWithUnreadableLosses();
  const card = await t.ask(`secret sync ${path}`);
  expect(t.cluster.restarted).toEqual([]);
  expect(card.state).toBe('warning');
  expect(wordsOf(card)).toContain('Chatelaine restarts nothing');
  await t.ask(`secret sync ${path} --restart`);
  expect(t.cluster.restarted).toHaveLength(1);
});

test.each([`sync ${path}`, `rotate ${path} other`])(
  'without the record of losses, the bot asks before `secret %s`',
  async (line) => {
    const t = await openWithUnreadableLosses('kubernetes-unreachable');
    const card = await inSlack(t.harness, `secret ${line}`);
    expect(card.title).toContain('Can’t tell whether');
    expect(wordsOf(card)).toContain(unchecked);
    expect(t.cluster.marks).toEqual([]);
  },
);

const confirmationOf = ({ actions }) => actions.find(({ confirms }) => confirms).command.line;

test.each([`rotate ${path} other --dry-run`, 'rotate apps/*'])(
  'the button of `secret %s` asks once about a loss that its message didn’t mention',
  async (line) => {
    const t = await open();
    const preview = await inSlack(t.harness, `secret ${line}`);
    await t.lose([path]);
    await t.confirm();
    const question = await inSlack(t.harness, confirmationOf(preview));
    expect(question.title).toContain('the only copy');
    expect(t.cluster.restarted).toEqual([]);
    await inSlack(t.harness, confirmationOf(question));
    expect(t.cluster.restarted).toHaveLength(1);
  },
);

test('each request lists the record of losses once for its plan, and once before its change', async () => {
  const t = await open();
  const list = vi.spyOn(t.leases, 'list');
  for (const count of [2, 4]) {
    await t.ask(`secret sync ${path}`);
    expect(
      list.mock.calls.filter(([wanted]) => JSON.stringify(wanted).includes(dataRecord.name)),
    ).toHaveLength(count);
  }
});

test('the alert says so if Vault refuses to list a leaked version’s keys', async () => {
  const t = await open();
  await t.ask(leak);
  await t.restore(() => t.vault.fails.set('versionKeys', fault('vault-denied', 'no access')));
  expect(t.alert()).toContain('values are back: no access.');
});

test('a guard for encryption keys says so if it can’t list a version’s keys', async () => {
  const t = await open();
  t.vault.overwrite(path, { other: canary });
  t.vault.fails.set('versionKeys', fault('vault-denied', 'no access'));
  expect(wordsOf(await t.ask(`secret status ${path}`))).toContain('may have missed an encryption key');
});

test('a check for leaks that runs out of time continues where it stopped', async () => {
  const t = await open();
  t.vault.put('apps/slow', { token: canary }, { 'chatelaine-locations': 'token=external' });
  t.cluster.add(externalSecret('apps/slow', ['apps/slow']));
  await t.ask('secret leaked apps/slow token --confirm');
  await t.ask(leak);
  await t.restore();
  await t.ask('vault confirm data');
  // Each check only has time for one path.
  const read = t.vault.metadata.bind(t.vault);
  let first: string | undefined;
  t.vault.metadata = async (wanted, { signal }) => {
    first ??= wanted;
    if (wanted === first) return read(wanted);
    await setImmediate();
    vi.advanceTimersByTime(12_000);
    throw signal.reason;
  };
  vi.useFakeTimers({ toFake: ['setTimeout', 'clearTimeout'] });
  replaceTimer(undefined);
  onTestFinished(() => {
    vi.useRealTimers();
    simulateDeadlines();
  });
  await t.check();
  expect(t.isOpen()).toBe(true);
  first = undefined;
  await t.check();
  expect(t.isOpen()).toBe(false);
  expect(t.alert()).toContain('“token” in kv/apps/slow and “token” in kv/apps/web');
});

test('a sync that follows a confirmation is no loss, even before the leader’s next check', async () => {
  const world = await open();
  await world.lose([]);
  await world.harness.ask('vault confirm data');
  world.refresh({ refreshTime: new Date(clock.now() + 2_000).toISOString() });
  expect([world.isOpen(), await world.isProtected()]).toEqual([true, false]);
});
