/** `vault readiness`: shows whether Vault could be restored after a disaster. */

import { z } from 'zod';
import type { Card } from '../../../src/core/cards/card.ts';
import { commandExample } from '../../../src/core/cards/message.ts';
import { isKnownError } from '../../../src/core/errors.ts';
import { count } from '../../../src/core/text.ts';
import { readinessSteps } from '../../../src/features/snapshots/readiness.ts';
import { defineCommand } from '../../../src/interfaces/dispatcher/command.ts';
import { combineVaultCards, selectVaults, vaultArgument } from '../select-vaults.ts';
import { readinessCard } from './cards.ts';

const schema = z.object({ vault: vaultArgument('all') });

declare module '../../../src/core/cards/bot-command.ts' {
  interface CommandArguments {
    'vault readiness': z.input<typeof schema>;
  }
}

/** Each prerequisite is either checked by the bot or confirmed by a person. */
export const readiness = defineCommand({
  name: 'vault readiness',
  notDone: () => 'Couldn’t check whether Vault can be restored',
  summary: 'Show the disaster recovery checklist for Vault',
  details: [
    `Chatelaine checks that a recent snapshot exists and that the Vault nodes are unsealed. The other items on the checklist are manual checks, such as restoring a snapshot to a test cluster. When you complete a manual check, record it with ${commandExample('vault confirm')}.`,
    'Most confirmations expire after 90 days. The checks of the root token and the audit device expire after 180 days.',
  ],
  guide: 'snapshots.md',
  examples: ['vault readiness'],
  permission: 'read',
  spansMounts: true,
  writes: false,
  args: schema,
  positional: [],
  async handler(context, { vault: vaultName }) {
    const { recovery, clock, call } = context;
    const { shareHolders, maxAgeMs, docsUrl } = recovery;
    const results = await Promise.all(
      selectVaults(context, 'read', vaultName).map(async ({ name, recordName, views: [view] }) => {
        const isMain = recordName === undefined;
        const unwatched = isMain
          ? 'no snapshot CronJob is configured'
          : 'Chatelaine only manages snapshots of the main Vault, so you need to back up this one yourself';
        const [replicas, snapshots, confirmations] = await Promise.all([
          view.vault.replicas(call),
          orReason(view.snapshots?.status(call) ?? unwatched),
          orReason(recovery.confirmations.list(call, recordName)),
        ]);
        const facts = { now: clock.now(), snapshots, maxAgeMs, replicas, confirmations, shareHolders };
        const card = readinessCard(readinessSteps({ ...facts, vault: recordName }), docsUrl);
        // Remove the snapshot button from the cards of other Vaults, because it always takes a snapshot of the main
        // Vault.
        return { name, card: isMain ? card : { ...card, actions: [] }, confirmations };
      }),
    );
    const isUnchecked = results.some(({ confirmations }) => typeof confirmations === 'string');
    const card = combineVaultCards(results, {
      command: 'vault readiness',
      allWell: 'Every Vault can be restored after a disaster',
    });
    const configured = new Set(context.fleet.mounts.map(({ vault }) => vault)).size;
    return {
      card: vaultName === undefined ? withHiddenVaults(card, configured - results.length) : card,
      facts: () => ({ unchecked: isUnchecked ? ['confirmations'] : [] }),
    };
  },
});

/** Keeps the card from reporting success if the user's grants hide some of the Vaults that they asked about. */
function withHiddenVaults(card: Card, hidden: number): Card {
  if (hidden <= 0) return card;
  const line = `Skipped ${count(hidden, 'other Vault')} that you don’t have access to.`;
  return { ...card, state: 'warning', lines: [line, ...(card.lines ?? [])] };
}

/** Returns the result, or the reason why it can't be read. */
async function orReason<Result>(result: Promise<Result> | string): Promise<Result | string> {
  try {
    return await result;
  } catch (error) {
    if (!isKnownError(error)) throw error;
    return error.problem;
  }
}
