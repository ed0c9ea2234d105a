/** The card that shows how to copy an app's values into Vault. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Card, Text } from '../../../core/cards/card.ts';
import { errorLines } from '../../../core/cards/error-card.ts';
import { parseShellCommand } from '../../../core/cards/shell-command.ts';
import { listInProse, listKeys, plural } from '../../../core/text.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import type { MoveInState } from './state.ts';

export function moveInCard(state: MoveInState, { fault }: OperationStatus): Card {
  const { target, missing, until } = state;
  const again = botCommand('secret new', { target });
  if (fault !== undefined)
    return {
      state: 'failure',
      title: `${target} hasn’t finished moving to Vault`,
      lines: errorLines(fault),
      actions: [{ label: 'Status', command: botCommand('secret status', { target }) }],
    };
  if (missing !== undefined)
    return {
      state: 'warning',
      title: `Vault now has some of the values of ${target}`,
      lines: [
        `It still lacks ${listInProse(missing)}. Chatelaine hasn’t generated, synced or restarted anything.`,
      ],
      actions: [{ label: 'Provide the rest', command: again, style: 'primary' }],
    };
  return {
    state: 'working',
    title: `Copy the values of ${target} into Vault`,
    lines: [
      ...instructions(state),
      'Chatelaine will then sync, restart the app and verify its pods. Afterwards, stop whatever made the old Secret from updating it.',
      ['This request expires ', { time: until }, '.'],
    ],
  };
}

function instructions({
  command,
  cluster,
  secrets,
  isOnlyInPods,
  mount,
  paths,
}: MoveInState): readonly Text[] {
  const source = `the ${plural(secrets.length, 'Secret', 'Secrets')} ${listInProse(secrets)}`;
  const parsed = command === undefined ? undefined : parseShellCommand(command);
  if (parsed !== undefined)
    return [
      `Run this in Bash, Zsh or fish, with jq and your own logins. It copies ${source} without printing a value, and writes nothing if one would be changed or dropped.`,
      [{ ...parsed, cluster }],
      'If the Secret no longer exists, only the pods have the values. Don’t restart them, and copy the values from there by hand.',
    ];
  return [
    isOnlyInPods
      ? `Only the running pods still have the values of ${source}, so don’t restart them. Copy these from their variables or files, in one write for each path:`
      : `The ExternalSecret merges, combines or converts values, or Vault already has some. Compare its spec with ${source}, and copy these by hand, in one write for each path:`,
    ...paths.map(
      ({ path, keys }) => `• ${mount}/${path}: ${keys.length === 0 ? 'every key' : listKeys(keys)}`,
    ),
    'Unless it merges, the first sync drops every key that the ExternalSecret doesn’t produce, so check that none is left out.',
  ];
}
