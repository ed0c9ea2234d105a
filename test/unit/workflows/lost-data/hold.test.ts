import { expect, onTestFinished, test } from 'vitest';
import { startWatch } from '../../../../src/app/watchers/run.ts';
import { silentLog } from '../../../../src/core/log.ts';
import { SecretValue } from '../../../../src/core/secret-value.ts';
import { watchForLostData } from '../../../../src/features/alerts/data/watch.ts';
import { createDataLossCheck } from '../../../../src/workflows/lost-data/doctor.ts';
import { createDataChecks } from '../../../../src/workflows/lost-data/hold.ts';
import { dataRecord, updateData } from '../../../../src/workflows/lost-data/record.ts';
import { newestVersions } from '../../../../src/workflows/lost-data/versions.ts';
import { externalSecret } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { openGitHarness } from '../../../support/git-harness.ts';
import {
  admin,
  canary,
  clock,
  type Harness,
  openHarness,
  shell,
  shownText,
} from '../../../support/harness.ts';
import { openLoss, lostAt as since } from '../../../support/lost-data.ts';
import { failListsOf, recordsIn } from '../../../support/records.ts';

const path = 'media/jellyfin';
const call = { signal: new AbortController().signal, requestId: 'test' };

function checkOf({ leases, view }: Harness, journal?: object) {
  return createDataChecks({ records: recordsIn(leases), clock })(
    view,
    journal,
  )(call).then(
    () => 'passes',
    ({ code }) => code,
  );
}

function restoreSnapshot({ vault }: Harness): void {
  const entry = vault.store.entry(path);
  entry.versions.delete(entry.current);
  entry.current -= 1;
}

function watchData(leases: Harness['leases'], fleet: Harness['view']['fleet']) {
  const watch = startWatch({
    leases,
    records: recordsIn(leases),
    clock,
    owner: 'bot',
    durationSeconds: 600,
    graceMs: 60_000,
    log: silentLog,
    tasks: (leading) => [
      watchForLostData({ ...leading, fleet, records: recordsIn(leases), clock, log: silentLog } as never),
    ],
  });
  onTestFinished(() => watch.close());
  return watch;
}

const resumed = { startedAt: '2020-01-01T00:00:00Z', takenOver: 1 };
const warnedAbout = (loss: string) => ({ ...resumed, notes: [{ code: 'data-lost', names: [loss] }] });

test.each([
  ['a background task', 'data-lost', undefined],
  ['a resumed change', 'data-lost', resumed],
  ['unattended work that started since', 'data-lost', { ...resumed, startedAt: '2999-01-01T00:00:00Z' }],
  ['a command that was warned', 'passes', warnedAbout(since)],
  ['a command that was warned about another Vault', 'data-lost', warnedAbout(`other ${since}`)],
  ['a command that was warned about an earlier loss', 'data-lost', warnedAbout(resumed.startedAt)],
])('during the incident, %s: %s', async (_what, expected, journal) => {
  const harness = openHarness();
  await openLoss(harness);
  expect(await checkOf(harness, journal)).toBe(expected);
});

test('a value from a form is delivered during an incident that its link warned of', async () => {
  const harness = openHarness({ checksData: true, page: true });
  await openLoss(harness);
  const { links } = await harness.runAnyway('secret set home/paperless smtp-password');
  const { request } = await harness.store.find(links[0].url.split('/').at(-1), call);
  expect(request.subject.warnings.join()).toContain('Vault may have lost data');
  const patch = harness.vault.patch.bind(harness.vault);
  harness.vault.patch = (...args) => clock.sleep(1_100, call.signal).then(() => patch(...args));
  await harness.take({ request, values: new Map([['smtp-password', new SecretValue(canary)]]) }, call);
  await expect.poll(() => harness.cluster.marks).toContain('home/paperless');
  await expect.poll(() => shownText(harness.messages.at(-1).at(-1))).toContain('Vault may have lost data');
});

test('a command that couldn’t list the incidents is held before its first change', async () => {
  const harness = openHarness({ checksData: true });
  await openLoss(harness);
  failListsOf(harness.leases, dataRecord);
  expect(shownText(await harness.ask(`secret sync ${path}`, shell))).toContain('Vault may have lost data');
  expect(harness.cluster.marks).toEqual([]);
});

test('an incident whose Lease was restored holds until a person confirms', async () => {
  const harness = openHarness();
  const { lease } = await openLoss(harness);
  harness.leases.stored.set(lease.name, { ...lease, uid: 'restored' });
  expect(await checkOf(harness)).toBe('data-lost');
  await harness.ask('vault confirm data');
  expect(await checkOf(harness)).toBe('passes');
});

