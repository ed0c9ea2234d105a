import type { Call } from '../core/call.ts';
import type { Namespace, ObjectName, ResourceName } from '../core/names.ts';
import type { ReadyCondition } from './secret-sync.ts';

/** Reads from cert-manager, and one write: renewing a certificate. Nothing is cached. */
export interface Certificates {
  /** Every Certificate. Safe to repeat. Throws kubernetes-denied, kubernetes-unreachable. */
  list(call: Call): Promise<CertificateList>;
  /** The current state of a Certificate; undefined if there is none, or no cert-manager. Safe to repeat. */
  find(name: ObjectName, call: Call): Promise<Certificate | undefined>;
  /** Every Issuer and ClusterIssuer; empty without cert-manager. Safe to repeat. */
  issuers(call: Call): Promise<readonly Issuer[]>;
  /** The newest request to the issuer; undefined if cert-manager has kept none. Safe to repeat. */
  lastRequest(name: ObjectName, call: Call): Promise<IssuanceRequest | undefined>;
  /**
   * Has cert-manager reissue a certificate, as `cmctl renew` does. Safe to repeat: a certificate that is
   * being issued, or was issued since the ticket was taken, is left alone. Throws policy-not-enforced,
   * kubernetes-missing, kubernetes-denied.
   */
  renew(ticket: RenewalTicket, call: Call): Promise<void>;
  /** Waits until the certificate was reissued, or until the call's signal ends the wait (state 'late'). */
  awaitRenewed(ticket: RenewalTicket, call: Call): Promise<RenewalOutcome>;
}

/** not-installed: the cluster has no Certificate kind. That is no error. */
export type CertificateList =
  | { readonly state: 'not-installed' }
  | { readonly state: 'installed'; readonly certificates: readonly Certificate[] };

export interface Certificate extends ObjectName {
  readonly uid: string;
  /** The Secret that holds it, in the same namespace. */
  readonly secret: ResourceName;
  readonly issuer: IssuerName;
  readonly dnsNames: readonly string[];
  readonly ready: ReadyCondition;
  /** Whether it is being issued now, with the reason and message of its Issuing condition. */
  readonly issuing: { readonly now: boolean; readonly reason: string; readonly message: string };
  /** Increases each time it is issued; 0 before the first. */
  readonly revision: number;
  /** ISO 8601, for the certificate that is in the Secret. */
  readonly notBefore?: string;
  readonly notAfter?: string;
  /** When cert-manager renews it by itself. */
  readonly renewalTime?: string;
  readonly lastFailure?: string;
}

export interface IssuanceRequest {
  /** ISO 8601. A certificate's own `notBefore` is earlier: Let's Encrypt dates it an hour back. */
  readonly requestedAt: string;
  /** Why nothing was issued. */
  readonly why?: string | undefined;
}

export interface IssuerName {
  /** Issuer, ClusterIssuer, or a third party's kind. */
  readonly kind: string;
  readonly group: string;
  readonly name: string;
}

export interface Issuer extends IssuerName {
  /** Absent for a ClusterIssuer. */
  readonly namespace?: Namespace;
  /** `acme`, `ca`, `selfSigned`, `vault`, …; `unknown` for any other. */
  readonly type: string;
  readonly ready: ReadyCondition;
}

/** The state of a Certificate before its renewal: anything newer is the result. Stored in journals. */
export interface RenewalTicket {
  readonly name: ObjectName;
  readonly uid: string;
  readonly revision: number;
  readonly lastFailure?: string;
}

export type RenewalOutcome =
  | { readonly state: 'renewed'; readonly revision: number; readonly notAfter: string }
  | { readonly state: 'failed'; readonly reason: string; readonly message: string }
  /** `what`: what it was waiting for, as a sentence without its full stop. */
  | { readonly state: 'late'; readonly what: string }
  | { readonly state: 'gone' };
