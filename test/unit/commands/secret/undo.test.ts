import { describe, expect, test, vi } from 'vitest';
import { fault } from '../../../support/fake-vault.ts';
import { FakeWorker, newestValue } from '../../../support/fake-worker.ts';
import {
  canary,
  grant,
  type Harness,
  mediaPerson,
  openHarness,
  shell,
  shownText,
} from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';
import { untilPasses } from '../../../support/until.ts';

/** Starts an undo, and resolves once its message shows the rollback command. */
async function startUndo(harness: Harness, flags = '') {
  const result = harness.ask(`secret undo media/jellyfin ${flags}`);
  const latest = () => harness.messages.at(-1)?.at(-1) ?? { state: 'info' as const, title: '' };
  await expect.poll(() => wordsOf(latest())).toContain('kv rollback');
  return { result, waiting: latest() };
}

describe('secret undo', () => {
  test('shows the rollback command, and delivers the version that it writes', async () => {
    const harness = openHarness();
    const asked = harness.ask('secret undo media/jellyfin');
    const shown = (): string => shownText(harness.messages[0]?.at(-1) ?? { state: 'info', title: '' });
    await expect.poll(shown).toContain('bao kv rollback -mount=kv -version=6 media/jellyfin');
    expect(shown()).toContain(
      'This command sets all keys in kv/media/jellyfin back to their values from v6.',
    );
    // This is what the Vault CLI does.
    harness.vault.overwrite('media/jellyfin', { 'api-key': 'the value of v6' });
    const card = await asked;
    expect(card).toMatchObject({
      state: 'success',
      title: 'Finished the undo of media/jellyfin to v6',
    });
    expect(wordsOf(card)).toContain('can’t confirm that v8 matches v6');
    expect(harness.cluster.restarted).toEqual(['media/jellyfin']);
  });

  test('restores the previous verified version by default', async () => {
    const harness = openHarness();
    await harness.ask('secret rotate media/jellyfin');
    const asked = harness.ask('secret undo media/jellyfin');
    const shown = (): string => shownText(harness.messages.at(-1)?.at(-1) ?? { state: 'info', title: '' });
    await expect.poll(shown).toContain('bao kv rollback -mount=kv -version=6 media/jellyfin');
    harness.vault.overwrite('media/jellyfin', { 'api-key': 'the value of v6' });
    expect((await asked).state).toBe('success');
  });

  test('restores the version from before the first rotation, if the workloads were healthy on it', async () => {
    const harness = openHarness();
    delete harness.vault.secrets.get('media/jellyfin')?.custom['chatelaine-proven'];
    await harness.ask('secret rotate media/jellyfin');
    const { result, waiting } = await startUndo(harness);
    expect(wordsOf(waiting)).toContain('-version=7');
    harness.vault.overwrite('media/jellyfin', { 'api-key': canary });
    await result;
  });

  test('is not blocked by the daily limit or the pause', async () => {
    const harness = openHarness({ settings: { rotationsPerDay: 1, pauseSeconds: 600 } });
    await harness.ask('secret rotate media/jellyfin');
    expect((await harness.ask('secret rotate media/jellyfin')).state).not.toBe('success');
    const asked = harness.ask('secret undo media/jellyfin');
    const shown = (): string => shownText(harness.messages.at(-1)?.at(-1) ?? { state: 'info', title: '' });
    await expect.poll(shown).toContain('bao kv rollback');
    harness.vault.overwrite('media/jellyfin', { 'api-key': 'the value of v6' });
    expect((await asked).state).toBe('success');
  });

  test.each([
    ['secret undo media/jellyfin --version 12', 'kv/media/jellyfin has no earlier version numbered 12'],
    ['secret undo media/sonarr --version 7', 'kv/media/sonarr has no earlier version numbered 7'],
  ])('%s is refused', async (line, words) => {
    const harness = openHarness();
    expect(shownText(await harness.ask(line))).toContain(words);
    expect(harness.messages).toEqual([]);
  });

  test('warns about a leaked version, whether it is deleted or not', async () => {
    const harness = openHarness();
    const deleteVersions = harness.vault.deleteVersions.bind(harness.vault);
    harness.vault.deleteVersions = (path, versions) => deleteVersions(path, versions.slice(-1));
    await harness.ask('secret leaked media/jellyfin --confirm');
    const refusal = wordsOf(await harness.ask('secret undo media/jellyfin --version 7'));
    expect(refusal).toMatch(/v7 was reported as leaked.*kv undelete -versions=7 kv\/media\/jellyfin/);
    const { command } = (await harness.ask('secret undo media/jellyfin --version 6')).actions.at(-1);
    const { result, waiting } = await startUndo(harness, `--version 6 --plan ${command.args.plan}`);
    expect(wordsOf(waiting)).toMatch(/v6 was reported as leaked.*kv rollback/s);
    harness.vault.overwrite('media/jellyfin', { 'api-key': canary });
    expect(wordsOf(await result)).toContain('v6 was reported as leaked');
  });

  test('delivers a key that the newest version had dropped', async () => {
    const harness = openHarness();
    harness.vault.overwrite('media/jellyfin', { webhook: canary });
    const { result, waiting } = await startUndo(harness);
    expect(wordsOf(waiting)).toContain('will remove webhook, which didn’t exist in v6');
    harness.vault.overwrite('media/jellyfin', { 'api-key': canary });
    expect((await result).state).toBe('success');
    expect(wordsOf(await result)).toContain('The undo removed webhook');
    expect(wordsOf(await result)).not.toContain('will');
    expect(harness.cluster.marks.toSorted()).toEqual(['home/homarr', 'media/jellyfin']);
    expect(harness.cluster.restarted).toEqual(['media/jellyfin']);
  });

  test('is not green if the new version has other keys than the requested one', async () => {
    const harness = openHarness();
    const { result } = await startUndo(harness);
    harness.vault.overwrite('media/jellyfin', { 'api-key': canary, note: canary });
    expect(await result).toMatchObject({
      state: 'warning',
      title: 'v8 of media/jellyfin is not a copy of v6',
    });
    expect(harness.vault.secrets.get('media/jellyfin')?.custom['chatelaine-proven']).toBe('v6');
  });

  test('is not green if the keys can’t be compared', async () => {
    const harness = openHarness();
    const { result } = await startUndo(harness);
    harness.vault.fails.set('versionKeys', fault('vault-denied'));
    harness.vault.overwrite('media/jellyfin', { 'api-key': canary });
    const card = await result;
    expect(card.state).toBe('warning');
    expect(wordsOf(card)).toContain('Couldn’t compare its keys');
  });

  test('can be cancelled from another bot pod while it waits', async () => {
    const harness = openHarness();
    const { result, waiting } = await startUndo(harness);
    const other = openHarness({ over: harness });
    await other.ask('secret list');
    const command = waiting.actions![0]!.command;
    await other.ask(command);
    expect(await result).toMatchObject({ state: 'info', title: 'Cancelled the undo of media/jellyfin' });
    expect(wordsOf(await other.ask(command))).toContain('no pending undo with the request ID');
    await other.operations.close();
  });

  test('can’t be cancelled with permission for another secret', async () => {
    const outsider = { id: 'U0HOME', name: 'alex', surface: 'slack' } as const;
    const harness = openHarness({ grants: [grant(3, outsider.id, ['read', 'set'], ['home'], ['home/**'])] });
    const { result, waiting } = await startUndo(harness);
    const command = waiting.actions![0]!.command;
    expect((await harness.ask(command, outsider)).state).toBe('failure');
    await harness.ask(command.line.replace('media/jellyfin', 'home/sonarr'), outsider);
    const metadata = vi.spyOn(harness.vault, 'metadata');
    await untilPasses(() => expect(metadata.mock.calls.length).toBeGreaterThan(1), 5_000);
    harness.vault.overwrite('media/jellyfin', { 'api-key': canary });
    expect((await result).state).toBe('success');
  });
});

