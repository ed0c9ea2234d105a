import { describe, expect, test, vi } from 'vitest';
import { freeze } from '../../../../../commands/secret/freeze/freeze.ts';
import type { Actor } from '../../../../../src/core/names/names.ts';
import { Announcements } from '../../../../../src/workflows/freeze/announced-freezes.ts';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { admin, grant, mediaPerson, openHarness, syncPerson } from '../../../../support/harness.ts';
import { expectUntouched, wordsOf } from '../../../../support/read-card.ts';
import { recordsIn } from '../../../../support/records.ts';

describe('secret freeze and thaw', () => {
  test('block writes with the author, reason and contacts, then allow them again', async () => {
    const harness = openHarness();
    const frozen = await harness.ask('secret freeze --reason maintenance');
    expect(frozen).toMatchObject({
      state: 'success',
      title: 'Changes to all secrets are frozen',
    });
    expect(wordsOf(frozen)).toContain('To lift the freeze, run /secret thaw');
    for (const line of [
      'secret rotate media/jellyfin',
      'secret sync media/jellyfin',
      'secret policy media/sonarr token --location external',
    ]) {
      const card = await harness.ask(line);
      expect(card.state, line).toBe('failure');
      expect(wordsOf(card)).toMatch(
        /^\S.* was not .*\nChanges to all secrets have been frozen by @robin since \S+Z \(reason: “maintenance”\)/,
      );
      expect(card.actions).toEqual([{ label: 'Thaw', command: 'secret thaw' }]);
    }
    expectUntouched(harness);
    const thawed = await harness.ask('secret thaw');
    expect(thawed.title).toBe('Changes to all secrets are allowed again');
    expect((await harness.ask('secret rotate media/jellyfin')).state).toBe('success');
  });

  test('offer no Thaw button to someone who can only freeze', async () => {
    const harness = openHarness({ grants: [grant(3, mediaPerson.id, ['freeze'], ['*'])] });
    for (const line of ['secret freeze --reason maintenance', 'secret rotate media/jellyfin']) {
      const card = await harness.ask(line, mediaPerson);
      expect(wordsOf(card)).toContain('ask @platform-admins to run /secret thaw');
      expect(card.actions ?? []).toEqual([]);
    }
  });

  test('say when a freeze with --for expires', async () => {
    const harness = openHarness();
    expect(wordsOf(await harness.ask('secret freeze --for 2h --reason moving'))).toContain(
      'The freeze expires',
    );
    const [, since = '', until = ''] =
      /since (\S+), until (\S+)/.exec(wordsOf(await harness.ask('secret rotate media/jellyfin'))) ?? [];
    expect(Date.parse(until) - Date.parse(since)).toBe(2 * 3_600_000);
  });

  test('use every word as the reason, so that none becomes the scope', async () => {
    const harness = openHarness();
    const frozen = await harness.ask('secret freeze --reason moving vault');
    expect(frozen.title).toBe('Changes to all secrets are frozen');
    expect(wordsOf(frozen)).toContain('Reason: “moving vault”.');
    expect((await harness.ask('secret rotate media/jellyfin')).state).toBe('failure');
  });

  test('report what is covered, and never report an empty scope as frozen', async () => {
    const harness = openHarness();
    const refused = await harness.ask('secret freeze vault --reason moving');
    expect(refused).toMatchObject({
      state: 'failure',
      title: 'Nothing was frozen: no secrets match vault',
      actions: [{ command: 'secret freeze' }],
    });
    expect((await harness.ask('secret rotate media/jellyfin')).state).toBe('success');
    const frozen = await harness.ask('secret freeze home --reason moving');
    expect(wordsOf(frozen)).toMatch(/The freeze covers \d+ secrets?\./);
  });

  test('warn if the scope can’t be checked, and keep the freeze', async () => {
    const harness = openHarness();
    harness.cluster.problems = ['the caches are not filled yet'];
    const card = await harness.ask('secret freeze media --reason moving');
    expect(card.state).toBe('warning');
    expect(card.actions?.[0]).toMatchObject({ command: 'secret freeze' });
    harness.cluster.problems = [];
    expect(wordsOf(await harness.ask('secret rotate media/jellyfin'))).toContain(
      'have been frozen by @robin since',
    );
  });

  test.each(['staticRoles', 'dynamicRoles'])(
    'cover ExternalSecrets that read %s from the database engine',
    async (kind) => {
      const harness = openHarness();
      harness.cluster.add(externalSecret('home/blog', [], { [kind]: [{ mount: 'database', name: 'blog' }] }));
      expect(wordsOf(await harness.ask('secret freeze database/** --reason moving'))).toContain(
        'The freeze covers 1 secret.',
      );
    },
  );

  test('work while Vault is down', async () => {
    const harness = openHarness();
    for (const method of ['metadata', 'keys', 'patch', 'annotate'] as const)
      harness.vault.fails.set(method, fault('vault-sealed'));
    expect((await harness.ask('secret freeze --reason sealed')).state).toBe('success');
    expect((await harness.ask('secret thaw')).state).toBe('success');
  });

  test.each([
    ['media', 'secret sync media/jellyfin', true],
    ['media', 'secret sync home/sonarr', false],
    // home/homarr reads the same path.
    ['home/homarr', 'secret sync media/jellyfin', true],
    ['shared/**', 'secret sync media/gallery', true],
    ['shared/**', 'secret sync media/sonarr', false],
    ['home', 'secret sync nothing/there', false],
  ])('a freeze of %s stops /%s: %s', async (scope, line, stopped) => {
    const harness = openHarness();
    await harness.ask(`secret freeze ${scope} --reason test`);
    const card = await harness.ask(line);
    expect(wordsOf(card).includes('have been frozen by @robin since')).toBe(stopped);
  });

  test('are shown in status commands', async () => {
    const harness = openHarness();
    await harness.ask('secret freeze media/** --reason "look"');
    for (const line of ['vault status', 'secret list']) {
      expect(wordsOf(await harness.ask(line))).toContain(
        'Changes to secrets in media/** have been frozen by @robin since ',
      );
    }
    harness.leases.get = () => Promise.reject(fault('kubernetes-unreachable', 'it can’t be reached'));
    expect(wordsOf(await harness.ask('vault status'))).toContain(
      'Chatelaine can’t check whether a freeze is in effect',
    );
  });

  test('write nothing without the API server, and explain why', async () => {
    const harness = openHarness();
    harness.leases.get = () => Promise.reject(fault('kubernetes-unreachable', 'it can’t be reached'));
    const card = await harness.ask('secret policy media/sonarr token --location external');
    expect(wordsOf(card)).toContain('The policy for media/sonarr was not changed\nIt can’t be reached.');
    expect(wordsOf(card)).toContain(
      'Chatelaine couldn’t check whether a freeze is in effect. Nothing was changed.',
    );
    expectUntouched(harness);
  });

  test.each<[string, Actor, string]>([
    ['secret freeze --reason x', mediaPerson, 'You don’t have permission to freeze secrets'],
    ['secret thaw', syncPerson, 'You don’t have permission to unfreeze secrets'],
  ])('%s requires its own permission', async (line, actor, title) => {
    const harness = openHarness();
    expect((await harness.ask(line, actor)).title).toBe(title);
    expect(harness.leases.stored.size).toBe(0);
  });

  test.each([
    ['media', '', 'Lifted the freeze, but changes to all secrets are still blocked by another freeze'],
    ['', 'media', 'Lifted the freeze, but changes to secrets in media are still blocked by another freeze'],
    ['media', 'home', 'Changes to secrets in media are allowed again'],
  ])('a thaw of “%s” says whether “%s” is still frozen', async (scope, other, title) => {
    const harness = openHarness();
    for (const each of [scope, other]) await harness.ask(`secret freeze ${each} --reason maintenance`);
    const card = await harness.ask(`secret thaw ${scope}`);
    expect(card.title).toContain(title);
    expect(card.state).toBe(other === 'home' ? 'success' : 'warning');
  });

  test('a thaw tells people to rerun their commands only if no overlapping freeze remains', async () => {
    const harness = openHarness();
    await harness.ask('secret freeze --reason maintenance');
    await harness.ask('secret freeze media --reason audit');
    const blocked = wordsOf(await harness.ask('secret thaw media'));
    expect(blocked).toContain('still blocked by another freeze');
    expect(blocked).not.toContain('run it again');
    expect(wordsOf(await harness.ask('secret thaw'))).toContain('run it again');
  });

  test('a thaw that is redelivered to another pod doesn’t end a later freeze', async () => {
    const harness = openHarness();
    await harness.ask('secret freeze --reason first');
    const thaw = harness.read('secret thaw');
    if (thaw.kind !== 'ready') throw new Error('it could not be read');
    expect((await harness.run(thaw, admin, 'signed-once')).card?.state).toBe('success');
    await harness.ask('secret freeze --reason second');
    const other = openHarness({ over: harness });
    expect(await other.run(thaw, admin, 'signed-once')).toEqual({});
    expect(await harness.freezes.read()).toMatchObject({ freezes: [{ reason: 'second' }] });
    await other.operations.close();
  });

  test('a second freeze of a scope changes nothing, and a thaw of another scope lists the freezes', async () => {
    const harness = openHarness();
    await harness.ask('secret freeze media --reason first', admin);
    expect(wordsOf(await harness.ask('secret freeze media --reason second'))).toContain('first');
    const none = await harness.ask('secret thaw');
    expect(none).toMatchObject({
      state: 'failure',
      title: 'Couldn’t find a freeze on everything',
    });
    expect(none.actions).toEqual([{ label: 'Thaw media', command: 'secret thaw media' }]);
    expect((await harness.ask('secret thaw media')).state).toBe('success');
    expect(wordsOf(await harness.ask('secret thaw media'))).toContain('Nothing is frozen.');
  });

  test('an invalid scope is rejected before any request', async () => {
    const harness = openHarness();
    expect((await harness.ask('secret freeze a//b --reason x')).title).toContain('has an empty segment');
    expect(harness.leases.stored.size).toBe(0);
  });
});

