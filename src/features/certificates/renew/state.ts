/** The journal state of a certificate renewal. */

import { z } from 'zod';
import { QualifiedNamespace, ResourceName } from '../../../core/names/names.ts';

const RenewalProgress = z.discriminatedUnion('state', [
  z.object({ state: z.literal('waiting') }),
  z.object({ state: z.literal('requested') }),
  z.object({ state: z.literal('renewed'), revision: z.number(), notAfter: z.string() }),
  z.object({ state: z.literal('failed'), reason: z.string(), message: z.string() }),
  z.object({ state: z.literal('late'), what: z.string() }),
  z.object({ state: z.literal('gone') }),
]);

export const RenewState = z.strictObject({
  namespace: QualifiedNamespace,
  name: ResourceName,
  secret: ResourceName,
  /** The kind and name, such as `ClusterIssuer letsencrypt`. */
  issuer: z.string(),
  dnsNames: z.array(z.string()),
  uid: z.string(),
  /**
   * The Certificate's revision before the renewal. The renewal has succeeded once the Certificate has a higher
   * revision.
   */
  revision: z.number(),
  lastFailure: z.string().optional(),
  waitMs: z.number(),
  reason: z.string().optional(),
  progress: RenewalProgress,
  /** The message of the CertificateRequest, if the certificate wasn't issued. */
  why: z.string().optional(),
});

export type RenewState = z.infer<typeof RenewState>;
