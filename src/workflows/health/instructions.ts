/** Says who has to do what to make Vault’s nodes work again. */

import { botCommand } from '../../core/cards/bot-command.ts';
import type { Inline, Text } from '../../core/cards/card.ts';
import { shell } from '../../core/cards/shell-command.ts';
import type { Actor } from '../../core/names/names.ts';
import { formerPeerAdvice } from '../../core/ports/raft-members.ts';
import {
  podTarget,
  type Replica,
  unsealCommand,
  unsealNamespaceAdvice,
  type VaultFault,
} from '../../core/ports/vault.ts';
import {
  certificateAdvice,
  faultAdvice,
  hiddenSealAdvice,
  logAdvice,
  loginNeedsApiServerAdvice,
  mismatchAdvice,
  noLeaderAdvice,
} from '../../core/ports/vault-health.ts';
import {
  cannotJoinAdvice,
  cutOffAdvice,
  deadNodeAdvice,
  initCommand,
  joinAdvice,
  migrationAdvice,
  removedAdvice,
} from '../../core/ports/vault-nodes.ts';
import { listInProse, plural } from '../../core/text.ts';
import { canBeUnsealed, isWorking, needsUnsealKeys } from './seal-state.ts';
import { autoUnsealLine, sealedNamespaceOf } from './wording.ts';

export function lastCheckLines(fault: VaultFault | undefined): readonly string[] {
  return fault === undefined ? [] : [`Last check: ${fault.why}.`];
}

type Addresses = ReadonlyMap<string, string>;

export interface AdviceOptions {
  /**
   * The URL of each Vault node. Threat: a forged incident names a URL to which people then send their unseal keys. So
   * URLs come from the configuration, never from the stored state.
   */
  readonly addresses: Addresses;
  /** The commands that stop External Secrets. */
  readonly stopCommands?: readonly Text[] | undefined;
  /** Set if an outage of the API server explains a refused login. */
  readonly lacksApiServer?: boolean;
  /** The unreachable nodes that Raft doesn't list. */
  readonly formerPeers?: readonly string[];
  /** The Vault's name, unless it is the main one. */
  readonly otherVault?: string | undefined;
}

/** Says who has to do what first, with the exact command. */
export function instructions(
  replicas: readonly BrokenReplica[],
  people: readonly Actor[],
  options: AdviceOptions & { readonly fault?: VaultFault | undefined },
): readonly Text[] {
  const { addresses, fault } = options;
  const names = people.flatMap((person): Inline[] => [{ person }, ' ']);
  if (fault !== undefined) {
    const address = addresses.get(replicas.find(({ state }) => state === 'active')?.name ?? '');
    const advice =
      options.lacksApiServer === true && fault.cause === 'login-refused'
        ? [loginNeedsApiServerAdvice]
        : faultAdvice(fault, address === undefined ? undefined : { address });
    return [
      [...names, ...advice],
      ...(replicas.some(needsUnsealKeys) ? instructions(replicas, [], { addresses }) : []),
    ];
  }
  if (sealedNamespaceOf(replicas) !== undefined) return [[...names, unsealNamespaceAdvice]];
  return nodeLines(replicas, { names, people: people.length }, options);
}

function nodeLines(all: readonly BrokenReplica[], holders: Holders, options: AdviceOptions): readonly Text[] {
  const { addresses, formerPeers = [], otherVault } = options;
  const replicas = all.filter(({ name }) => !formerPeers.includes(name));
  const former = formerPeers.length === 0 ? [] : [formerPeerAdvice(formerPeers, otherVault)];
  if (former.length > 0 && replicas.every(isWorking)) return former;
  return [
    ...stopSyncLines(replicas, options),
    ...(unsealLines(replicas, holders, addresses) ?? adviceWithoutKeys(replicas, holders.names, addresses)),
    ...deadNodeLines(replicas, addresses),
    ...former,
  ];
}

/** The mentions of the key holders, and their number. */
interface Holders {
  readonly names: readonly Inline[];
  readonly people: number;
}

/** Returns undefined if no node is waiting for unseal keys. */
function unsealLines(
  replicas: readonly BrokenReplica[],
  { names, people }: Holders,
  addresses: Addresses,
): readonly Text[] | undefined {
  const [first, ...others] = replicas
    .filter(needsUnsealKeys)
    .toSorted((a, b) => keysEntered(b) - keysEntered(a));
  if (first === undefined) return undefined;
  const address = addresses.get(first.name);
  const then = others.length === 0 ? '' : ', then do the same for each of the other nodes';
  return [
    [address === undefined ? botCommand('vault unseal') : unsealCommand(address, first)],
    [...names, `${describeHoldersNeeded(first, people)} to unseal ${first.name}${then}.`],
    ...(first.isMigrating ? [migrationAdvice] : []),
  ];
}

