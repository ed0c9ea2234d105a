/** Implements the Certificates port. */

import { z } from 'zod';
import type { KubernetesApi } from '../../clients/kubernetes/api.ts';
import { listIfInstalled, undefinedIfMissing } from '../../clients/kubernetes/api.ts';
import { unexpectedAnswer } from '../../clients/kubernetes/errors.ts';
import { Conditions, listOf, omitNullish, readyCondition } from '../../clients/kubernetes/fields.ts';
import type { Send } from '../../clients/kubernetes/request.ts';
import type { Call, Clock } from '../../core/call.ts';
import { isKnownError, isTransient } from '../../core/errors.ts';
import type { ObjectName } from '../../core/names.ts';
import { formatObjectName, Namespace, ResourceName } from '../../core/names.ts';
import { pollUntilDeadline } from '../../core/poll.ts';
import { oneLine } from '../../core/text.ts';
import type {
  Certificate,
  Certificates,
  IssuanceRequest,
  Issuer,
  RenewalOutcome,
  RenewalTicket,
} from '../../ports/certificates.ts';
import type { PolicyGuard } from '../admission-guard.ts';

export interface CertificatesContext {
  readonly api: KubernetesApi;
  readonly send: Send;
  readonly guard: PolicyGuard;
  readonly clock: Clock;
  readonly pollMs: number;
}

