import { describe, expect, test } from 'vitest';
import type { KeyName, Namespace, ResourceName } from '../../../../src/core/names/names.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { mediaPerson, openHarness, shownText, syncPerson } from '../../../support/harness.ts';
import { expectUntouched, wordsOf } from '../../../support/read-card.ts';

describe('secret sync', () => {
  test('finishes an incomplete rotation by restarting and verifying outdated workloads', async () => {
    const harness = openHarness();
    const refused = { state: 'failed', reason: { code: 'sync-failed', cause: 'permission-denied' } } as const;
    harness.cluster.syncs.set('media/jellyfin', refused);
    const rotated = await harness.ask('secret rotate media/jellyfin');
    expect(rotated.actions?.[0]?.command.line).toBe('secret sync media/jellyfin');
    expect((await harness.ask('secret status media/jellyfin')).title).toBe(
      'media/jellyfin: not every app has the newest version (v8)',
    );
    expect(harness.cluster.restarted).toEqual([]);
    harness.cluster.syncs.clear();
    const card = await harness.ask('secret sync media/jellyfin');
    expect(shownText(card)).toMatchInlineSnapshot(`
      "✓ media/jellyfin is up to date   asked by @robin
        Restarted media/jellyfin.
        ✓ home/homarr has the current value TOOK
        ✓ media/jellyfin has the current value TOOK
        ✓ Deployment media/jellyfin was restarted and is ready (1 replica) TOOK
        Only this cluster was checked: 2 ExternalSecrets, 1 workload.
        Took TOOK.
        Request ID
      "
    `);
    expect(harness.cluster.restarted).toEqual(['media/jellyfin']);
    expect(harness.vault.secrets.get('media/jellyfin')?.custom['chatelaine-proven']).toBe('v8');
    expect(shownText(await harness.ask('secret sync media/jellyfin'))).not.toContain('restarted');
    expect(harness.cluster.restarted).toHaveLength(1);
  });

  test('isn’t green if someone writes a newer version while it restarts a verified one', async () => {
    const harness = openHarness();
    await harness.ask('secret rotate media/jellyfin');
    harness.cluster.onRollOut = () => harness.vault.overwrite('media/jellyfin', { 'api-key': 'newer' });
    const card = await harness.ask('secret sync media/jellyfin --restart');
    expect(card.state).toBe('warning');
    expect(shownText(card)).toContain('is no longer the newest, because someone else has written');
  });

  test('doesn’t restart workloads that the rotation already restarted', async () => {
    const harness = openHarness();
    const refused = { state: 'failed', reason: { code: 'sync-failed', cause: 'permission-denied' } } as const;
    harness.cluster.syncs.set('home/homarr', refused);
    await harness.ask('secret rotate media/jellyfin');
    harness.cluster.syncs.clear();
    expect((await harness.ask('secret sync media/jellyfin')).state).toBe('success');
    expect(harness.cluster.restarted).toEqual(['media/jellyfin']);
  });

  test('restarts an app again on request, and then knows that it has the latest value', async () => {
    const harness = openHarness();
    // Keep it unverified, because a verified version would give the same result.
    harness.cluster.syncs.set('home/homarr', { state: 'unverifiable', reason: { code: 'target-immutable' } });
    await harness.ask('secret rotate media/jellyfin');
    for (const times of [1, 2]) {
      await harness.ask('secret sync media/jellyfin --restart');
      expect(harness.cluster.restarted.filter((name) => name === 'media/jellyfin')).toHaveLength(times + 1);
      expect(wordsOf(await harness.ask('secret status media/jellyfin'))).not.toContain('Deployment');
    }
  });

  test('restarts on request, even if an operator can’t set the entered password', async () => {
    const harness = openHarness();
    const names = { namespace: 'media' as Namespace, name: 'jellyfin' as ResourceName };
    const problem = {
      code: 'database-user-not-ready',
      operator: 'mariadb-operator',
      name: 'jellyfin',
    } as const;
    harness.cluster.password = { state: 'late', reason: problem };
    harness.cluster.databases.push({
      ...names,
      kind: 'MariaDB User',
      user: 'jellyfin',
      operator: 'mariadb-operator',
      server: 'MariaDB',
      reader: names,
      password: ['api-key' as KeyName],
      username: [],
      problem,
    });
    expect(wordsOf(await harness.ask('secret sync media/jellyfin'))).toContain(
      'If MariaDB already has the new password, restart the workloads: /secret sync media/jellyfin --restart',
    );
    const forced = await harness.ask('secret sync media/jellyfin --restart');
    expect(harness.cluster.restarted).toEqual(['home/homarr', 'media/jellyfin']);
    expect(forced.state).toBe('warning');
    expect(wordsOf(forced)).toContain('Can’t tell whether MariaDB has the new value');
  });

  test.each([
    ['waits for a workload that Reloader restarts', false, 'was restarted by Reloader and is ready'],
    ['restarts a workload itself that Reloader leaves alone', true, 'was restarted and is ready'],
  ])('%s', async (_, isReloaderAway, words) => {
    const harness = openHarness();
    harness.cluster.isReloaderAway = isReloaderAway;
    harness.vault.put(
      'media/sonarr',
      { token: 'x' },
      { 'chatelaine-versions': 'v7=U1|before|2026-12-01T10:00:00Z' },
    );
    const sonarr = workload('media/sonarr', {
      restartedBy: { who: 'reloader' },
    });
    harness.cluster.run(sonarr);
    const card = await harness.ask('secret sync media/sonarr');
    expect(shownText(card)).toContain(`✓ Deployment media/sonarr ${words}`);
    expect(card.state).toBe('success');
    expect(harness.cluster.restarted).toEqual(isReloaderAway ? ['media/sonarr'] : []);
  });

  describe('of a version that someone else wrote', () => {
    const hour = 3_600_000;
    test.each([
      ['restarts a workload that is older', -3 * hour, ['media/sonarr'], 'success'],
      ['leaves one alone that is newer', -hour / 2, [], 'success'],
      ['does not guess', -1.5 * hour, [], 'info'],
    ])('%s', async (_, started, restarted, state) => {
      const harness = openHarness();
      harness.cluster.run(workload('media/sonarr'));
      harness.cluster.containers.set('media/sonarr', { runningSince: Date.now() + started });
      const card = await harness.ask('secret sync media/sonarr');
      expect(harness.cluster.restarted).toEqual(restarted);
      expect(card.state).toBe(state);
      if (state !== 'info') return;
      expect(card.actions?.[0]?.command.line).toBe('secret sync media/sonarr --restart');
      expect((await harness.ask('secret sync media/sonarr --restart')).state).toBe('success');
      expect(harness.cluster.restarted).toEqual(['media/sonarr']);
    });
  });

  test('explains why an ExternalSecret can’t be synced', async () => {
    const harness = openHarness();
    harness.cluster.add(
      externalSecret('media/once', ['media/sonarr#token'], {
        unsyncable: { code: 'created-once' },
      }),
    );
    const card = await harness.ask('secret sync media/once');
    expect(card.state).toBe('warning');
    expect(shownText(card)).toContain('media/once: its refreshPolicy is CreatedOnce');
    expect(harness.cluster.marks).toEqual(['media/sonarr']);
  });

  test('doesn’t report success without permission to sync another namespace', async () => {
    const harness = openHarness();
    harness.cluster.containers.set('media/jellyfin', { runningSince: Date.now() });
    const card = await harness.ask('secret sync media/jellyfin', syncPerson);
    expect(card.state).toBe('warning');
    expect(card.title).toBe('Couldn’t fully verify the new value');
    expect(shownText(card)).not.toContain('homarr');
    expect(harness.cluster.marks).toEqual(['media/jellyfin']);
    expect(card.actions).toEqual([]);
  });

  test('requires its own permission', async () => {
    const harness = openHarness();
    expect((await harness.ask('secret sync media/jellyfin', mediaPerson)).title).toBe(
      'You don’t have permission to sync secrets',
    );
    expectUntouched(harness);
  });
});

test('a sync that fails doesn’t claim that Vault has a newer value', async () => {
  const harness = openHarness();
  harness.cluster.syncs.set('media/jellyfin', {
    state: 'failed',
    reason: { code: 'sync-failed', cause: 'permission-denied' },
  });
  expect((await harness.ask('secret sync media/jellyfin')).title).toBe('Couldn’t sync media/jellyfin');
});

test.each([
  [{ code: 'sync-failed', cause: 'read-failed' }, 'status'],
  [{ code: 'still-failing', status: 'could not get secret data from provider' }, 'status'],
  [{ code: 'sync-failed', cause: 'permission-denied' }, 'sync'],
])('a sync that fails with %j leads to %s', async (reason, next) => {
  const harness = openHarness();
  harness.cluster.syncs.set('media/jellyfin', { state: 'failed', reason });
  const card = await harness.ask('secret sync media/jellyfin');
  expect(card.actions.map(({ label }) => label.toLowerCase())).toEqual([next]);
  expect(new Set(shownText(card).match(/secret \w+ media/g))).toEqual(new Set([`secret ${next} media`]));
});
