/** Tests which URLs count as the same Vault. */

import { expect, it } from 'vitest';
import { addressCoveredBy, isSameVault } from '../../../../src/core/names/vault-address.ts';

it.for([
  ['http://vault.security.svc:8200', 'http://vault-active.security.svc:8200'],
  ['http://vault.security.svc:8200', 'http://vault-standby.security:8200/'],
  ['http://openbao-active.bao.svc:8200', 'http://openbao-standby.bao.svc.cluster.local:8200'],
] as const)('treats %s and %s as one Vault', ([one, other]) => {
  expect([isSameVault(one, other), isSameVault(other, one)]).toEqual([true, true]);
});

it.for([
  ['http://vault.security.svc:8200', 'http://vault-active.staging.svc:8200'],
  ['http://vault.security.svc:8200', 'http://vault-active.security.svc:8201'],
  ['http://vault.security.svc:8200', 'http://vault-transit.security.svc:8200'],
  ['http://vault.security.svc:8200', 'http://vault.security-active.svc:8200'],
  ['https://vault.example.com', 'https://vault-standby.example.com'],
  ['https://vault.lan', 'https://vault-standby.lan'],
  ['not a URL', 'not a URL'],
] as const)('distinguishes %s from %s', ([one, other]) => {
  expect([isSameVault(one, other), isSameVault(other, one)]).toEqual([false, false]);
});

it.for([
  ['v-0.internal.ns.svc', '*.internal *.internal.ns.svc.cluster.local', 'v-0.internal.ns.svc.cluster.local'],
  ['v-0.internal.ns.svc', '*.internal.ns', 'v-0.internal.ns'],
  ['v-0.internal.ns.svc', '*.internal *.ns.svc v-1.internal.ns.svc', undefined],
  ['vault.ns.svc.cluster.local', '*.ns.svc *.ns.svc.cluster.local', 'vault.ns.svc.cluster.local'],
  ['vault.ns', 'VAULT.ns.svc', 'vault.ns.svc'],
  ['vault.ns.svc', '*.ns vault vault.ns.svc.example.com', undefined],
  ['vault.example.com', 'other.example.com', undefined],
] as const)('for %s, a certificate with %s covers %s', ([host, names, covered]) => {
  expect(addressCoveredBy(`https://${host}:8200`, names.split(' '))).toBe(
    covered && `https://${covered}:8200`,
  );
});
