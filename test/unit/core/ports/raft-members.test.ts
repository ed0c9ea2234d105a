import { expect, test } from 'vitest';
import { plainText } from '../../../../src/core/cards/card.ts';
import { findUnwatchedPeers, listingAdvice } from '../../../../src/core/ports/raft-members.ts';

const node = (name: string, pod = name) => ({
  name,
  address: `http://${pod}.vault-internal.security.svc:8200`,
});

const service = { name: 'vault.example.org', address: 'https://vault.example.org' };

const raft = {
  state: 'known',
  peers: ['vault-0', 'vault-1', 'vault-2'].map((name) => ({ name, healthy: name !== 'vault-2' })),
};

test.each([
  ['one of three', [node('vault-0')], ['vault-1', 'vault-2']],
  ['two, under names of their own', [node('a', 'vault-0'), node('b', 'vault-1')], ['vault-2']],
  ['all, under other names than Raft’s', [node('a'), node('b'), node('c')], []],
  ['none', [service], ['vault-2']],
])('if the configuration lists %s, the unwatched members are found', (_what, nodes, names) => {
  expect(findUnwatchedPeers(raft, nodes).map(({ name }) => name)).toEqual(names);
});

test.each([
  [
    'vault-1',
    undefined,
    'vault.replicas: { name: vault-1, address: http://vault-1.vault-internal.security.svc:8200 }',
  ],
  ['evil.example/x-1', undefined, 'address: URL }'],
  ['vault-1', 'staging', 'replicas for Vault staging: '],
])('the advice for %s names the line to add (%s)', (name, vault, line) => {
  expect(plainText(listingAdvice([{ name }], [node('vault-0')], vault))).toContain(line);
});
