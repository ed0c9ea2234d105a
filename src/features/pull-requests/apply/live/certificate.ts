/** Checks that a change to a Certificate is live. */

import { formatObjectName } from '../../../../core/names/names.ts';
import { type LiveCheck, removalCheck } from './check.ts';

export const issuedCertificate: LiveCheck = {
  checkArrival: async ({ certificates }, name, call) => (await certificates.find(name, call)) && 'seen',
  async checkLive({ certificates, state: { object } }, call) {
    const certificate = await certificates.find({ namespace: object.namespace, name: object.name }, call);
    if (certificate?.ready.status !== 'True') return 'not-yet';
    const until =
      certificate.notAfter === undefined ? '' : `, valid until ${certificate.notAfter.slice(0, 10)}`;
    return { state: 'done', text: `${formatObjectName(certificate)} was issued${until}` };
  },
};

export const removedCertificate = removalCheck(async ({ certificates }, { namespace, name }, call) =>
  (await certificates.find({ namespace, name }, call)) === undefined
    ? { state: 'done', text: `Certificate ${namespace}/${name} is gone` }
    : 'not-yet',
);
