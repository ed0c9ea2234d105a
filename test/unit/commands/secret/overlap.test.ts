import { expect, test } from 'vitest';
import { VaultPath } from '../../../../src/core/names/names.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { fault } from '../../../support/fake-vault.ts';
import { admin, grant, type Harness, mediaPerson, openHarness } from '../../../support/harness.ts';
import { expectUntouched, wordsOf } from '../../../support/read-card.ts';
import { addUsersInTurn, logins, path, provenFirst } from '../../../support/users-in-turn.ts';

const [first, second] = logins;

function openHarnessWith(paths: readonly string[] = []): Harness {
  const own = grant(3, mediaPerson.id, ['read', 'rotate', 'set'], ['home'], paths);
  const harness = openHarness({ grants: [own] });
  addUsersInTurn(harness);
  return harness;
}

test.each([
  [[], false],
  [['home/**'], false],
  [['database/static-creds/*'], false],
  [['home/**', 'database/static-creds/wallabag-b'], false],
  [['home/**', 'database/static-creds/*'], true],
])('requires a grant for both users and the path that selects the login: %j', async (paths, isAllowed) => {
  for (const verb of ['rotate', 'undo']) {
    const harness = openHarnessWith(paths);
    const card = await harness.ask(`secret ${verb} home/wallabag`, mediaPerson);
    expect(card.state).toBe(isAllowed ? 'success' : 'failure');
    expect(harness.vault.writes.length > 0).toBe(isAllowed);
  }
});

const staticRoles = [first.role, second.role];

test.each<readonly [string, string, (harness: Harness) => void]>([
  [
    'another secret has one of the passwords in its own way',
    'could lock out home/reports. That secret shares its database users or its active setting with this one, but is configured differently',
    ({ cluster }) => cluster.add(externalSecret('home/reports', [], { staticRoles: [second.role] })),
  ],
  [
    'another secret is switched by the same word',
    'could lock out home/reports. That secret shares its database users or its active setting with this one, but is configured differently',
    ({ cluster }) => cluster.add(externalSecret('home/reports', [], { userPair: { path, logins: [] } })),
  ],
  [
    'both paths that its key may mean have the setting',
    'depends on the External Secrets version',
    ({ cluster }) =>
      cluster.add(externalSecret(path, [], { staticRoles, userPair: { path, otherPath: path, logins } })),
  ],
  [
    'the template does more than choose',
    'its template doesn’t use the active setting to select one of them in a supported way',
    ({ cluster }) => cluster.add(externalSecret(path, [], { staticRoles, userPair: { path, logins: [] } })),
  ],
  [
    'the name stays with the password of the other user',
    'switching to the database user wallabag-b would update the password in the Secret, but not the username',
    ({ cluster }) => {
      const fixed = [first, { ...second, text: first.text }] as const;
      cluster.add(externalSecret(path, [], { staticRoles, userPair: { path, logins: fixed } }));
    },
  ],
  [
    'an ExternalSecret would never follow',
    'home/wallabag can’t be switched away from the database user wallabag-a. Its refreshPolicy is CreatedOnce',
    ({ cluster }) => {
      const updateBlocker = { code: 'created-once' } as const;
      cluster.add(externalSecret(path, [], { staticRoles, userPair: { path, logins }, updateBlocker }));
    },
  ],
  [
    'nobody has said who is in use',
    'bao kv metadata patch -custom-metadata=active=a kv/home/wallabag',
    ({ vault }) => vault.put(path, {}),
  ],
  [
    'somebody has switched by hand',
    'This would change the password of wallabag-a',
    ({ vault }) => vault.put(path, {}, { ...provenFirst, active: 'b' }),
  ],
])('is refused in every form if %s', async (_case, why, change) => {
  for (const line of ['home/wallabag', 'home/wallabag --overlap']) {
    const harness = openHarnessWith();
    change(harness);
    expect(wordsOf(await harness.ask(`secret rotate ${line}`)).toLowerCase()).toContain(why.toLowerCase());
    expectUntouched(harness);
    expect(harness.vault.rotations.size).toBe(0);
  }
});

