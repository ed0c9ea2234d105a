/** What every message says about a Vault that may have lost data. */

import { type BotCommand, botCommand } from '../../core/cards/bot-command.ts';
import type { Card, Text } from '../../core/cards/card.ts';
import { type SyncHealth, scaleControllerCommands } from '../../core/ports/sync-health.ts';
import { uniqueBy } from '../../core/unique-by.ts';
import type { DataLoss } from './record.ts';

export const lossTitles: Readonly<Record<DataLoss['code'], string>> = {
  'other-cluster': 'Vault was replaced or initialised again, and may have lost its data',
  'older-data': 'Vault has lost recent changes',
};

const otherVaultLines = [
  'Did you restore Vault after giving a rebuilt cluster first values? Then keep Vault’s values, and don’t copy those of the Secrets or pods: see docs/runbooks/restore.md#after-a-rebuild.',
  'If you meant to move to a new Vault or OpenBao, don’t restore or empty it. Check the copy with docs/runbooks/restore.md#after-a-migration instead.',
];

/** Names no path, so that anyone may see it. */
export function lossCard({ code }: DataLoss, health: readonly SyncHealth[], vault: string | undefined): Card {
  const confirmCommand = confirmDataCommand(vault);
  return {
    state: 'failure',
    title: lossTitles[code],
    lines: [
      'The Kubernetes Secrets may have the only copies, and a sync can overwrite or delete them. Stop External Secrets now, and keep Flux or Argo CD from starting it again:',
      ...scaleLines(health, 0),
      [
        'Then follow docs/runbooks/restore.md. Chatelaine starts no resync or scheduled rotation until someone runs ',
        confirmCommand,
      ],
      ...(code === 'other-cluster' ? otherVaultLines : []),
    ],
    actions: [{ label: 'Resume syncs', command: confirmCommand.with({ plan: 'ask' }) }],
  };
}

export function confirmDataCommand(vault: string | undefined): BotCommand {
  return botCommand('vault confirm', { item: 'data', vault });
}

export function restartLines(health: readonly SyncHealth[]): readonly Text[] {
  return [
    'If you stopped External Secrets, start it again with its earlier number of replicas, and resume Flux or Argo CD:',
    ...scaleLines(health, 1),
  ];
}

export function scaleLines(health: readonly SyncHealth[], replicas: 0 | 1): readonly Text[] {
  const clusters = health.length === 0 ? [{}] : uniqueBy(health, ({ cluster = '' }) => cluster);
  return clusters.flatMap((each) => scaleControllerCommands(each, replicas));
}