function deadNodeLines(replicas: readonly BrokenReplica[], addresses: Addresses): readonly Text[] {
  const hasSilentPod = replicas.some(
    ({ name, state, certificate, needsTls }) =>
      state === 'unreachable' &&
      certificate === undefined &&
      !needsTls &&
      podTarget(addresses.get(name) ?? '') !== undefined,
  );
  return hasSilentPod && replicas.some(({ state }) => state === 'active') ? [deadNodeAdvice] : [];
}

/** The advice for nodes that respond, but aren't part of the cluster. */
function rejoinLines(
  replicas: readonly BrokenReplica[],
  addresses: Addresses,
): readonly (readonly Inline[])[] {
  const leader = addresses.get(replicas.find(({ state }) => state === 'active')?.name ?? '');
  const removed = replicas.flatMap(({ name, isRemoved }) => (isRemoved ? [[removedAdvice(name)]] : []));
  if (leader === undefined)
    return [
      ...removed,
      ...(replicas.some(({ state }) => state === 'uninitialised') ? [[cannotJoinAdvice]] : []),
    ];
  const cutOff = replicas.find(({ isCutOff }) => isCutOff);
  return [
    ...removed,
    ...replicas.flatMap(({ name, state }) => {
      const address = addresses.get(name);
      return state === 'uninitialised' && address !== undefined ? [joinAdvice(name, address, leader)] : [];
    }),
    ...(cutOff === undefined ? [] : [[`${cutOffAdvice} `, ...logAdvice(addresses.get(cutOff.name))]]),
  ];
}

/** The advice if no node is waiting for unseal keys. */
function adviceWithoutKeys(
  replicas: readonly BrokenReplica[],
  names: readonly Inline[],
  addresses: Addresses,
): readonly Text[] {
  const [tls, ...moreTls] = tlsLines(replicas, addresses);
  if (tls !== undefined) return [[...names, ...tls], ...moreTls];
  if (replicas.every(({ state }) => state === 'standby'))
    return [[...names, `${noLeaderAdvice} `, ...logAdvice([...addresses.values()][0])]];
  const key = autoUnsealLine(replicas);
  if (key !== undefined)
    return [[...names, key], ...exitLines(replicas), ...restartLines(replicas, addresses)];
  if (replicas.every(({ state }) => state === 'uninitialised')) return emptyStorageLines(names, addresses);
  const rejoin = rejoinLines(replicas, addresses);
  const isExplained = rejoin.length > 0 && !replicas.some(({ state }) => state === 'unreachable');
  const [first = [], ...rest] = isExplained ? rejoin : [troubleshootingLine(replicas, addresses), ...rejoin];
  return [[...names, ...first], ...rest, ...exitLines(replicas)];
}

/** Explains the first node with a TLS problem. Nodes usually share their setup, so the others are only named. */
function tlsLines(replicas: readonly BrokenReplica[], addresses: Addresses): readonly (readonly Inline[])[] {
  const [first, ...others] = replicas.filter(({ certificate, needsTls }) => certificate ?? needsTls);
  const advice = first && mismatchAdvice(first, { name: first.name, address: addresses.get(first.name) });
  if (advice === undefined) return first?.certificate ? [[certificateAdvice[first.certificate]]] : [];
  const rest = listInProse(others.map(({ name }) => name));
  return rest === '' ? [advice] : [advice, [`For the fix for ${rest}, run `, botCommand('vault doctor')]];
}

/** A Raft node exits when a write to its disk fails, so the bot sees that only as a node that doesn't answer. */
function exitLines(replicas: readonly BrokenReplica[]): readonly Text[] {
  const has = (wanted: Replica['state']): boolean => replicas.some(({ state }) => state === wanted);
  if (!has('unreachable') || has('active')) return [];
  if (replicas.some(({ isProxyError, unsealKey }) => isProxyError && !unsealKey)) return [hiddenSealAdvice];
  return [
    'A node that doesn’t answer is likely stopped or cut off. Vault also exits if it can’t write to its storage, or runs out of memory.',
  ];
}

