/** Doctor checks for the Vault nodes. */

import type { Call } from '../../../../core/async/call.ts';
import { botCommand } from '../../../../core/cards/bot-command.ts';
import type { Text } from '../../../../core/cards/card.ts';
import { checkClock } from '../../../../core/ports/clock-skew.ts';
import { type Finding, findingsFor } from '../../../../core/ports/doctor.ts';
import {
  describeUnlistedPeers,
  findUnwatchedPeers,
  hasNodeList,
  listingAdvice,
} from '../../../../core/ports/raft-members.ts';
import { type Replica, unsealCommand, unsealNamespaceAdvice } from '../../../../core/ports/vault.ts';
import {
  certificateAdvice,
  hiddenSealAdvice,
  mismatchAdvice,
  noLeaderAdvice,
} from '../../../../core/ports/vault-health.ts';
import {
  cannotJoinAdvice,
  cutOffAdvice,
  initCommand,
  joinAdvice,
  migrationAdvice,
  removedAdvice,
} from '../../../../core/ports/vault-nodes.ts';
import { count } from '../../../../core/text.ts';
import { readRaft } from '../raft.ts';
import type { Kv } from '../read.ts';
import { type ReplicaAddress, statusRequest } from '../replicas.ts';
import type { VaultConnection } from '../request.ts';

const findings = findingsFor('Vault');

/**
 * Compares each Vault node's clock (its Date header) with the bot's. Unreachable nodes are reported by another check.
 */
export async function inspectClocks(
  replicas: readonly ReplicaAddress[],
  { transport, clock }: Pick<VaultConnection, 'transport' | 'clock'>,
  signal: AbortSignal,
): Promise<readonly Finding[]> {
  const found = await Promise.all(
    replicas.map(async ({ name, address }) => {
      const before = clock.now();
      const request = statusRequest(address, 'sys/seal-status', signal);
      const response = await transport.send(request).catch(() => undefined);
      const serverTime = Date.parse(response?.header('date') ?? '');
      if (Number.isNaN(serverTime)) return [];
      return [checkClock(findings, name, { server: serverTime, before, after: clock.now() })];
    }),
  );
  return found.flat();
}

/** Reports whether Vault has an active node, and any node that is unavailable. */
export function checkReplicas(replicas: readonly Replica[]): readonly Finding[] {
  const sealed = replicas.find((each) => each.sealedNamespace !== undefined);
  if (sealed?.sealedNamespace !== undefined) {
    return [
      findings.error(
        `the namespace ${sealed.sealedNamespace} is sealed`,
        `reported by ${sealed.address}`,
        unsealNamespaceAdvice,
      ),
    ];
  }
  const active = replicas.find(({ state }) => state === 'active');
  const each = replicas.flatMap((replica) => checkReplica(replica, replicas));
  const first = active
    ? findings.ok('a Vault node is active', `${active.name} at ${active.address}`)
    : findings.error(
        'no Vault node is active, so secrets can’t be read or written',
        describe(replicas),
        outageAdvice(replicas),
      );
  return [first, ...each, ...checkServerVersions(replicas)];
}

/** Without a list of nodes, the configuration's check already asks for one. */
export async function inspectMembers(
  { kv, name }: { readonly kv: Pick<Kv, 'send'>; readonly name?: string | undefined },
  replicas: readonly Replica[],
  call: Call,
): Promise<readonly Finding[]> {
  if (!hasNodeList(replicas) || !replicas.some(({ state }) => state === 'active')) return [];
  const peers = findUnwatchedPeers(await readRaft(kv, call), replicas);
  if (peers.length === 0) return [];
  const evidence = `Raft has more members than the ${count(replicas.length, 'configured node')}`;
  return [findings.warning(describeUnlistedPeers(peers), evidence, listingAdvice(peers, replicas, name))];
}

function outageAdvice(replicas: readonly Replica[]): Text {
  if (replicas.every(({ state }) => state === 'standby')) return noLeaderAdvice;
  return ['Run ', botCommand('vault status'), ' to see each node’s state and what to do.'];
}

function checkReplica(replica: Replica, all: readonly Replica[]): readonly Finding[] {
  const { name, address, state, unseal, isCutOff, why } = replica;
  const report = all.some((each) => each.state === 'active') ? findings.warning : findings.error;
  if (state === 'sealed') {
    const progress = unseal === undefined ? '' : `, ${unseal.given} of ${unseal.needed} unseal keys entered`;
    return [report(`${name} is sealed`, `reported by ${address}${progress}`, unsealAdvice(replica))];
  }
  if (state === 'uninitialised')
    return [report(`${name} is not initialised`, `reported by ${address}`, emptyNodeAdvice(replica, all))];
  if (isCutOff)
    return [findings.note(`${name} is cut off from the leader`, `reported by ${address}`, cutOffAdvice)];
  if (state !== 'unreachable') return [];
  return [report(`${name} can't be reached`, `${address} ${why ?? 'didn’t respond'}`, reachAdvice(replica))];
}

function unsealAdvice({ name, address, unsealKey, isMigrating, isRemoved }: Replica): Text {
  if (isRemoved) return removedAdvice(name);
  if (unsealKey !== undefined)
    return `This node auto-unseals with its ${unsealKey}. Check that key and the log of ${name}, then restart ${name}.`;
  return [
    `${isMigrating ? `${migrationAdvice} ` : ''}Ask each key holder to run: `,
    unsealCommand(address, { isMigrating }),
  ];
}

function emptyNodeAdvice({ name, address }: Replica, all: readonly Replica[]): Text {
  const active = all.find(({ state }) => state === 'active');
  if (active !== undefined) return joinAdvice(name, address, active.address);
  if (all.some(({ state }) => state !== 'uninitialised')) return cannotJoinAdvice;
  return [
    'If another node has data, follow docs/runbooks/lost-node.md. If none has, but Vault held secrets before, follow docs/runbooks/restore.md. For a new installation, initialise one node only: ',
    initCommand(all[0]?.address ?? address),
  ];
}

function reachAdvice(replica: Replica): Text {
  if (replica.isProxyError) return hiddenSealAdvice;
  const advice =
    replica.certificate === undefined
      ? 'Check vault.address and vault.replicas, the Vault pod, and any network policy between the bot and Vault.'
      : certificateAdvice[replica.certificate];
  return mismatchAdvice(replica, replica) ?? advice;
}

function describe(replicas: readonly Replica[]): string {
  return replicas.map(({ name, state, why }) => `${name} ${why ?? `is ${state}`}`).join(', ');
}

/** Warns if the nodes run different versions, which is normal only during an upgrade. */
function checkServerVersions(replicas: readonly Replica[]): readonly Finding[] {
  const versions = new Set(replicas.flatMap(({ version }) => version ?? []));
  if (versions.size < 2) return [];
  return [
    findings.warning(
      'the Vault nodes run different versions',
      replicas.map(({ name, version }) => `${name} ${version ?? 'unknown'}`).join(', '),
      'Finish the upgrade so that all nodes run the same version.',
    ),
  ];
}
