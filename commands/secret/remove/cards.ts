/** The preview card of `secret remove`. */

import { botCommand } from '../../../src/core/cards/bot-command.ts';
import type { Card } from '../../../src/core/cards/card.ts';
import { VaultPath } from '../../../src/core/names/names.ts';
import { listKeys } from '../../../src/core/text.ts';
import { withShellCommands } from '../../../src/features/pull-requests/cards.ts';
import type { Removal } from '../../../src/features/pull-requests/plan/removal.ts';
import { proposalSubject } from '../../../src/workflows/proposals/proposal.ts';

export function previewCard(
  { state, users }: Removal,
  { path, mount }: { readonly path?: VaultPath | undefined; readonly mount?: string | undefined },
): Card {
  const { progress, files } = state;
  const { target, properties, reason } = progress;
  const category = progress.category === 'application' ? undefined : progress.category;
  return {
    state: 'info',
    title: `Remove ${proposalSubject(progress)}? Nothing has changed yet`,
    fields: [
      {
        label: 'Removes',
        value: `${properties.length === 0 ? '' : `${listKeys(properties)} from `}${progress.kind} ${target}`,
      },
      { label: 'In Git', value: files.map(({ path }) => path).join(', ') },
      {
        label: 'In Vault',
        value:
          progress.where === undefined
            ? 'nothing will be deleted'
            : `${progress.where} will be deleted after the merge, unless something else still reads it. A Vault admin can restore it`,
      },
      {
        label: 'Used by',
        value: users.join(', ') || 'no workloads found',
      },
    ],
    lines: progress.notes.map(withShellCommands),
    actions: [
      {
        label: 'Open a pull request',
        command: botCommand('secret remove', {
          target,
          properties,
          category,
          path,
          mount,
          reason,
          confirm: true,
        }),
        confirms: true,
      },
    ],
  };
}