test('never rotates the role that apps are using, through any secret', async () => {
  const harness = openHarnessWith();
  harness.cluster.add(externalSecret('home/reports', [], { staticRoles: [first.role] }));
  const card = await harness.ask('secret rotate home/reports');
  expect(wordsOf(card)).toContain('could lock out home/reports. That secret shares its database users');
  expect(harness.vault.rotations.size).toBe(0);
});

test('must be requested by name if the secret also has values', async () => {
  const harness = openHarnessWith();
  const userPair = { path, logins };
  harness.cluster.add(externalSecret(path, ['media/sonarr#token'], { staticRoles, userPair }));
  for (const verb of ['rotate', 'undo']) {
    expect(wordsOf(await harness.ask(`secret ${verb} home/wallabag`))).toContain(
      `/secret ${verb} home/wallabag --overlap`,
    );
    expect(harness.vault.writes).toEqual([]);
  }
  expect((await harness.ask('secret rotate home/wallabag --overlap')).state).toBe('success');
  expect((await harness.ask('secret undo home/wallabag --overlap')).state).toBe('success');
});

test('never switches back to a user whose password Vault may have lost', async () => {
  const harness = openHarnessWith();
  const { vault } = harness;
  await harness.ask('secret rotate home/wallabag');
  const rotate = vault.rotateRole.bind(vault);
  vault.rotateRole = async () => {
    vault.fails.set('metadata', fault('vault-sealed'));
    throw fault('vault-sealed');
  };
  vault.staticRole = async ({ name }) => {
    if (vault.fails.size > 0) throw fault('vault-sealed');
    return { user: name, lastRotation: vault.rotations.get(name) ?? 'before' };
  };
  const unverifiable = await harness.ask('secret rotate home/wallabag wallabag-a');
  expect([unverifiable.state, unverifiable.title]).toEqual([
    'warning',
    'The old database password for home/wallabag may still work',
  ]);
  // Without the name, apps would switch to that user.
  expect(unverifiable.actions?.map(({ command }) => command)).toEqual([
    'secret rotate home/wallabag wallabag-a',
  ]);
  vault.fails.clear();
  vault.rotateRole = rotate;
  expect(wordsOf(await harness.ask('secret undo home/wallabag'))).toContain(
    'The apps can’t switch to wallabag-a, because Vault never confirmed that it set a new password for that user',
  );
  expect((await harness.ask('secret rotate home/wallabag')).state).toBe('success');
  expect((await harness.ask('secret undo home/wallabag')).state).toBe('success');
});

test('undo is refused if the metadata names an unknown user as being changed', async () => {
  const harness = openHarnessWith();
  await harness.ask('secret rotate home/wallabag');
  await harness.vault.annotate(VaultPath.parse(path), {
    'chatelaine-login-changing': 'wallabag-a|other-format',
  });
  expect(wordsOf(await harness.ask('secret undo home/wallabag'))).toContain(
    'Vault never confirmed that it set a new password',
  );
});

test('after an interrupted switch, a sync restarts apps that may have read the previous login from a file', async () => {
  const harness = openHarnessWith();
  const { cluster, vault } = harness;
  cluster.run(workload('home/reader', { uses: ['volume'] }), 'wallabag');
  cluster.syncs.set(path, { state: 'late', reason: { code: 'not-synced-yet' } });
  expect((await harness.ask('secret rotate home/wallabag')).state).toBe('warning');
  cluster.syncs.clear();

  await harness.ask('secret sync home/wallabag --restart=false');
  await harness.ask('secret rotate home/wallabag wallabag-a');
  expect([cluster.restarted, [...vault.rotations.keys()]]).toEqual([[], ['wallabag-b']]);

  expect((await harness.ask('secret sync home/wallabag')).state).toBe('success');
  expect(cluster.restarted).toEqual(expect.arrayContaining(['home/reader', 'home/wallabag']));
  expect((await harness.ask('secret rotate home/wallabag wallabag-a')).state).toBe('success');
});