export function createCertificates(context: CertificatesContext): Certificates {
  const { api, send } = context;
  return {
    async list(call) {
      const certificates = await listIfInstalled(send, 'Certificate', readCertificate, call);
      return certificates === undefined ? { state: 'not-installed' } : { state: 'installed', certificates };
    },
    async find(name, call) {
      const object = await fetchCertificate(api, name, call);
      return object === undefined ? undefined : parseCertificate(name, object);
    },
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

const Time = z.iso.datetime({ offset: true }).nullish();

const CertificateManifest = z.object({
  metadata: z.object({ namespace: Namespace, name: ResourceName, uid: z.string() }),
  spec: z.object({
    secretName: ResourceName,
    dnsNames: listOf(z.string()),
    issuerRef: z.object({
      name: z.string(),
      kind: z.string().nullish(),
      group: z.string().nullish(),
    }),
  }),
  status: z
    .object({
      conditions: Conditions,
      revision: z.number().nullish(),
      notBefore: Time,
      notAfter: Time,
      renewalTime: Time,
      lastFailureTime: Time,
    })
    .nullish(),
});

export const certManagerGroup = 'cert-manager.io';

/** Undefined for anything but a Certificate. */
export function readCertificate(object: unknown): Certificate | undefined {
  const read = CertificateManifest.safeParse(object).data;
  if (read === undefined) return undefined;
  const { metadata, spec, status } = read;
  const { issuerRef } = spec;
  return {
    ...metadata,
    secret: spec.secretName,
    issuer: {
      name: oneLine(issuerRef.name, 253),
      kind: oneLine(issuerRef.kind || 'Issuer', 63),
      group: oneLine(issuerRef.group || certManagerGroup, 253),
    },
    dnsNames: spec.dnsNames.map((name) => oneLine(name, 253)),
    ready: readyCondition(status?.conditions ?? []),
    issuing: issuingOf(status?.conditions ?? []),
    revision: status?.revision ?? 0,
    ...timesOf(status),
  };
}

function issuingOf(conditions: Conditions): Certificate['issuing'] {
  const found = conditions.find(({ type }) => type === 'Issuing');
  if (found === undefined) return { now: false, reason: '', message: '' };
  const { status, reason, message } = found;
  return { now: status === 'True', reason: oneLine(reason, 80), message: oneLine(message) };
}

function timesOf(status: z.infer<typeof CertificateManifest>['status']) {
  const { notBefore, notAfter, renewalTime, lastFailureTime: lastFailure } = status ?? {};
  return omitNullish({ notBefore, notAfter, renewalTime, lastFailure });
}

function fetchCertificate(api: KubernetesApi, name: ObjectName, call: Call): Promise<unknown> {
  return undefinedIfMissing(api.get(whereOf(name), doingOf(name), call));
}

function whereOf({ namespace, name }: ObjectName) {
  return { kind: 'Certificate', namespace, name } as const;
}

function doingOf(name: ObjectName): string {
  return `reading Certificate ${formatObjectName(name)}`;
}

function parseCertificate(name: ObjectName, object: unknown): Certificate {
  const certificate = readCertificate(object);
  if (certificate !== undefined) return certificate;
  throw unexpectedAnswer({ verb: 'get', where: whereOf(name), doing: doingOf(name) });
}

const IssuerManifest = z.object({
  metadata: z.object({ namespace: Namespace.optional(), name: z.string() }),
  spec: z.record(z.string(), z.unknown()),
  status: z.object({ conditions: Conditions }).nullish(),
});

const issuerTypes = ['acme', 'ca', 'selfSigned', 'vault', 'venafi'];

/** Undefined for anything but an issuer. Its credentials are not read. */
export function readIssuer(kind: 'Issuer' | 'ClusterIssuer', object: unknown): Issuer | undefined {
  const read = IssuerManifest.safeParse(object).data;
  if (read === undefined) return undefined;
  const { metadata, spec, status } = read;
  return {
    ...omitNullish(metadata),
    kind,
    group: certManagerGroup,
    type: issuerTypes.find((type) => spec[type] !== undefined) ?? 'unknown',
    ready: readyCondition(status?.conditions ?? []),
  };
}

const Requests = z.object({
  items: listOf(
    z.object({
      metadata: z.object({
        annotations: z.record(z.string(), z.string()).optional(),
        creationTimestamp: z.string(),
      }),
      status: z.object({ conditions: Conditions }).nullish(),
    }),
  ),
});

async function fetchLastRequest(
  api: KubernetesApi,
  { namespace, name }: ObjectName,
  call: Call,
): Promise<IssuanceRequest | undefined> {
  const doing = `reading the CertificateRequests of ${namespace}/${name}`;
  const answer = await api.get({ kind: 'CertificateRequest', namespace }, doing, call);
  const [newest] = (Requests.safeParse(answer).data?.items ?? [])
    .filter(({ metadata }) => metadata.annotations?.['cert-manager.io/certificate-name'] === name)
    .toSorted((a, b) => b.metadata.creationTimestamp.localeCompare(a.metadata.creationTimestamp));
  if (newest === undefined) return undefined;
  const conditions = newest.status?.conditions ?? [];
  const messages = ['InvalidRequest', 'Denied', 'Ready'].flatMap((type) => {
    const found = conditions.find((each) => each.type === type);
    // The message of a request that was approved and issued explains nothing.
    const isBad = type === 'Ready' ? found?.status === 'False' : found?.status === 'True';
    return found === undefined || !isBad ? [] : [oneLine(found.message)];
  });
  return { requestedAt: newest.metadata.creationTimestamp, why: messages[0] };
}

const RawCertificate = z.object({
  metadata: z.object({ resourceVersion: z.string(), generation: z.number().optional() }),
  status: z.object({ conditions: z.array(z.looseObject({ type: z.string() })).nullish() }).nullish(),
});

const maxAttempts = 3;

/**
 * A merge patch replaces the whole list of conditions. It therefore sends the resourceVersion that was read, so that
 * nobody else's change is lost.
 */
async function renew(
  { api, guard, clock }: CertificatesContext,
  ticket: RenewalTicket,
  call: Call,
): Promise<void> {
  const { name } = ticket;
  const doing = `having cert-manager renew ${formatObjectName(name)}`;
  const where = { kind: 'Certificate', namespace: name.namespace, name: name.name } as const;
  await guard.require('Certificate', doing, call);
  for (let attempt = 1; ; attempt += 1) {
    const object = await api.get(where, doing, call);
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
      return await api.replaceConditions({ where, conditions, resourceVersion, doing }, call);
    } catch (error) {
      if (!isKnownError(error, 'kubernetes-conflict') || attempt >= maxAttempts) throw error;
    }
  }
}

async function awaitRenewed(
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

/** A brief outage of the API server doesn't end the wait. */
async function refetch(
  api: KubernetesApi,
  name: ObjectName,
  call: Call,
): Promise<Certificate | 'unreachable' | undefined> {
  try {
    const object = await fetchCertificate(api, name, call);
    return object === undefined ? undefined : parseCertificate(name, object);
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
  if (certificate === undefined) return 'cert-manager has not answered yet';
  const { issuing, ready } = certificate;
  if (issuing.now) return `cert-manager is still issuing it${quoted(issuing.message)}`;
  return `it is not Ready yet${quoted(ready.message)}`;
}

function quoted(message: string): string {
  return message === '' ? '' : `; it says “${message}”`;
}
