/** `vault unseal`: shows key holders how to unseal Vault. */

import { z } from 'zod';
import { waitAtMost } from '../../../src/core/async/promises.ts';
import type { Card } from '../../../src/core/cards/card.ts';
import { targetCommandsInCard } from '../../../src/core/cards/commands.ts';
import { type ChatelaineError, errorBeforeChange } from '../../../src/core/errors.ts';
import { findUnwatchedPeers, type UnwatchedPeer } from '../../../src/core/ports/raft-members.ts';
import type { Replica, Vault } from '../../../src/core/ports/vault.ts';
import { quote } from '../../../src/core/sanitize.ts';
import { type CommandContext, defineCommand } from '../../../src/interfaces/dispatcher/command.ts';
import { canBeUnsealed, needsUnsealKeys } from '../../../src/workflows/health/seal-state.ts';
import { sealedNamespaceOf } from '../../../src/workflows/health/wording.ts';
import { combineVaultCards, selectVaults, vaultArgument } from '../select-vaults.ts';
import { autoUnsealCard, guideCard, namespaceCard, nothingToUnseal, withUnwatched } from './cards.ts';

const schema = z.object({
  replica: z.string().min(1).max(63).optional().meta({
    title: 'Node',
    description: 'Vault node (default: all sealed nodes)',
  }),
  vault: vaultArgument('all'),
});

declare module '../../../src/core/cards/bot-command.ts' {
  interface CommandArguments {
    'vault unseal': z.input<typeof schema>;
  }
}

/** The command never accepts an unseal key. Input that looks like a key is refused before it is parsed. */
export const unseal = defineCommand({
  name: 'vault unseal',
  notDone: () => 'Couldn’t show the unseal instructions',
  summary: 'Show unseal instructions and progress',
  details: [
    'Shows the unseal command for each sealed Vault node. Run the command in your own terminal, and enter your unseal key at the prompt. Never send an unseal key to Chatelaine.',
  ],
  guide: 'runbooks/sealed-vault.md',
  examples: ['vault unseal', 'vault unseal vault-1'],
  permission: 'read',
  spansMounts: true,
  writes: false,
  args: schema,
  positional: ['replica'],
  async handler(context, { replica: typed, vault: vaultName }) {
    const selected = await Promise.all(
      selectVaults(context, 'read', vaultName).map(async ({ name, recordName, views: [{ vault }] }) => {
        const all = await vault.replicas(context.call);
        return { name, recordName, all, unwatched: await readUnwatched(vault, all, context) };
      }),
    );
    const cards = selected.flatMap(({ name, recordName, all, unwatched }) => {
      const nodes = all.filter((each) => typed === undefined || each.name === typed);
      // `/vault unseal staging` names a Vault instead of a node.
      const requested = nodes.length === 0 && typed === name ? all : nodes;
      if (requested.length === 0) return [];
      const card = withUnwatched(unsealCard(requested, all), unwatched, all, recordName);
      // The bot can reach a node at an in-cluster URL only if the node runs in the bot's own cluster.
      return [{ name, card: targetCommandsInCard(card, { cluster: context.fleet.home }) }];
    });
    if (cards.length === 0)
      throw unknownReplica(
        typed ?? '',
        selected.flatMap(({ all }) => all),
      );
    const allWell = 'All Vault servers are unsealed';
    return { card: combineVaultCards(cards, { command: 'vault unseal', allWell }) };
  },
});

/** Only the leader knows the members, and the key holders mustn't wait for a Vault that hangs. */
async function readUnwatched(
  vault: Vault,
  nodes: readonly Replica[],
  { clock, call }: CommandContext,
): Promise<readonly UnwatchedPeer[]> {
  if (!nodes.some(({ state }) => state === 'active')) return [];
  const raft = await waitAtMost(clock, raftWaitMs, vault.raft(call));
  return raft === undefined ? [] : findUnwatchedPeers(raft, nodes);
}

const raftWaitMs = 3_000;

function unsealCard(requested: readonly Replica[], all: readonly Replica[]): Card {
  const namespace = sealedNamespaceOf(requested);
  if (namespace !== undefined) return namespaceCard(namespace, requested);
  if (requested.some(needsUnsealKeys)) return guideCard(requested, all);
  return requested.some(canBeUnsealed) ? autoUnsealCard(requested, all) : nothingToUnseal(requested, all);
}

function unknownReplica(name: string, all: readonly Replica[]): ChatelaineError {
  return errorBeforeChange({
    code: 'bad-argument',
    activity: 'looking up the Vault node',
    problem: `there is no Vault node named ${quote(name)}`,
    next: `Available nodes: ${[...new Set(all.map((each) => each.name))].join(', ')}.`,
  });
}
