/** Advises going back to the version that last worked, in the same words for every message. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Action, Inline } from '../../../core/cards/card.ts';
import type { WayBack } from '../../../keys/state/way-back.ts';

const obstacles: Readonly<Record<NonNullable<WayBack['obstacle']>, string>> = {
  leaked: 'it has a value that was reported as leaked. Don’t go back to it. Write a working value instead',
  dead: 'it has a value that was revoked or has expired. Write a working value instead',
  unreadable: 'Vault can no longer read it. Write a working value instead',
};

export function describeWayBack(target: string, wayBack: WayBack): readonly Inline[] {
  const { path, broke, version, obstacle } = wayBack;
  const verb = broke === 'sync' ? 'synced' : 'worked';
  const changed = `${path} was changed outside Chatelaine`;
  if (version === undefined)
    return [
      `${changed}, which can’t tell which version last ${verb}. Correct it in Vault, or choose a version from `,
      botCommand('secret history', { target }),
      '.',
    ];
  const last = `${changed}. The last version that ${broke === 'sync' ? 'synced' : 'is known to have worked'} is v${version}`;
  if (obstacle !== undefined) return [`${last}, but ${obstacles[obstacle]}.`];
  return [`${last}. To go back to it, run `, botCommand('secret undo', { target, path, version }), '.'];
}

/** Empty unless the version is known, and safe to restore. */
export function wayBackActions(target: string, wayBack: WayBack | undefined): readonly Action[] {
  if (wayBack?.version === undefined || wayBack.obstacle !== undefined) return [];
  const { path, version } = wayBack;
  return [{ label: `Undo to v${version}`, command: botCommand('secret undo', { target, path, version }) }];
}
