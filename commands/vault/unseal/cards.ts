/** The cards of `vault unseal`. */

import { botCommand } from '../../../src/core/cards/bot-command.ts';
import type { Action, Card, Text } from '../../../src/core/cards/card.ts';
import {
  hasNodeList,
  listingAdvice,
  type UnwatchedPeer,
  unhealthyPeerLines,
} from '../../../src/core/ports/raft-members.ts';
import { type Replica, unsealCommand } from '../../../src/core/ports/vault.ts';
import { migrationAdvice } from '../../../src/core/ports/vault-nodes.ts';
import { listInProse, plural } from '../../../src/core/text.ts';
import { instructions } from '../../../src/workflows/health/instructions.ts';
import { canBeUnsealed, needsUnsealKeys } from '../../../src/workflows/health/seal-state.ts';
import {
  describeOutage,
  describeProblem,
  describeReplica,
  describeShares,
} from '../../../src/workflows/health/wording.ts';

/** Red if Vault can't serve secrets, as in the alert. */
function stateOf(all: readonly Replica[]): Card['state'] {
  return describeOutage(all) === undefined ? 'warning' : 'failure';
}

function adviceFor(replicas: readonly Replica[]): readonly Text[] {
  return instructions(replicas, [], {
    addresses: new Map(replicas.map(({ name, address }) => [name, address])),
  });
}

/** Explains nodes that have a problem, but aren't known to be sealed. */
function problemLines(requested: readonly Replica[], all: readonly Replica[]): readonly Text[] {
  const isSilent = requested.some(({ state }) => state === 'unreachable');
  return [
    ...(isSilent ? ['Chatelaine can’t tell whether a node is sealed until that node responds.'] : []),
    ...adviceFor(all),
  ];
}

export function autoUnsealCard(replicas: readonly Replica[], all: readonly Replica[]): Card {
  return {
    state: stateOf(all),
    title: `${describeProblem({ replicas })} despite auto-unseal`,
    lines: adviceFor(replicas),
    actions: [checkAgainButton],
  };
}

export function namespaceCard(namespace: string, replicas: readonly Replica[]): Card {
  return {
    state: 'failure',
    title: `The Vault namespace ${namespace} needs to be unsealed`,
    lines: instructions(replicas, [], { addresses: new Map() }),
    actions: [checkAgainButton],
  };
}

const checkAgainButton: Action = { label: 'Check again', command: botCommand('vault unseal') };

/**
 * The card for when none of the requested nodes is known to be sealed. Unreachable nodes and other nodes may still be
 * sealed.
 */
export function nothingToUnseal(requested: readonly Replica[], all: readonly Replica[]): Card {
  const problem = describeProblem({ replicas: requested });
  const others = describeProblem({ replicas: all.filter((each) => !requested.includes(each)) });
  const name = requested.length === all.length ? 'Vault' : listInProse(requested.map((each) => each.name));
  if (all.every(({ state }) => state === 'standby'))
    return {
      state: 'warning',
      title: 'Vault is unsealed, but has no leader',
      lines: adviceFor(all),
      actions: [{ label: 'Vault status', command: botCommand('vault status') }],
    };
  return {
    state: problem === '' && others === '' ? 'success' : 'warning',
    title: problem === '' ? `${name} is unsealed` : problem,
    lines: [
      ...(problem === '' ? [] : problemLines(requested, all)),
      ...requested.map((each) => `${describeReplica(each)}.`),
      ...(others === '' ? [] : [`Other nodes: ${others}.`]),
    ],
    actions: problem === '' && others === '' ? [] : [checkAgainButton],
  };
}

/** Vault can't be called unsealed while Raft has members that the bot doesn't poll. */
export function withUnwatched(
  card: Card,
  peers: readonly UnwatchedPeer[],
  nodes: readonly Replica[],
  otherVault: string | undefined,
): Card {
  if (peers.length === 0) return card;
  const names = listInProse(peers.map(({ name }) => name));
  const title = `Can’t tell whether ${names} ${plural(peers.length, 'is', 'are')} unsealed`;
  const advice = hasNodeList(nodes) ? [listingAdvice(peers, nodes, otherVault)] : [];
  return {
    ...card,
    ...(card.state === 'success' && { state: 'warning', title, actions: [checkAgainButton] }),
    lines: [...(card.lines ?? []), ...unhealthyPeerLines(peers), ...advice],
  };
}

export function guideCard(replicas: readonly Replica[], all: readonly Replica[]): Card {
  const sealed = replicas.filter(needsUnsealKeys);
  const names = listInProse(sealed.map(({ name }) => name));
  return {
    state: stateOf(all),
    title: `${names} ${plural(sealed.length, 'needs', 'need')} to be unsealed`,
    lines: [
      ...(sealed.some(({ isMigrating }) => isMigrating) ? [migrationAdvice] : []),
      `Ask the key holders to run the following ${plural(sealed.length, 'command', 'commands')} and enter their unseal key at the prompt:`,
      ...sealed.map((replica): Text => {
        const shares = describeShares(replica);
        return [`${replica.name}${shares && ` (${shares})`}: `, unsealCommand(replica.address, replica)];
      }),
      'A node is unsealed once enough keys have been entered. Never pass a key as an argument or paste it into a chat.',
    ],
    actions: [checkAgainButton],
    details: replicas.filter((each) => !canBeUnsealed(each)).map((each) => `${describeReplica(each)}.`),
  };
}
