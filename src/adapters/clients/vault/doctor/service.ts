/** Checks whether the Kubernetes Service in front of Vault routes requests to sealed nodes. */

import { type Finding, findingsFor } from '../../../../core/ports/doctor.ts';
import type { Replica } from '../../../../core/ports/vault.ts';
import { serviceAdvice } from '../../../../core/ports/vault-nodes.ts';
import { withTimeout } from '../../http.ts';
import { statusRequest } from '../replicas.ts';
import type { VaultConnection } from '../request.ts';
import { SealStatus } from '../schemas.ts';

const findings = findingsFor('Vault');

/**
 * How many new connections to open. If one of three nodes is sealed, the chance that none of them reaches it is below
 * 1%.
 */
const probes = 12;

const timeoutMs = 2_000;

/**
 * Warns if the Service sends requests to sealed nodes, as the `vault` Service of the Vault and OpenBao charts does by
 * default. It may be a load balancer, so this opens several connections and sees which nodes answer. That works only
 * while a node is sealed.
 */
export async function inspectService(
  address: string,
  replicas: readonly Replica[],
  connection: Pick<VaultConnection, 'transport' | 'clock'>,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const isListed = replicas.some((replica) => replica.address !== address);
  if (isListed && !replicas.some(({ state }) => state === 'sealed' || state === 'uninitialised')) {
    if (replicas.length < 2 || !isPlainService(address)) return [];
    const evidence =
      'the Vault chart’s Service does so by default, but this can only be tested while a node is sealed';
    return [findings.unknown(`whether ${address} routes to sealed nodes`, evidence, serviceAdvice)];
  }
  const answers = await probeSeals(address, connection, signal);
  const sealed = answers.filter(Boolean).length;
  if (sealed === 0 || sealed === answers.length) return [];
  const evidence = `${sealed} of ${answers.length} new connections reached a sealed node`;
  return [findings.warning(`${address} routes requests to sealed nodes`, evidence, serviceAdvice)];
}

function isPlainService(address: string): boolean {
  const [name = '', , domain] = new URL(address).hostname.split('.');
  return domain === 'svc' && !name.endsWith('-active');
}

/** Returns whether the node behind each new connection is sealed. Stops at the first failure. */
function probeSeals(
  address: string,
  { transport, clock }: Pick<VaultConnection, 'transport' | 'clock'>,
  caller: AbortSignal,
): Promise<readonly boolean[]> {
  return withTimeout(clock, caller, timeoutMs, async (signal) => {
    const request = statusRequest(address, 'sys/seal-status', signal);
    const answers: boolean[] = [];
    while (answers.length < probes) {
      transport.reconnect();
      const response = await transport.send(request).catch(() => undefined);
      const status = SealStatus.safeParse(response?.body).data;
      if (status === undefined) break;
      answers.push(status.sealed);
    }
    return answers;
  });
}
