import { describe, expect, onTestFinished, test } from 'vitest';
import { type Card, plainText } from '../../../../../src/core/cards/card.ts';
import type { Actor, Namespace, ResourceName } from '../../../../../src/core/names/names.ts';
import { snapshotRecord } from '../../../../../src/features/alerts/snapshot/incidents.ts';
import { newIncident } from '../../../../../src/workflows/health/incident.ts';
import { externalSecret } from '../../../../support/fake-cluster.ts';
import { FakeSnapshots } from '../../../../support/fake-snapshots.ts';
import { openGitHarness } from '../../../../support/git-harness.ts';
import {
  admin,
  type Harness,
  mediaPerson,
  openHarness,
  stranger,
  syncPerson,
} from '../../../../support/harness.ts';
import { putSigned, recordsIn } from '../../../../support/records.ts';
import { until } from '../../../../support/until.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };

function pageOf({ dispatcher }: Pick<Harness, 'dispatcher'>, actor: Actor): Promise<readonly Card[]> {
  return dispatcher.homes.cards(actor, { ...call, actor });
}

function titles(cards: readonly Card[]): readonly string[] {
  return cards.map(({ title }) => plainText(title));
}

const commandsOf = ({ actions = [] }: Card): readonly string[] => actions.map(({ command }) => command.line);

