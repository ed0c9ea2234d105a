import { expect, test } from 'vitest';
import { operatorPartOf } from '../../../../src/adapters/workloads/sync-operator.ts';
import { readWorkload } from '../../../../src/adapters/workloads/workload.ts';

const official = 'ghcr.io/external-secrets/external-secrets:v2.0.0';

test.each([
  ['eso', official, 'eso', 'controller'],
  ['eso', 'mirror.example/eso:1', 'external-secrets', 'controller'],
  ['eso-webhook', official, 'eso-webhook', 'webhook'],
  ['eso-cert-controller', official, 'external-secrets-cert-controller', undefined],
  ['bitwarden', 'ghcr.io/external-secrets/bitwarden-sdk-server:v1', 'bitwarden', undefined],
])('the Deployment %s with the image %s and the label %s is the %s', (name, image, label, part) => {
  const summary = readWorkload('Deployment', {
    metadata: { namespace: 'eso', name, uid: 'a', resourceVersion: '1' },
    spec: {
      selector: { matchLabels: { 'app.kubernetes.io/name': label } },
      template: { spec: { containers: [{ name: 'app', image }] } },
    },
  });
  expect(operatorPartOf(summary)).toBe(part);
});
