/** Asks HashiCorp Vault's standbys whether they can forward requests to the active node. OpenBao doesn't report that. */

import type { Replica } from '../../../core/ports/vault.ts';
import { withTimeout } from '../http.ts';
import { statusRequest } from './replicas.ts';
import type { VaultConnection } from './request.ts';

/** The status of `sys/health` on a standby whose heartbeats don't reach the active node. */
const cutOffStatus = 474;

const timeoutMs = 1_000;

/** Sets `isCutOff` on each standby that answers. The request needs no token, and isn't audited. */
export async function checkForwarding(
  replicas: readonly Replica[],
  { transport, clock }: Pick<VaultConnection, 'transport' | 'clock'>,
  caller: AbortSignal,
): Promise<readonly Replica[]> {
  if (!replicas.some(({ state }) => state === 'active')) return replicas;
  return Promise.all(
    replicas.map(async (replica) => {
      if (replica.state !== 'standby' || replica.product !== 'hashicorp') return replica;
      const response = await withTimeout(clock, caller, timeoutMs, (signal) =>
        transport.send(statusRequest(replica.address, 'sys/health', signal)),
      ).catch(() => undefined);
      return response === undefined ? replica : { ...replica, isCutOff: response.status === cutOffStatus };
    }),
  );
}
