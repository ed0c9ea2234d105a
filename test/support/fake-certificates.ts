/** An in-memory fake of the Certificates port. */

import { formatObjectName, type ObjectName } from '../../src/core/names/names.ts';
import type {
  Certificate,
  CertificateList,
  Certificates,
  Issuer,
  RenewalOutcome,
  RenewalTicket,
} from '../../src/core/ports/certificates.ts';
import { objectName } from './fake-cluster.ts';

/** A Ready Certificate that is valid for two more months. `more` overrides its fields. */
export function certificate(name: string, more: Partial<Certificate> = {}): Certificate {
  const day = 86_400_000;
  const inDays = (days: number): string => new Date(Date.now() + days * day).toISOString();
  return {
    ...objectName(name),
    uid: `uid-${name}`,
    secret: objectName(`${name}-tls`).name,
    issuer: { kind: 'ClusterIssuer', group: 'cert-manager.io', name: 'letsencrypt' },
    dnsNames: [`${objectName(name).name}.example.org`],
    ready: { status: 'True', reason: 'Ready', message: 'Certificate is up to date and has not expired' },
    issuing: { now: false, reason: '', message: '' },
    revision: 3,
    notBefore: inDays(-30),
    notAfter: inDays(60),
    renewalTime: inDays(30),
    ...more,
  };
}

/** Renewals succeed immediately, unless `outcomes` has another result. */
export class FakeCertificates implements Certificates {
  readonly all = new Map<string, Certificate>();
  readonly known: Issuer[] = [];
  readonly renewed: string[] = [];
  readonly tickets: RenewalTicket[] = [];
  readonly outcomes = new Map<string, RenewalOutcome>();
  /** If set, `list` throws this error. */
  fails: unknown;
  issuerMessage: string | undefined;
  requestedAt = '2026-01-01T00:00:00Z';

  add(...certificates: readonly Certificate[]): void {
    for (const each of certificates) this.all.set(formatObjectName(each), each);
  }

  async list(): Promise<CertificateList> {
    if (this.fails !== undefined) throw this.fails;
    if (this.all.size === 0) return { state: 'not-installed' };
    return { state: 'installed', certificates: [...this.all.values()] };
  }

  async find(name: ObjectName) {
    return this.all.get(formatObjectName(name));
  }

  async issuers() {
    return this.known;
  }

  async lastRequest() {
    return { requestedAt: this.requestedAt, why: this.issuerMessage };
  }

  async renew(ticket: RenewalTicket) {
    this.tickets.push(ticket);
    this.renewed.push(formatObjectName(ticket.name));
  }

  async awaitRenewed({ name, revision }: RenewalTicket): Promise<RenewalOutcome> {
    const outcome = this.outcomes.get(formatObjectName(name));
    return outcome ?? { state: 'renewed', revision: revision + 1, notAfter: '2027-02-23T10:00:00Z' };
  }
}
