/** Fetches the ID that all nodes of one Vault share. */

import { z } from 'zod';
import { withTimeout } from '../http.ts';
import { replicaTimeoutMs } from './replicas.ts';
import type { VaultConnection } from './request.ts';

const Unsealed = z.object({ sealed: z.literal(false), cluster_id: z.string().max(128).default('') });

/**
 * Reads Vault's cluster ID from `sys/seal-status`. Needs no token, and never throws. Returns undefined if Vault is
 * sealed or doesn't respond, and an empty string if it reports no ID.
 */
export async function fetchClusterId(
  address: string,
  { transport, clock }: Pick<VaultConnection, 'transport' | 'clock'>,
  caller: AbortSignal,
): Promise<string | undefined> {
  const url = `${address}/v1/sys/seal-status`;
  const response = await withTimeout(clock, caller, replicaTimeoutMs, (signal) =>
    transport.send({ method: 'GET', url, headers: { 'x-vault-request': 'true' }, signal }),
  ).catch(() => undefined);
  return Unsealed.safeParse(response?.body).data?.cluster_id;
}
