import { expect, test } from 'vitest';
import { PodSpec } from '../../../../src/adapters/workloads/pod-spec.ts';
import { isVaultServer } from '../../../../src/adapters/workloads/vault-server.ts';

const image = 'example.org/hashicorp/vault:1.19';

test.each([
  ['StatefulSet', { containers: [{ image, args: ['cp config /tmp; vault server -config=/tmp'] }] }, true],
  ['Deployment', { containers: [{ image: 'softhsm' }, { image: 'openbao/openbao-hsm-ubi:2' }] }, true],
  ['Deployment', { containers: [{ image, args: ['agent', '-config=agent.hcl'] }] }, false],
  ['Deployment', { containers: [{ image, command: ['sh', '-c', 'exec vault proxy'] }] }, false],
  ['Deployment', { containers: [{ image: 'hashicorp/vault-k8s' }, { image: 'vaultwarden/server' }] }, false],
  ['Deployment', { initContainers: [{ image }] }, false],
  ['CronJob', { containers: [{ image }] }, false],
] as const)('a %s with %j: %s', (kind, pod, expected) => {
  expect(isVaultServer(kind, PodSpec.parse(pod))).toBe(expected);
});
