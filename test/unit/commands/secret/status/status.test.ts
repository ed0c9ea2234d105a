import { describe, expect, test } from 'vitest';
import { errorBeforeChange } from '../../../../../src/core/errors.ts';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { openHarness, shownText } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';

describe('secret status', () => {
  test('shows the Vault versions and each ExternalSecret', async () => {
    const harness = openHarness();
    await harness.ask('secret rotate jellyfin');
    const card = await harness.ask('secret status jellyfin');
    expect(shownText(card).replace(/\d+ ms ago/, 'AGO')).toMatchInlineSnapshot(`
      "✓ media/jellyfin: every app has the newest version (v8)
        1 other ExternalSecret reads from the same place in Vault.
        Version 8 of kv/media/jellyfin was written AGO at the request of U0ADMIN.
        Keys   api-key
        home/homarr: Ready, synced AGO
        media/jellyfin: Ready, synced AGO
        Other apps: The workloads don’t need a restart, so Chatelaine can’t confirm when they get the new value. Mounted files will update within a few minutes, and new pods will get the value when they start.
        Store: ClusterSecretStore vault
        api-key: stored only in Vault
        kv/media/jellyfin keeps 10 versions by default.
        The last delivered version was v8.
        Only this cluster was checked: 2 ExternalSecrets, 2 workloads.
        Show usage: /secret uses media/jellyfin
        History: /secret history media/jellyfin
        Request ID
      "
    `);
  });

  test.each([
    [90, 'success'],
    [2, 'warning'],
  ])('says that the version the bot wrote expires in %i days', async (days, state) => {
    const harness = openHarness();
    harness.vault.store.config.deleteVersionAfter = days * 86_400_000;
    await harness.ask('secret rotate jellyfin');
    const card = await harness.ask('secret status jellyfin');
    expect(card.state).toBe(state);
    expect(wordsOf(card)).toContain('Vault will delete v8 of kv/media/jellyfin in ');
    expect(wordsOf(card)).not.toContain('is deleted');
  });

  test('doesn’t report success while the cluster can’t be watched', async () => {
    const harness = openHarness();
    harness.cluster.problems = ['externalsecrets: the connection to the API server was lost'];
    const card = await harness.ask('secret status media/jellyfin');
    expect(card.state).toBe('warning');
    expect(wordsOf(card)).toContain('this information may be out of date');
  });

  test('shows the cluster’s state if Vault is unreachable', async () => {
    const harness = openHarness();
    harness.vault.fails.set('metadata', fault('vault-sealed', 'Vault is sealed'));
    const card = await harness.ask('secret status media/jellyfin');
    expect(card.state).toBe('warning');
    expect(card.title).toBe('Can’t tell whether media/jellyfin is up to date');
    expect(wordsOf(card)).toContain('Can’t read kv/media/jellyfin: Vault is sealed.');
  });

  test('offers no history of a path that doesn’t exist', async () => {
    const harness = openHarness();
    harness.cluster.add(externalSecret('media/back', ['media/back#token']));
    const { actions } = await harness.ask('secret status media/back');
    expect(actions.map(({ label }) => label)).not.toContain('History');
  });

  test('says how to restore a deleted version that no Secret has', async () => {
    const harness = openHarness();
    const ready = { status: 'False', reason: 'SecretSyncedError', message: 'failed' };
    harness.cluster.add(
      externalSecret('media/back', ['media/back#token'], {
        ready,
        refreshTime: undefined,
        secretHolds: undefined,
      }),
    );
    harness.vault.put('media/back', { token: 'x' });
    const problem = 'the latest version was deleted';
    harness.vault.fails.set(
      'metadata',
      errorBeforeChange({ code: 'vault-deleted', activity: 'reading', problem, next: 'Undelete it.' }),
    );
    expect(wordsOf(await harness.ask('secret status media/back'))).toContain(`${problem}. Undelete it.`);
  });

  test('names keys that are missing from Vault, and how to set them', async () => {
    const harness = openHarness();
    harness.cluster.add(externalSecret('media/jellyfin', ['media/jellyfin#api-key', 'media/jellyfin#smtp']));
    const card = await harness.ask('secret status media/jellyfin');
    expect(card.state).toBe('warning');
    expect(wordsOf(card)).toContain(
      'media/jellyfin needs “smtp”, which is missing from kv/media/jellyfin. To provide it, run /secret set media/jellyfin smtp',
    );
  });

  test('doesn’t advise a sync for an ExternalSecret that has never synced', async () => {
    const harness = openHarness();
    const ready = { status: 'False', reason: 'SecretSyncedError', message: 'permission denied' } as const;
    harness.cluster.add(externalSecret('media/sonarr', ['media/sonarr'], { ready, refreshTime: undefined }));
    const card = await harness.ask('secret status media/sonarr');
    expect(wordsOf(card)).toContain('It has never synced. Fix the cause');
    expect(shownText(card)).not.toMatch(/Run a sync|\/secret sync/);
  });

  test('doesn’t call a version unverified that it has found everywhere', async () => {
    const harness = openHarness();
    const record = `v7=U0ADMIN|ab12cd34|${new Date(Date.now() - 7_200_000).toISOString()}`;
    harness.vault.put('media/sonarr', { token: 'x' }, { 'chatelaine-versions': record });
    const card = await harness.ask('secret status media/sonarr');
    expect(card.state).toBe('success');
    expect(wordsOf(card)).toContain('The change to v7 is still on the to-do list');
    expect(wordsOf(card)).not.toContain('hasn’t been verified');
  });

  test('says who else writes a value', async () => {
    const harness = openHarness();
    harness.vault.put('media/sonarr', { token: 'x' }, { 'managed-by': 'external-secrets' });
    const card = await harness.ask('secret status media/sonarr');
    expect(card.fields).toContainEqual({ label: 'Written by', value: 'a PushSecret' });
  });

  test('quotes the error of a failing ExternalSecret', async () => {
    const card = await openHarness().ask('secret status security/dex');
    expect(card.state).toBe('warning');
    expect(wordsOf(card)).toContain('security/dex: “permission denied” (SecretSyncedError)');
  });
});

test('names a sealed node, although the others still serve', async () => {
  const harness = openHarness();
  harness.vault.seen[1].state = 'sealed';
  expect((await harness.ask('secret status media/jellyfin')).lines).toContain(
    'vault-1 is sealed, but Vault is still serving secrets.',
  );
});

test('offers no sync while Vault is sealed', async () => {
  const harness = openHarness();
  harness.vault.seen = harness.vault.seen.map((each) => ({ ...each, state: 'sealed' }));
  harness.vault.fails.set('metadata', fault('vault-sealed'));
  const { actions } = await harness.ask('secret status media/jellyfin');
  expect(actions.map(({ label }) => label)).not.toContain('Sync');
});
