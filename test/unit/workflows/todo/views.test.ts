/** Every view of the to-do list has the same items. */

import { expect, test } from 'vitest';
import { featureParts } from '../../../../src/app/features.ts';
import { systemClock } from '../../../../src/core/clock.ts';
import { MetadataCache } from '../../../../src/keys/catalog/metadata-cache.ts';
import { LeakedObjects } from '../../../../src/keys/leaks/leaked-objects.ts';
import { unapprovedMerges } from '../../../../src/workflows/proposals/unapproved-merges.ts';
import { workReadings } from '../../../../src/workflows/todo/count.ts';
import { kindsOfWork, workKinds } from '../../../../src/workflows/todo/kinds.ts';
import { readAllWork } from '../../../../src/workflows/todo/read.ts';
import { admin, canary, type Harness, openHarness, shownText } from '../../../support/harness.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };
const now = new Date().toISOString();

async function kindsIn(harness: Harness, line: string): Promise<readonly string[]> {
  const { todo = [] } = (await harness.run(harness.read(line))).facts();
  return todo.map(({ kind }) => kind);
}

/** The weekly reminder posts the list that the metrics count. */
async function countedKinds({ view, vault, records }: Harness): Promise<readonly string[]> {
  const metadataCache = new MetadataCache({ vault, records, clock: systemClock });
  const source = { ...view, ...featureParts, metadataCache, records, clock: systemClock };
  const { open } = await readAllWork({ ...source, readFailures: async () => [] }, call);
  const { work } = workReadings([{ items: () => open, hasGaps: false }]);
  return [...work].flatMap(([kind, count]) => Array(count).fill(kind));
}

async function home({ dispatcher }: Harness): Promise<string> {
  return (await dispatcher.homes.cards(admin, call)).map(shownText).join('');
}

test.for(workKinds)('a secret’s item of the kind %s is in every view', async (kind, { onTestFinished }) => {
  const finding = { key: 'token', occurrence: '1', date: now, next: 'inspect' };
  const find = ({ path }) => (path === 'home/sonarr' ? [finding] : []);
  featureParts.todoSources.push({ kind, find, describe: () => 'The item under test.' });
  onTestFinished(() => void featureParts.todoSources.pop());
  const harness = openHarness();
  expect(await kindsIn(harness, 'secret todo')).toEqual([kind]);
  expect(await kindsIn(harness, 'secret status home/sonarr')).toEqual([kind]);
  expect(await countedKinds(harness)).toEqual([kind]);
  expect(await home(harness)).toContain('The item under test.');
  expect(shownText(await harness.ask('secret list home'))).toContain(kindsOfWork[kind].label);
});

const reportLeak = (leak: object) => (harness: Harness) =>
  new LeakedObjects(harness.records).add(
    { target: 'home/gone', reportedAt: now, scopes: [], by: admin, ...leak },
    call,
  );

async function removeLeakedSecret(harness: Harness): Promise<void> {
  harness.vault.put('home/sonarr', { token: canary }, { 'chatelaine-locations': 'token=external' });
  await harness.ask('secret leaked home/sonarr --confirm');
  harness.cluster.external.delete('home/sonarr');
}

function mergeUnapproved({ records }: Harness) {
  const merge = { target: 'home/gone', pullRequest: 7, commit: 'a'.repeat(40), seenAt: now };
  return records.of(unapprovedMerges).save(undefined, merge, call);
}

test.each([
  ['a leaked certificate', 'leaked', reportLeak({ kind: 'certificate' })],
  ['a leaked SOPS file', 'leaked', reportLeak({ kind: 'sops-file' })],
  [
    'a leaked password that nothing reads',
    'leaked',
    reportLeak({ kind: 'static-role', role: 'database/static-creds/gone' }),
  ],
  ['the leak of a removed secret', 'leaked', removeLeakedSecret],
  ['a merge without approval', 'unapproved-merge', mergeUnapproved],
])('%s, which no ExternalSecret leads to, is in every whole list', async (_, kind, prepare) => {
  const harness = openHarness();
  await prepare(harness);
  expect(await kindsIn(harness, 'secret todo')).toEqual([kind]);
  expect(await countedKinds(harness)).toEqual([kind]);
  expect(await home(harness)).toContain('1 task needs your attention');
});

test.each([
  ['password-hash', ['leaked']],
  ['unsupported-keys', ['leaked']],
  ['unrecorded-keys', ['leaked']],
  ['certificate', []],
])('the recorded leak of a %s with a secret’s name gives its status the items %j', async (kind, items) => {
  const harness = openHarness();
  await reportLeak({ kind, target: 'home/sonarr', role: 'token' })(harness);
  expect(await kindsIn(harness, 'secret todo')).toEqual(['leaked']);
  expect(await kindsIn(harness, 'secret status home/sonarr')).toEqual(items);
  expect(shownText(await harness.ask('secret status home/sonarr')).includes('leak')).toBe(items.length > 0);
});
