/** `secret leaked` accounts for everything in its scope, including what it can't replace. */

import { describe, expect, test } from 'vitest';
import { certificate } from '../../../../support/fake-certificates.ts';
import { externalSecret, objectName, workload } from '../../../../support/fake-cluster.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { kustomization } from '../../../../support/flux-objects.ts';
import { canary, grant, type Harness, openHarness, shownText } from '../../../../support/harness.ts';
import { wordsOf } from '../../../../support/read-card.ts';

const shopPerson = { id: 'U0SHOP', name: 'alex', surface: 'slack' } as const;
const vaultOnly = { 'chatelaine-locations': 'token=vault-only' };

function withShop(): Harness {
  const harness = openHarness({
    grants: [grant(3, shopPerson.id, ['read', 'rotate'], ['shop'], ['shop/**'])],
  });
  harness.vault.put('shop/web', { token: canary }, vaultOnly, 1);
  harness.cluster.add(externalSecret('shop/web', ['shop/web#token']));
  harness.cluster.run(workload('shop/web'));
  return harness;
}

const isReadable = (harness: Harness, version = 1): boolean =>
  !harness.vault.store.read('shop/web', version)?.deleted;
const reportOf = (harness: Harness): string => [...harness.replies.values()].map(wordsOf).join('\n');

function addSopsSecret(harness: Harness): void {
  const inventory = [{ group: '', kind: 'Secret', namespace: 'shop', name: 'deploy-key' }];
  const unit = kustomization('flux-system/shop', { inventory, decryption: { provider: 'sops' } });
  harness.flux.sight = { state: 'installed', kustomizations: [unit], sources: [] } as never;
}

test('is green if everything was replaced, and says that deleted versions can be undeleted', async () => {
  const harness = withShop();
  const card = await harness.ask('secret leaked shop --confirm');
  expect(card).toMatchObject({ state: 'success', title: 'Replaced 1 leaked value in “shop”' });
  expect(shownText(card)).toContain('can still be recovered');
  expect(isReadable(harness)).toBe(false);
});

test.each([
  [
    'a certificate',
    (harness: Harness) => harness.certificates.add(certificate('shop/tls')),
    'Needs manual action:\n• The private key of Certificate shop/tls',
  ],
  [
    'a path that is gone from Vault',
    (harness: Harness) =>
      harness.cluster.add(
        externalSecret('shop/old', ['shop/old#token'], { refreshTime: '2020-01-01T00:00:00Z' }),
      ),
    'Needs manual action:\n• shop/old: kv/shop/old no longer exists in Vault',
  ],
  [
    'the second dynamic role of a secret',
    (harness: Harness) => {
      const dynamicRoles = ['read', 'write'].map((name) => ({ mount: 'database', name })) as never;
      harness.cluster.add(externalSecret('shop/reports', [], { dynamicRoles }));
    },
    '• The dynamic credentials for shop/reports (role write)',
  ],
  [
    'an ExternalSecret of another store',
    (harness: Harness) => harness.cluster.otherOwners.push(objectName('shop/stripe') as never),
    'Can’t be updated or verified:\n• ExternalSecret shop/stripe',
  ],
  [
    'a SOPS file',
    addSopsSecret,
    'Can’t be updated or verified:\n• Secret shop/deploy-key: Flux applies it through flux-system/shop. Replace the values in its SOPS file',
  ],
  [
    'certificates that can’t be listed',
    (harness: Harness) => Object.assign(harness.certificates, { fails: fault('kubernetes-denied') }),
    '• Certificates: Couldn’t check them',
  ],
])('names %s in the preview, the result and the report', async (_what, add, expected) => {
  const harness = withShop();
  add(harness);
  expect(shownText(await harness.ask('secret leaked shop')).replaceAll('\n  ', '\n')).toContain(expected);
  const card = await harness.ask('secret leaked shop --confirm');
  expect(card.state).toBe('warning');
  expect(shownText(card)).toContain(expected.split('\n').at(-1));
  expect(reportOf(harness)).toContain(expected);
  expect((await harness.ask('secret rotate shop/web,media/jellyfin --confirm')).state).toBe('success');
});

