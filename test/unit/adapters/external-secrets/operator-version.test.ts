/** Tests the doctor's warning about vulnerable External Secrets releases. */

import { expect, it } from 'vitest';
import { checkOperatorImages } from '../../../../src/adapters/external-secrets/operator-version.ts';

it.for([
  [':v0.20.1', 'ok'],
  [':v0.20.2', 'warning'],
  [':v1.1.1-ubi@sha256:0a1b', 'warning'],
  [':v1.2.0', 'ok'],
  [':v2.14.0', 'ok'],
  [':main', 'unknown'],
  ['@sha256:0a1b', 'unknown'],
] as const)('the image external-secrets%s: %s', ([tag, state]) => {
  const images = [`registry.example.org:5000/external-secrets/external-secrets${tag}`, 'sidecar:1.0.0'];
  expect(checkOperatorImages(images)).toMatchObject([{ state }]);
});
