import { describe, expect, test } from 'vitest';
import { type KeyName, RoleName, VaultMount } from '../../../../../src/core/names/names.ts';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { grant, type Harness, mediaPerson, openHarness, shell } from '../../../../support/harness.ts';
import { expectUntouched, wordsOf } from '../../../../support/read-card.ts';

describe('secret policy', () => {
  test('stores a location, and explains what it means', async () => {
    const harness = openHarness();
    const card = await harness.ask('secret policy media/sonarr token --location external');
    expect(card.title).toBe('Marked “token” in media/sonarr as issued by a vendor');
    expect(wordsOf(card)).toContain('Chatelaine won’t rotate this key');
    expect(harness.vault.writes).toEqual(['annotate media/sonarr chatelaine-locations']);
    expect(wordsOf(await harness.ask('secret rotate media/sonarr'))).toContain(
      'media/sonarr was not rotated\ntoken can’t be rotated automatically.',
    );
  });

  test('reports a key that doesn’t exist', async () => {
    const card = await openHarness().ask('secret policy media/sonarr tokne --location external');
    expect(card.state).toBe('warning');
    expect(wordsOf(card)).toContain('The current version doesn’t contain tokne. Its keys are: token.');
  });

  test('never schedules a password that the database wouldn’t pick up, whatever its location', async () => {
    const harness = openHarness();
    harness.cluster.readOnce.push('token' as KeyName);
    await harness.ask('secret policy media/sonarr token --location vault-only');
    expect(wordsOf(await harness.ask('secret policy media/sonarr every 30d --auto'))).toContain(
      '“token” can’t be rotated automatically, because it is a database password, and the database wouldn’t get the new value. Nothing was changed.\nFor details, run /secret uses media/sonarr token.',
    );
  });

  test.each(['token --location external --every 9d --auto', 'tokne --every 9d --expires 9d'])(
    'saves no part of the refused change %s',
    async (words) => {
      const harness = openHarness();
      expect((await harness.ask(`secret policy media/sonarr ${words}`)).state).toBe('failure');
      expectUntouched(harness);
    },
  );

  test('says that a key is still rotated automatically', async () => {
    const harness = openHarness();
    await harness.ask('secret policy media/jellyfin --every 30d --auto');
    expect(wordsOf(await harness.ask('secret policy media/jellyfin --every never'))).toContain(
      'api-key keeps its own policy: automatic rotation every 30 days',
    );
  });

  test('doesn’t promise an automatic rotation in a terminal', async () => {
    const card = await openHarness().ask('secret policy media/jellyfin --every 30d --auto', shell);
    expect(card).toMatchObject({
      state: 'warning',
      title: 'media/jellyfin now has a rotation reminder every 30 days',
    });
  });

  test.each([
    ['the CLI', shell, true],
    ['an agent', { ...shell, id: 'agent' }, false],
  ])('without an alerts channel, %s is asked to schedule a rotation', async (_, actor, isAllowed) => {
    const grants = [grant(0, actor.id, ['admin'], ['*'])];
    const harness = openHarness({ alerts: {}, grants });
    const card = await harness.ask('secret policy media/jellyfin --every 30d --auto', actor);
    expect(wordsOf(card).includes('will be rotated automatically')).toBe(isAllowed);
  });

  test('requires its own permission', async () => {
    const harness = openHarness();
    const card = await harness.ask('secret policy media/jellyfin api-key --location external', mediaPerson);
    expect(card.title).toBe('You don’t have permission to change rotation policies');
    expectUntouched(harness);
  });

  describe('for a database password that Vault manages', () => {
    const role = { mount: VaultMount.parse('database'), name: RoleName.parse('linkding') };
    function withRole(): Harness {
      const harness = openHarness();
      harness.cluster.add(externalSecret('media/linkding', [], { staticRoles: [role] }));
      harness.vault.rotations.set('linkding', '2026-01-01T00:00:00Z');
      return harness;
    }

    const storedRolePolicy = ({ leases }: Harness): string =>
      JSON.stringify([...leases.stored.values()]).replaceAll('\\', '');

    test('is stored, shown and removed', async () => {
      const harness = withRole();
      const overdue = async (): Promise<string> => wordsOf(await harness.ask('secret list --overdue'));
      await harness.ask('secret policy media/linkding every 12w');
      expect(await overdue()).toContain('linkding in media/linkding: overdue for');
      expect((await harness.ask('secret status media/linkding')).fields).toContainEqual({
        label: 'Rotation of linkding',
        value: expect.arrayContaining([expect.stringContaining('every 84 days, overdue for')]) as unknown,
      });
      await harness.ask('secret rotate media/linkding linkding');
      expect(await overdue()).toContain('No rotations are overdue');
      harness.vault.rotations.set('linkding', '2026-01-01T00:00:00Z');
      await harness.ask('secret policy media/linkding --every never');
      expect(await overdue()).toContain('No rotations are overdue');
    });

    test.each(['media/linkding', 'media/l* --confirm'])(
      'keeps its interval after %s --no-auto',
      async (target) => {
        const harness = withRole();
        await harness.ask('secret policy media/linkding every 12w --auto');
        expect((await harness.ask(`secret policy ${target} --no-auto`)).state).toBe('success');
        const policy = storedRolePolicy(harness);
        expect(policy).toContain('"days":84');
        expect(policy).toContain('"isAuto":false');
      },
    );

    test('requires permission for the role, and the rotate permission for automatic rotation', async () => {
      const harness = withRole();
      const refused = await harness.ask('secret policy media/linkding every 30d --auto', mediaPerson);
      expect(refused.title).toBe('You don’t have permission to change rotation policies');
      expect(harness.leases.stored.size).toBe(0);
      const card = await harness.ask('secret policy media/linkding linkding --location shared');
      expect(wordsOf(card)).toContain('Vault manages this database password');
    });
  });
});

test('an expiry date needs no key if there is only one', async () => {
  const harness = openHarness();
  harness.vault.put('media/jellyfin', { 'api-key': 'value' });
  expect((await harness.ask('secret policy media/jellyfin --expires 90d')).title).toBe(
    'Updated api-key in media/jellyfin',
  );
});

test('an expiry date for one of several keys leads to the form', () => {
  expect(openHarness().read('secret policy home/paperless --expires 90d').kind).toBe('ask');
});

test('a reminder says when it is due', async () => {
  const card = await openHarness().ask('secret policy media/jellyfin --every 30d');
  expect(wordsOf(card)).toMatch(/It is next due on \d{4}-\d\d-\d\d/);
});

test.each([
  ['media/jellyfin api-key --location vault-only', 'other=5d|U0ADMIN'],
  ['media/jellyfin api-key', 'other=5d|U0ADMIN'],
  ['media/jellyfin', 'other=5d'],
  ['media/j* --confirm', 'other=5d'],
])('policy %s --no-auto turns the schedule into a reminder', async (words, other) => {
  const harness = openHarness();
  const schedule = { 'chatelaine-every': '*=7d|each-key,api-key=90d|U0ADMIN,other=5d|U0ADMIN' };
  harness.vault.put('media/jellyfin', { 'api-key': 'a', other: 'b' }, schedule);
  expect((await harness.ask(`secret policy ${words} --no-auto`)).state).toBe('success');
  const saved = harness.vault.secrets.get('media/jellyfin').custom['chatelaine-every'];
  expect(saved.split(',').toSorted()).toEqual(['*=7d|each-key', 'api-key=90d', other]);
});
