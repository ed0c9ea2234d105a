/** Every kind of leaked value stays on the to-do list until it is replaced. */

import { describe, expect, test } from 'vitest';
import type { RoleName, VaultMount } from '../../../../src/core/names/names.ts';
import { externalSecret, workload } from '../../../support/fake-cluster.ts';
import { openWithIssuers } from '../../../support/fake-issuers.ts';
import { FakeWorker, newestValue, rejectNewValues } from '../../../support/fake-worker.ts';
import { kustomization } from '../../../support/flux-objects.ts';
import {
  admin,
  canary,
  type Harness,
  mediaPerson,
  openHarness,
  shownText,
  syncPerson,
} from '../../../support/harness.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };

async function leaks(harness: Harness, actor = admin, scope = ''): Promise<readonly string[]> {
  const parsed = harness.read(`secret todo ${scope} --kind leaked`, actor);
  if (parsed.kind !== 'ready') throw new Error(shownText(parsed.card));
  const { todo = [] } = (await harness.run(parsed, actor)).facts!();
  return todo.map(({ secret, idKey, key, next }) => [secret, idKey, key, next].filter(Boolean).join(' '));
}

const homeState = async ({ dispatcher }: Harness) => (await dispatcher.homes.cards(admin, call))[0]?.state;

const leakRecords = ({ leases }: Harness) => [...leases.stored].filter(([name]) => name.startsWith('leak-'));

async function press(harness: Harness, line: string, label: RegExp) {
  const { actions = [] } = await harness.ask(line);
  return harness.ask(actions.find((each) => label.test(each.label))!.command);
}

describe('during a freeze', () => {
  test.each(['media', ''])('of “%s”, a leak is recorded, and nothing is rotated', async (scope) => {
    const harness = openHarness({ worker: new FakeWorker() });
    await harness.ask(`secret freeze ${scope} --reason investigating`);
    const card = await press(harness, 'secret leaked media/jellyfin', /^Add the leak/);
    expect(card.state).toBe('failure');
    expect(shownText(card)).toContain('The leak is recorded');
    expect(harness.vault.writes.filter((each) => !each.startsWith('annotate'))).toEqual([]);
    await harness.ask(`secret thaw ${scope}`);
    expect(await leaks(harness)).toEqual(['media/jellyfin api-key rotate']);
    rejectNewValues(harness);
    await harness.ask('secret rotate media/jellyfin');
    expect(newestValue(harness, 'media/jellyfin')).not.toBe(canary);
  });

  test('a dry run records nothing', async () => {
    const harness = openHarness();
    await harness.ask('secret freeze --reason investigating');
    expect((await harness.ask('secret leaked media --confirm --dry-run')).state).toBe('info');
    expect(await leaks(harness)).toEqual([]);
  });
});

describe('a static role', () => {
  function withRole(): Harness {
    const harness = openHarness();
    const role = { mount: 'database' as VaultMount, name: 'linkding' as RoleName };
    harness.cluster.add(externalSecret('apps/linkding', [], { staticRoles: [role] }));
    harness.cluster.run(workload('apps/linkding'));
    harness.vault.rotations.set('linkding', '2020-01-01T00:00:00Z');
    return harness;
  }

  test('is listed until Vault has replaced its password', async () => {
    const harness = withRole();
    await harness.ask('secret freeze apps --reason investigating');
    await harness.ask('secret leaked apps --confirm');
    await harness.ask('secret thaw apps');
    expect(await leaks(harness)).toEqual(['apps/linkding linkding rotate']);
    expect(await homeState(harness)).toBe('warning');
    expect((await harness.ask('secret leaked apps --replaced --confirm')).state).toBe('failure');
    expect((await press(harness, 'secret todo apps', /^Rotate/)).state).toBe('success');
    expect(await leaks(harness)).toEqual([]);
  });

  test.each(['a person’s confirmation', 'a rotation in Vault'])(
    'outlives its ExternalSecret until %s',
    async (end) => {
      const harness = withRole();
      await harness.ask('secret freeze apps --reason investigating');
      await harness.ask('secret leaked apps --confirm');
      await harness.ask('secret thaw apps');
      harness.cluster.external.delete('apps/linkding');
      expect(await leaks(harness)).toEqual(['apps/linkding confirm']);
      if (end === 'a rotation in Vault') harness.vault.rotations.set('linkding', '2021-01-01T00:00:00Z');
      else await harness.ask('secret leaked apps/linkding --replaced --confirm');
      expect(await leaks(harness)).toEqual([]);
    },
  );

  test('leaves no record behind if the batch rotates it', async () => {
    const harness = withRole();
    expect((await harness.ask('secret leaked apps --confirm')).state).toBe('success');
    expect(leakRecords(harness)).toEqual([]);
  });
});

