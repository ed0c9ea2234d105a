import { describe, expect, test, vi } from 'vitest';
import type { ManualCause } from '../../../../../src/workflows/rotation/batch/state.ts';
import { certificate } from '../../../../support/fake-certificates.ts';
import { externalSecret, workload } from '../../../../support/fake-cluster.ts';
import { enterValue } from '../../../../support/fake-logins.ts';
import { fault } from '../../../../support/fake-vault.ts';
import { kustomization } from '../../../../support/flux-objects.ts';
import { admin, canary, grant, type Harness, openHarness, shownText } from '../../../../support/harness.ts';
import { leakItems } from '../../../../support/leak-items.ts';

test.each([
  ['a key', 'media/jellyfin api-key'],
  ['a static role', 'home/wiki'],
  ['a certificate', 'media/web'],
])('the leak of %s is recorded, although the API server stalls', async (_kind, target) => {
  const { leases, cluster, ask } = openHarness();
  cluster.add(externalSecret('home/wiki', [], { staticRoles: [{ mount: 'database', name: 'wiki' }] }));
  cluster.run(workload('home/wiki'));
  const create = leases.create.bind(leases);
  const attempts: string[] = [];
  vi.spyOn(leases, 'create').mockImplementation(async (lease) => {
    if (lease.name.startsWith('leak-') && attempts.push(lease.name) <= 2)
      throw fault('kubernetes-unreachable');
    return create(lease);
  });
  expect(shownText(await ask(`secret leaked ${target} --confirm`))).not.toContain('Couldn’t add');
  expect(attempts).toHaveLength(3);
});

const path = 'shop/web';

const extract = { path, how: 'extract' };

/** An app that extracts these keys. Each is given with its location, if it has one. */
function withKeys(keys: Record<string, string>, more = {}, custom = {}) {
  return ({ vault, cluster }: Harness): void => {
    const locations = Object.entries(keys).flatMap((each) => (each[1] ? each.join('=') : []));
    const values = Object.fromEntries(Object.keys(keys).map((key) => [key, canary]));
    vault.put(path, values, { 'chatelaine-locations': locations.join(), ...custom }, 1);
    cluster.add(externalSecret(path, [], { reads: [extract], ...more }));
    cluster.run(workload(path));
  };
}

const withSecret =
  (more: object) =>
  ({ cluster }: Harness): void =>
    cluster.add(externalSecret(path, [], more));

const withSecretInGit =
  (more: object) =>
  ({ flux }: Harness): void => {
    const inventory = [{ group: '', kind: 'Secret', namespace: 'shop', name: 'web' }];
    const unit = kustomization('flux-system/shop', { inventory, ...more });
    flux.sight = { state: 'installed', kustomizations: [unit], sources: [] };
  };

const withCertificate = ({ certificates }: Harness): void => certificates.add(certificate(path));

const role = { mount: 'database', name: 'web' };

const withDynamicRole = withSecret({ dynamicRoles: [role] });

