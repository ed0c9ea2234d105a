/** Reads the DNS names in the certificate that a Vault presents. */

import type { Call } from '../../../core/async/call.ts';
import type { Clock } from '../../../core/clock.ts';
import { Transport } from '../http.ts';
import type { Network } from '../pool.ts';
import { fetchReplicas } from './replicas.ts';

/** Empty unless the certificate can be verified. Sends neither a token nor the user's headers. */
export async function fetchCertificateNames(
  { address, tls, proxy, clock }: Network & { readonly address: string; readonly clock: Clock },
  { signal }: Call,
): Promise<readonly string[]> {
  const seen: (string | undefined)[] = [];
  const transport = new Transport(
    { ...tls, onCertificate: (_, cert) => seen.push(cert.subjectaltname) },
    proxy,
  );
  try {
    await fetchReplicas([{ name: 'vault', address }], { transport, clock }, signal);
  } finally {
    await transport.close();
  }
  return seen[0]?.match(/(?<=(?:^|, )DNS:)[^,]+/g) ?? [];
}
