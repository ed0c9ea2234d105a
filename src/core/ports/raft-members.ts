/** Compares Raft's members with the configured nodes, for the alerts, the commands and the doctor. */

import type { Inline } from '../cards/card.ts';
import { listInProse, plural } from '../text.ts';
import type { RaftPeer, RaftStatus, Replica } from './vault.ts';

type Node = Pick<Replica, 'name' | 'address'>;

export type UnwatchedPeer = Pick<RaftPeer, 'name' | 'healthy'>;

/** Without a list, the only node is `vault.address`, under the name of its host. */
export function hasNodeList(nodes: readonly Node[]): boolean {
  return nodes.length > 1 || nodes.some(({ name, address }) => name !== hostOf(address));
}

/**
 * The Raft members whose seal the bot doesn't poll. Without a list, the nodes may have no addresses that the bot can
 * reach, so only an unhealthy member counts.
 */
export function findUnwatchedPeers(raft: RaftStatus, nodes: readonly Node[]): readonly UnwatchedPeer[] {
  if (raft.state === 'unknown') return [];
  if (!hasNodeList(nodes)) return raft.peers.filter(({ healthy }) => !healthy);
  const unmatched = raft.peers.filter(({ name }) => !nodes.some((node) => namesOf(node).includes(name)));
  // Raft's node IDs needn't be the configured names, so only a larger number shows that a node is missing.
  return raft.peers.length > nodes.length ? unmatched : [];
}

/** The configured nodes that don't answer, and aren't Raft members. That is only known if every member has a configured name. */
export function findFormerPeers(
  raft: RaftStatus,
  nodes: readonly (Node & Pick<Replica, 'state' | 'certificate' | 'needsTls'>)[],
): readonly string[] {
  if (raft.state === 'unknown' || raft.peers.length === 0) return [];
  const members = raft.peers.map(({ name }) => nodes.find((node) => namesOf(node).includes(name)));
  if (members.includes(undefined)) return [];
  return nodes
    .filter((each) => each.state === 'unreachable' && !members.includes(each))
    .filter(({ certificate, needsTls }) => certificate === undefined && !needsTls)
    .map(({ name }) => name);
}

export function formerPeerAdvice(
  names: readonly string[],
  otherVault: string | undefined,
): readonly Inline[] {
  const [are, them] = [plural(names.length, 'is', 'are'), plural(names.length, 'it', 'them')];
  return [
    `${listInProse(names)} ${are} not in Vault’s Raft cluster. If you removed ${them} on purpose, delete ${them} from `,
    ...nodeListSetting(otherVault),
    ' in Chatelaine’s configuration. Otherwise, see docs/runbooks/lost-node.md.',
  ];
}

function nodeListSetting(otherVault: string | undefined): readonly Inline[] {
  return otherVault === undefined
    ? [{ code: 'vault.replicas' }]
    : [{ code: 'replicas' }, ` for Vault ${otherVault}`];
}

function hostOf(address: string): string {
  return URL.parse(address)?.hostname ?? '';
}

function namesOf({ name, address }: Node): readonly string[] {
  return [name, hostOf(address).split('.')[0] ?? name];
}

/** Returns text like `vault-1 and vault-2 aren’t in the bot’s list of Vault nodes`. */
export function describeUnlistedPeers(peers: readonly UnwatchedPeer[]): string {
  const names = listInProse(peers.map(({ name }) => name));
  return `${names} ${plural(peers.length, 'isn’t', 'aren’t')} in the bot’s list of Vault nodes`;
}

export function unhealthyPeerLines(peers: readonly UnwatchedPeer[]): readonly string[] {
  return peers
    .filter(({ healthy }) => !healthy)
    .map(({ name }) => `Raft reports that ${name} is unhealthy, so it may be sealed, down or cut off.`);
}

/** `otherVault` is the Vault's name, unless it is the main one. */
export function listingAdvice(
  peers: readonly UnwatchedPeer[],
  nodes: readonly Node[],
  otherVault: string | undefined,
): readonly Inline[] {
  return [
    `Chatelaine can’t see whether ${listInProse(peers.map(({ name }) => name))} ${plural(peers.length, 'is', 'are')} sealed. In its configuration, add to `,
    ...nodeListSetting(otherVault),
    ...peers.flatMap(({ name }, index): Inline[] => [
      index === 0 ? ': ' : ' and ',
      { code: `{ name: ${name}, address: ${guessAddress(name, nodes)} }` },
    ]),
  ];
}

/** The pods of a StatefulSet differ only in the first label of their host. */
function guessAddress(name: string, nodes: readonly Node[]): string {
  const sibling = nodes.find((each) => hostOf(each.address).startsWith(`${each.name}.`));
  const stemOf = (pod: string): string | undefined => /^([a-z][a-z\d-]*)-\d+$/.exec(pod)?.[1];
  const isSibling = sibling && stemOf(name) !== undefined && stemOf(name) === stemOf(sibling.name);
  return isSibling ? sibling.address.replace(`//${sibling.name}.`, `//${name}.`) : 'URL';
}