test('accepts a scope that has only a certificate, but not from someone who may not see it', async () => {
  const harness = withShop();
  const card = await harness.ask('secret leaked network --confirm');
  expect(card.state).toBe('failure');
  expect(wordsOf(card)).toContain('Certificate network/wildcard');
  expect(wordsOf(await harness.ask('secret leaked network', shopPerson))).toContain(
    'that you can access match',
  );
});

test('selects the Secrets that a workload uses', async () => {
  const harness = withShop();
  addSopsSecret(harness);
  expect(wordsOf(await harness.ask('secret leaked shop/web'))).not.toContain('deploy-key');
  harness.cluster.run(workload('shop/web'), 'deploy-key');
  expect(wordsOf(await harness.ask('secret leaked shop/web'))).toContain('Secret shop/deploy-key');
});

test('counts the secrets that the requester may not see, without naming them', async () => {
  const harness = withShop();
  harness.cluster.add(externalSecret('shop/mailer', ['shared/smtp#password']));
  const card = await harness.ask('secret leaked shop --confirm', shopPerson);
  expect(card.state).toBe('warning');
  expect(wordsOf(card)).toContain('1 other resource: You don’t have access to everything in this scope');
  expect(shownText(card) + reportOf(harness)).not.toContain('mailer');
});

describe('keeps the old version, and is not green,', () => {
  test('if an app that mounts the value may not be restarted', async () => {
    const harness = withShop();
    harness.cluster.add(externalSecret('gateway/auth', ['shop/web#token']));
    harness.cluster.run(workload('gateway/auth', { uses: ['volume'] }));
    const card = await harness.ask('secret leaked shop --confirm', shopPerson);
    expect(card.state).toBe('failure');
    expect(wordsOf(card)).toContain('in namespaces that you don’t have access to');
    expect(shownText(card) + reportOf(harness)).not.toContain('gateway');
    expect(isReadable(harness)).toBe(true);
  });

  test('if a workload starts using the Secret during the rotation', async () => {
    const harness = withShop();
    harness.vault.store.onChange(({ what }) => {
      if (what === 'written')
        harness.cluster.run(workload('shop/late', { references: [{ use: 'env' }] }), 'web');
    });
    const card = await harness.ask('secret leaked shop --confirm');
    expect(wordsOf(card)).toContain('Deployment shop/late started using the Secret during the rotation');
    expect(wordsOf(await harness.ask('secret todo --kind leaked'))).toContain('token in shop/web has leaked');
    expect(isReadable(harness)).toBe(true);
  });

  test.each([
    ['shop', 'Secret shop/copy: Reflector may copy it'],
    ['gateway', 'also used by 1 resource in a namespace that you don’t have access to'],
  ])('if a copy of the Secret appears in %s during the rotation', async (namespace, expected) => {
    const harness = withShop();
    harness.vault.store.onChange(({ what }) => {
      const copy = {
        kind: 'Secret',
        ...objectName(`${namespace}/copy`),
        reason: { code: 'secret-copied', tool: 'Reflector' } as const,
      };
      if (what === 'written') harness.cluster.unverifiable.push(copy);
    });
    const card = await harness.ask('secret leaked shop --confirm', shopPerson);
    expect(card.state).toBe('failure');
    expect(wordsOf(card)).toContain(expected);
    expect(wordsOf(await harness.ask('secret todo --kind leaked'))).toContain('token in shop/web has leaked');
    expect(shownText(card) + reportOf(harness)).not.toContain('gateway');
    expect(isReadable(harness)).toBe(true);
  });

  test('if Vault accepts the deletion without carrying it out', async () => {
    const harness = withShop();
    harness.vault.deleteVersions = async () => undefined;
    const card = await harness.ask('secret leaked shop --confirm');
    expect(card.state).toBe('failure');
    expect(wordsOf(card)).toContain(
      'Didn’t delete v1 of kv/shop/web, so it is still readable. Vault accepted the request',
    );
    expect(wordsOf(card) + reportOf(harness)).not.toMatch(/were deleted from Vault|confirmed deleted/);
  });
});

