import { describe, expect, test } from 'vitest';
import {
  type KeyName,
  type Namespace,
  type ResourceName,
  RoleName,
  VaultMount,
} from '../../../../src/core/names/names.ts';
import { externalSecret, reads, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { admin, mediaPerson, openHarness, shownText, stranger } from '../../../support/harness.ts';
import { expectUntouched, wordsOf } from '../../../support/read-card.ts';

describe('secret rotate', () => {
  test('writes, syncs every ExternalSecret, restarts workloads that need it, and reports the verification', async () => {
    const harness = openHarness();
    const card = await harness.ask('secret rotate media/jellyfin api-key --reason because');
    expect(shownText(card)).toMatchInlineSnapshot(`
      "✓ Rotated api-key in media/jellyfin   asked by @robin
        Version 8 is live in home/homarr and media/jellyfin. Restarted media/jellyfin.
        ✓ wrote v8 to Vault, replacing v7 TOOK
        ✓ home/homarr has v8 TOOK
        ✓ media/jellyfin has v8 TOOK
        – Deployment home/homarr doesn’t need a restart, because its mounted file updates within a few minutes
        ✓ Deployment media/jellyfin was restarted and is ready (1 replica) TOOK
        Value: password, 32 characters, alphanumeric (190 bits)
        Reason: “because”
        No login was tested.
        The previous version is v7.
        The last delivered version was v6.
        Only this cluster was checked: 2 ExternalSecrets, 2 workloads.
        Took TOOK.
        Request ID
      "
    `);
    expect(harness.vault.writes).toEqual([
      'patch media/jellyfin api-key',
      'annotate media/jellyfin chatelaine-versions,chatelaine-changes,chatelaine-rotated,chatelaine-replaced,chatelaine-recipes',
      'annotate media/jellyfin chatelaine-proven,chatelaine-proven-before',
    ]);
    expect(harness.cluster.marks.toSorted()).toEqual(['home/homarr', 'media/jellyfin']);
    expect(harness.cluster.restarted).toEqual(['media/jellyfin']);
    expect(harness.vault.secrets.get('media/jellyfin')?.versions).toHaveLength(8);
  });

  test('refuses to rotate one half of a key pair', async () => {
    const harness = openHarness();
    harness.vault.put('media/jellyfin', { id: 'a', 'id.pub': 'b' }, { 'chatelaine-key-pairs': 'id=ssh' });
    for (const key of ['id', 'id.pub']) {
      const card = await harness.ask(`secret rotate media/jellyfin ${key} --location vault-only`);
      expect(card.state).toBe('failure');
      expect(wordsOf(card)).toContain(`${key} is half of a key pair (id and id.pub)`);
    }
    expect(harness.vault.writes).toEqual([]);
  });

  test('shows the plan first', async () => {
    const harness = openHarness();
    await harness.ask('secret rotate media/jellyfin');
    const first = harness.messages[0]?.[0];
    if (first === undefined) throw new Error('nothing was shown');
    expect(first.state).toBe('working');
    expect(shownText(first)).toMatchInlineSnapshot(`
      "● Rotating api-key in media/jellyfin   asked by @robin
        · write a new version to kv/media/jellyfin
        · sync home/homarr
        · sync media/jellyfin
        – Deployment home/homarr doesn’t need a restart, because its mounted file updates within a few minutes
        · restart Deployment media/jellyfin
        Request ID
      "
    `);
  });

  test.each([
    [
      'home/paperless db-password',
      'Another system, such as a database, also stores this value. Changing it only in Vault would lock the app out.',
      '/secret set home/paperless db-password',
    ],
    [
      'home/paperless smtp-password',
      'It was issued by a third party',
      'Get a new value from your mail provider',
    ],
    [
      'home/paperless',
      'This secret has 3 keys, and you didn’t specify one',
      '/secret rotate home/paperless db-password or /secret rotate home/paperless secret-key',
    ],
    [
      'home/paperless api-key',
      'kv/home/paperless has no key named api-key',
      '/secret new home/paperless api-key',
    ],
    ['media/gallery', 'This secret reads from 2 Vault paths', 'run /secret rotate media/gallery user or'],
    [
      'home/search',
      'The ExternalSecret doesn’t refer to any path in the Vault mount “kv”',
      'Choose one that refers to a specific Vault path',
    ],
    ['media/nothing', 'There is no secret with that name, or you don’t have access to it', '/secret list'],
    ['../../sys', '“../../sys” is not a valid name', 'media/jellyfin'],
    [
      'media/jellyfin --kind hex --length 8',
      'With a length of 8, the value would have only 32 bits',
      'Omit the length',
    ],
    ['media/jellyfin --kind uuid --length 36', 'A UUID has a fixed length', 'Omit the length'],
    [
      'media/jellyfin --kind hex --alphabet symbols',
      'You can only choose an alphabet for passwords',
      'Omit --alphabet',
    ],
  ])('%s is refused: %s', async (line, why, next) => {
    const harness = openHarness();
    const card = await harness.ask(`secret rotate ${line}`);
    expect(card.state).toBe('failure');
    expect(wordsOf(card)).toContain(why);
    expect(wordsOf(card)).toContain(next);
    expect(wordsOf(card)).toContain('Nothing was changed.');
    expectUntouched(harness);
  });

  test('asks once where else a key is stored, and saves the answer', async () => {
    const harness = openHarness();
    const asked = await harness.ask('secret rotate media/sonarr');
    expect(shownText(asked)).toMatchInlineSnapshot(`
      "· Before rotating “token” in media/sonarr: which of these is true?
        Chatelaine can’t tell what token is, and a new value could break the app if another system or stored data depends on the old one.
        If you choose “any new value works”, the rotation goes ahead. A wrong answer can lock the app out or make its data unreadable.
        Nothing has changed yet. Your answer will be saved with the secret.
        It is safe to rotate a value that is stored only in Vault, such as an app’s own API key. But if a database or another system also stores the value, a rotation would lock the app out.
        Never rotate a value that the app uses to encrypt data, or that it only reads during setup. The app’s data could become unreadable.
        Chatelaine doesn’t know the current format of “token”, so it will generate: password, 32 characters, alphanumeric (190 bits). For another format, add flags such as --kind hex --length 64.
        It comes from elsewhere: /secret policy media/sonarr token --location external
        Any new value works, even with old data: /secret rotate media/sonarr token --location vault-only
        It protects stored data: /secret policy media/sonarr token --location encryption-key
        Other…: /secret policy media/sonarr token --location LOCATION
        Request ID
      "
    `);
    expectUntouched(harness);
    expect((await harness.ask(asked.actions![1]!.command)).state).toBe('success');
    expect((await harness.ask('secret rotate media/sonarr')).state).toBe('success');
  });

  test('changes nothing if it fails, not even the key’s location', async () => {
    const harness = openHarness();
    harness.vault.fails.set('patch', fault('vault-sealed'));
    const card = await harness.ask('secret rotate media/sonarr --location vault-only');
    expect(card.title).toBe('“token” in media/sonarr was not rotated');
    expect(harness.vault.writes).toEqual([]);
  });

  test('the stored location takes precedence over the argument', async () => {
    const harness = openHarness();
    const card = await harness.ask('secret rotate home/paperless db-password --location vault-only');
    expect(wordsOf(card)).toContain(
      'home/paperless was not rotated\ndb-password can’t be rotated automatically.',
    );
    expectUntouched(harness);
  });

  test('uses the format that the value was last generated with', async () => {
    const harness = openHarness();
    const value = (): string =>
      harness.vault.secrets.get('media/jellyfin')?.versions.at(-1)?.get('api-key') ?? '';
    await harness.ask('secret rotate media/jellyfin --kind hex --length 40');
    expect(value()).toMatch(/^[0-9a-f]{40}$/);
    await harness.ask('secret rotate media/jellyfin');
    expect(value()).toMatch(/^[0-9a-f]{40}$/);
    await harness.ask('secret rotate media/jellyfin --length 48');
    expect(value()).toMatch(/^[0-9a-f]{48}$/);
    await harness.ask('secret rotate media/jellyfin --kind uuid');
    await harness.ask('secret rotate media/jellyfin');
    expect(value()).toMatch(/^[0-9a-f-]{36}$/);
  });

  test('generates a value that an ExternalSecret asks for and Vault lacks', async () => {
    const harness = openHarness();
    harness.cluster.add(
      externalSecret('media/jellyfin', ['media/jellyfin#api-key', 'media/jellyfin#smtp']),
      externalSecret('media/plex', ['media/plex#claim']),
    );
    const card = await harness.ask('secret rotate media/jellyfin smtp');
    expect(card.state).toBe('success');
    expect([...(harness.vault.secrets.get('media/jellyfin')?.versions.at(-1)?.keys() ?? [])]).toEqual([
      'api-key',
      'smtp',
    ]);
    const first = await harness.runAnyway('secret rotate media/plex');
    expect(shownText(first)).toContain('✓ wrote v1 to Vault ');
    expect(harness.vault.secrets.get('media/plex')?.versions.at(-1)?.get('claim')).toMatch(/^\w{32}$/);
  });

  test('generates a password that a server reads only at creation, but doesn’t replace it later', async () => {
    const harness = openHarness();
    harness.cluster.add(externalSecret('media/plex', ['media/plex#claim']));
    harness.cluster.readOnce.push('claim' as KeyName);
    expect((await harness.runAnyway('secret rotate media/plex')).state).toBe('success');
    const again = await harness.ask('secret rotate media/plex');
    expect(again.state).toBe('failure');
    expect(wordsOf(again)).toContain('Change it in the database first');
  });

  test.each([
    ['none', undefined],
    ['adoptable', 'secret adopt'],
    ['ofMariadbOperator', 'mariadb-operator'],
  ])('only mentions the operator of such a password (%s)', async (group, hint) => {
    const harness = openHarness();
    const find = harness.cluster.passwordsSetAtStart.bind(harness.cluster);
    harness.cluster.passwordsSetAtStart = async (...request) => ({
      ...(await find(...request)),
      readOnce: ['token'],
      [group]: ['token'],
    });
    const words = wordsOf(await harness.ask('secret rotate media/sonarr token'));
    expect(words).toContain('in the database first');
    expect(words.match(/secret adopt|mariadb-operator/g)?.join()).toBe(hint);
  });

  test('refuses a password that a server reads only at creation, even if an operator sets it for another user', async () => {
    const harness = openHarness();
    const names = { namespace: 'media' as Namespace, name: 'sonarr' as ResourceName };
    // With root's old password in MariaDB and the new one in its Secret, mariadb-operator itself can't log in any more.
    harness.cluster.readOnce.push('token' as KeyName);
    harness.cluster.databases.push({
      ...names,
      kind: 'MariaDB User',
      user: 'sonarr',
      operator: 'mariadb-operator',
      server: 'MariaDB',
      reader: names,
      password: ['token' as KeyName],
      username: [],
    });
    const card = await harness.ask('secret rotate media/sonarr token');
    expect(wordsOf(card)).toContain('Change it in the database first');
    expectUntouched(harness);
  });

  test.each([
    [
      {
        updateBlocker: { code: 'created-once' } as const,
      },
      'set spec.refreshPolicy to Periodic',
    ],
    [
      { reads: [{ ...reads('media/sonarr#token'), version: '3' }] },
      'remove remoteRef.version in media/sonarr',
    ],
  ])('writes no value that nothing would sync: %o', async (more, fix) => {
    const harness = openHarness();
    harness.cluster.add(externalSecret('media/sonarr', ['media/sonarr#token'], more));
    const card = await harness.ask('secret rotate media/sonarr --location vault-only');
    expect(card.state).toBe('failure');
    expect(wordsOf(card)).toContain('media/sonarr would not sync a new value, because it');
    expect(wordsOf(card)).toContain(fix);
    expectUntouched(harness);
  });

  test('counts the pinned ExternalSecrets that the requester can’t see', async () => {
    const harness = openHarness();
    const pinned = { reads: [{ ...reads('media/sonarr#token'), version: '3' }] };
    harness.cluster.add(
      externalSecret('media/sonarr', [], pinned),
      externalSecret('home/hidden', [], pinned),
    );
    const words = wordsOf(await harness.ask('secret rotate media/sonarr --location vault-only', mediaPerson));
    expect(words).not.toContain('home/hidden');
    expect(words).toContain('media/sonarr would not sync a new value');
    expect(words).toContain(
      'A sync setting would block the new value in 1 ExternalSecret that you don’t have access to',
    );
    expectUntouched(harness);
  });

  test('creates no database user that nothing would sync', async () => {
    const harness = openHarness();
    const dynamicRoles = [{ mount: VaultMount.parse('database'), name: RoleName.parse('reports') }];
    const updateBlocker = { code: 'created-once' } as const;
    harness.cluster.add(externalSecret('apps/reports', [], { dynamicRoles, updateBlocker }));
    expect(wordsOf(await harness.ask('secret rotate apps/reports'))).toContain(
      'can’t fetch new database credentials',
    );
    expectUntouched(harness);
  });

  test('restarts nothing for an ExternalSecret that keeps its value while others sync the new one', async () => {
    const harness = openHarness();
    const pinned = [{ ...reads('media/jellyfin#api-key'), version: '3' }];
    harness.cluster.add(externalSecret('media/jellyfin', [], { reads: pinned }));
    const card = await harness.ask('secret rotate home/homarr api-key');
    expect(card.state).toBe('warning');
    expect(shownText(card)).toContain('– media/jellyfin: it is pinned to version 3');
    expect(harness.cluster.marks).toEqual(['home/homarr']);
    expect(harness.cluster.restarted).toEqual([]);
  });

  test('refuses a value that a PushSecret would overwrite', async () => {
    const harness = openHarness();
    harness.vault.put('media/sonarr', { token: 'x' }, { 'managed-by': 'external-secrets' });
    for (const command of ['rotate', 'set']) {
      const card = await harness.ask(`secret ${command} media/sonarr token`);
      expect(card.state).toBe('failure');
      expect(wordsOf(card)).toContain('kv/media/sonarr is managed by a PushSecret');
      expect(wordsOf(card)).toContain('Change the value in the Secret that the PushSecret copies.');
    }
    expectUntouched(harness);
  });

  test('is limited long before Vault drops the last good version', async () => {
    const harness = openHarness({ settings: { rotationsPerDay: 50 } });
    for (let times = 0; times < 5; times += 1) {
      expect((await harness.ask('secret rotate media/jellyfin')).state).toBe('success');
    }
    const card = await harness.ask('secret rotate media/jellyfin');
    expect(wordsOf(card)).toContain('This secret was written 5 times in the last 24 hours');
    expect(wordsOf(card)).toContain('The daily limit is 5');
  });

  test('a limit above the default is counted correctly', async () => {
    const harness = openHarness({ settings: { rotationsPerDay: 14 } });
    harness.vault.store.annotate('media/jellyfin', 'setup', false, (entry) => {
      entry.maxVersions = 100;
    });
    for (let times = 0; times < 14; times += 1)
      await harness.ask('secret rotate media/jellyfin --no-restart');
    expect(wordsOf(await harness.ask('secret rotate media/jellyfin'))).toContain(
      'This secret was written 14 times in the last 24 hours',
    );
  });

  test('requires a pause between two rotations of one path', async () => {
    const harness = openHarness({ settings: { pauseSeconds: 600 } });
    await harness.ask('secret rotate media/jellyfin');
    const card = await harness.ask('secret rotate media/jellyfin');
    expect(wordsOf(card)).toMatch(/This secret was last rotated .* ago \(v8\)/);
    expect(harness.vault.writes.filter((write) => write.startsWith('patch'))).toHaveLength(1);
  });

  test('isn’t blocked by a rotation with a future timestamp, but still counts it', async () => {
    const harness = openHarness({ settings: { pauseSeconds: 600, rotationsPerDay: 2 } });
    const at = new Date(Date.now() + 3_600_000).toISOString().replace(/\.\d+/, '');
    harness.vault.store.annotate('media/jellyfin', 'setup', false, (entry) => {
      entry.custom = { ...entry.custom, 'chatelaine-versions': `v7=U1|op-1|${at}` };
    });
    expect((await harness.ask('secret rotate media/jellyfin')).state).toBe('success');
    expect((await harness.ask('secret rotate media/jellyfin')).state).toBe('failure');
  });

  test('reads and changes nothing without permission', async () => {
    const harness = openHarness();
    expect((await harness.ask('secret rotate media/jellyfin', stranger)).title).toBe(
      'You don’t have permission to rotate secrets',
    );
    const card = await harness.ask('secret rotate home/paperless secret-key', mediaPerson);
    expect(wordsOf(card)).toContain('or you don’t have access to it');
    expect(wordsOf(card)).toContain('Ask @platform-admins for help.');
    expectUntouched(harness);
  });

  test('restarts no workload outside the permitted namespace', async () => {
    const harness = openHarness();
    harness.cluster.run(workload('home/homarr'), 'homarr');
    const card = await harness.ask('secret rotate media/jellyfin', mediaPerson);
    expect(harness.cluster.restarted).toEqual(['media/jellyfin']);
    expect(card.state).toBe('warning');
    expect(shownText(card)).toContain(
      'This value is also used by 2 resources in namespaces that you don’t have access to',
    );
    expect(shownText(card)).not.toContain('homarr');
  });

  test.each([
    ['--restart', ['home/homarr', 'media/jellyfin']],
    ['--no-restart', []],
  ])('%s restarts %j', async (flag, restarted) => {
    const harness = openHarness();
    await harness.ask(`secret rotate media/jellyfin ${flag}`);
    expect(harness.cluster.restarted.toSorted()).toEqual(restarted);
  });

  test('restarts the last workload even if hanging rollouts fill the concurrency limit', async () => {
    const harness = openHarness({ settings: { rolloutSeconds: 0.1 } });
    for (let number = 1; number <= 8; number += 1) {
      harness.cluster.run(workload(`media/stuck-${number}`), 'sonarr');
      harness.cluster.hanging.add(`stuck-${number}`);
    }
    harness.cluster.run(workload('media/last'), 'sonarr');
    const card = await harness.ask('secret rotate media/sonarr token --location vault-only');
    expect(harness.cluster.restarted).toContain('media/last');
    expect(shownText(card)).toContain('Deployment media/last was restarted and is ready');
  });

  test('explains how to add the first key to an empty secret', async () => {
    const harness = openHarness();
    harness.cluster.add(externalSecret('media/empty', ['media/empty']));
    const card = await harness.ask('secret rotate media/empty');
    expect(wordsOf(card)).toContain('kv/media/empty doesn’t have any keys');
    expect(wordsOf(card)).toContain('/secret new media/empty NAME');
  });

  test('leaves the restart to Reloader even if its rollout can’t be watched', async () => {
    const harness = openHarness();
    harness.cluster.run(workload('media/sonarr', { restartedBy: { who: 'reloader' } }));
    harness.cluster.fails.set(
      'watchRollout',
      fault('kubernetes-denied', 'the account may not read Deployments'),
    );
    const card = await harness.ask('secret rotate media/sonarr token --location vault-only');
    expect(harness.cluster.restarted).toEqual([]);
    expect(shownText(card)).toContain(
      '– Deployment media/sonarr: Chatelaine can’t monitor the restart, because the account may not read Deployments',
    );
    expect(card.state).toBe('warning');
  });

  test('writes without the admission policy, and explains why nothing was synced or restarted', async () => {
    const harness = openHarness();
    harness.cluster.guarded = { state: 'not-enforced', why: 'the admission policy is not in force' };
    const card = await harness.ask('secret rotate media/jellyfin');
    expect(card.state).toBe('warning');
    expect(shownText(card)).toContain('no sync was requested because the admission policy is not in force');
    expect(harness.cluster.marks).toEqual([]);
    expect(harness.cluster.restarted).toEqual([]);
  });

  test('still syncs and restarts if the admission policy check fails briefly', async () => {
    const harness = openHarness();
    harness.cluster.guarded = { state: 'unknown', why: 'the API server had a fault', isTransient: true };
    const card = await harness.ask('secret rotate media/jellyfin');
    expect(card.state).toBe('success');
    expect(harness.cluster.restarted).not.toEqual([]);
  });

  test('quotes the error of a failing ExternalSecret, and restarts nothing for it', async () => {
    const harness = openHarness();
    harness.cluster.syncs.set('media/jellyfin', {
      state: 'failed',
      reason: { code: 'sync-failed', cause: 'permission-denied' },
    });
    const card = await harness.ask('secret rotate media/jellyfin');
    expect(card.state).toBe('warning');
    expect(card.title).toBe('media/jellyfin still has the old api-key');
    expect(shownText(card)).toContain('media/jellyfin: permission denied. Ask a Vault admin');
    expect(harness.cluster.restarted).toEqual([]);
    expect(card.actions?.[0]).toMatchObject({ command: 'secret sync media/jellyfin' });
  });

  test("does not claim that a volume has the value if its Secret doesn't", async () => {
    const harness = openHarness();
    harness.cluster.syncs.set('home/homarr', {
      state: 'failed',
      reason: { code: 'sync-failed', cause: 'permission-denied' },
    });
    expect(shownText(await harness.ask('secret rotate media/jellyfin'))).toContain(
      '– Deployment home/homarr keeps the previous value because its Secret has not synced the new version',
    );
  });

  test('doesn’t report success if it can’t be verified', async () => {
    const harness = openHarness();
    harness.cluster.syncs.set('home/homarr', { state: 'unverifiable', reason: { code: 'target-immutable' } });
    const card = await harness.ask('secret rotate media/jellyfin');
    expect(card.state).toBe('warning');
    expect(shownText(card)).toContain(
      'home/homarr is Ready, but v8 can’t be verified: its target Secret is immutable',
    );
  });

  test.each(['vault-sealed', 'vault-unreachable', 'vault-denied'] as const)(
    '%s: reports that nothing changed',
    async (code) => {
      const harness = openHarness();
      harness.vault.fails.set('patch', fault(code, 'Vault refused'));
      const card = await harness.ask('secret rotate media/jellyfin');
      expect(card.state).toBe('failure');
      expect(card.title).toBe('api-key in media/jellyfin was not rotated');
      expect(wordsOf(card)).toContain('Vault refused');
      expect(harness.vault.writes).toEqual([]);
      expect(harness.cluster.marks).toEqual([]);
    },
  );

  test('rotates once if the request is delivered twice', async () => {
    const harness = openHarness();
    const parsed = harness.read('secret rotate media/jellyfin');
    if (parsed.kind !== 'ready') throw new Error('not read');
    const answers = await Promise.all([
      harness.run(parsed, admin, 'same'),
      harness.run(parsed, admin, 'same'),
    ]);
    expect(answers.filter(({ operationCard: shown }) => shown !== undefined)).toHaveLength(1);
    expect(harness.vault.writes.filter((write) => write.startsWith('patch'))).toHaveLength(1);
  });
});

test('suggests the vendor that the Vault path names', async () => {
  const harness = openHarness();
  harness.vault.put('cloudflare/zone-editor', { token: 'value' }, {});
  harness.cluster.add(externalSecret('network/dns', ['cloudflare/zone-editor#token']));
  const { lines } = await harness.ask('secret rotate network/dns token');
  expect(lines?.[0]).toContain('a value from Cloudflare');
});

test('the choice among the readers of a Vault path keeps that path', async () => {
  const harness = openHarness();
  harness.cluster.add(externalSecret('auth/clients', ['oidc/a#hash', 'oidc/b#hash']));
  harness.cluster.add(externalSecret('home/b', ['oidc/b#hash']));
  const { actions } = harness.read('secret rotate kv/oidc/b hash').choiceCard;
  expect(actions![0]!.command.line).toBe('secret rotate auth/clients hash --path oidc/b');
});