test.each([
  { channel: 'C0ALERTS', announcedIn: 'C0ALERTS', hasReply: false },
  { channel: 'C0ALERTS', announcedIn: 'D0ADMIN', hasReply: true },
  { channel: 'C0MEDIA', announcedIn: 'C0ALERTS', hasReply: true },
])(
  'a freeze in $channel that is announced in $announcedIn gets a private reply: $hasReply',
  async ({ channel, announcedIn, hasReply }) => {
    const { freezes, leases, dispatcher } = openHarness();
    const save = freezes.freeze.bind(freezes);
    vi.spyOn(freezes, 'freeze').mockImplementation(async (requested, call) => {
      const announced = { key: `${requested.since} media`, shown: { channel: announcedIn } };
      await new Announcements(recordsIn(leases)).update(() => [announced], call);
      return save(requested, call);
    });
    const answer = await dispatcher.run({
      command: freeze,
      rawArgs: { scope: 'media', reason: 'audit' },
      actor: admin,
      replyTo: { surface: 'slack', channel },
      deliveryId: 'freeze',
      signal: new AbortController().signal,
    });
    expect(answer).toEqual({
      [hasReply ? 'card' : 'operationCard']: expect.objectContaining({ state: 'success' }),
    });
  },
);

test('offers the namespace to someone who may freeze it, but not one of its secrets', async () => {
  const harness = openHarness({ grants: [grant(3, mediaPerson.id, ['freeze'], ['media'])] });
  const { actions } = await harness.ask('secret freeze media/jellyfin --reason moving', mediaPerson);
  expect((await harness.ask(actions[0].command, mediaPerson)).title).toMatch(/in media are frozen/);
  expect(
    (await harness.ask('secret freeze home/sonarr --reason moving', mediaPerson)).actions,
  ).toBeUndefined();
});
