/** Remembers when the TLS certificates that Vault presents expire. */

import type { DetailedPeerCertificate, PeerCertificate } from 'node:tls';
import type { Clock } from '../../../core/clock.ts';
import type { ExpiringCertificate } from '../../../core/ports/vault.ts';
import { dayMs } from '../../../core/time.ts';

/**
 * A certificate expires soon in the last tenth of its lifetime, but no earlier than this. By default, cert-manager and
 * ACME clients renew with a third left, so a certificate that is renewed on time never gets there.
 */
const maxWarningMs = 14 * dayMs;

const maxChainLength = 10;

interface SeenCertificate extends ExpiringCertificate {
  readonly warnAt: number;
}

export class ServerCertificates {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #chains = new Map<string, readonly SeenCertificate[]>();

  constructor(clock: Pick<Clock, 'now'>) {
    this.#clock = clock;
  }

  readonly note = (host: string, certificate: PeerCertificate): void => {
    const chain = chainOf(certificate).flatMap((each, index) => {
      const [from, to] = [Date.parse(each.valid_from), Date.parse(each.valid_to)];
      if (Number.isNaN(to - from)) return [];
      const warnAt = to - Math.min(maxWarningMs, (to - from) / 10);
      return { host, expiresAt: new Date(to).toISOString(), isAuthority: index > 0, warnAt };
    });
    this.#chains.set(host, chain);
  };

  /** Implements `Vault.expiringCertificate`. */
  expiring(): ExpiringCertificate | undefined {
    const now = this.#clock.now();
    const [first] = [...this.#chains.values()]
      .flat()
      .filter(({ warnAt }) => warnAt <= now)
      .toSorted((a, b) => a.expiresAt.localeCompare(b.expiresAt) || a.host.localeCompare(b.host));
    return first && { host: first.host, expiresAt: first.expiresAt, isAuthority: first.isAuthority };
  }
}

/** A root certificate is its own issuer. */
function chainOf(leaf: PeerCertificate): readonly PeerCertificate[] {
  const chain: PeerCertificate[] = [];
  let next: (PeerCertificate & Partial<DetailedPeerCertificate>) | undefined = leaf;
  while (next !== undefined && !chain.includes(next) && chain.length < maxChainLength) {
    chain.push(next);
    next = next.issuerCertificate;
  }
  return chain;
}
