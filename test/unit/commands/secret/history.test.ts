import { expect, onTestFinished, test } from 'vitest';
import { plainText } from '../../../../src/core/cards/card.ts';
import { VaultPath } from '../../../../src/core/names/names.ts';
import { openWithLogins } from '../../../support/fake-logins.ts';
import { FakeWorker, rejectNewValues } from '../../../support/fake-worker.ts';
import { type Harness, openHarness } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';

const path = VaultPath.parse('media/jellyfin');

async function timeline(harness: Harness) {
  const { lines = [] } = await harness.ask(`secret history ${path}`);
  return lines.map((line) => plainText(line).replace(/ 20\S+,| \(request ID \w{8}\)/g, ''));
}

test('shows the action, the keys, who asked, the reason and the outcome', async () => {
  const harness = openHarness();
  await harness.ask(`secret rotate ${path} --reason laptop lost, again`);
  expect((await timeline(harness)).slice(0, 3)).toEqual([
    '● v8: U0ADMIN rotated api-key. This is the last delivered version.',
    '│ Verified in the cluster. Reason: “laptop lost, again”.',
    '○ v7: an unknown author wrote it.',
  ]);
  expect(wordsOf(await harness.ask('secret activity'))).toContain('“laptop lost, again”');
});

test('shows a rotation that broke an app, and its rollback', async () => {
  const harness = openHarness({ worker: new FakeWorker() });
  onTestFinished(() => harness.operations.close());
  rejectNewValues(harness);
  await harness.ask(`secret rotate ${path} api-key`);
  expect((await timeline(harness)).slice(0, 4)).toEqual([
    expect.stringContaining('v9: U0ADMIN ran a rotation that was undone, so this version is a copy of v7'),
    '│ Verified in the cluster.',
    '○ v8: U0ADMIN rotated api-key.',
    '│ A workload was failing with it.',
  ]);
});

test('keeps an edited reason on one line, and says when details were dropped', async () => {
  const harness = openHarness();
  harness.vault.secrets.get(path)!.custom['chatelaine-changes'] =
    `v7=action=set&keyCount=2&reason=${encodeURIComponent('a”\n● v9\u202e')},v6=action=other,dropped=v5`;
  const lines = await timeline(harness);
  expect(lines.slice(1, 3)).toEqual([
    '│ Not verified. Reason: “a" ● v9 ”.',
    expect.stringContaining('v6: an unknown author wrote it.'),
  ]);
  expect(lines.at(-1)).toContain('is full');
});

test('only a change that a login has accepted is called tested, also among the recent changes', async () => {
  const { harness } = openWithLogins('replaces');
  onTestFinished(() => harness.operations.close());
  await harness.ask(`secret rotate ${path} api-key`);
  expect(await timeline(harness)).toContain('│ Tested with a login.');
  expect(wordsOf(await harness.ask('secret activity'))).toContain('Tested with a login.');
});
