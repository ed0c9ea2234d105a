/** Builds a new cert-manager Certificate object. */

import { quote } from '../../../core/sanitize.ts';
import { planRefused } from '../../../repository/errors.ts';
import type { IssuerReference } from '../../../repository/manifests.ts';
import { maxDnsNames } from '../../../workflows/proposals/request.ts';

/** Throws bad-argument, quoting the first invalid name. */
export function checkDnsNames(names: readonly string[]): void {
  const problem = dnsNamesProblem(names);
  if (problem === undefined) return;
  throw planRefused({
    code: 'bad-argument',
    activity: 'checking the DNS names',
    problem,
    next: 'Use DNS names such as `jellyfin.example.org` or `*.example.org`, and list each name only once.',
    argument: 'dns',
  });
}

function dnsNamesProblem(names: readonly string[]): string | undefined {
  if (names.length === 0) return 'no DNS name was given';
  if (names.length > maxDnsNames)
    return `${names.length} DNS names were given, but certificate authorities accept at most ${maxDnsNames}`;
  const at = names.findIndex(
    (each, index) => dnsNameProblem(each) !== undefined || names.indexOf(each) !== index,
  );
  if (at === -1) return undefined;
  const name = names[at] ?? '';
  return `${quote(name)} ${dnsNameProblem(name) ?? 'is listed twice'}`;
}

type Check = (name: string, labels: readonly string[]) => boolean;

const dnsLabel = /^[a-z0-9_](?:[a-z0-9_-]{0,61}[a-z0-9_])?$/;

/** Only the first problem that matches is reported. */
const dnsNameChecks: readonly (readonly [Check, string])[] = [
  [(name) => name.length > 253, 'is longer than 253 characters'],
  [(name) => name !== name.toLowerCase(), 'has uppercase letters, which certificate authorities may reject'],
  [(_, labels) => labels.length < 2, 'is not a fully qualified domain name'],
  [
    (name) => name.replace(/^\*\./, '').includes('*'),
    'has a misplaced wildcard. The * must be the entire first label',
  ],
  [([first], labels) => first === '*' && labels.length < 3, 'is a wildcard for a whole top-level domain'],
  [
    ([first], labels) => !labels.slice(first === '*' ? 1 : 0).every((each) => dnsLabel.test(each)),
    'is not a valid DNS name. Each label must have 1 to 63 characters, and can only contain letters, digits and hyphens',
  ],
  [(_, labels) => /^[0-9]+$/.test(labels.at(-1) ?? ''), 'is an IP address'],
];

function dnsNameProblem(name: string): string | undefined {
  const labels = name.split('.');
  return dnsNameChecks.find(([applies]) => applies(name, labels))?.[1];
}

export interface CertificateParts {
  readonly name: string;
  readonly namespace?: string;
  readonly secret: string;
  readonly dnsNames: readonly string[];
  readonly issuer: IssuerReference;
}

/**
 * Builds the Certificate with every default written out. The private key is replaced at each renewal, which limits
 * how long a leaked key is useful.
 */
export function buildCertificate(parts: CertificateParts): Readonly<Record<string, unknown>> {
  const { name, namespace, secret, dnsNames, issuer } = parts;
  return {
    apiVersion: 'cert-manager.io/v1',
    kind: 'Certificate',
    metadata: { name, ...(namespace !== undefined && { namespace }) },
    spec: {
      secretName: secret,
      dnsNames: [...dnsNames],
      issuerRef: { group: 'cert-manager.io', kind: issuer.kind, name: issuer.name },
      duration: '2160h0m0s',
      renewBefore: '720h0m0s',
      isCA: false,
      revisionHistoryLimit: 1,
      privateKey: { algorithm: 'ECDSA', encoding: 'PKCS1', rotationPolicy: 'Always', size: 256 },
      usages: ['digital signature', 'key encipherment'],
    },
  };
}
