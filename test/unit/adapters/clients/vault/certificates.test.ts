import type { PeerCertificate } from 'node:tls';
import { expect, test } from 'vitest';
import { ServerCertificates } from '../../../../../src/adapters/clients/vault/certificates.ts';
import { dayMs } from '../../../../../src/core/time.ts';

const now = Date.parse('2026-11-24T00:00:00Z');

function certificate(
  lifetimeDays: number,
  daysLeft: number,
  issuerCertificate?: PeerCertificate,
): PeerCertificate {
  const at = (days: number): string => new Date(now + days * dayMs).toUTCString();
  return { valid_from: at(daysLeft - lifetimeDays), valid_to: at(daysLeft), issuerCertificate } as never;
}

function expiring(chain: PeerCertificate) {
  const certificates = new ServerCertificates({ now: () => now });
  certificates.note('vault', chain);
  return certificates.expiring();
}

test.each([
  [1, 0.3, false],
  [1, 0.05, true],
  [90, 29, false],
  [90, 8, true],
  [3650, 15, false],
  [3650, 13, true],
])('a certificate for %d days with %d left expires soon: %s', (lifetime, left, isSoon) => {
  expect(expiring(certificate(lifetime, left)) !== undefined).toBe(isSoon);
});

test('warns about the CA of a certificate that is itself valid for long', () => {
  expect(expiring(certificate(90, 80, certificate(3650, 2)))).toEqual({
    host: 'vault',
    expiresAt: '2026-11-26T00:00:00.000Z',
    isAuthority: true,
  });
});