describe('secret undo with the worker', () => {
  const path = 'media/jellyfin';
  const undo = `secret undo ${path}`;

  /** v7 is verified, and has a second key. */
  async function openRotated(options: Parameters<typeof openHarness>[0] = {}) {
    const worker = new FakeWorker();
    const harness = openHarness({ worker, ...options });
    const custom = {
      'chatelaine-locations': 'api-key=vault-only,other=vault-only',
      'chatelaine-proven': 'v7',
    };
    harness.vault.put(path, { 'api-key': canary, other: canary }, custom);
    await harness.ask(`secret rotate ${path} api-key`);
    return { harness, worker };
  }

  test('shows a preview, whose button restores, syncs and restarts', async () => {
    const { harness, worker } = await openRotated();
    const preview = await harness.ask(undo);
    expect(wordsOf(preview)).toMatch(
      /^Undo the changes to media\/jellyfin since v7\?.*will revert api-key\..*Restarts: Deployment media\/jellyfin\.$/s,
    );
    expect(worker.jobs.size).toBe(0);
    const card = await harness.ask(preview.actions![0]!.command);
    expect(card).toMatchObject({ state: 'success', title: `Undid the changes to ${path} since v7` });
    expect(card.lines[0]).toMatch(/is live .*The new pods are healthy/);
    expect(wordsOf(card)).not.toContain('will');
    expect(newestValue(harness, path)).toBe(canary);
    expect(harness.cluster.restarted).toEqual([path, path]);
  });

  test('never reverts another key’s newer value unseen', async () => {
    const { harness, worker } = await openRotated();
    const preview = await harness.ask(undo);
    harness.vault.overwrite(path, { 'api-key': 'rotated', other: 'newer' });
    expect(wordsOf(await harness.ask(preview.actions![0]!.command))).toContain('is v9, not v8');
    const again = await harness.ask(`${undo} --version 7 --confirm`);
    expect(wordsOf(again)).toContain('will revert api-key, and any other key that was changed after v7');
    expect([worker.jobs.size, newestValue(harness, path, 'other')]).toEqual([0, 'newer']);
  });

  test('replaces a deleted newest version', async () => {
    const { harness } = await openRotated();
    harness.vault.store.mark(path, [8], 'deleted', 'somebody');
    harness.vault.fails.set('keys', fault('vault-deleted'));
    expect((await harness.ask(`${undo} --confirm`)).title).toBe(`Undid the changes to ${path} since v7`);
  });

  test('marks the copy of a leaked version as leaked', async () => {
    const { harness } = await openRotated();
    const custom = () => harness.vault.secrets.get(path)!.custom;
    custom()['chatelaine-leaked'] = 'v7';
    expect(wordsOf(await harness.runAnyway(`${undo} --confirm`))).toContain(
      'The leaked values are back in Vault',
    );
    expect(custom()['chatelaine-leaked']).toBe('v9');
  });

  test('gives the manual command if the Job fails', async () => {
    const { harness, worker } = await openRotated();
    worker.run = () => ({ state: 'not-written', reason: 'image-pull' });
    const card = await harness.ask(`${undo} --confirm`);
    expect(card).toMatchObject({ state: 'failure', title: `The change to ${path} was not undone` });
    expect(wordsOf(card)).toMatch(
      /image couldn’t be pulled.*Nothing was undone.*kv rollback -mount=kv -version=7/s,
    );
  });

  test('needs the set permission', async () => {
    const { harness, worker } = await openRotated();
    expect((await harness.ask(`${undo} --confirm`, mediaPerson)).state).toBe('failure');
    expect(worker.jobs.size).toBe(0);
  });

  test('--own-login restores without a Job, and only in the CLI', async () => {
    const { harness, worker } = await openRotated({
      ownLogin: async (_view, request) => worker.restore(request),
    });
    expect(wordsOf(await harness.ask(`${undo} --own-login --confirm`))).toContain('only works in the CLI');
    expect((await harness.ask(`${undo} --own-login --confirm`, shell)).state).toBe('success');
    expect([worker.jobs.size, newestValue(harness, path)]).toEqual([0, canary]);
  });
});

test('the undo that a result suggests names its version if the write wasn’t recorded', async () => {
  const harness = openHarness();
  harness.vault.fails.set('annotate', fault('vault-denied'));
  harness.cluster.syncs.set('media/jellyfin', {
    state: 'failed',
    reason: { code: 'sync-failed', cause: 'template-failed' },
  });
  const { actions } = await harness.ask('secret rotate media/jellyfin');
  expect(actions.find(({ label }) => label === 'Undo').command.args.version).toBe(7);
});