describe.each([
  ['a certificate', 'network/wildcard'],
  ['a SOPS file', 'network/deploy-key'],
])('%s', (_what, name) => {
  async function reported(): Promise<Harness> {
    const harness = openHarness();
    const inventory = [{ group: '', kind: 'Secret', namespace: 'network', name: 'deploy-key' }];
    const unit = kustomization('flux-system/network', { inventory, decryption: { provider: 'sops' } });
    harness.flux.sight = { state: 'installed', kustomizations: [unit], sources: [] } as never;
    expect(await homeState(harness)).toBe('success');
    await press(harness, `secret leaked ${name}`, /^Add the leak/);
    return harness;
  }

  test('is listed until someone confirms its replacement', async () => {
    const harness = await reported();
    expect(await leaks(harness)).toEqual([`${name} confirm`]);
    expect(await homeState(harness)).toBe('warning');
    const question = await press(harness, 'secret todo', /^I replaced/);
    expect(await leaks(harness)).toHaveLength(1);
    expect((await harness.ask(question.actions![0]!.command)).state).toBe('success');
    expect(await homeState(harness)).toBe('success');
  });

  test('is only shown within its namespace, and to people with access', async () => {
    const harness = await reported();
    expect(await leaks(harness, admin, 'media')).toEqual([]);
    expect(await leaks(harness, syncPerson)).toEqual([]);
  });

  test('can’t be confirmed without permission, or during a freeze', async () => {
    const harness = await reported();
    await harness.ask(`secret leaked ${name} --replaced --confirm`, mediaPerson);
    await harness.ask('secret freeze network --reason investigating');
    expect(shownText(await harness.ask(`secret leaked ${name} --replaced --confirm`))).toContain('frozen');
    expect(await leaks(harness)).toHaveLength(1);
  });

  test('keeps the home page from being green if its record is damaged', async () => {
    const harness = await reported();
    for (const [key, lease] of leakRecords(harness))
      harness.leases.stored.set(key, { ...lease, annotations: {} });
    expect(await homeState(harness)).not.toBe('success');
  });
});

describe('a credential with an ID and a secret is one item', () => {
  test('if an issuer manages it', async () => {
    const { harness } = openWithIssuers();
    await harness.ask('secret freeze media --reason investigating');
    await harness.ask('secret leaked media/backups --confirm');
    await harness.ask('secret thaw media');
    expect(await leaks(harness)).toEqual(['media/backups id s3-key rotate']);
  });

  test('if the names of its keys say so', async () => {
    const harness = openHarness();
    const values = { AWS_ACCESS_KEY_ID: canary, AWS_SECRET_ACCESS_KEY: canary, 'client-secret': canary };
    harness.vault.put('apps/web', values);
    harness.cluster.add(externalSecret('apps/web', ['apps/web']));
    await harness.ask('secret leaked apps --confirm');
    expect((await leaks(harness)).toSorted()).toEqual([
      'apps/web AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY revoke',
      'apps/web client-secret revoke',
    ]);
    await press(harness, 'secret todo apps', /^I revoked the credential/);
    expect(await leaks(harness)).toContain('apps/web AWS_ACCESS_KEY_ID AWS_SECRET_ACCESS_KEY set');
  });
});
