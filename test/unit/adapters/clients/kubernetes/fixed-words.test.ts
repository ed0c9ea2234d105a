import { expect, test } from 'vitest';
import { readCertificate, readIssuer } from '../../../../../src/adapters/cert-manager/objects.ts';
import { fixedWords } from '../../../../../src/adapters/clients/kubernetes/fixed-words.ts';
import { readStore } from '../../../../../src/adapters/external-secrets/stores/stores.ts';
import { secretSummary } from '../../manifests.ts';

const value = 'correct/horse+battery=staple';

test.each([
  [`failed: ${value}: denied`, 'failed … denied'],
  [`denied, so it failed to sign ${value}`, 'denied … failed to sign'],
  [value, 'Unknown'],
])('%s is reduced to “%s”', (message, kept) => {
  expect(fixedWords(message, ['failed', 'failed to sign', 'denied'], 'Unknown')).toBe(kept);
});

const metadata = { namespace: 'media', name: 'web', uid: 'uid', resourceVersion: '1' };
const certificate = { secretName: 'web', issuerRef: { name: 'vault' } };

test.each([
  ['an ExternalSecret', 'could not update secret', (status) => secretSummary('media/web', { status })],
  [
    'a store',
    'unable to create client',
    (status) => readStore('SecretStore', { metadata, spec: { provider: {} }, status }),
  ],
  [
    'a Certificate',
    'Error signing certificate',
    (status) => readCertificate({ metadata, spec: certificate, status }),
  ],
  [
    'an Issuer',
    'Failed to register ACME account',
    (status) => readIssuer('Issuer', { metadata, spec: {}, status }),
  ],
])('the status of %s is read without what follows “%s”', (_what, words, read) => {
  const failure = { status: 'False', reason: 'Failed', message: `${words}: Invalid value: "${value}"` };
  const object = read({ conditions: ['Ready', 'Issuing'].map((type) => ({ type, ...failure })) });
  expect(object.ready.message).toBe(words);
  expect(JSON.stringify(object)).not.toContain(value);
});
