/** Renews a certificate through cert-manager. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { pollUntilDeadline } from '../../core/async/poll.ts';
import type { Clock } from '../../core/clock.ts';
import { isKnownError, isTransient } from '../../core/errors.ts';
import { formatObjectName, type ObjectName } from '../../core/names/names.ts';
import type { AdmissionCheck } from '../../core/ports/admission.ts';
import type { Certificate, RenewalOutcome, RenewalTicket } from '../../core/ports/certificates.ts';
import type { KubernetesApi } from '../clients/kubernetes/api.ts';
import type { Send } from '../clients/kubernetes/request.ts';
import { fetchCertificate, parseCertificate } from './objects.ts';

export interface CertificatesContext {
  readonly api: KubernetesApi;
  readonly send: Send;
  readonly admission: AdmissionCheck<'Certificate'>;
  readonly clock: Clock;
  readonly pollMs: number;
}

const RawCertificate = z.object({
  metadata: z.object({ resourceVersion: z.string(), generation: z.number().optional() }),
  status: z.object({ conditions: z.array(z.looseObject({ type: z.string() })).nullish() }).nullish(),
});

const maxAttempts = 3;

/**
 * Asks cert-manager to renew a Certificate by adding the `Issuing` condition to its status. A merge patch replaces
 * the whole list of conditions, so the patch carries the resourceVersion that was read. If someone else changed the
 * object in between, the patch is rejected and retried instead of overwriting their change.
 */
export async function renew(
  { api, admission, clock }: CertificatesContext,
  ticket: RenewalTicket,
  call: Call,
): Promise<void> {
  const { name } = ticket;
  const activity = `asking cert-manager to renew ${formatObjectName(name)}`;
  const where = { kind: 'Certificate', namespace: name.namespace, name: name.name } as const;
  await admission.require('Certificate', activity, call);
  for (let attempt = 1; ; attempt += 1) {
    const object = await api.get(where, activity, call);
    const certificate = parseCertificate(name, object);
    if (certificate.issuing.now || certificate.revision > ticket.revision) return;
    const { metadata, status } = RawCertificate.parse(object);
    const issuing = {
      type: 'Issuing',
      status: 'True',
      reason: 'ManuallyTriggered',
      message: 'Certificate re-issuance manually triggered',
      lastTransitionTime: `${new Date(clock.now()).toISOString().slice(0, 19)}Z`,
      observedGeneration: metadata.generation,
    };
    const conditions = [...(status?.conditions ?? []).filter(({ type }) => type !== 'Issuing'), issuing];
    try {
      const { resourceVersion } = metadata;
      return await api.replaceConditions({ where, conditions, resourceVersion, activity }, call);
    } catch (error) {
      if (!isKnownError(error, 'kubernetes-conflict') || attempt >= maxAttempts) throw error;
    }
  }
}

export async function awaitRenewed(
  { api, clock, pollMs }: CertificatesContext,
  ticket: RenewalTicket,
  call: Call,
): Promise<RenewalOutcome> {
  let latest: Certificate | undefined;
  const outcome = await pollUntilDeadline({ clock, call }, { intervalMs: pollMs }, async () => {
    const read = await refetch(api, ticket.name, call);
    if (read === 'unreachable') return undefined;
    latest = read;
    return evaluateRenewal(read, ticket);
  });
  return outcome ?? { state: 'late', what: describeWait(latest) };
}

/**
 * Reads the Certificate again. Returns 'unreachable' instead of throwing on a transient error, so that a brief outage
 * of the API server doesn't end the wait.
 */
async function refetch(
  api: KubernetesApi,
  name: ObjectName,
  call: Call,
): Promise<Certificate | 'unreachable' | undefined> {
  try {
    return await fetchCertificate(api, name, call);
  } catch (error) {
    if (call.signal.aborted || isTransient(error)) return 'unreachable';
    throw error;
  }
}

/** Returns the outcome once the renewal has succeeded or failed, and undefined until then. */
export function evaluateRenewal(
  certificate: Certificate | undefined,
  ticket: RenewalTicket,
): RenewalOutcome | undefined {
  if (certificate === undefined || certificate.uid !== ticket.uid) return { state: 'gone' };
  const { revision, ready, issuing, notAfter, lastFailure } = certificate;
  if (issuing.now) return undefined;
  if (revision > ticket.revision && ready.status === 'True' && notAfter !== undefined) {
    return { state: 'renewed', revision, notAfter };
  }
  if (lastFailure !== undefined && lastFailure !== ticket.lastFailure) {
    return { state: 'failed', reason: issuing.reason, message: issuing.message };
  }
  return undefined;
}

/** Describes the state of a Certificate at the timeout. */
export function describeWait(certificate: Certificate | undefined): string {
  if (certificate === undefined) return 'cert-manager hasn’t responded yet';
  const { issuing, ready } = certificate;
  if (issuing.now) return `cert-manager is still issuing it${quoted(issuing.message)}`;
  return `it is not Ready yet${quoted(ready.message)}`;
}

function quoted(message: string): string {
  return message === '' ? '' : `: “${message}”`;
}
