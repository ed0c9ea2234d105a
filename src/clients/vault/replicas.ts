/** Fetches the seal and leader status of each Vault node. */

import { z } from 'zod';
import type { Call, Clock } from '../../core/call.ts';
import { isFault } from '../../core/errors.ts';
import { parseDuration, trimEndSlashes } from '../../core/text.ts';
import type { RaftPeer, RaftView, Replica } from '../../ports/vault.ts';
import { type Answer, NoAnswer, type Transport, withTimeout } from '../http.ts';
import type { Kv } from './read.ts';
import { type Attempt, answerFault, Leader, SealStatus } from './request.ts';

/** The only Raft path that the bot may read. It contains no secrets, and doesn't need sudo. */
export const raftPath = 'sys/storage/raft/autopilot/state';

const Server = z.object({
  name: z.string().max(128),
  status: z.enum(['leader', 'voter', 'non-voter']).catch('non-voter'),
  healthy: z.boolean(),
  last_index: z.number().nonnegative(),
  last_contact: z.string().catch(''),
});

const State = z.object({
  data: z.object({
    leader: z.string(),
    failure_tolerance: z.number().nonnegative(),
    servers: z.record(z.string().max(128), Server),
  }),
});

/**
 * Reads the Raft state from the active node. It throws only if the call was aborted. Raft is shown alongside other
 * information, so any other failure is returned as the reason for an unknown state. Safe to repeat.
 */
export async function readRaft(kv: Pick<Kv, 'ask'>, call: Call): Promise<RaftView> {
  const attempt: Attempt = {
    doing: 'reading the state of Raft',
    path: raftPath,
    capability: 'read',
    writes: false,
  };
  try {
    const answer = await kv.ask(attempt, { method: 'GET', path: raftPath }, call);
    if (answer.status === 400) return unavailable('Vault’s storage is not Raft');
    // The response is empty if autopilot is disabled.
    if (answer.status === 404 || answer.status === 204)
      return unavailable('Vault’s autopilot, which tells of it, is off');
    if (answer.status !== 200) return unavailable(answerFault(attempt, answer).wrong);
    const state = State.safeParse(answer.body);
    if (!state.success) return unavailable('Vault’s answer is not known here');
    return toRaftView(state.data.data);
  } catch (error) {
    if (!isFault(error) || call.signal.aborted) throw error;
    return unavailable(error.wrong);
  }
}

function unavailable(why: string): RaftView {
  return { state: 'unknown', why };
}

function toRaftView({ leader, failure_tolerance, servers }: z.infer<typeof State>['data']): RaftView {
  const newest =
    servers[leader]?.last_index ?? Math.max(0, ...Object.values(servers).map((each) => each.last_index));
  const peers = Object.entries(servers)
    .map(([id, server]) => toPeer(id, server, newest))
    .toSorted((a, b) => a.name.localeCompare(b.name, 'en', { numeric: true }));
  return { state: 'known', mayLose: failure_tolerance, peers };
}

/** Names the peer by its node ID, which is the pod name if Vault was installed with its Helm chart. */
function toPeer(id: string, server: z.infer<typeof Server>, newest: number): RaftPeer {
  const silentMs = parseDuration(server.last_contact);
  return {
    name: id,
    role: server.status,
    healthy: server.healthy,
    entriesBehind: Math.max(0, newest - server.last_index),
    lastContactMs: Number.isNaN(silentMs) ? undefined : silentMs,
  };
}

export interface ReplicaAddress {
  readonly name: string;
  readonly address: string;
}

/** The timeout for each node. */
const replicaTimeoutMs = 2_000;

/**
 * Fetches the state of all Vault nodes in parallel, without a token. A node that doesn't respond is `unreachable`,
 * with the reason. Throws only if the caller's signal is aborted. Safe to repeat.
 */
export function fetchReplicas(
  replicas: readonly ReplicaAddress[],
  wire: { readonly transport: Pick<Transport, 'send'>; readonly clock: Clock },
  signal: AbortSignal,
): Promise<readonly Replica[]> {
  return Promise.all(
    replicas.map(async (replica) => {
      try {
        return await withTimeout(wire.clock, signal, replicaTimeoutMs, (limited) =>
          fetchReplica(replica, wire.transport, limited),
        );
      } catch (error) {
        signal.throwIfAborted();
        return { ...replica, state: 'unreachable' as const, why: failureReason(error) };
      }
    }),
  );
}

async function fetchReplica(
  replica: ReplicaAddress,
  transport: Pick<Transport, 'send'>,
  signal: AbortSignal,
): Promise<Replica> {
  const get = (path: string): Promise<Answer> =>
    transport.send({
      method: 'GET',
      url: `${trimEndSlashes(replica.address)}/v1/${path}`,
      headers: { 'x-vault-request': 'true' },
      signal,
    });
  // Only unsealed nodes need the leader status, but nearly all are unsealed, so send both requests at once.
  const [sealAnswer, leaderAnswer] = await Promise.all([get('sys/seal-status'), get('sys/leader')]);
  const seal = SealStatus.safeParse(sealAnswer.body).data;
  if (sealAnswer.status !== 200 || seal === undefined) {
    throw new NoAnswer(true, `gave an answer that is not Vault's (HTTP ${sealAnswer.status})`);
  }
  const { version, cluster_name: clusterName } = seal;
  return {
    ...replica,
    version,
    clusterName,
    unsealKey: unsealKeyOf(seal),
    ...replicaState(seal, leaderAnswer),
  };
}

function replicaState(
  seal: z.infer<typeof SealStatus>,
  leaderAnswer: Answer,
): Pick<Replica, 'state' | 'unseal' | 'why'> {
  if (!seal.initialized) return { state: 'uninitialised' };
  // With auto-unseal, the progress and threshold count recovery keys, which can't unseal Vault.
  if (seal.sealed && seal.recovery_seal) return { state: 'sealed' };
  if (seal.sealed) return { state: 'sealed', unseal: { given: seal.progress, needed: seal.t, of: seal.n } };
  const leader = Leader.safeParse(leaderAnswer.body).data;
  if (leaderAnswer.status !== 200 || leader === undefined) {
    return { state: 'unreachable', why: 'is unsealed, but does not say whether it is active' };
  }
  return { state: leader.is_self || !leader.ha_enabled ? 'active' : 'standby' };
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

function failureReason(error: unknown): string {
  return error instanceof NoAnswer ? error.why : 'could not be asked';
}
