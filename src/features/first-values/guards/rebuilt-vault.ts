/** The guard against new values in a Vault that has replaced the one that a person called new. */

import { isUnanswered } from '../../../core/async/decision.ts';
import { attempt } from '../../../core/async/interruption.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import { hasNeverSynced } from '../../../keys/selection/missing.ts';
import type { Guard, GuardContext, GuardFinding } from '../../../workflows/gate/guard.ts';
import {
  entryOfMount,
  mayCallNew,
  newInstallationLabel,
  newInstallations,
  rememberAsNew,
} from '../new-installation.ts';

export const rebuiltVault: Guard = async ({ creations }, context) => {
  const { secretSync, call } = context;
  const isFirst = creations.some(
    ({ path, generated }) => generated.length > 0 && secretSync.readersOf(path).some(hasNeverSynced),
  );
  if (!isFirst) return [];
  return attempt(call, () => compareWithKnown(context)).recover((error) =>
    isUnanswered(error) ? [unchecked] : [],
  );
};

const unchecked: GuardFinding = { code: 'data-unchecked', subject: '', names: [] };

async function compareWithKnown(context: GuardContext): Promise<readonly GuardFinding[]> {
  const { vault, records, call } = context;
  const stored = await records.of(newInstallations).get(call);
  const known = stored?.record?.filter((each) => each.endsWith(` ${vault.mount}`)) ?? [];
  if (known.length === 0) return [];
  const entry = await entryOfMount(context);
  if (entry === undefined) return [unchecked];
  if (known.includes(entry)) return [];
  return [
    {
      code: 'rebuilt-vault',
      subject: vault.mount,
      names: [vault.mount],
      instead: { label: 'Vault status', command: botCommand('vault status') },
      ...(mayCallNew(context) && {
        lasting: { label: newInstallationLabel, save: () => rememberAsNew(context, entry) },
      }),
    },
  ];
}
