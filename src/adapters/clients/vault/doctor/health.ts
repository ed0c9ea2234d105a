/** Doctor checks for whether Vault serves requests, and will keep doing so. */

import type { Call } from '../../../../core/async/call.ts';
import { type Finding, findingsFor } from '../../../../core/ports/doctor.ts';
import type { ExpiringCertificate, Replica, Vault } from '../../../../core/ports/vault.ts';
import {
  describeFault,
  faultAdvice,
  isAccessFault,
  renewCertificateAdvice,
} from '../../../../core/ports/vault-health.ts';

const findings = findingsFor('Vault');

/** Finds out whether a login failed because Vault fails. A missing active node and a refusal have their own checks. */
export async function inspectFault(
  vault: Pick<Vault, 'fault'>,
  replicas: readonly Replica[],
  call: Call,
): Promise<readonly Finding[]> {
  const active = replicas.find(({ state }) => state === 'active');
  if (active === undefined) return [];
  const fault = await vault.fault(call, 0);
  if (fault === undefined || isAccessFault(fault)) return [];
  return [findings.error(describeFault(fault), fault.why, faultAdvice(fault, active, 'in-doctor'))];
}

export function checkCertificate(expiring: ExpiringCertificate | undefined): readonly Finding[] {
  if (expiring === undefined) return [];
  const { host, expiresAt, isAuthority } = expiring;
  return [
    findings.warning(
      `${isAuthority ? 'the CA of ' : ''}Vault’s TLS certificate expires soon`,
      `${host} presented a chain that is valid until ${expiresAt}`,
      renewCertificateAdvice,
    ),
  ];
}