test.each([
  ['an open incident', updateData(dataRecord.empty, { code: 'other-cluster' }, 0)],
  ['another cluster ID', { ...dataRecord.empty, clusterId: 'first' }],
])('the monitor reports a loss if an unsigned Lease has %s', async (_what, state) => {
  const { leases, vault, view } = openHarness();
  const incidents = state.incidents.map((each) => ({ ...each, messageRef: { channel: 'forged' } }));
  await recordsIn(leases, { keys: { bot: ['replaced'], terminal: [], agent: [] } })
    .of(dataRecord)
    .save(undefined, { ...state, incidents }, call);
  Object.assign(vault.seen[0], { clusterId: 'second' });
  watchData(leases, view.fleet);
  const signed = async () => (await recordsIn(leases).of(dataRecord).get(call)).record;
  await expect.poll(async () => (await signed())?.incidents).toHaveLength(1);
  expect(JSON.stringify(await signed())).not.toContain('forged');
});

test('another Vault’s incident holds nothing', async () => {
  const harness = openHarness();
  await openLoss(harness, 'other');
  expect(await checkOf(harness)).toBe('passes');
});

test('a resumed change notices a restore before the monitor does, but leaves an outage to its steps', async () => {
  const harness = openHarness();
  harness.vault.overwrite(path, { 'api-key': 'newer' });
  const versions = newestVersions([], [{ mount: 'kv', path, metadata: await harness.vault.metadata(path) }]);
  await recordsIn(harness.leases)
    .of(dataRecord)
    .save(undefined, { ...dataRecord.empty, versions }, call);
  expect(await checkOf(harness, resumed)).toBe('passes');
  restoreSnapshot(harness);
  expect(await checkOf(harness, resumed)).toBe('data-lost');
  harness.vault.fails.set('metadata', fault('vault-sealed'));
  expect(await checkOf(harness, resumed)).toBe('passes');
});

test.each(['apps/a', 'apps/* --confirm'])(
  'a running rotation of %s forces no sync, and a confirmed command does',
  async (words) => {
    const harness = openHarness({ checksData: true });
    const { vault, cluster } = harness;
    for (const each of ['apps/a', 'apps/b']) {
      vault.put(each, { key: canary }, { 'chatelaine-locations': 'key=vault-only' }, 1);
      cluster.add(externalSecret(each, [`${each}#key`]));
    }
    const [patch, forceSync] = [vault.patch.bind(vault), cluster.forceSync.bind(cluster)];
    const synced: string[] = [];
    cluster.forceSync = (target, ...rest) => {
      synced.push(target.name);
      return forceSync(target, ...rest);
    };
    vault.patch = async (...args) => {
      await clock.sleep(1_100, call.signal);
      await openLoss(harness);
      return patch(...args);
    };
    const card = await harness.ask(`secret rotate ${words}`);
    expect(shownText(card)).toMatch(/Vault may have lost data.*vault confirm data/s);
    expect(synced).toEqual([]);
    expect(vault.store.entry('apps/b').current).toBe(1);
    await harness.runAnyway('secret sync apps/a', shell);
    expect(synced).toEqual(['a']);
  },
);

test('a merged pull request waits for the confirmation', async () => {
  const harness = openGitHarness();
  harness.vault.put('media/plex', { claim: 'x' });
  harness.cluster.add(externalSecret('media/plex', ['media/plex']));
  await harness.ask('secret remove media/plex --confirm');
  await openLoss(harness);
  harness.gitHost.merge(1);
  harness.cluster.external.delete('media/plex');
  const text = () => shownText(harness.messages.at(-1).at(-1));
  await harness.follow(() => /on hold|has been removed/.test(text()));
  expect(harness.vault.writes).toEqual([]);
  await harness.ask('vault confirm data');
  await harness.follow(() => text().includes('has been removed'));
  expect(harness.vault.writes).toHaveLength(1);
});

test('without an alerts channel, a loss is still noticed, and the doctor and Home show it', async () => {
  const harness = openHarness();
  const {
    leases,
    vault,
    view: { fleet },
  } = harness;
  const records = recordsIn(leases);
  Object.assign(vault.seen[0], { clusterId: 'first' });
  const watch = watchData(leases, fleet);
  await expect.poll(async () => (await records.of(dataRecord).get(call))?.record.clusterId).toBe('first');
  Object.assign(vault.seen[0], { clusterId: 'second' });
  await expect
    .poll(() => createDataLossCheck(records, fleet).inspect(call))
    .toMatchObject([{ state: 'note' }]);
  const [first] = await harness.dispatcher.homes.cards(admin, call);
  expect(first.title).toContain('may have lost its data');
  expect(watch.problems()).toEqual([]);
});
