/** Decides whether Vault and each of its nodes are healthy. */

import type { Card } from '../../../src/core/cards/card.ts';
import { findUnwatchedPeers, hasNodeList, type UnwatchedPeer } from '../../../src/core/ports/raft-members.ts';
import type { Store, SyncedSecret } from '../../../src/core/ports/secret-sync.ts';
import type { SyncOutage } from '../../../src/core/ports/sync-health.ts';
import type {
  ExpiringCertificate,
  RaftPeer,
  RaftStatus,
  Replica,
  VaultFault,
  VaultSession,
} from '../../../src/core/ports/vault.ts';
import { isAccessFault } from '../../../src/core/ports/vault-health.ts';
import type { RestartLoop } from '../../../src/workflows/health/restarts.ts';
import { isWorking } from '../../../src/workflows/health/seal-state.ts';
import { describeOutage } from '../../../src/workflows/health/wording.ts';

export function isBroken({ ready }: Store): boolean {
  return ready.status !== 'True';
}

/** Unknown Raft peers don't make Vault unhealthy, because not every Vault uses Raft. */
export function isHealthy({
  replicas,
  raft,
  session,
  stores,
  staleCacheNotes,
  fault,
  outages,
  secrets,
  dataLoss,
}: VaultStatus): boolean {
  return (
    dataLoss === undefined &&
    replicas.every(isWorking) &&
    replicas.some(({ state }) => state === 'active') &&
    fault === undefined &&
    outages.length === 0 &&
    !areAllFailing(secrets) &&
    session.state === 'logged-in' &&
    !stores.some(isBroken) &&
    staleCacheNotes.length === 0 &&
    Object.values(findRaftProblems(raft, replicas)).every(({ length }) => length === 0)
  );
}

export function peerOf(name: string, raft: RaftStatus): RaftPeer | undefined {
  return raft.state === 'known' ? raft.peers.find((peer) => peer.name === name) : undefined;
}

export interface VaultStatus {
  readonly replicas: readonly Replica[];
  readonly fault: VaultFault | undefined;
  readonly certificate: ExpiringCertificate | undefined;
  readonly outages: readonly SyncOutage[];
  readonly raft: RaftStatus;
  /** The Vault's name, unless it is the main one. */
  readonly otherVault?: string | undefined;
  readonly session: VaultSession;
  readonly stores: readonly Store[];
  readonly secrets: readonly SyncedSecret[];
  /** The ExternalSecrets that the user may see, and so the only ones to name. */
  readonly visible: readonly SyncedSecret[];
  /** Whether the request for a Lease failed, which is also the evidence for the alert about the API server. */
  readonly lacksApiServer: boolean;
  readonly staleCacheNotes: readonly string[];
  /** The clusters that use this Vault, but that the bot can't watch right now. */
  readonly unreachable?: readonly string[] | undefined;
  /** What to do, while Vault may have lost data. */
  readonly dataLoss?: Card | undefined;
  readonly loops: readonly RestartLoop[];
  readonly now: number;
}

/** Finds the peers that couldn't replace a lost leader or aren't configured, and the nodes that aren't Raft peers. */
export function findRaftProblems(
  raft: RaftStatus,
  replicas: readonly Replica[],
): Readonly<
  Record<'nonVoters' | 'unhealthy', readonly RaftPeer[]> & {
    outsiders: readonly Replica[];
    unlisted: readonly UnwatchedPeer[];
  }
> {
  const peers = raft.state === 'unknown' ? [] : raft.peers;
  // If no configured node name matches a Raft node ID, the names just differ, and every node would look missing.
  const areNamesKnown = peers.some(
    (peer) => !peer.hasRandomId && replicas.some(({ name }) => name === peer.name),
  );
  const sealed = replicas.filter(({ state }) => state === 'sealed').map(({ name }) => name);
  return {
    nonVoters: peers.filter(({ role }) => role === 'non-voter'),
    // A node that is known to be sealed needs no second explanation.
    unhealthy: peers.filter(({ name, healthy }) => !healthy && !sealed.includes(name)),
    unlisted: hasNodeList(replicas) ? findUnwatchedPeers(raft, replicas) : [],
    outsiders: replicas.filter(
      (each) => areNamesKnown && isWorking(each) && peerOf(each.name, raft) === undefined,
    ),
  };
}

/** Whether Vault serves requests. It may do so although the bot can't log in. */
export function isAvailable({ replicas, fault }: VaultStatus): boolean {
  return describeOutage(replicas, isAccessFault(fault) ? undefined : fault) === undefined;
}

/** Some ExternalSecrets can fail for reasons of their own, but if all do, they likely share a cause. */
export function areAllFailing(secrets: readonly SyncedSecret[]): boolean {
  return secrets.length > 1 && secrets.every(({ ready }) => ready.status === 'False');
}
