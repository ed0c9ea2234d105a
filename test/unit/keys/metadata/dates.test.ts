/** A value keeps its age through rollbacks, and its policy counts from that age. */

import { expect, onTestFinished, test } from 'vitest';
import { KeyName, VaultPath } from '../../../../src/core/names/names.ts';
import { dayMs } from '../../../../src/core/time.ts';
import { historyOf } from '../../../../src/keys/metadata/history.ts';
import { FakeWorker, rejectNewValues } from '../../../support/fake-worker.ts';
import { canary, openHarness } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const path = VaultPath.parse('media/jellyfin');
const daysAgo = (days: number): string =>
  `${new Date(Date.now() - days * dayMs).toISOString().slice(0, 19)}Z`;

/** Someone wrote v1 to v6 by hand 67 days ago. The bot changed another key in v7, 4 days ago. */
function open(custom: Record<string, string> = {}) {
  const harness = openHarness({ worker: new FakeWorker() });
  onTestFinished(() => harness.operations.close());
  const recent = daysAgo(4);
  harness.vault.put(
    path,
    { 'api-key': canary, other: canary },
    {
      'chatelaine-locations': 'api-key=vault-only',
      'chatelaine-proven': 'v7',
      'chatelaine-versions': `v7=U1|abc|${recent}`,
      'chatelaine-rotated': `other=${recent}|U1`,
      ...custom,
    },
  );
  for (const each of harness.vault.store.entry(path)!.versions.values())
    Object.assign(each, { at: Date.parse(each.version === 7 ? recent : daysAgo(67)) });
  const ask = async (line: string): Promise<string> => wordsOf(await harness.ask(line));
  const apiKey = async () => historyOf(await harness.vault.metadata(path)).value(KeyName.parse('api-key'));
  return { harness, ask, apiKey };
}

test.each([
  ['an estimated date', { 'chatelaine-every': 'api-key=90d' }],
  [
    'a recorded date',
    { 'chatelaine-every': 'api-key=90d', 'chatelaine-rotated': `api-key=${daysAgo(400)}|U1` },
  ],
  ['an earlier release’s policy for the whole secret', { 'chatelaine-every': '*=90d' }],
])('with %s, an automatic rollback changes neither the age nor the due date', async (_what, custom) => {
  const { harness, ask, apiKey } = open(custom);
  const before = await apiKey();
  rejectNewValues(harness);
  expect(await ask(`secret rotate ${path} api-key`)).toContain('Undid');
  expect(await apiKey()).toEqual(before);
});

test('undoing someone else’s write brings the old age back, and undoing the undo the new one', async () => {
  const { harness, ask, apiKey } = open();
  const before = await apiKey();
  harness.vault.overwrite(path, { 'api-key': 'new', other: canary });
  const overwritten = await apiKey();
  await ask(`secret undo ${path} --version 7 --confirm`);
  expect(await apiKey()).toEqual(before);
  await ask(`secret undo ${path} --version 8 --confirm`);
  expect(await apiKey()).toEqual(overwritten);
});

test('a policy for the whole secret counts from its oldest key', async () => {
  const { ask } = open();
  await ask(`secret policy ${path} --every 30d`);
  expect(await ask('secret list --overdue')).toMatch(/overdue for 37 days.*its oldest key, api-key/);
  await ask(`secret rotate ${path} api-key`);
  expect(await ask('secret list --overdue')).not.toContain('overdue for');
});

test('an earlier release’s policy isn’t due sooner, and the list says why', async () => {
  const { ask, apiKey } = open({ 'chatelaine-every': '*=30d' });
  expect(Date.parse((await apiKey()).policy?.due ?? '')).toBeGreaterThan(Date.now());
  expect(await ask('secret list --overdue')).toContain('the policy counts from the last change to any key');
});
