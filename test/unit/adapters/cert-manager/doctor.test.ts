import { expect, test } from 'vitest';
import { createCertificatesCheck } from '../../../../src/adapters/cert-manager/doctor.ts';
import { systemClock } from '../../../../src/core/clock.ts';

test('an Issuer without a status isn’t called Ready', async () => {
  const certificates = {
    list: async () => ({ certificates: [] }),
    issuers: async () => [{ name: 'new', ready: { status: 'Unknown' } }],
  };
  const call = { signal: new AbortController().signal };
  expect(await createCertificatesCheck(certificates, systemClock).inspect(call)).toMatchObject([
    { isNotRun: true },
  ]);
});
