/** Implements the Certificates port. */

import type { Certificates } from '../../core/ports/certificates.ts';
import { listIfInstalled } from '../clients/kubernetes/list.ts';
import { fetchCertificate, fetchLastRequest, readCertificate, readIssuer } from './objects.ts';
import { awaitRenewed, type CertificatesContext, renew } from './renew.ts';

export function createCertificates(context: CertificatesContext): Certificates {
  const { api, send } = context;
  return {
    async list(call) {
      const certificates = await listIfInstalled(send, 'Certificate', readCertificate, call);
      return certificates === undefined ? { state: 'not-installed' } : { state: 'installed', certificates };
    },
    find: (name, call) => fetchCertificate(api, name, call),
    async issuers(call) {
      const [clusterIssuers, issuers] = await Promise.all(
        (['ClusterIssuer', 'Issuer'] as const).map((kind) =>
          listIfInstalled(send, kind, (object) => readIssuer(kind, object), call),
        ),
      );
      return [...(clusterIssuers ?? []), ...(issuers ?? [])];
    },
    lastRequest: (name, call) => fetchLastRequest(api, name, call),
    renew: (ticket, call) => renew(context, ticket, call),
    awaitRenewed: (ticket, call) => awaitRenewed(context, ticket, call),
  };
}
