/** A mistaken `secret leaked` or `secret revoked` can be taken back. */

import { describe, expect, test } from 'vitest';
import type { Card } from '../../../../src/core/cards/card.ts';
import type { RoleName, VaultMount } from '../../../../src/core/names/names.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { openWithIssuers } from '../../../support/fake-issuers.ts';
import { FakeWorker, newestValue, rejectNewValues } from '../../../support/fake-worker.ts';
import {
  canary,
  grant,
  type Harness,
  mediaPerson,
  openHarness,
  shownText,
} from '../../../support/harness.ts';

async function work(harness: Harness, scope: string): Promise<readonly string[]> {
  const parsed = harness.read(`secret todo ${scope}`);
  if (parsed.kind !== 'ready') throw new Error(shownText(parsed.card));
  const { todo = [] } = (await harness.run(parsed)).facts!();
  return todo.map(({ kind, secret, next }) => `${kind} ${secret} ${next}`);
}

const press = (harness: Harness, { actions = [] }: Card, label: string) =>
  harness.ask(actions.find((each) => each.label === label)!.command);

/** A freeze keeps the bot from replacing anything. */
async function onlyReport(harness: Harness, scope: string): Promise<void> {
  await harness.ask('secret freeze --reason investigating');
  await harness.ask(`secret leaked ${scope} --confirm`);
  await harness.ask('secret thaw');
}

test('a report with a future --before doesn’t hide the next one', async () => {
  const harness = openHarness();
  await harness.ask('secret leaked media/jellyfin --before 2999-01-01 --confirm');
  expect(await work(harness, 'media/jellyfin')).toEqual([]);
  await onlyReport(harness, 'media/jellyfin');
  expect(await work(harness, 'media/jellyfin')).toEqual(['leaked media/jellyfin rotate']);
});

describe('a leak', () => {
  test('is withdrawn with the button on its result', async () => {
    const harness = openHarness();
    const result = await harness.ask('secret leaked media/sonarr network --confirm');
    const question = await press(harness, result, 'It didn’t leak');
    expect(await work(harness, 'media,network')).toHaveLength(2);
    expect((await press(harness, question, 'Withdraw report')).state).toBe('success');
    expect(await work(harness, 'media,network')).toEqual([]);
    expect(harness.vault.secrets.get('media/sonarr')?.custom).toEqual({});
  });

  test('no longer prevents a rollback once it is withdrawn', async () => {
    const harness = openHarness({ worker: new FakeWorker() });
    await onlyReport(harness, 'media/jellyfin');
    await harness.ask('secret leaked media/jellyfin --withdraw --confirm');
    rejectNewValues(harness);
    await harness.ask('secret rotate media/jellyfin');
    expect(newestValue(harness, 'media/jellyfin')).toBe(canary);
  });

  test('of a static role is withdrawn too', async () => {
    const harness = openHarness();
    const role = { mount: 'database' as VaultMount, name: 'linkding' as RoleName };
    harness.cluster.add(externalSecret('apps/linkding', [], { staticRoles: [role] }));
    harness.cluster.run(workload('apps/linkding'));
    await onlyReport(harness, 'apps');
    expect((await harness.ask('secret leaked apps --withdraw --confirm')).state).toBe('success');
    expect(await work(harness, 'apps')).toEqual([]);
  });

  test('that was reported earlier stays open', async () => {
    const harness = openHarness();
    await onlyReport(harness, 'media/sonarr media/web');
    await onlyReport(harness, 'media');
    await harness.ask('secret leaked media --withdraw --confirm');
    expect((await work(harness, 'media')).toSorted()).toEqual([
      'leaked media/sonarr revoke',
      'leaked media/web confirm',
    ]);
  });

  test('that was reported earlier still marks its old versions', async () => {
    const harness = openHarness();
    harness.vault.put('media/sonarr', { token: canary }, { 'chatelaine-leaked': 'v3' });
    await onlyReport(harness, 'media/sonarr');
    await harness.ask('secret leaked media/sonarr --withdraw --confirm');
    expect(harness.vault.secrets.get('media/sonarr')?.custom).toEqual({ 'chatelaine-leaked': 'v3' });
  });

  test('that an earlier release recorded leaves the versions with older values marked', async () => {
    const harness = openHarness();
    const custom = {
      'chatelaine-leaked': 'v7',
      'chatelaine-values': 'token=5-7|leaked:2020-01-01T00:00:00.000Z',
    };
    harness.vault.put('media/sonarr', { token: canary }, custom);
    await harness.ask('secret leaked media/sonarr --withdraw --confirm');
    expect(harness.vault.secrets.get('media/sonarr')?.custom).toEqual({ 'chatelaine-leaked': 'v4' });
  });

  test('can’t be withdrawn during a freeze', async () => {
    const harness = openHarness();
    await harness.ask('secret freeze home --reason investigating');
    const result = await harness.ask('secret leaked media/jellyfin --confirm');
    expect(result.actions?.map(({ label }) => label)).not.toContain('It didn’t leak');
    expect(shownText(await harness.ask('secret leaked media/jellyfin --withdraw --confirm'))).toContain(
      'frozen',
    );
    expect(await work(harness, 'media')).toHaveLength(1);
  });

  test('can’t be withdrawn without permission for its path', async () => {
    const harness = openHarness({ grants: [grant(3, mediaPerson.id, ['read'], ['*'])] });
    await onlyReport(harness, 'shared/smtp');
    await harness.ask('secret leaked media --withdraw --confirm', mediaPerson);
    expect(await work(harness, 'media')).toEqual(['leaked media/gallery revoke']);
  });
});

describe('a revocation', () => {
  test('is withdrawn with the button on its result', async () => {
    const harness = openHarness();
    await harness.ask('secret leaked media/sonarr --confirm');
    const result = await harness.ask('secret revoked media/sonarr token');
    expect(await work(harness, 'media')).toEqual(['leaked media/sonarr set']);
    await press(harness, result, 'It isn’t revoked');
    expect(await work(harness, 'media')).toEqual(['leaked media/sonarr revoke']);
    expect(shownText(await press(harness, result, 'It isn’t revoked'))).toContain('is recorded as revoked');
  });

  test('at an issuer is left to the worker again once it is withdrawn', async () => {
    const { harness, issuers } = openWithIssuers();
    issuers.isFirstHandMade = true;
    await harness.ask('secret rotate media/backups');
    const result = await harness.ask('secret mark-revoked media/backups');
    expect(await work(harness, 'media')).toEqual([]);
    await press(harness, result, 'It isn’t revoked');
    expect(await work(harness, 'media')).toEqual(['old-credential media/backups revoke']);
  });
});
