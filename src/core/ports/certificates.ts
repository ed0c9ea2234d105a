/** The port for cert-manager. */

import type { Call } from '../async/call.ts';
import type { ObjectName, QualifiedNamespace, ResourceName } from '../names/names.ts';
import type { ReadyCondition } from './secret-sync.ts';

/** Reads cert-manager's objects. The only write is renewing a certificate. Nothing is cached. */
export interface Certificates {
  /** Every Certificate. Safe to repeat. Throws kubernetes-denied, kubernetes-unreachable. */
  list(call: Call): Promise<CertificateList>;
  /**
   * Returns a Certificate's current state, or undefined if it doesn't exist or cert-manager isn't installed. Safe to
   * repeat.
   */
  find(name: ObjectName, call: Call): Promise<Certificate | undefined>;
  /** Every Issuer and ClusterIssuer; empty without cert-manager. Safe to repeat. */
  issuers(call: Call): Promise<readonly Issuer[]>;
  /** The newest request to the issuer; undefined if cert-manager has kept none. Safe to repeat. */
  lastRequest(name: ObjectName, call: Call): Promise<IssuanceRequest | undefined>;
  /**
   * Asks cert-manager to reissue a certificate, as `cmctl renew` does. `ticket` is the Certificate's state before the
   * renewal. Safe to repeat: it skips a certificate that is being issued, or that has been issued since that state
   * was recorded. Throws policy-not-enforced, kubernetes-missing, kubernetes-denied.
   */
  renew(ticket: RenewalTicket, call: Call): Promise<void>;
  /** Waits until the certificate has been reissued. Returns the state 'late' if the call times out first. */
  awaitRenewed(ticket: RenewalTicket, call: Call): Promise<RenewalOutcome>;
}

/** `not-installed` means that the cluster has no Certificate kind, which is not an error. */
export type CertificateList =
  | { readonly state: 'not-installed' }
  | { readonly state: 'installed'; readonly certificates: readonly Certificate[] };

export interface Certificate extends ObjectName {
  readonly uid: string;
  /** The Secret that holds the certificate, in the same namespace. */
  readonly secret: ResourceName;
  readonly issuer: IssuerName;
  readonly dnsNames: readonly string[];
  readonly ready: ReadyCondition;
  /** Whether the certificate is being issued now, with the reason and message of its Issuing condition. */
  readonly issuing: { readonly now: boolean; readonly reason: string; readonly message: string };
  /** Increases each time the certificate is issued; 0 before the first time. */
  readonly revision: number;
  /** The start of the validity period of the certificate that is now in the Secret, in ISO 8601. */
  readonly notBefore?: string;
  readonly notAfter?: string;
  /** When cert-manager will renew the certificate automatically. */
  readonly renewalTime?: string;
  readonly lastFailure?: string;
}

export interface IssuanceRequest {
  /**
   * When the certificate was requested, in ISO 8601. The certificate's own `notBefore` can't replace this time,
   * because Let's Encrypt backdates it by an hour.
   */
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
  readonly namespace?: QualifiedNamespace;
  /** `acme`, `ca`, `selfSigned`, `vault`, …; `unknown` for any other. */
  readonly type: string;
  readonly ready: ReadyCondition;
}

/**
 * The state of a Certificate before its renewal. If the Certificate later shows a newer revision or failure than
 * this, that is the renewal's result. It is saved in the operation's journal (the record from which another pod can
 * resume the operation).
 */
export interface RenewalTicket {
  readonly name: ObjectName;
  readonly uid: string;
  readonly revision: number;
  readonly lastFailure?: string;
}

export type RenewalOutcome =
  | { readonly state: 'renewed'; readonly revision: number; readonly notAfter: string }
  | { readonly state: 'failed'; readonly reason: string; readonly message: string }
  /** `what` describes the Certificate's state at the timeout, as a sentence without a full stop. */
  | { readonly state: 'late'; readonly what: string }
  | { readonly state: 'gone' };
