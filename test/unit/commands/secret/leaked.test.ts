import { describe, expect, test, vi } from 'vitest';
import type { KeyName, RoleName, VaultMount, VaultPath } from '../../../../src/core/names/names.ts';
import { renderCard } from '../../../../src/interfaces/slack/render/render.ts';
import { splitMarkup } from '../../../../src/interfaces/slack/tokenize-input.ts';
import { expire } from '../../../scenarios/crash/scenarios.ts';
import { type CallPoint, CrashInjector } from '../../../support/crash-injector.ts';
import { externalSecret, objectName, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { canary, type Harness, mediaPerson, openHarness, shownText } from '../../../support/harness.ts';
import { wordsOf } from '../../../support/read-card.ts';
import { until } from '../../../support/until.ts';

/** The states of a path's versions, from the first. */
function versionsOf(harness: Harness, path: string): readonly string[] {
  return [...(harness.vault.store.entry(path)?.versions.values() ?? [])].map(({ deletedAt }) =>
    deletedAt === undefined ? 'live' : 'deleted',
  );
}

const role = { mount: 'database' as VaultMount, name: 'linkding' as RoleName };

/** Gives a workload to each of these Secrets. Without one, a leak isn't resolved. */
function withWorkloads(harness: Harness, ...names: readonly string[]): Harness {
  for (const name of names) harness.cluster.run(workload(name));
  return harness;
}

/** Adds an app that uses a static role. */
function addRole(harness: Harness): Harness {
  harness.cluster.add(externalSecret('media/linkding', [], { staticRoles: [role] }));
  harness.cluster.run(workload('media/linkding'));
  return harness;
}

describe('secret leaked', () => {
  test('previews what it can replace, and what needs manual action', async () => {
    const harness = openHarness();
    const card = await harness.ask('secret leaked home media/jellyfin --reason "a lost laptop"');
    expect(shownText(card)).toMatchInlineSnapshot(`
      "· Rotate 1 value in “home” and media/jellyfin?
        Revoke these first, because they work until you do:
        • smtp-password in home/paperless: revoke it at your mail provider now, then enter a new value
        Chatelaine will replace these:
        • api-key in media/jellyfin
        You must do the rest:
        • secret-key in home/paperless: say where else it is stored
        • “token” in home/sonarr: say where else it is stored
        • db-password in home/paperless: change it in the other system, then here
        • home/search: handle it directly in Vault
        New values in: kv/media/jellyfin.
        Restarts: Deployment home/homarr and Deployment media/jellyfin.
        Old versions to delete, unless still needed: kv/media/jellyfin, kv/home/paperless and kv/home/sonarr.
        Other apps that lose those versions: home/homarr and home/search.
        Needs manual action:
        • db-password in home/paperless: Another system also stores this value. Change it there first, then run /secret set home/paperless db-password.
        • secret-key in home/paperless: secret-key looks like a value that only Paperless-ngx uses, so a restart should be enough. Run /secret rotate home/paperless secret-key, which asks you first. If a third party issued it, revoke it there first.
        • smtp-password in home/paperless: Revoke it at your mail provider now. Get a new one from them, then run /secret set home/paperless smtp-password.
        • “token” in home/sonarr: Another system or stored data might depend on this value. Run /secret rotate home/sonarr token, which asks you first. If a third party issued it, revoke it there first.
        • home/search uses dataFrom.find, so Chatelaine can’t tell which paths it reads. Check those paths in Vault.
        It is safe to rotate a value that is stored only in Vault, such as an app’s own API key. But if a database or another system also stores the value, a rotation would lock the app out.
        Never rotate a value that the app uses to encrypt data, or that it only reads during setup. The app’s data could become unreadable.
        Chatelaine doesn’t know the current format of api-key in media/jellyfin, so it will generate: password, 32 characters, alphanumeric (190 bits). If an app needs another format, rotate its key separately with --kind.
        Only this cluster was checked. You still need to review any Secrets that were created by hand or by Helm, and any Vault paths that no ExternalSecret uses. An old value was only tested if its key has a login check or an issuer. Sessions and tokens that were made with it may still work.
        Rotate 1 value: /secret leaked home media/jellyfin --before TIME --confirm --reason "\\"a lost laptop\\"" --plan ID
        Mark unconfirmed values as Vault-only: /secret leaked home media/jellyfin --location vault-only --reason "\\"a lost laptop\\""
        Request ID
      "
    `);
    expect(harness.vault.writes).toEqual([]);
  });

  test('explains how to change a password that the database reads only at creation', async () => {
    const harness = openHarness();
    harness.cluster.readOnce.push('token' as KeyName);
    for (const more of ['', ' --location vault-only']) {
      expect(shownText(await harness.ask(`secret leaked media/sonarr${more}`))).toContain(
        '“token” in media/sonarr: The database only reads token during its initial setup, so it would ignore a new value. Change it in the database first',
      );
    }
  });

  test('keeps the leak of a password open for its hash, until the report is withdrawn', async () => {
    const harness = withWorkloads(openHarness(), 'shop/panel');
    const keys = ['ADMIN_PASSWORD', 'ADMIN_PASSWORD_HASH', 'GUEST_PASSWORD_HASH'];
    const values = Object.fromEntries(keys.map((key) => [key, canary]));
    harness.vault.put('shop/panel', values, { 'chatelaine-locations': 'ADMIN_PASSWORD=vault-only' }, 1);
    harness.cluster.add(
      externalSecret(
        'shop/panel',
        keys.map((key) => `shop/panel#${key}`),
      ),
    );
    const todo = async () => wordsOf(await harness.ask('secret todo shop'));

    const card = await harness.runAnyway('secret leaked shop/panel ADMIN_PASSWORD');
    expect(card.state).toBe('warning');
    expect(wordsOf(card)).toContain('ADMIN_PASSWORD_HASH');
    expect(await todo()).toContain('ADMIN_PASSWORD_HASH');
    expect(await todo()).not.toContain('GUEST');

    await harness.ask('secret leaked shop/panel ADMIN_PASSWORD --withdraw --confirm');
    expect(await todo()).not.toContain('ADMIN_PASSWORD_HASH');
  });

  function openPanel(locations: Record<string, string | undefined>) {
    const harness = withWorkloads(openHarness(), 'shop/panel');
    const entries = Object.entries(locations);
    const recorded = entries.flatMap(([key, location]) => (location ? `${key}=${location}` : [])).join();
    const values = Object.fromEntries(entries.map(([key]) => [key, canary]));
    harness.vault.put('shop/panel', values, { 'chatelaine-locations': recorded }, 1);
    harness.cluster.add(
      externalSecret(
        'shop/panel',
        entries.map(([key]) => `shop/panel#${key}`),
      ),
    );
    return harness;
  }

  test('names the hash of a leaked password, even if it is marked as not secret', async () => {
    const harness = openPanel({ WEB_PASSWORD: 'vault-only', WEB_PASSWORD_HASH: 'not-secret' });
    const card = await harness.runAnyway('secret leaked shop/panel WEB_PASSWORD');
    expect(card.state).toBe('warning');
    expect(wordsOf(card)).toContain('WEB_PASSWORD_HASH');
  });

  test('withdraws the leak of a hash with its password, if only the bot’s record still has it', async () => {
    const harness = openPanel({ WEB_PASSWORD: 'shared', WEB_PASSWORD_HASH: undefined });
    await harness.ask('secret leaked shop/panel WEB_PASSWORD --confirm');
    const withdraw = () => harness.ask('secret leaked shop/panel WEB_PASSWORD --withdraw --confirm');
    const broken = vi.spyOn(harness.leases, 'remove').mockRejectedValue(fault('kubernetes-denied'));
    expect((await withdraw()).state).toBe('failure');
    broken.mockRestore();
    expect(wordsOf(await withdraw())).toContain('WEB_PASSWORD_HASH');
    expect(wordsOf(await harness.ask('secret todo shop --kind leaked'))).not.toContain('WEB_PASSWORD');
  });

  test('offers no Vault-only button while that would cover a likely setting', async () => {
    const preview = async (location?: string) =>
      shownText(await openPanel({ flavour: undefined, TZ: location }).ask('secret leaked shop/panel'));
    expect(await preview()).not.toContain('as Vault-only');
    expect(await preview('not-secret')).toContain('as Vault-only');
  });

  test('lists a leaked setting until someone confirms that it is one', async () => {
    const harness = withWorkloads(openHarness(), 'shop/panel');
    harness.vault.put('shop/panel', { TZ: canary }, {}, 1);
    harness.cluster.add(externalSecret('shop/panel', ['shop/panel#TZ']));
    const todo = async () => wordsOf(await harness.ask('secret todo shop'));

    await harness.ask('secret leaked shop/panel --confirm');
    expect(await todo()).toContain('TZ in shop/panel has leaked, but looks like a setting');

    await harness.ask('secret policy shop/panel TZ --location not-secret --confirm');
    expect(await todo()).not.toContain('TZ');
  });

  test('says that old dynamic credentials stay valid', async () => {
    const harness = openHarness();
    const dynamicRoles = [{ mount: 'database' as VaultMount, name: 'reports' as RoleName }];
    harness.cluster.add(externalSecret('apps/reports', [], { dynamicRoles }));
    expect(shownText(await harness.ask('secret leaked apps'))).toContain(
      'The dynamic credentials for apps/reports (role reports): Get new ones with /secret rotate apps/reports reports. The old ones stay valid until they expire or a Vault admin revokes their lease.',
    );
  });

  test('replaces Vault-only values, and deletes the old versions after verifying the new one', async () => {
    const harness = openHarness();
    const before = versionsOf(harness, 'media/jellyfin').length;
    const card = await harness.ask('secret leaked media/jellyfin --confirm');
    expect(shownText(card)).toMatchInlineSnapshot(`
      "✓ Replaced 1 leaked value in media/jellyfin   asked by @robin
        Restarted Deployment home/homarr.
        The old versions of kv/media/jellyfin were deleted, but a Vault admin can recover them.
        ✓ api-key in media/jellyfin
        The old versions of the replaced values were deleted from Vault. They can still be recovered until a Vault admin permanently destroys them.
        Only this cluster was checked. You still need to review any Secrets that were created by hand or by Helm, and any Vault paths that no ExternalSecret uses. An old value was only tested if its key has a login check or an issuer. Sessions and tokens that were made with it may still work.
        Request ID
      "
    `);
    expect(versionsOf(harness, 'media/jellyfin')).toEqual([...Array(before).fill('deleted'), 'live']);
  });

  test('posts a report with versions, times and open tasks in the thread', async () => {
    const harness = openHarness();
    harness.vault.put('media/radarr', { token: canary }, { 'chatelaine-locations': 'token=vault-only' }, 1);
    harness.cluster.add(externalSecret('media/radarr', ['media/radarr#token']));
    withWorkloads(harness, 'media/radarr');
    await harness.ask('secret leaked media --confirm --reason laptop', mediaPerson);
    const report = [...harness.replies.values()].map(wordsOf).join('\n');
    const lasting = report.replaceAll(/\d{4}-\d\d-\d\d \d\d:\d\d/g, 'TIME').replace(/ID [0-9a-f]{8}/, 'ID …');
    expect(lasting).toMatchInlineSnapshot(`
      "Leak report for media, requested by @kim
      Started at TIME UTC (request ID …). Reason: “laptop”
      • “token” in media/radarr: Replaced with a new value (v2). The old versions were confirmed deleted at TIME UTC.
      The old versions of the replaced values were deleted from Vault. They can still be recovered until a Vault admin permanently destroys them.
      Needs manual action:
      • “token” in media/sonarr: Another system or stored data might depend on this value. Run /secret rotate media/sonarr token, which asks you first. If a third party issued it, revoke it there first. Ask @platform-admins for help.
      • The private key of Certificate media/web: Check that its privateKey.rotationPolicy is Always, then run /secret rotate media/web. The old certificate stays valid until it expires or is revoked.
      • media/jellyfin: Couldn’t fully verify the new value. This value is also used by 2 resources in namespaces that you don’t have access to. Chatelaine couldn’t verify 1 of them, so ask an admin to check the secret’s status. The old versions are still readable.
      Can’t be updated or verified:
      • 1 other resource: You don’t have access to everything in this scope. Ask an admin to run the same command.
      Only this cluster was checked. You still need to review any Secrets that were created by hand or by Helm, and any Vault paths that no ExternalSecret uses. An old value was only tested if its key has a login check or an issuer. Sessions and tokens that were made with it may still work."
    `);
  });

  test('splits a long report into several messages without omitting a secret', async () => {
    const harness = openHarness();
    const names = Array.from({ length: 120 }, (_, index) => `apps/service-with-a-long-name-${index}`);
    for (const name of names) {
      harness.vault.put(name, { password: canary }, { 'chatelaine-locations': 'password=external' });
      harness.cluster.add(externalSecret(name, [`${name}#password`]));
    }
    await harness.ask('secret leaked apps media/jellyfin --confirm');
    const reports = [...harness.replies.values()];
    expect(reports.length).toBeGreaterThan(1);
    const shown = reports.map((card) => JSON.stringify(renderCard(card).blocks)).join('\n');
    expect(names.filter((name) => !shown.includes(`password in ${name}:`))).toEqual([]);
  });

  test('keeps an old value that is still needed', async () => {
    const harness = openHarness();
    harness.cluster.syncs.set('home/homarr', {
      state: 'failed',
      reason: { code: 'sync-failed', cause: 'permission-denied' },
    });
    const card = await harness.ask('secret leaked media/jellyfin --confirm');
    expect(card).toMatchObject({
      state: 'failure',
      title: 'The leak in media/jellyfin is not resolved yet',
    });
    expect(shownText(card)).toContain('home/homarr still has the old value');
    expect(versionsOf(harness, 'media/jellyfin')).not.toContain('deleted');
  });

  test('stops if Vault is sealed, and can be continued', async () => {
    const harness = withWorkloads(openHarness(), 'media/sonarr');
    await harness.ask('secret policy media/sonarr token --location vault-only');
    harness.vault.fails.set('patch', fault('vault-sealed'));
    const stopped = await harness.ask('secret leaked media/jellyfin media/sonarr --confirm');
    expect(stopped.state).toBe('failure');
    expect(shownText(stopped)).toContain('2 secrets still need to be rotated');
    harness.vault.fails.delete('patch');
    await harness.ask('secret rotate media/sonarr');
    const [again] = stopped.actions ?? [];
    const ended = await harness.ask(again?.command ?? '');
    expect(ended).toMatchObject({
      state: 'success',
      title: 'Replaced 1 leaked value in media/jellyfin and media/sonarr',
    });
    expect(versionsOf(harness, 'media/sonarr')).toContain('deleted');
  });

  test('retries an undelivered value, and skips the finished ones', async () => {
    const harness = withWorkloads(openHarness(), 'media/sonarr');
    await harness.ask('secret policy media/sonarr token --location vault-only');
    harness.cluster.syncs.set('media/sonarr', {
      state: 'failed',
      reason: { code: 'sync-failed', cause: 'permission-denied' },
    });
    const half = await harness.ask('secret leaked media/jellyfin media/sonarr --confirm');
    expect(half.state).toBe('warning');
    harness.cluster.syncs.delete('media/sonarr');
    const since = new Date(Date.now() - 60_000).toISOString();
    const ended = await harness.ask(`secret leaked media/jellyfin media/sonarr --before ${since} --confirm`);
    expect(ended).toMatchObject({ state: 'success' });
    expect(versionsOf(harness, 'media/jellyfin').filter((each) => each === 'live')).toHaveLength(1);
    expect(versionsOf(harness, 'media/jellyfin')).toHaveLength(8);
    expect(versionsOf(harness, 'media/sonarr').filter((each) => each === 'live')).toHaveLength(1);
  });

  test('keeps a pinned version, and names the ExternalSecrets that use find', async () => {
    const harness = withWorkloads(openHarness(), 'media/pinned', 'media/found');
    harness.vault.put(
      'media/pinned',
      { key: canary, license: canary },
      { 'chatelaine-locations': 'key=vault-only,license=external' },
    );
    const pinned = externalSecret('media/pinned', ['media/pinned#key', 'media/pinned#license']);
    harness.cluster.add({
      ...pinned,
      reads: pinned.reads.map((read) => (read.property === 'license' ? { ...read, version: '6' } : read)),
    });
    const found = externalSecret('media/found', ['media/found']);
    harness.cluster.add({ ...found, reads: [{ how: 'find', path: 'media/found' as VaultPath }] });
    const text = shownText(await harness.ask('secret leaked media/pinned media/found --confirm'));
    expect(text).toContain(
      'Didn’t delete v6 of kv/media/pinned, so it is still readable. media/pinned is pinned to that version',
    );
    expect(text).toContain('media/found uses dataFrom.find');
    expect(versionsOf(harness, 'media/pinned')[5]).toBe('live');
  });

  describe('when the newest version lacks a key', () => {
    function withDroppedKey(key = 'enc-key'): Harness {
      const harness = withWorkloads(openHarness(), 'apps/web');
      const custom = { 'chatelaine-locations': 'api-key=vault-only' };
      harness.vault.put('apps/web', { 'api-key': canary, [key]: canary }, custom, 1);
      harness.vault.overwrite('apps/web', { 'api-key': canary });
      harness.cluster.add(externalSecret('apps/web', ['apps/web#api-key']));
      return harness;
    }

    test('keeps the only copy of a key that is in use, and names its reader', async () => {
      const harness = withDroppedKey();
      harness.cluster.add(externalSecret('apps/archive', ['apps/web#enc-key']));
      expect(shownText(await harness.ask('secret leaked apps'))).toContain(
        'enc-key in apps/archive: The newest version of kv/apps/web doesn’t have this key',
      );
      const card = await harness.ask('secret leaked apps --confirm');
      expect(card.state).not.toBe('success');
      expect(shownText(card)).toContain(
        'Didn’t delete v1 of kv/apps/web, so it is still readable. apps/archive reads enc-key, which is missing from the newest version',
      );
      expect(versionsOf(harness, 'apps/web')).toEqual(['live', 'deleted', 'live']);
    });

    test.each([
      ['old-token', 'deleted'],
      ['enc-key', 'live'],
    ])('and nothing reads %s, its last version is %s', async (key, state) => {
      const harness = withDroppedKey(key);
      expect((await harness.ask('secret leaked apps --confirm')).state).toBe('success');
      expect(versionsOf(harness, 'apps/web')).toEqual([state, 'deleted', 'live']);
    });

    test('sees a reader that appears while the keys are being listed', async () => {
      const harness = withDroppedKey('old-token');
      const versionKeys = harness.vault.versionKeys.bind(harness.vault);
      harness.vault.versionKeys = (path, version) => {
        harness.cluster.add(externalSecret('apps/archive', ['apps/web#old-token']));
        return versionKeys(path, version);
      };
      expect((await harness.ask('secret leaked apps --confirm')).state).not.toBe('success');
      expect(versionsOf(harness, 'apps/web')[0]).toBe('live');
    });

    test('deletes nothing if Vault refuses to list the keys', async () => {
      const harness = withDroppedKey();
      harness.vault.fails.set('versionKeys', fault('vault-denied'));
      expect(shownText(await harness.ask('secret leaked apps --confirm'))).toContain(
        'Didn’t delete v1, v2 of',
      );
      expect(versionsOf(harness, 'apps/web')).not.toContain('deleted');
    });

    test('reports a path whose newest version has no keys', async () => {
      const harness = withDroppedKey();
      harness.cluster.add(externalSecret('apps/web', ['apps/web']));
      harness.vault.overwrite('apps/web', {});
      const card = await harness.ask('secret leaked apps media/jellyfin --confirm');
      expect(card.state).toBe('warning');
      expect(shownText(card)).toContain('Chatelaine can’t rotate any of the keys in kv/apps/web');
    });
  });

  test('is not green while a key with an unsupported name keeps its leaked value', async () => {
    const harness = openHarness();
    harness.vault.overwrite('media/jellyfin', { 'api-key': canary, 'admin password': canary });
    const card = await harness.ask('secret leaked media/jellyfin --confirm');
    expect(card.state).not.toBe('success');
    expect(shownText(card)).toContain('1 unsupported key in media/jellyfin');
  });

  test('deletes nothing if a known reader also reads the path through another store', async () => {
    const harness = openHarness();
    harness.cluster.otherReaders.push(objectName('home/homarr'));
    const card = await harness.ask('secret leaked media/jellyfin --confirm');
    expect(shownText(card)).toContain('home/homarr may also read this value, through a SecretStore');
    expect(versionsOf(harness, 'media/jellyfin')).not.toContain('deleted');
  });

  test('deletes old versions that have not expired yet', async () => {
    const harness = openHarness();
    harness.vault.store.config.deleteVersionAfter = 90 * 86_400_000;
    harness.vault.put(
      'media/jellyfin',
      { 'api-key': canary },
      { 'chatelaine-locations': 'api-key=vault-only' },
      1,
    );
    expect((await harness.ask('secret leaked media/jellyfin --confirm')).state).toBe('success');
    expect(harness.vault.store.read('media/jellyfin', 1)?.deleted).toBe(true);
  });

  test('skips a refused path, reports the reason, and rotates the others', async () => {
    const harness = openHarness();
    const custom = { 'chatelaine-locations': 'token=vault-only,license=external', 'managed-by': 'terraform' };
    harness.vault.put('media/sonarr', { token: canary, license: canary }, custom);
    const card = await harness.ask('secret leaked media/sonarr media/jellyfin --confirm');
    expect(card.state).toBe('warning');
    expect(shownText(card)).toMatch(/media\/sonarr: kv\/media\/sonarr is managed by .terraform./);
    expect(shownText(card)).toContain(
      '“license” in media/sonarr: A third party issued this value. Revoke it there first',
    );
    expect(versionsOf(harness, 'media/sonarr')).toEqual(Array(7).fill('live'));
    expect(versionsOf(harness, 'media/jellyfin')).toContain('deleted');
  });

  test('skips a path that is only refused once the batch reaches it', async () => {
    const harness = withWorkloads(openHarness(), 'apps/a', 'apps/b', 'apps/c');
    for (const path of ['apps/a', 'apps/b', 'apps/c']) {
      harness.vault.put(path, { token: canary }, { 'chatelaine-locations': 'token=vault-only' }, 1);
      harness.cluster.add(externalSecret(path, [`${path}#token`]));
    }
    harness.vault.store.onChange(({ path, what }) => {
      if (path === 'apps/a' && what === 'written')
        Object.assign(harness.vault.secrets.get('apps/b')!.custom, { 'managed-by': 'terraform' });
    });
    const card = await harness.ask('secret leaked apps --confirm');
    expect(shownText(card)).toMatch(/apps\/b: kv\/apps\/b is managed by .terraform./);
    expect(versionsOf(harness, 'apps/b')).toEqual(['live']);
    expect(versionsOf(harness, 'apps/c')).toEqual(['deleted', 'live']);
  });

  describe('with a static role', () => {
    const withRole = (): Harness => addRole(openHarness());

    test('rotates its password and restarts the app', async () => {
      const harness = withRole();
      const card = await harness.ask('secret leaked media/jellyfin media/linkding --confirm');
      expect(shownText(card)).toMatchInlineSnapshot(`
        "✓ Replaced 2 leaked values in media/jellyfin and media/linkding   asked by @robin
          Restarted Deployment home/homarr.
          Vault has changed the leaked database password for media/linkding.
          The old versions of kv/media/jellyfin were deleted, but a Vault admin can recover them.
          ✓ api-key in media/jellyfin
          ✓ the database password for media/linkding
          The old versions of the replaced values were deleted from Vault. They can still be recovered until a Vault admin permanently destroys them.
          Only this cluster was checked. You still need to review any Secrets that were created by hand or by Helm, and any Vault paths that no ExternalSecret uses. An old value was only tested if its key has a login check or an issuer. Sessions and tokens that were made with it may still work.
          Request ID
        "
      `);
      expect(harness.vault.rotations.has('linkding')).toBe(true);
      expect(harness.cluster.restarted).toContain('media/linkding');
      const report = [...harness.replies.values()].map(wordsOf).join('\n');
      expect(report).toContain('The database password for media/linkding: Replaced at');
    });

    test('selects it by its Vault path, and requires permission for it', async () => {
      const harness = withRole();
      const found = await harness.ask('secret leaked database/static-creds/linkding');
      expect(shownText(found)).toContain('the database password for media/linkding');
      const refused = await harness.ask('secret leaked media/linkding --confirm', mediaPerson);
      expect(refused.state).toBe('warning');
      expect(harness.vault.rotations.size).toBe(0);
    });

    test('retries an undelivered password, and skips a finished one', async () => {
      const harness = withRole();
      const since = new Date(Date.now() - 60_000).toISOString();
      harness.cluster.syncs.set('media/linkding', { state: 'gone' });
      const half = await harness.ask('secret leaked media/linkding --confirm');
      expect(half).toMatchObject({
        state: 'failure',
        title: 'The leak in media/linkding is not resolved yet',
      });
      harness.cluster.syncs.clear();
      const again = `secret leaked media/linkding --before ${since} --confirm`;
      const first = harness.vault.rotations.get('linkding');
      expect((await harness.ask(again)).state).toBe('success');
      expect(harness.vault.rotations.get('linkding')).not.toBe(first);
      const refreshTime = new Date(Date.now() + 1_000).toISOString();
      harness.cluster.add(externalSecret('media/linkding', [], { staticRoles: [role], refreshTime }));
      expect((await harness.ask(again)).title).toBe('Nothing to rotate in media/linkding');
    });
  });

  test('a reason can’t inject arguments into a button’s command', async () => {
    const harness = openHarness();
    const request = {
      command: harness.dispatcher.commands.find(({ name }) => name === 'secret leaked')!,
      rawArgs: { scopes: ['media/jellyfin'], reason: 'x” home/** --location vault-only “media' },
    };
    const { card } = await harness.run({ kind: 'ready', ...request });
    const { words } = splitMarkup(card?.actions?.[0]?.command.line ?? '') as {
      readonly words: readonly string[];
    };
    expect(words).toEqual([
      'secret',
      'leaked',
      'media/jellyfin',
      '--before',
      expect.stringMatching(/Z$/),
      '--confirm',
      '--reason',
      request.rawArgs.reason,
      '--plan',
      expect.stringMatching(/^\w+$/),
    ]);
  });

  test('selects only secrets that the user may see', async () => {
    const harness = openHarness();
    const card = await harness.ask('secret leaked home', mediaPerson);
    expect(wordsOf(card)).toContain('None of the secrets that you can access match “home”');
    expect(shownText(await harness.ask('secret leaked @U0MEDIA'))).not.toContain('home/paperless');
  });
});

test('secret rotate accepts patterns and lists', async () => {
  const harness = openHarness();
  const preview = await harness.ask('secret rotate media/*');
  expect(harness.vault.writes).toEqual([]);
  const card = await harness.ask(preview.actions?.[0]?.command ?? '');
  expect(shownText(card)).toContain('✓ api-key in media/jellyfin');
  expect(versionsOf(harness, 'media/jellyfin')).not.toContain('deleted');
  expect(wordsOf(await harness.ask('secret rotate media/*,home/* api-key'))).toContain(
    'You can’t specify api-key in a bulk rotation',
  );
});

test('secret rotate refuses --before for a single secret', async () => {
  const harness = openHarness();
  const card = await harness.ask('secret rotate media/jellyfin --before 2020-01-01T00:00:00Z');
  expect(wordsOf(card)).toContain('--before only applies to a bulk rotation');
  expect(harness.vault.writes).toEqual([]);
});

async function play(at?: CallPoint): Promise<{
  readonly harness: Harness;
  readonly calls: readonly CallPoint[];
  readonly wasWriting: boolean;
}> {
  const injector = new CrashInjector(at, 'die after');
  const a = addRole(openHarness({ through: injector.through, leaseSeconds: 30 }));
  withWorkloads(a, 'media/sonarr');
  a.vault.put('media/sonarr', { token: canary }, { 'chatelaine-locations': 'token=vault-only' });
  let wasWriting = false;
  injector.onDeath = () => {
    const records = [...a.leases.stored.values()].map(
      ({ annotations }) => annotations['chatelaine.dev/record'],
    );
    wasWriting = records.some((record) => record?.includes('"write":{"state":"intended"'));
    expire(a.leases);
  };
  void a.ask('secret leaked media/jellyfin media/linkding media/sonarr --confirm').catch(() => undefined);
  const b = openHarness({ over: a, leaseSeconds: 1.2 });
  const isClosed = (): boolean =>
    [...a.leases.stored].some(
      ([name, { annotations }]) =>
        name.startsWith('op-') && annotations['chatelaine.dev/record']?.includes('"phase":"closed"'),
    );
  await until('it has ended', isClosed);
  await b.operations.close();
  return { harness: a, calls: injector.calls, wasWriting };
}

describe('a bot pod that dies during secret leaked', async () => {
  const { calls } = await play();
  const begun = calls.findIndex(({ name }) => name === 'leases create op');
  const points = calls.slice(begun).filter(({ name }) => !/^leases (get|list)/.test(name));

  test.concurrent.each(points)('after $name $time: each value is replaced once', async (at) => {
    const { harness, wasWriting } = await play(at);
    for (const [path, name] of [
      ['media/jellyfin', 'api-key'],
      ['media/sonarr', 'token'],
    ] as const) {
      const versions = versionsOf(harness, path);
      const { length } = versionsOf(openHarness(), path);
      expect(versions).toHaveLength(length + 1);
      const isDoubtful = versions.at(-2) === 'live';
      expect(versions.at(-1)).toBe('live');
      // Only a write whose outcome wasn't saved yet is uncertain, and then nothing is deleted.
      if (isDoubtful) expect(wasWriting).toBe(true);
      expect(
        harness.vault.store.entry(path)?.versions.get(versions.length)?.data?.[name as KeyName],
      ).not.toBe(canary);
    }
    const setAt = harness.vault.rotations.get('linkding');
    expect(harness.cluster.restartMarks.get('media/linkding')).toBe(setAt ?? 'never');
    expect([...harness.leases.stored.keys()].filter((name) => name.startsWith('lock-'))).toEqual([]);
  });
});

describe('a plan that has changed since its preview', () => {
  async function afterFreeze(change = (line) => line) {
    const harness = openHarness();
    const { actions } = await harness.ask('secret leaked media/jellyfin');
    await harness.ask('secret freeze media --reason maintenance');
    const card = await harness.ask(change(actions.find(({ confirms }) => confirms).command.line));
    return { text: shownText(card), todo: shownText(await harness.ask('secret todo --kind leaked')) };
  }

  test('records the leak, and only asks about the rotation', async () => {
    const { text, todo } = await afterFreeze();
    expect(text).toMatch(/The plan has changed.*The leak is on the to-do list/s);
    expect(todo).toContain('api-key in media/jellyfin');
  });

  test.each([
    ['a dry run', (line) => `${line} --dry-run`],
    ['a button that confirms no plan', (line) => line.replace(/--plan \w+/, '--plan ask')],
  ])('records nothing for %s', async (_, change) => {
    expect((await afterFreeze(change)).todo).not.toContain('jellyfin');
  });
});

test('the preview of a bulk rotation names a freeze that will stop it', async () => {
  const harness = openHarness();
  await harness.ask('secret freeze media --reason maintenance');
  expect(shownText(await harness.ask('secret rotate media/*')).replace(/\s+/g, ' ')).toMatch(
    /will skip media\/jellyfin.*have been frozen by @robin.*maintenance/,
  );
});