test.each(['rotate shop/*', 'leaked shop'])(
  'secret %s says when metadata couldn’t be saved',
  async (line) => {
    const harness = withShop();
    harness.vault.fails.set('annotate', fault('vault-denied'));
    expect(wordsOf(await harness.ask(`secret ${line} --confirm`))).toContain(
      'shop/web: Couldn’t save the metadata',
    );
  },
);

describe('the result', () => {
  function withVendorKeys(): Harness {
    const harness = withShop();
    for (const name of ['shop/mail', 'shop/pay']) {
      harness.vault.put(name, { token: canary }, { 'chatelaine-locations': 'token=external' }, 1);
      harness.cluster.add(externalSecret(name, [`${name}#token`]));
    }
    return harness;
  }

  test('shows the count and one step with its button, and keeps the others in the details', async () => {
    const card = await withVendorKeys().ask('secret leaked shop --confirm');
    expect(card.title).toContain('2 items still need attention');
    expect(wordsOf(card)).toContain('shop/mail');
    expect(wordsOf(card)).not.toContain('shop/pay');
    expect(JSON.stringify(card.details)).toContain('shop/pay');
    expect(card.actions?.[0]).toEqual({ label: 'Set token', command: 'secret set shop/mail token' });
  });

  test('has no button to enter a value for a requester who may not do that', async () => {
    const card = await withVendorKeys().ask('secret leaked shop --confirm', shopPerson);
    expect(card.actions?.[0]?.label).toBe('Show the to-do list');
  });

  test('has no button to enter a value that is pinned', async () => {
    const harness = withVendorKeys();
    const mail = externalSecret('shop/mail', ['shop/mail#token']);
    harness.cluster.add({ ...mail, reads: mail.reads.map((read) => ({ ...read, version: '1' })) });
    const card = await harness.ask('secret leaked shop --confirm');
    expect(card.actions?.[0]?.label).toBe('Show the to-do list');
  });

  test('counts a value that was written but not verified', async () => {
    const harness = withShop();
    harness.vault.put('shop/zine', { token: canary }, vaultOnly, 1);
    harness.cluster.add(externalSecret('shop/zine', ['shop/zine#token']));
    const card = await harness.ask('secret leaked shop --confirm');
    expect(card.title).toContain('Replaced 2 leaked values in “shop” (1 unverified)');
    expect(wordsOf(card)).toContain('found no workload that uses Secret shop/zine');
    expect(wordsOf(card)).toContain('The old versions of kv/shop/web were deleted');
  });

  test('starts with the to-do list’s first item, a vendor’s token, and still names an unverified value', async () => {
    const harness = withVendorKeys();
    const locations = { auth: '', db: 'token=shared', unused: 'token=vault-only' };
    for (const [name, location] of Object.entries(locations)) {
      harness.vault.put(`shop/${name}`, { token: canary }, { 'chatelaine-locations': location }, 1);
      harness.cluster.add(externalSecret(`shop/${name}`, [`shop/${name}#token`]));
    }
    const card = await harness.ask('secret leaked shop --confirm');
    expect(wordsOf(card)).toContain('Next step:\n• “token” in shop/mail');
    expect(wordsOf(card)).toContain('Unverified: “token” in shop/unused');
    const secretsIn = (text: string) => [...new Set(text.match(/shop\/(?!web)\w+/g))];
    const order = ['shop/mail', 'shop/pay', 'shop/auth', 'shop/db', 'shop/unused'];
    expect(secretsIn(JSON.stringify(card.details))).toEqual(order);
    expect(secretsIn(wordsOf(await harness.ask('secret todo shop')))).toEqual(order);
  });

  test('puts a workload with the leaked value before a Secret that nothing reads', async () => {
    const harness = withShop();
    for (const name of ['shop/unused', 'shop/zine']) {
      harness.vault.put(name, { token: canary }, vaultOnly, 1);
      harness.cluster.add(externalSecret(name, [`${name}#token`]));
    }
    harness.cluster.run(workload('shop/zine', { restartedBy: { who: 'no', reason: { code: 'paused' } } }));
    expect(wordsOf(await harness.ask('secret leaked shop --confirm'))).toContain('Next step:\n• shop/zine');
  });
});
