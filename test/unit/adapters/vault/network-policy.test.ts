import { expect, test } from 'vitest';
import { admits, NetworkPolicy } from '../../../../src/adapters/vault/network-policy.ts';

const client = { namespace: 'keys', namespaceLabels: { tier: 'ops' }, podLabels: { app: 'bot' } };
const unseen = { namespace: 'security', port: 8200 };
const vault = { ...unseen, pod: { labels: { app: 'vault' }, portName: 'http' } };
const parse = (specs) => specs.map((spec) => NetworkPolicy.parse({ metadata: { name: 'a' }, spec }));
const from = (...peers) => ({ ingress: [{ from: peers }] });
const port = (each) => ({ ingress: [{ ports: [each] }] });
const labelled = (matchLabels) => ({ matchLabels });
const tier = (operator, values) =>
  from({ namespaceSelector: { matchExpressions: [{ key: 'tier', operator, values }] } });

test.each([
  ['no rules', [{}], false],
  ['a policy for egress', [{ policyTypes: ['Egress'] }], true],
  ['a policy for other pods', [{ podSelector: labelled({ app: 'web' }) }], true],
  ['a second policy that admits everyone', [{}, { ingress: [{}] }], true],
  ['a second policy for other pods', [{}, { podSelector: labelled({ app: 'web' }), ingress: [{}] }], false],
  [
    'the namespace’s name',
    [from({ namespaceSelector: labelled({ 'kubernetes.io/metadata.name': 'keys' }) })],
    true,
  ],
  ['pods in Vault’s own namespace', [from({ podSelector: {} })], false],
  [
    'other pods in any namespace',
    [from({ namespaceSelector: {}, podSelector: labelled({ app: 'web' }) })],
    false,
  ],
  ['In', [tier('In', ['ops'])], true],
  ['NotIn', [tier('NotIn', ['ops'])], false],
  ['Exists', [tier('Exists')], true],
  ['DoesNotExist', [tier('DoesNotExist')], false],
  ['an ipBlock', [from({ ipBlock: { cidr: '10.0.0.0/8' } })], undefined],
  ['another port', [port({ port: 8201 })], false],
  ['a range of ports', [port({ port: 8000, endPort: 9000 })], true],
  ['a named port', [port({ port: 'http' })], true],
  ['UDP', [port({ protocol: 'UDP' })], false],
])('%s', (_, specs, expected) => {
  expect(admits(parse(specs), client, vault)).toBe(expected);
});

test.each([
  ['a policy for all pods applies', {}, false],
  ['a policy for some pods may apply', { podSelector: labelled({ app: 'vault' }) }, undefined],
  ['a named port may match', port({ port: 'http' }), undefined],
  [
    'a policy that admits everyone is no obstacle',
    { podSelector: labelled({ app: 'vault' }), ingress: [{}] },
    true,
  ],
])('without Vault’s pods, %s', (_, spec, expected) => {
  expect(admits(parse([spec]), client, unseen)).toBe(expected);
});
