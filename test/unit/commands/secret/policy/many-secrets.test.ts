import { expect, test } from 'vitest';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { canary, grant, type Harness, openHarness, syncPerson } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';

const policyOf = ({ vault }: Harness, path: string) => vault.secrets.get(path)?.custom['chatelaine-every'];

test('previews, then rotates automatically only the keys that are safe to rotate', async () => {
  const harness = openHarness();
  const keys = {
    'api-key': canary,
    vendor: canary,
    user: canary,
    salt: canary,
    paused: canary,
    unknown: canary,
  };
  harness.vault.put('media/jellyfin', keys, {
    'chatelaine-locations': 'api-key=vault-only,vendor=external,user=not-secret,paused=vault-only',
    'chatelaine-encryption-keys': 'salt=yes',
    'chatelaine-every': '*=7d,paused=5d|U0ADMIN|paused',
    'chatelaine-rotated': 'api-key=2020-01-01T00:00:00Z|U0ADMIN',
  });
  const preview = await harness.ask('secret policy media/j* --every 90d --auto');
  expect(wordsOf(preview)).toContain('Chatelaine rotates 1 key in the next nightly window');
  expect(wordsOf(preview)).toContain(
    'Rotate automatically (1):\n• api-key in kv/media/jellyfin (now a reminder every 7 days)',
  );
  expect(harness.vault.writes).toEqual([]);
  expect((await harness.ask(preview.actions[0].command)).state).toBe('success');
  expect(policyOf(harness, 'media/jellyfin')?.split(',').toSorted()).toEqual([
    'api-key=90d|U0ADMIN',
    'paused=5d|U0ADMIN|paused',
    'unknown=90d',
    'vendor=90d',
  ]);
  await harness.ask('secret policy media/j* --every never --confirm');
  expect(policyOf(harness, 'media/jellyfin')).toBeUndefined();
});

test('the button saves nothing if the plan has changed', async () => {
  const harness = openHarness();
  const preview = await harness.ask('secret policy media/* --every 90d --auto');
  await harness.ask('secret policy media/sonarr token --location vault-only');
  expect((await harness.ask(preview.actions[0].command)).title).toContain('The plan has changed');
  expect(policyOf(harness, 'media/sonarr')).toBeUndefined();
});

test('skips a path that a frozen namespace reads', async () => {
  const harness = openHarness();
  await harness.ask('secret freeze home --reason moving');
  const card = await harness.ask('secret policy media/sonarr media/jellyfin --every 90d --confirm');
  expect(card.state).toBe('warning');
  expect(wordsOf(card)).toContain('Skipped media/jellyfin');
  expect([policyOf(harness, 'media/jellyfin'), policyOf(harness, 'media/sonarr')]).toEqual([
    undefined,
    'token=90d',
  ]);
});

test('needs the policy permission for each path, and the rotate permission for automatic rotation', async () => {
  const harness = openHarness({
    grants: [grant(9, syncPerson.id, ['policy'], ['media'], ['media/jellyfin'])],
  });
  const card = await harness.ask('secret policy media/* --every 90d --auto --confirm', syncPerson);
  expect(card.state).toBe('warning');
  expect([policyOf(harness, 'media/jellyfin'), policyOf(harness, 'media/sonarr')]).toEqual([
    'api-key=90d',
    undefined,
  ]);
});

test('schedules database passwords too, and reports the writes that failed', async () => {
  const harness = openHarness();
  harness.cluster.add(
    externalSecret('media/linkding', [], { staticRoles: [{ mount: 'database', name: 'linkding' }] }),
  );
  harness.vault.rotations.set('linkding', '2020-01-01T00:00:00Z');
  harness.vault.fails.set('annotate', fault('vault-denied'));
  expect(await harness.ask('secret policy media/* --every 90d --confirm')).toMatchObject({
    state: 'warning',
    title: 'Scheduled 1 key in media every 90 days',
  });
  expect(wordsOf(await harness.ask('secret list --overdue'))).toContain('linkding in media/linkding');
});

test.each(['token', '--location vault-only', '--expires 9d', '--path media/sonarr'])(
  'refuses %s with a pattern',
  async (words) => {
    expect((await openHarness().ask(`secret policy media/* ${words} --every 9d`)).title).toContain(
      'can’t be used with several secrets',
    );
  },
);

test('a namespace leads to the preview, which names the workloads in other namespaces', async () => {
  const harness = openHarness();
  const preview = await harness.ask('secret policy home --every 90d --confirm');
  expect(wordsOf(preview)).toMatch(/^Schedule \d+ keys in home.*may restart Deployment media\/jellyfin\./s);
  expect(preview.actions?.[0]?.command.line).toContain('secret policy home/* ');
  expect(harness.vault.writes).toEqual([]);
});
