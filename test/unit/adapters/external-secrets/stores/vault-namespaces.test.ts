import { expect, test } from 'vitest';
import { mountThrough, readStore } from '../../../../../src/adapters/external-secrets/stores/stores.ts';

const [own, other, hcp] = [
  'http://vault:8200',
  'https://vault.example.org',
  'https://a.hashicorp.cloud:8200',
];

function through(vault: object, namespace: string, mount = 'kv') {
  const store = readStore('ClusterSecretStore', { metadata: { name: 's' }, spec: { provider: { vault } } });
  return mountThrough(store, { addresses: [own, hcp], namespace, mount });
}

test.each([
  [own, 'team', '', undefined],
  [own, 'team', 'other', undefined],
  [own, 'org/team', 'org', undefined],
  [own, 'or', 'org/team', undefined],
  [own, '', 'team', 'team/kv'],
  [own, 'org/', 'org/team', 'team/kv'],
  [own, 'root', '', 'kv'],
  [other, 'team', '', 'kv'],
  [other, '', 'team', 'kv'],
  [other, 'team', 'other', undefined],
  [other, 'org', 'org/team', 'team/kv'],
  [hcp, 'admin', '', 'kv'],
  [hcp, 'admin/team', 'admin', undefined],
])('a store at %s in "%s" reaches the mount kv of "%s" as %s', (server, theirs, ours, expected) => {
  expect(through({ server, namespace: theirs }, ours)).toBe(expected);
});

test('the bot may name the namespace as part of its mount', () => {
  expect(through({ server: own, namespace: 'team' }, '', 'team/kv')).toBe('kv');
});

test('a header may select the bot’s namespace', () => {
  expect(through({ server: own, namespace: 'other', headers: { 'X-Vault-Namespace': 'team' } }, 'team')).toBe(
    'kv',
  );
});
