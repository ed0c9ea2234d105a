/** Explains a failed connection by a seal. A Service that selects the active node has no endpoints while Vault is sealed. */

import { untilAborted } from '../../../core/async/promises.ts';
import { amendError, isKnownError } from '../../../core/errors.ts';
import type { Replica } from '../../../core/ports/vault.ts';
import { mayBeActive } from '../../../core/ports/vault-health.ts';
import type { RequestAsBot } from './bot-client.ts';
import { sealedWording } from './errors.ts';
import { fetchReplicas, type ReplicaAddress } from './replicas.ts';
import type { VaultConnection } from './request.ts';

/** Asks the nodes after a request has failed. Concurrent failures share one lookup, and each error keeps its code. */
export function explainingSeals(
  send: RequestAsBot,
  nodes: readonly ReplicaAddress[],
  connection: VaultConnection,
): RequestAsBot {
  let pending: Promise<readonly Replica[]> | undefined;
  return (info, request, call) =>
    send(info, request, call).catch(async (error: unknown) => {
      if (!isKnownError(error, 'vault-unreachable') || call.signal.aborted) throw error;
      pending ??= fetchReplicas(nodes, connection, new AbortController().signal).finally(() => {
        pending = undefined;
      });
      const replicas = await untilAborted(pending, call.signal).catch(() => []);
      throw isSealedAsWhole(replicas) ? amendError(error, sealedWording) : error;
    });
}

function isSealedAsWhole(replicas: readonly Replica[]): boolean {
  const states = replicas.map(({ state }) => state);
  return states.includes('sealed') && !states.includes('active') && !mayBeActive(replicas);
}