/**
 * Returns the advice after a failed auto-unseal: find the cause, then restart Vault. The restart is needed because
 * Vault requests its auto-unseal key only at startup.
 */
function restartLines(replicas: readonly BrokenReplica[], addresses: Addresses): readonly Text[] {
  const pods = replicas
    .filter((node) => canBeUnsealed(node) || node.state === 'unreachable')
    .flatMap(({ name }) => podTarget(addresses.get(name) ?? '') ?? [])
    .filter(({ name }) => !name.startsWith('svc/'));
  const [first] = pods;
  if (first === undefined) return ['Check the Vault log for the cause, fix it, then restart Vault.'];
  const names = pods.map(({ name }) => name).join(' ');
  return [
    ['Find the cause: ', shell`kubectl logs -n ${first.namespace} ${first.name}`],
    ['After fixing it, restart Vault: ', shell`kubectl delete pod -n ${first.namespace} ${names}`],
  ];
}

/**
 * Doesn't wait until every node has answered that it is empty, because a Job may initialise Vault by then. Stopping
 * External Secrets costs nothing while Vault is down.
 */
function stopSyncLines(
  replicas: readonly BrokenReplica[],
  { stopCommands = [] }: AdviceOptions,
): readonly Text[] {
  const has = (wanted: Replica['state']): boolean => replicas.some(({ state }) => state === wanted);
  if (!has('uninitialised') || has('active') || has('sealed')) return [];
  return [
    `If Vault held secrets before, the Kubernetes Secrets may have the only copies. Stop External Secrets now, and keep Flux or Argo CD from starting it again${stopCommands.length === 0 ? '.' : ':'}`,
    ...stopCommands,
  ];
}

/**
 * Returns the advice for a Vault whose storage is empty: initialise it only if it is new. Threat: someone sees an
 * empty Vault at night and initialises it, abandoning data that could still be recovered.
 */
function emptyStorageLines(names: readonly Inline[], addresses: Addresses): readonly Text[] {
  const [address = ''] = addresses.values();
  const pod = podTarget(address);
  const onlyIfNew = 'Initialise Vault only if this is a new installation';
  return [
    [
      ...names,
      'Vault’s storage is empty. Reattach its old volumes',
      ...(pod === undefined ? [] : [' (', shell`kubectl get pvc -n ${pod.namespace}`, ' lists them)']),
      ', or restore a snapshot with docs/runbooks/restore.md.',
    ],
    pod === undefined ? `${onlyIfNew}.` : [`${onlyIfNew}: `, initCommand(address)],
  ];
}

/** Troubleshooting advice for nodes that don't report what is wrong. */
function troubleshootingLine(replicas: readonly BrokenReplica[], addresses: Addresses): readonly Inline[] {
  const silent = replicas.find(({ state }) => state === 'unreachable') ?? replicas[0];
  const pod = podTarget(addresses.get(silent?.name ?? '') ?? '');
  const stays = replicas.some(({ state }) => state === 'active')
    ? 'If this lasts more than 10 minutes, a Vault admin should investigate'
    : 'A Vault admin should investigate';
  return pod === undefined
    ? [`${stays}, starting with the Vault logs.`]
    : [`${stays}: `, shell`kubectl describe pod -n ${pod.namespace} ${pod.name}`];
}

/** Says how many key holders are needed. `people` is the number of configured holders. A sole holder may well have every key. */
function describeHoldersNeeded(replica: BrokenReplica, people: number): string {
  const left = (replica.unseal?.needed ?? 1) - keysEntered(replica);
  if (people === 0) {
    return left === 1
      ? 'One key holder must run this command'
      : `${left} key holders must each run this command`;
  }
  const held = people === 1 ? 'You hold an unseal key' : 'Each of you holds an unseal key';
  const more = keysEntered(replica) > 0 ? ' more' : '';
  if (left === 1) return `${held}. Unsealing requires one${more} key. Run this command`;
  if (people === 1) return `Unsealing requires ${left}${more} keys. Run this command once with each key`;
  const missing = left - people;
  const call =
    missing > 0 ? `, so you need to contact ${missing} more key ${plural(missing, 'holder', 'holders')}` : '';
  return `${held}. Unsealing requires ${left}${more} keys${call}. Each key holder must run this command`;
}

type BrokenReplica = Omit<Replica, 'address'>;

function keysEntered({ unseal }: BrokenReplica): number {
  return unseal?.given ?? 0;
}
