import { expect, test } from 'vitest';
import { stringify } from 'yaml';
import { issuerEntriesIn } from '../../../../src/setup/config/issuers.ts';
import { readConfiguration } from '../../../../src/setup/config/load.ts';

const entry = { path: 'storage/backups', idKey: 'id', secretKey: 'secret', identity: 'backups' };
const login = { path: 'home/wiki', secretKey: 'password', identity: 'wiki' };
const garage = {
  name: 'garage',
  type: 'garage',
  url: 'http://garage.example:3903',
  secretName: 'admin',
  entries: [entry],
};
const database = {
  ...garage,
  name: 'db',
  type: 'postgresql',
  url: 'postgresql://db.example/wiki',
  entries: [login],
};

const app = { name: 'wiki', type: 'http', url: 'http://wiki.example', entries: [login] };
const setter = { path: '/password', json: { password: '$new' } };

function load(issuers: readonly object[]) {
  const vault = {
    address: 'https://vault.example',
    auth: { kubernetes: {} },
    mount: 'apps',
    otherMounts: ['team'],
  };
  return readConfiguration(
    stringify({ vault, worker: { issuers } }, { aliasDuplicateObjects: false }),
    'chatelaine.yaml',
  ).configuration;
}

function garageWith(...entries: readonly object[]): object {
  return { ...garage, entries: entries.map((each) => ({ ...entry, ...each })) };
}

test('each mount gets its own entries, with the defaults of their type', () => {
  const configuration = load([
    garageWith({ lifetime: '1h' }),
    database,
    { ...garageWith({ mount: 'team' }), name: 'team', deleteAfter: 0 },
  ]);
  expect(issuerEntriesIn(configuration, { vault: 'vault', mount: 'apps' })).toMatchObject([
    { ...entry, issuer: 'garage', method: 'issue', lifetimeMs: 3_600_000, deleteAfterMs: 604_800_000 },
    { ...login, issuer: 'db', method: 'apply' },
  ]);
  expect(issuerEntriesIn(configuration, { vault: 'vault', mount: 'team' })).toMatchObject([
    { ...entry, issuer: 'team', method: 'issue', deleteAfterMs: undefined },
  ]);
  expect(issuerEntriesIn(configuration, { vault: 'other', mount: 'apps' })).toEqual([]);
});

test.each<[said: string, ...issuers: object[]]>([
  ['[1].name is already the name', garage, { ...database, name: 'garage' }],
  [
    '[1].entries[0].secretKey names a key that is already managed',
    garage,
    { ...garageWith({ mount: 'apps' }), name: 'other' },
  ],
  ['idKey names a key that is already managed', garageWith({ idKey: 'secret' })],
  [
    'entries[1].initialId is also in another entry',
    garageWith({ initialId: 'GK1' }, { initialId: 'GK1', path: 'other' }),
  ],
  ['entries[1].identity is already used', { ...database, entries: [login, { ...login, path: 'other' }] }],
  ['entries[1].identity is also used in another Vault or mount', garageWith({}, { mount: 'team' })],
  ['mount must be a configured mount of its Vault: apps, team', garageWith({ mount: 'kv' })],
  ['vault must be a configured Vault: vault', garageWith({ vault: 'staging' })],
  ['idKey is required for the type garage', garageWith({ idKey: undefined })],
  ['image is required for the type custom', { ...garage, type: 'custom' }],
  ['lifetime isn’t supported by the type aws-iam', { ...garageWith({ lifetime: '90d' }), type: 'aws-iam' }],
  ['lifetime must be a number with a unit', garageWith({ lifetime: 90 })],
  ['deleteAfter must be a number with a unit', { ...garage, deleteAfter: 7 }],
  ['url must be a URL that starts with postgresql://', { ...database, url: 'https://db.example' }],
  ['url must be a URL without a username', { ...database, url: 'postgresql://admin:secret@db.example' }],
  ['secretName is required for the type garage', { ...garage, secretName: undefined }],
  ['secretName is required for the type keycloak-oidc', { ...app, type: 'keycloak-oidc' }],
  ['change is required for the type http', app],
  ['change isn’t supported by the type garage', { ...garage, change: [setter] }],
  ['change must have exactly one request with $new', { ...app, change: [setter, setter] }],
  ['can’t contain a secret value', { ...app, change: [{ ...setter, path: '/password/$new' }] }],
  ['change[0] has a field with a $', { ...app, change: [{ ...setter, bearer: '$adminToken' }] }],
  ['isn’t a placeholder', { ...app, change: [{ ...setter, path: '/users/$id' }] }],
])('reports that %s', (said, ...issuers) => {
  expect(() => load(issuers)).toThrow(said);
});

test.each([
  [{ ...login, key: 'other' }, /key.*means the same as `secretKey`/],
  [{ path: 'home/wiki', key: 'password' }, /user.*is required/],
])('an entry needs exactly one name for its key and its user: %j', (written, problem) => {
  expect(() => load([{ ...database, entries: [written] }])).toThrow(problem);
});
