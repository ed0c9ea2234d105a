import { expect, test } from 'vitest';
import { FormerPeers } from '../../../../../src/features/alerts/seal/former-peers.ts';

const nodes = ['active', 'unreachable'].map((state, index) => ({
  name: `vault-${index}`,
  address: '',
  state,
}));

test.each([
  [['vault-0'], ['vault-1']],
  [['vault-0', 'vault-1'], []],
  [['another-id'], []],
])('with the Raft members %j, the former peers are %j', async (members, expected) => {
  const answer = Promise.resolve({ state: 'known', peers: members.map((name) => ({ name })) });
  const former = new FormerPeers({ raft: () => answer }, { monotonic: () => 0 });
  former.note(nodes, { incidents: [{}] });
  await answer;
  former.note(nodes, { incidents: [{}] });
  expect(former.names).toEqual(expected);
});