/** Each has the situation, a part of its step in the result, and a part of its item. */
const manualSteps: Record<ManualCause | 'in-git', [(harness: Harness) => void, string, string][]> = {
  external: [[withKeys({ token: 'external' }), 'Revoke it there first', 'token in shop/web']],
  shared: [[withKeys({ token: 'shared' }), 'Change it there first', 'token in shop/web']],
  'location-unknown': [[withKeys({ token: '' }), 'might depend on this value', 'token in shop/web']],
  'likely-setting': [[withKeys({ TZ: '' }), 'setting', 'TZ in shop/web']],
  'likely-issued': [[withKeys({ CLIENT_SECRET: '' }), 'CLIENT_SECRET', 'CLIENT_SECRET in shop/web']],
  'password-hash': [
    [withKeys({ WEB_PASSWORD_HASH: '' }), 'hash', 'WEB_PASSWORD_HASH in shop/web'],
    [
      withKeys({ WEB_PASSWORD: 'vault-only', WEB_PASSWORD_HASH: 'not-secret' }),
      'until you enter a new one’s hash',
      'WEB_PASSWORD_HASH in shop/web',
    ],
  ],
  'key-pair': [[withKeys({ 'tls.key': '', 'tls.crt': '' }), 'tls.key', 'tls.key in shop/web']],
  protected: [[withKeys({ ENCRYPTION_KEY: '' }), 'ENCRYPTION_KEY', 'ENCRYPTION_KEY in shop/web']],
  'encryption-key': [
    [
      withKeys({ token: 'external' }, {}, { 'chatelaine-encryption-keys': 'token=yes' }),
      'encrypt',
      'token in shop/web',
    ],
  ],
  missing: [
    [
      withKeys({ url: 'not-secret' }, { reads: [{ path, how: 'data', property: 'token' }] }),
      'doesn’t have this key',
      'token in shop/web',
    ],
    [withSecret({ reads: [extract] }), 'no longer exists in Vault', 'had from the path shop/web'],
  ],
  deleted: [
    [
      (harness) => {
        withKeys({ token: 'vault-only' })(harness);
        harness.vault.store.mark(path, [1], 'deleted', 'somebody');
      },
      'once Vault has the keys again',
      'Put the key back in Vault',
    ],
  ],
  'dynamic-role': [[withDynamicRole, 'The dynamic credentials', 'the dynamic credentials']],
  certificate: [[withCertificate, 'The private key', 'the private key']],
  'in-vault': [
    [withSecret({ reads: [{ path: 'shop', how: 'find' }] }), 'dataFrom.find', 'dataFrom.find'],
    [withKeys({ 'a b': '' }), '1 unsupported key', 'keys with unsupported names'],
    [withKeys({}), 'can’t rotate any of the keys', 'had from the path shop/web'],
  ],
  'unsupported-path': [
    [
      withSecret({ unsupportedReads: [{ path: 'shop/a b' }] }),
      'replace them directly in Vault',
      'paths with unsupported names',
    ],
  ],
  refused: [
    [
      withKeys({ token: 'vault-only' }, {}, { 'managed-by': 'external-secrets' }),
      'PushSecret',
      'token in shop/web',
    ],
    [
      withKeys({ token: 'vault-only' }, { reads: [{ ...extract, version: 1 }] }),
      'pinned',
      'token in shop/web',
    ],
  ],
  'in-git': [
    [withSecretInGit({ decryption: { provider: 'sops' } }), 'Secret shop/web', 'the SOPS file'],
    [withSecretInGit({}), 'Secret shop/web', 'the manifest'],
  ],
};

describe.each(Object.entries(manualSteps))('a manual step of the kind %s', (_cause, situations) => {
  test.each(situations)('is on the to-do list until it is withdrawn (%#)', async (arrange, step, item) => {
    const harness = openHarness();
    arrange(harness);
    const result = shownText(await harness.ask('secret leaked shop --confirm'));
    expect(result).toContain(step);
    expect(result).toContain('The leak is recorded');
    expect(shownText(await harness.ask('secret todo shop --kind leaked'))).toContain(item);
    await harness.ask('secret leaked shop --withdraw --confirm');
    expect(await leakItems(harness)).toEqual([]);
  });
});

test('the hash of a password is withdrawn with that password', async () => {
  const harness = openHarness();
  withKeys({ WEB_PASSWORD: 'shared', WEB_PASSWORD_HASH: 'not-secret' })(harness);
  await harness.ask(`secret leaked ${path} WEB_PASSWORD --confirm`);
  expect(await leakItems(harness)).toHaveLength(2);
  await harness.ask(`secret leaked ${path} WEB_PASSWORD --withdraw --confirm`);
  expect(await leakItems(harness)).toEqual([]);
});

test.each([
  ['a certificate', withCertificate],
  ['a dynamic role', withDynamicRole],
  ['a static role', withSecret({ staticRoles: [role] })],
])('%s that the person may only see isn’t called recorded', async (_kind, arrange) => {
  const person = { id: 'U0SHOP', name: 'alex', surface: 'slack' } as const;
  const harness = openHarness({
    grants: [
      grant(3, person.id, ['read'], ['shop'], ['**']),
      grant(4, person.id, ['read', 'rotate'], ['media'], ['media/**']),
    ],
  });
  arrange(harness);
  const result = shownText(await harness.ask('secret leaked shop media/jellyfin --confirm', person));
  expect(result).toContain('Couldn’t add shop/web to the to-do list');
  expect(shownText(await harness.ask('secret todo shop', person))).not.toContain('after a leak');
});