test('names the workloads that keep the previous login without a restart, even though their file changes', async () => {
  const harness = openHarnessWith();
  harness.cluster.workloads.length = 0;
  harness.cluster.run(workload('home/reader', { uses: ['volume'] }), 'wallabag');
  expect(wordsOf(await harness.ask('secret uses home/wallabag'))).toContain(
    'A rotation would restart Deployment home/reader',
  );
  const card = await harness.ask('secret rotate home/wallabag --no-restart');
  expect([card.state, card.title]).toEqual(['warning', 'Deployment home/reader still uses the old login']);
});

test('doesn’t revoke a password that apps switched back to while the revoking pod was down', async () => {
  const harness = openHarnessWith();
  const planned = {
    target: path,
    role: second.role,
    user: 'wallabag-b',
    path,
    inUse: 'a',
    before: 'before',
    rotation: { state: 'waiting' },
    readers: [],
    consumers: [],
    syncMs: 1_000,
    rolloutMs: 1_000,
  };
  harness.vault.put(path, {}, { active: 'b', 'chatelaine-login': 'b|x|2026-01-01T00:00:00Z|before|proven' });
  const request = { actor: admin, requestId: 'r', replyTo: { surface: 'test' }, locks: [] };
  const card = await harness.operations.start({ ...request, id: 'r', kind: 'rotate-role', state: planned });
  expect(card?.state).toBe('failure');
  expect(harness.vault.rotations.size).toBe(0);
});

test('after a leak, counts a password that Vault rotated automatically only once apps have it', async () => {
  const harness = openHarnessWith();
  harness.vault.rotations.set('wallabag-a', '2026-06-01T00:00:00Z');
  const before = '--before 2026-05-01T00:00:00Z';
  expect((await harness.ask(`secret leaked home/wallabag ${before} --confirm`)).state).toBe('success');
  expect([...harness.vault.rotations.keys()].toSorted()).toEqual(['wallabag-a', 'wallabag-b']);
});

test('a login has no versions to restore', async () => {
  const harness = openHarnessWith();
  await harness.ask('secret rotate home/wallabag');
  const before = harness.vault.writes.length;
  const card = await harness.ask('secret undo home/wallabag --version 1');
  expect(wordsOf(card)).toContain('Vault doesn’t keep earlier versions');
  expect(harness.vault.writes).toHaveLength(before);
});

test('is refused without a second user, and explains how to add one', async () => {
  const harness = openHarness();
  const card = await harness.ask('secret rotate media/jellyfin --overlap');
  expect(wordsOf(card)).toContain('docs/databases.md');
  expectUntouched(harness);
});

test('a freeze during a switch leaves apps unchanged, and the switch can be repeated after the thaw', async () => {
  const harness = openHarnessWith();
  const { vault } = harness;
  const rotate = vault.rotateRole.bind(vault);
  vault.rotateRole = async (role) => {
    await rotate(role);
    vault.rotateRole = rotate;
    await harness.ask('secret freeze home --reason moving');
  };
  const card = await harness.ask('secret rotate home/wallabag');
  expect(wordsOf(card)).toContain('The database password for home/wallabag was not rotated');
  expect(vault.secrets.get(path)?.custom).toMatchObject(provenFirst);
  await harness.ask('secret thaw home');
  expect((await harness.ask('secret rotate home/wallabag')).state).toBe('success');
});

test.each([
  { path, otherPath: VaultPath.parse('kv/home/wallabag') },
  { path: VaultPath.parse('wallabag'), otherPath: path },
])('of $path and $otherPath, the one with the setting is switched', async (paths) => {
  const harness = openHarnessWith();
  harness.cluster.add(externalSecret(path, [], { staticRoles, userPair: { ...paths, logins } }));
  await harness.ask('secret rotate home/wallabag');
  expect(harness.vault.secrets.get(path)?.custom['active']).toBe('b');
});

test('is refused if another secret takes the same logins by the setting of another path', async () => {
  const harness = openHarnessWith();
  const userPair = { path: VaultPath.parse('home/reports'), logins };
  harness.cluster.add(externalSecret('home/reports', [], { staticRoles, userPair }));
  expect(wordsOf(await harness.ask('secret rotate home/wallabag'))).toContain('is configured differently');
});
