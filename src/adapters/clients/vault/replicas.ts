/** Asks each Vault node for its status. */

import { z } from 'zod';
import type { Clock } from '../../../core/clock.ts';
import type { Replica } from '../../../core/ports/vault.ts';
import { trimEndSlashes } from '../../../core/text.ts';
import { type HttpResponse, NoResponse, type Request, type Transport, withTimeout } from '../http.ts';
import { isFromVault } from './errors.ts';
import type { VaultConnection } from './request.ts';
import { Leader, SealStatus } from './schemas.ts';

export interface ReplicaAddress {
  readonly name: string;
  readonly address: string;
}

/** The timeout for each node. */
export const replicaTimeoutMs = 2_000;

/**
 * Fetches the state of all Vault nodes in parallel, without a token. A node that doesn't respond is `unreachable`,
 * with the reason. Throws only if the caller's signal is aborted. Safe to repeat.
 */
export function fetchReplicas(
  replicas: readonly ReplicaAddress[],
  connection: { readonly transport: Pick<Transport, 'send'>; readonly clock: Clock },
  signal: AbortSignal,
): Promise<readonly Replica[]> {
  return Promise.all(
    replicas.map((replica) =>
      withTimeout(connection.clock, signal, replicaTimeoutMs, async (limited): Promise<Replica> => {
        try {
          return await fetchReplica(replica, connection.transport, limited);
        } catch (error) {
          signal.throwIfAborted();
          return {
            ...replica,
            state: 'unreachable',
            ...failureOf(error),
            ...(limited.aborted && { isSilent: true }),
          };
        }
      }),
    ),
  );
}

/** A request for one of the status endpoints, which need no token. */
export function statusRequest(address: string, path: string, signal: AbortSignal): Request {
  const url = `${trimEndSlashes(address)}/v1/${path}`;
  return { method: 'GET', url, headers: { 'x-vault-request': 'true' }, signal };
}

async function fetchReplica(
  replica: ReplicaAddress,
  transport: Pick<Transport, 'send'>,
  signal: AbortSignal,
): Promise<Replica> {
  const get = (path: string): Promise<HttpResponse> =>
    transport.send(statusRequest(replica.address, path, signal));
  // Only unsealed nodes need the leader status, but nearly all are unsealed, so send both requests at once.
  const [sealResponse, leaderResponse] = await Promise.all([get('sys/seal-status'), get('sys/leader')]);
  const seal = SealStatus.safeParse(sealResponse.body).data;
  if (sealResponse.status !== 200 || seal === undefined)
    return { ...replica, state: 'unreachable', ...failureOfResponse(sealResponse) };
  return {
    ...replica,
    version: seal.version,
    clusterId: seal.cluster_id,
    unsealKey: seal.sealed && (seal.migration || seal.removed_from_cluster) ? undefined : unsealKeyOf(seal),
    ...replicaState(seal, leaderResponse),
  };
}

type NodeState = Omit<Replica, keyof ReplicaAddress>;

function replicaState(seal: z.infer<typeof SealStatus>, leaderResponse: HttpResponse): NodeState {
  if (!seal.initialized) return { state: 'uninitialised' };
  if (seal.sealed) return sealedState(seal);
  const leader = Leader.safeParse(leaderResponse.body).data;
  if (leaderResponse.status !== 200 || leader === undefined) {
    return { state: 'unreachable', why: 'is unsealed, but didn’t report whether it is active' };
  }
  return {
    state: leader.is_self || !leader.ha_enabled ? 'active' : 'standby',
    keyShares: { needed: seal.t, of: seal.n },
    raftIndex: leader.raft_committed_index,
  };
}

function sealedState(seal: z.infer<typeof SealStatus>): NodeState {
  if (seal.removed_from_cluster) return { state: 'sealed', isRemoved: true };
  const unseal = { given: seal.progress, needed: seal.t, of: seal.n };
  if (seal.migration) return { state: 'sealed', unseal, isMigrating: true };
  // With auto-unseal, Vault's numbers refer to recovery keys, which can't unseal it.
  if (seal.recovery_seal) return { state: 'sealed' };
  // During `operator init`, Vault calls itself initialised before it has any unseal keys.
  return seal.t === 0 ? { state: 'uninitialised' } : { state: 'sealed', unseal };
}

const unsealKeys: Readonly<Record<string, string>> = {
  transit: 'transit key',
  awskms: 'AWS KMS key',
  azurekeyvault: 'Azure Key Vault key',
  gcpckms: 'Google Cloud KMS key',
  pkcs11: 'HSM key',
};

/**
 * Describes the auto-unseal key, if there is one. Old Vault versions report the type of the recovery keys (`shamir`)
 * instead of the seal's type.
 */
function unsealKeyOf({ type, recovery_seal: isAuto }: z.infer<typeof SealStatus>): string | undefined {
  if (!isAuto) return undefined;
  const isNamed = type !== '' && type !== 'shamir';
  return unsealKeys[type] ?? (isNamed ? `KMS key (${type})` : 'KMS key');
}

function failureOfResponse(response: HttpResponse): Pick<Replica, 'why' | 'needsTls' | 'isProxyError'> {
  const { status, needsTls } = response;
  if (needsTls) return { why: 'requires TLS', needsTls };
  // Some ingresses drop a route that has no ready backend, and then answer 404.
  const isProxyError = (status >= 500 || status === 404) && !isFromVault(response);
  return { why: `returned a response that isn’t from Vault (HTTP ${status})`, isProxyError };
}

function failureOf(error: unknown): Pick<Replica, 'why' | 'certificate' | 'certificateNames' | 'isRefused'> {
  if (!(error instanceof NoResponse)) return { why: 'couldn’t be queried' };
  const { why, certificate, certificateNames, isRefused } = error;
  return { why, ...(certificate && { certificate, certificateNames }), ...(isRefused && { isRefused }) };
}

const Progress = z.object({ raft_applied_index: z.number().positive() });

/** Reads how far a node has applied the Raft log, for `Replication.appliedIndex`. The request needs no token. */
export async function fetchAppliedIndex(
  address: string,
  { transport, clock }: { readonly transport: Pick<Transport, 'send'>; readonly clock: Clock },
  signal: AbortSignal,
): Promise<number | undefined> {
  try {
    const { body } = await withTimeout(clock, signal, replicaTimeoutMs, (limited) =>
      transport.send(statusRequest(address, 'sys/leader', limited)),
    );
    return Progress.safeParse(body).data?.raft_applied_index;
  } catch {
    signal.throwIfAborted();
    return undefined;
  }
}

/** The status of `sys/health` on a standby whose heartbeats don't reach the active node. */
const cutOffStatus = 474;

const healthTimeoutMs = 1_000;

/**
 * Asks HashiCorp Vault's standbys whether they can forward requests to the active node, and sets `isCutOff` on each
 * that answers. OpenBao doesn't report that. The request needs no token, and isn't audited.
 */
export async function checkForwarding(
  replicas: readonly Replica[],
  { transport, clock }: Pick<VaultConnection, 'transport' | 'clock'>,
  caller: AbortSignal,
): Promise<readonly Replica[]> {
  if (!replicas.some(({ state }) => state === 'active')) return replicas;
  return Promise.all(
    replicas.map(async (replica) => {
      if (replica.state !== 'standby' || replica.product !== 'hashicorp') return replica;
      const response = await withTimeout(clock, caller, healthTimeoutMs, (signal) =>
        transport.send(statusRequest(replica.address, 'sys/health', signal)),
      ).catch(() => undefined);
      return response === undefined ? replica : { ...replica, isCutOff: response.status === cutOffStatus };
    }),
  );
}