test('withdrawing one of two dynamic roles leaves the other open', async () => {
  const harness = openHarness();
  withSecret({ dynamicRoles: [role, { ...role, name: 'admin' }] })(harness);
  await harness.ask(`secret leaked ${path} web admin --confirm`);
  await harness.ask(`secret leaked ${path} web --withdraw --confirm`);
  expect(await leakItems(harness)).toHaveLength(1);
});

test.each([[['a b']], [['a', 'b']], [['a', '']], [['', 'a']]])(
  'after the reports %j of a deleted path, withdrawing one key leaves the leak open',
  async (reports) => {
    const harness = openHarness();
    harness.cluster.add(externalSecret(path, [`${path}#a`, `${path}#b`]));
    for (const keys of reports) await harness.ask(`secret leaked --confirm ${path} ${keys}`.trim());
    await harness.ask(`secret leaked ${path} a --withdraw --confirm`);
    expect(await leakItems(harness)).toHaveLength(1);
    await harness.ask(`secret leaked ${path} --replaced --confirm`);
    expect(await leakItems(harness)).toEqual([]);
  },
);

test.each([
  ['a deleted path', withSecret({ reads: [extract] })],
  ['an empty path', withKeys({})],
  ['an unsupported key', withKeys({ 'a b': '' })],
  ['a hash', withKeys({ WEB_PASSWORD: 'vault-only', WEB_PASSWORD_HASH: 'not-secret' })],
])('only a grant for the path shows or closes the leak of %s', async (_kind, arrange) => {
  const person = { id: 'U0SHOP', name: 'alex', surface: 'slack' } as const;
  const harness = openHarness({
    grants: [
      grant(3, person.id, ['read', 'rotate'], ['shop'], ['shop/other']),
      grant(4, admin.id, ['read', 'rotate'], ['*'], ['**']),
    ],
  });
  arrange(harness);
  await harness.ask('secret leaked shop --confirm');
  expect(shownText(await harness.ask('secret todo shop', person))).not.toContain(path);
  await harness.ask('secret leaked shop --replaced --confirm', person);
  expect(shownText(await harness.ask('secret todo shop'))).toContain('after a leak');
});

describe('a vendor’s key that was replaced before the report', () => {
  async function replaced(): Promise<Harness> {
    const harness = openHarness({ page: true });
    withKeys({ token: 'external', other: 'external' })(harness);
    await enterValue(harness, 'a new token', undefined, { path, key: 'token' });
    return harness;
  }

  const todo = async ({ ask }: Harness) => shownText(await ask('secret todo shop'));

  test.each([path, `${path} token`])('has to be revoked at once after leaked %s', async (scope) => {
    const harness = await replaced();
    const before = await todo(harness);
    expect(before).toContain('Keep the old value');
    await harness.ask(`secret leaked ${scope} --confirm`);
    expect(await todo(harness)).toContain('Revoke the leaked value of token in shop/web (v1)');
    expect(await todo(harness)).not.toContain('Keep the old value');
    await harness.ask(`secret leaked ${scope} --withdraw --confirm`);
    expect(await todo(harness)).toContain('Keep the old value');
  });

  test('leaves the list once it is revoked', async () => {
    const harness = await replaced();
    await harness.ask(`secret leaked ${path} token --confirm`);
    await harness.ask(`secret mark-revoked ${path} token --version 1`);
    expect(await leakItems(harness)).toMatchObject([{ version: 2 }]);
  });

  test('doesn’t inherit the report of another key', async () => {
    const harness = await replaced();
    await harness.ask(`secret leaked ${path} other --confirm`);
    expect(await todo(harness)).toContain('Keep the old value');
  });

  test('isn’t called recorded if --before leaves nothing to record', async () => {
    const harness = await replaced();
    const before = new Date(Date.now() - 86_400_000).toISOString();
    const result = shownText(await harness.ask(`secret leaked ${path} token --before ${before} --confirm`));
    expect(result).toContain('Couldn’t add shop/web to the to-do list');
  });
});
