/** Judges whether the TLS certificate of each Vault expires soon. */

import type { ExpiringCertificate, Replica } from '../../../core/ports/vault.ts';
import type { BrokenLink, LinkObservation } from './incidents.ts';

export interface ObservedCertificate {
  readonly name: string;
  /** The Vault's name in alerts. Undefined if there is only one. */
  readonly shownName: string | undefined;
  readonly expiring: ExpiringCertificate | undefined;
}

interface JudgedCertificate extends ObservedCertificate {
  /** Whether the bot has a connection to this Vault, and so has seen its current certificate. */
  readonly isReachable: boolean;
  readonly replicas: readonly Pick<Replica, 'state'>[];
}

export function judgeCertificates(vaults: readonly JudgedCertificate[]): LinkObservation {
  return {
    broken: vaults.flatMap(({ name, shownName, expiring, isReachable }): readonly BrokenLink[] => {
      if (expiring === undefined || !isReachable) return [];
      const problem = {
        code: 'certificate-expiring' as const,
        ...expiring,
        ...(shownName && { vault: shownName }),
      };
      return [{ part: name, problem, total: 0, names: [] }];
    }),
    judge({ link }) {
      const watched = vaults.find(({ name }) => name === link.part);
      if (watched === undefined) return 'removed';
      const hasSeenAll = watched.replicas.every(({ state }) => state !== 'unreachable');
      return watched.isReachable && hasSeenAll ? 'working' : 'unknown';
    },
  };
}