describe('a user’s home page', () => {
  test('has a button for each permitted action, and reports a healthy state', async () => {
    const harness = openHarness();
    const [mine, vault] = await pageOf(harness, mediaPerson);
    expect(mine?.title).toBe('Nothing needs your attention');
    expect(mine && commandsOf(mine)).toEqual(['secret rotate']);
    expect(vault?.title).toBe('Vault is healthy');
    const [hers] = await pageOf(harness, admin);
    expect(hers && commandsOf(hers)).toEqual(['secret sync media/jellyfin', 'secret rotate', 'secret set']);
    await expect(pageOf(harness, stranger)).rejects.toMatchObject({ code: 'not-permitted' });
  });

  test('isn’t green if no secret was checked', async () => {
    const harness = openHarness();
    harness.cluster.external.clear();
    const [mine] = await pageOf(harness, admin);
    expect(mine).toMatchObject({
      state: 'info',
      lines: [expect.stringContaining('No secrets were checked')],
    });
  });

  test('isn’t green while an alert about snapshots is open', async () => {
    const harness = openHarness({ snapshots: new FakeSnapshots() });
    expect(titles(await pageOf(harness, mediaPerson))).toContain('Nothing needs your attention');
    const incident = {
      ...newIncident(1, 0),
      problem: 'late',
      reminders: 0,
      remindAt: '2026-01-01T00:00:00Z',
    };
    await recordsIn(harness.leases)
      .of(snapshotRecord)
      .save(undefined, { last: 1, incidents: [incident] }, call);
    const [mine] = await pageOf(harness, mediaPerson);
    expect(mine?.state).toBe('info');
    expect(mine?.lines).toContain('An alert about missing Vault snapshots is open.');
  });

  test('shows a version whose pods are awaited as being checked', async () => {
    const harness = openHarness({ settings: { rolloutSeconds: 600 } });
    onTestFinished(() => harness.operations.close());
    harness.cluster.hanging.add('jellyfin');
    harness.ask('secret rotate media/jellyfin api-key').catch(() => undefined);
    await until('the app restarts', () => harness.cluster.restarted.length > 0);
    const [, task] = await pageOf(harness, admin);
    expect(task?.lines?.map(plainText)).toEqual(['Version 8 of media/jellyfin is still being checked.']);
  });

  test('doesn’t call a version unverified that another bot pod has just verified', async () => {
    const harness = openHarness();
    // This pod doesn’t see the other’s writes.
    harness.vault.writeCount = () => 0;
    const awaitRollout = harness.cluster.awaitRollout.bind(harness.cluster);
    harness.cluster.awaitRollout = async (...given) => {
      await pageOf(harness, admin);
      return awaitRollout(...given);
    };
    await harness.ask('secret rotate media/jellyfin api-key');
    expect(titles(await pageOf(harness, admin))).toContain('Nothing needs your attention');
  });

  test('names failing secrets only to users who can see them', async () => {
    const harness = openHarness();
    const name = { namespace: 'security' as Namespace, name: 'dex' as ResourceName };
    harness.cluster.failed = [
      {
        ...name,
        group: 'denied',
        bySeal: false,
        description: 'Vault refuses to let it be read',
        noSecret: false,
      },
    ];
    const [headline, task] = await pageOf(harness, admin);
    expect(headline?.title).toBe('1 task needs your attention');
    expect(task?.lines?.map(plainText).join()).toContain('security/dex can’t be synced');
    expect(JSON.stringify(await pageOf(harness, mediaPerson))).not.toContain('security/dex');
  });

  test('shows an unavailable Vault first, and lists freezes with their authors', async () => {
    const harness = openHarness();
    harness.vault.replicas = async () => [{ name: 'vault-0', address: 'a', state: 'sealed' }];
    await harness.ask('secret freeze media/** --reason maintenance');
    const cards = await pageOf(harness, syncPerson);
    expect(cards[0]).toMatchObject({ isLoud: true, title: 'Vault is sealed and can’t serve secrets' });
    expect(titles(cards)).toContain('Changes to secrets in media/** are frozen');
  });

  test('asks eligible approvers for approval, but never the requester', async () => {
    const harness = openGitHarness();
    await harness.ask('secret new media/jellyseerr api-key --category application');
    const [headline, hers] = await pageOf(harness, mediaPerson);
    expect(headline?.title).toBe('1 task needs your attention');
    expect(hers?.lines?.map(plainText)).toEqual([
      'Approve pull request #1 to create api-key in media/jellyseerr. Requested by @robin.',
    ]);
    expect(hers?.links?.map(({ label }) => label)).toEqual(['Approve #1']);
    expect(titles(await pageOf(harness, admin))[0]).toBe('Nothing needs your attention');
    expect(titles(await pageOf(harness, syncPerson))[0]).toBe('Nothing needs your attention');
  });

  test.each([
    ['Merge', {}, {}],
    ['Check', { revised: { commit: 'a'.repeat(40), problem: 'It is unclear.' } }, {}],
    ['Check', {}, { unfit: [{ key: 'api-key', cause: 'leaked' }] }],
    ['Check', {}, { merged: { state: 'done', text: 'merged' } }],
  ])('offers “%s” for an approved pull request with %j %j', async (verb, fields, more) => {
    const harness = openGitHarness();
    await harness.ask('secret new media/jellyseerr api-key');
    const call = { signal: new AbortController().signal };
    const [stored] = await harness.proposals.list(call);
    const progress = { ...stored.record.progress, approval: { state: 'done', text: 'approved' }, ...more };
    await harness.proposals.change(stored, { ...stored.record, progress, ...fields }, call);
    const [, task] = await pageOf(harness, admin);
    expect(task.links.map(({ label }) => label)).toEqual([`${verb} #1`]);
  });

  test('lists overdue rotations for users who can run them', async () => {
    const harness = openHarness();
    const custom = {
      'chatelaine-every': 'api-key=30d',
      'chatelaine-rotated': 'api-key=2020-01-01T00:00:00Z|U1',
    };
    harness.vault.put('media/jellyfin', { 'api-key': 'x' }, custom);
    const [, hers] = await pageOf(harness, mediaPerson);
    expect(hers && commandsOf(hers)[0]).toBe('secret rotate media/jellyfin api-key');
    expect(titles(await pageOf(harness, syncPerson))[0]).toBe('Nothing needs your attention');
  });

  test('gives each task its own button, and counts a leaked, overdue key once, as the to-do list does', async () => {
    const harness = openHarness();
    const keys = ['api-key', 'b', 'c', 'd'];
    harness.cluster.add(
      externalSecret(
        'media/jellyfin',
        keys.map((key) => `media/jellyfin#${key}`),
      ),
    );
    harness.vault.put('media/jellyfin', Object.fromEntries(keys.map((key) => [key, 'x'])), {
      'chatelaine-every': keys.map((key) => `${key}=30d`).join(),
      'chatelaine-rotated': keys.map((key) => `${key}=2020-01-01T00:00:00Z|U1`).join(),
    });
    // The freeze keeps the report from replacing the value.
    await harness.ask('secret freeze --reason investigating');
    await harness.ask('secret leaked media/jellyfin api-key --confirm');
    await harness.ask('secret thaw');
    const cards = await pageOf(harness, admin);
    expect(titles(cards)[0]).toBe('4 tasks need your attention');
    expect(plainText((await harness.ask('secret todo')).title)).toContain('4 items');
    expect(cards.slice(1, 5).map((card) => commandsOf(card).length)).toEqual([1, 1, 1, 1]);
  });

  test('ends with the last ten visible changes and their authors', async () => {
    const harness = openHarness();
    const latestOf = async (actor: Actor): Promise<readonly string[]> =>
      (await pageOf(harness, actor)).at(-1)?.lines?.map(plainText) ?? [];
    await harness.ask('secret rotate media/jellyfin', mediaPerson);
    const rotated = Date.now();
    await until('the time has changed', () => Date.now() > rotated);
    harness.vault.overwrite('home/sonarr', { token: 'by hand' });
    expect((await latestOf(admin))[0]).toMatch(/ someone wrote v8 of home\/sonarr$/);
    expect((await latestOf(mediaPerson))[0]).toContain(
      `${mediaPerson.id} rotated api-key in media/jellyfin (v8)`,
    );
    expect((await latestOf(mediaPerson)).join('\n')).not.toContain('home/sonarr');
    await harness.ask('secret freeze media --reason audit');
    expect((await latestOf(mediaPerson))[0]).toMatch(
      / froze changes to secrets in media \(reason: “audit”\)$/,
    );
  });

  test('says which changes can’t be listed while Vault is sealed', async () => {
    const harness = openHarness();
    harness.vault.replicas = async () => [{ name: 'vault-0', address: 'a', state: 'sealed' }];
    const latest = (await pageOf(harness, admin)).at(-1);
    expect(latest?.lines).toEqual(['Some recent changes may be missing from this list.']);
  });

  test('opens while the record of open pages can’t be read, and leaves that record alone', async () => {
    const harness = openHarness();
    const lease = putSigned(harness.leases, 'open-homes', 'open-homes', 'another form');
    await harness.dispatcher.homes.opened(admin.id, call);
    expect(harness.leases.stored.get(lease.name)).toEqual(lease);
  });

  test('is known to all pods while it is open', async () => {
    const harness = openHarness();
    const other = openHarness({ over: harness });
    await harness.dispatcher.homes.opened(admin.id, call);
    await other.dispatcher.homes.opened(mediaPerson.id, call);
    await harness.dispatcher.homes.opened(admin.id, call);
    const open = await other.dispatcher.homes.recentlyOpened(call);
    expect(open.map(({ person }) => person)).toEqual([admin.id, mediaPerson.id]);
  });
});

test('finds the one secret that a text mentions, by its full or bare name', () => {
  const { dispatcher } = openHarness();
  const named = (text: string): string | undefined => dispatcher.secretNamedIn(text, admin);
  expect(named('kv/media/sonarr/token is public')).toBe('media/sonarr');
  expect(named('The key of jellyfin leaked.')).toBe('media/jellyfin');
  expect(named('sonarr is down')).toBeUndefined();
  expect(named('my-jellyfin-fork')).toBeUndefined();
  expect(dispatcher.secretNamedIn('security/dex', mediaPerson)).toBeUndefined();
});
