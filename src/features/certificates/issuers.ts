/** Identifies the issuer of a certificate. */

import type { Certificate, Issuer } from '../../core/ports/certificates.ts';

/** Returns undefined for an external issuer, which the bot can't inspect. */
export function findIssuer(
  { issuer, namespace }: Certificate,
  issuers: readonly Issuer[],
): Issuer | 'missing' | undefined {
  if (issuer.group !== 'cert-manager.io' || !['Issuer', 'ClusterIssuer'].includes(issuer.kind))
    return undefined;
  const match = issuers.find(
    (each) =>
      each.kind === issuer.kind &&
      each.name === issuer.name &&
      (each.kind === 'ClusterIssuer' || each.namespace === namespace),
  );
  return match ?? 'missing';
}

/** Returns text like `ClusterIssuer letsencrypt`. */
export function describeIssuer({ issuer }: Certificate): string {
  return `${issuer.kind} ${issuer.name}`;
}
