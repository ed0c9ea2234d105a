/** `vault confirm`: records that a person checked a recovery prerequisite that the bot can't check. */

import { z } from 'zod';
import { botCommand } from '../../src/core/cards/bot-command.ts';
import type { Card } from '../../src/core/cards/card.ts';
import { ChatelaineError } from '../../src/core/errors.ts';
import { noteSteps, planSettings } from '../../src/core/plan.ts';
import { shownVaultName } from '../../src/core/ports/fleet.ts';
import { type CommandContext, defineCommand } from '../../src/interfaces/dispatcher/command.ts';
import { noteProblem } from '../../src/workflows/health/confirmation-note.ts';
import {
  confirmable,
  confirmationTexts,
  currentKeyShares,
} from '../../src/workflows/health/confirmations.ts';
import { aboutVault } from '../../src/workflows/health/named-vault.ts';
import { confirmDataCommand, restartLines } from '../../src/workflows/lost-data/cards.ts';
import {
  type OpenLoss,
  readOpenLosses,
  saveConfirmation,
} from '../../src/workflows/lost-data/open-losses.ts';
import { type SelectedVault, selectVaults, vaultArgument } from './select-vaults.ts';

const schema = z.object({
  item: z.enum([...confirmable, 'data']).meta({
    title: 'Check',
    description: 'The check that you completed',
    meanings: {
      'restore-drill': 'you restored a snapshot into an empty cluster and read its data',
      shares: 'you have your unseal key, and it is stored outside the cluster',
      'age-key': 'a backup of the age key can decrypt the secrets in Git',
      'root-token': 'the root token has been revoked',
      'audit-device': 'an audit device is enabled, and its log is retained',
      data: 'after a data loss, Vault has every value that you need',
    },
  }),
  note: z.string().max(200).optional().meta({
    title: 'Note',
    description: 'Note to save with the check. Anyone with the read permission can see it',
    isFreeText: true,
  }),
  vault: vaultArgument('the main Vault'),
});

declare module '../../src/core/cards/bot-command.ts' {
  interface CommandArguments {
    'vault confirm': z.input<typeof schema>;
  }
}

/** A confirmation is stored with its author and time, and expires after a fixed period. */
export const confirm = defineCommand({
  name: 'vault confirm',
  notDone: () => 'Couldn’t save your confirmation',
  summary: 'Mark a disaster recovery check as done',
  details: [
    'Some items on the disaster recovery checklist must be checked manually. Use this command to record that you have completed one of them. For example, if you hold an unseal key, confirm the “shares” check to record that you still have your key.',
    'After an alert that Vault has lost data, confirm “data” to resume syncs and scheduled rotations.',
    'Never put a key or token in --note. This command works even while changes are frozen.',
  ],
  guide: 'snapshots.md',
  examples: ['vault confirm age-key', 'vault confirm restore-drill --note "restored to a test cluster"'],
  permission: 'confirm',
  spansMounts: true,
  writes: true,
  runsOnce: true,
  needsPerson: () => true,
  // Allowed because the command changes no secret, only the bot's own record, and disaster recovery happens during a
  // freeze.
  allowedWhileFrozen: true,
  args: schema,
  positional: ['item'],
  async handler(context, { item, note, vault: typed }) {
    const { actor, recovery, fleet, call } = context;
    const [selected] = selectVaults(context, 'confirm', typed ?? shownVaultName(fleet, fleet.main.vault)) as [
      SelectedVault,
    ];
    const { name, recordName: vault } = selected;
    const problem = note === undefined ? undefined : noteProblem(note);
    if (problem !== undefined)
      throw refusal(
        `the note can’t be saved, because ${problem}`,
        'Reword the note and try again. If the note did contain a secret, treat the secret as leaked and delete your message.',
      );
    if (item === 'data') return { card: aboutVault(name, await confirmData(context, selected, note)) };
    const holders = recovery.shareHolders;
    if (item === 'shares' && holders.length > 0 && !holders.some(({ id }) => id === actor.id))
      throw refusal(
        'only unseal key holders can confirm this check, and you aren’t listed as a key holder',
        'Ask an admin to add you to `recovery.shareHolders`.',
      );
    context.reviewPlan([
      { action: 'save-record', name: item, vault: name, settings: planSettings({ note }) },
    ]);
    const keyShares =
      item === 'shares' ? currentKeyShares(await selected.views[0].vault.replicas(call)) : undefined;
    const { at } = await recovery.confirmations.record(item, { by: actor, note, vault, keyShares }, call);
    const { title, claim, validDays } = confirmationTexts[item];
    const until = new Date(Date.parse(at) + validDays * 86_400_000).toISOString();
    return {
      card: aboutVault(name, {
        state: 'success',
        title: `Confirmed: ${title.toLowerCase()}`,
        lines: [
          `You confirmed that ${claim}.`,
          [
            'This confirmation is valid until ',
            { time: until },
            item === 'shares' ? '. Confirm again if the keys are replaced.' : '.',
          ],
        ],
        actions: [{ label: 'Show checklist', command: botCommand('vault readiness') }],
      }),
    };
  },
});

const dataWarning =
  'Only continue if Vault has every value that you need. The next sync replaces the values in the Kubernetes Secrets with those in Vault.';

async function confirmData(
  context: CommandContext,
  { name, recordName, views }: SelectedVault,
  note: string | undefined,
): Promise<Card> {
  const { records, actor, call } = context;
  const losses = await readOpenLosses(records, call);
  const loss = losses.find(({ instance }) => instance === recordName);
  if (loss === undefined) {
    context.reviewPlan([]);
    return nothingToConfirmCard(context, losses);
  }
  // The incident is part of the plan's ID, so an old preview can't confirm a later loss.
  const settings = planSettings({ incident: loss.incident.number, note });
  context.reviewPlan([
    { action: 'save-record', name: 'data', vault: name, settings },
    ...noteSteps('data', [dataWarning]),
  ]);
  await saveConfirmation(
    records,
    loss,
    { by: actor, at: new Date(context.clock.now()).toISOString(), note },
    call,
  );
  return {
    state: 'success',
    title: 'Confirmed: Vault’s data is complete',
    lines: [
      'Chatelaine will resume syncs and scheduled rotations.',
      ...restartLines(views.flatMap(({ secretSync }) => secretSync.syncHealth())),
    ],
  };
}

function nothingToConfirmCard(context: CommandContext, losses: readonly OpenLoss[]): Card {
  const held = selectVaults(context, 'confirm', undefined).filter(({ recordName }) =>
    losses.some(({ instance }) => instance === recordName),
  );
  return {
    state: 'info',
    title: 'Nothing to confirm',
    lines: [
      `No alert about lost data is open${losses.length > 0 ? ' for this Vault' : ''}.`,
      ...held.map(({ name }) => [
        `The ${name} Vault is still on hold. Once its data is complete, run `,
        confirmDataCommand(name),
      ]),
    ],
  };
}

function refusal(problem: string, next: string): ChatelaineError {
  return new ChatelaineError({
    code: 'bad-argument',
    activity: 'confirming',
    problem,
    state: 'Nothing was recorded.',
    next,
  });
}
