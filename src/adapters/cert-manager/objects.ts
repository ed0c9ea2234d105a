/** Reads cert-manager's objects from the API server. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { formatObjectName, Namespace, type ObjectName, ResourceName } from '../../core/names/names.ts';
import type { Certificate, IssuanceRequest, Issuer } from '../../core/ports/certificates.ts';
import { oneLine } from '../../core/sanitize.ts';
import { type KubernetesApi, undefinedIfMissing } from '../clients/kubernetes/api.ts';
import { unexpectedResponse } from '../clients/kubernetes/errors.ts';
import { Conditions, listOf, omitNullish, readyCondition } from '../clients/kubernetes/fields.ts';
import { fixedWords } from '../clients/kubernetes/fixed-words.ts';
import { certManagerMessages } from './messages.ts';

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
    ready: readyCondition(status?.conditions ?? [], certManagerMessages),
    issuing: issuingOf(status?.conditions ?? []),
    revision: status?.revision ?? 0,
    ...timesOf(status),
  };
}

function issuingOf(conditions: Conditions): Certificate['issuing'] {
  const found = conditions.find(({ type }) => type === 'Issuing');
  if (found === undefined) return { now: false, reason: '', message: '' };
  return { now: found.status === 'True', reason: oneLine(found.reason, 80), message: messageOf(found) };
}

function messageOf({ reason, message }: Conditions[number]): string {
  return fixedWords(message, certManagerMessages, oneLine(reason, 80));
}

function timesOf(status: z.infer<typeof CertificateManifest>['status']) {
  const { notBefore, notAfter, renewalTime, lastFailureTime: lastFailure } = status ?? {};
  return omitNullish({ notBefore, notAfter, renewalTime, lastFailure });
}

export async function fetchCertificate(
  api: KubernetesApi,
  name: ObjectName,
  call: Call,
): Promise<Certificate | undefined> {
  const object = await undefinedIfMissing(api.get(whereOf(name), describeRead(name), call));
  return object === undefined ? undefined : parseCertificate(name, object);
}

function whereOf({ namespace, name }: ObjectName) {
  return { kind: 'Certificate', namespace, name } as const;
}

function describeRead(name: ObjectName): string {
  return `reading Certificate ${formatObjectName(name)}`;
}

export function parseCertificate(name: ObjectName, object: unknown): Certificate {
  const certificate = readCertificate(object);
  if (certificate !== undefined) return certificate;
  throw unexpectedResponse({ verb: 'get', where: whereOf(name), activity: describeRead(name) });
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
    ready: readyCondition(status?.conditions ?? [], certManagerMessages),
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

export async function fetchLastRequest(
  api: KubernetesApi,
  { namespace, name }: ObjectName,
  call: Call,
): Promise<IssuanceRequest | undefined> {
  const activity = `reading the CertificateRequests of ${namespace}/${name}`;
  const answer = await api.get({ kind: 'CertificateRequest', namespace }, activity, call);
  const [newest] = (Requests.safeParse(answer).data?.items ?? [])
    .filter(({ metadata }) => metadata.annotations?.['cert-manager.io/certificate-name'] === name)
    .toSorted((a, b) => b.metadata.creationTimestamp.localeCompare(a.metadata.creationTimestamp));
  if (newest === undefined) return undefined;
  const conditions = newest.status?.conditions ?? [];
  const messages = ['InvalidRequest', 'Denied', 'Ready'].flatMap((type) => {
    const found = conditions.find((each) => each.type === type);
    // Use only the messages of conditions that report a problem. The message of a request that was approved and
    // issued explains nothing.
    const isBad = type === 'Ready' ? found?.status === 'False' : found?.status === 'True';
    return found === undefined || !isBad ? [] : [messageOf(found)];
  });
  return { requestedAt: newest.metadata.creationTimestamp, why: messages[0] };
}
