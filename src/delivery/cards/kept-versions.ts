/** Says what became of a path's leaked versions, and offers to delete those that wait for a person's decision. */

import { botCommand } from '../../core/cards/bot-command.ts';
import { type Action, formatMarkup, type Text } from '../../core/cards/card.ts';
import { listInProse, listKeys, plural } from '../../core/text.ts';
import type { LeakedVersions, TargetedDelivery, UnprovenVersions } from '../state.ts';

export function leakedVersionLines({
  path,
  deleted = [],
  kept,
  unproven,
  isRequested,
}: LeakedVersions): readonly Text[] {
  const versions = `${plural(deleted.length, 'version', 'versions')} ${listInProse(deleted.map((each) => `v${each}`))}`;
  const isKeyDeleted = isRequested && deleted.length > 0 && unproven?.code === 'protects-data';
  return [
    ...(deleted.length === 0 ? [] : [`Deleted the leaked ${versions} of ${path}.`]),
    ...(isKeyDeleted
      ? [
          `Backups and stored data may still need the old ${listKeys(unproven.keys)}. A Vault admin can undelete it until it is destroyed.`,
        ]
      : []),
    ...(unproven === undefined || isRequested ? [] : [describeUnproven(unproven)]),
    ...(kept === undefined ? [] : [formatMarkup(kept)]),
  ];
}

export function describeUnproven({ code, keys, versions }: UnprovenVersions): string {
  const kept = `${listInProse(versions.map((each) => `v${each}`))} ${plural(versions.length, 'stays', 'stay')} readable`;
  return code === 'protects-data'
    ? `Backups and stored data may need the old ${listKeys(keys)}, so the leaked ${kept}.`
    : `Nothing has tested the new ${listKeys(keys)}, so the leaked ${kept} in case you need to undo.`;
}

/** What a person gives up by deleting those versions. */
export function describeLoss({ code, keys }: UnprovenVersions): string {
  const undo = 'Undo will no longer work once the leaked versions are deleted.';
  return code === 'protects-data'
    ? `Backups and stored data may still need the old ${listKeys(keys)}. Keep a copy if they do. ${undo}`
    : `Nothing has tested the new ${listKeys(keys)}. ${undo}`;
}

/** Adds nothing unless a version waits for a person's decision. */
export function withKeptVersionActions(
  { target, leakedVersions = [] }: TargetedDelivery,
  others: readonly Action[] | undefined,
): { readonly actions?: readonly Action[] } {
  const isWaiting = leakedVersions.some(({ unproven, isRequested }) => unproven && !isRequested);
  return isWaiting ? { actions: keptVersionActions([target], others) } : {};
}

const maxPreviews = 3;

/** People press the first button without reading, so another one always comes before the previews. */
export function keptVersionActions(
  targets: readonly string[],
  others: readonly Action[] = [],
): readonly Action[] {
  const previews = targets.slice(0, maxPreviews).map((target) => ({
    label: `Delete the leaked versions of ${target}…`,
    command: botCommand('secret sync', { target, deleteLeaked: true }).with({ dryRun: true }),
  }));
  const first =
    others.length > 0 || targets.length === 0
      ? others
      : [{ label: 'To-do list', command: botCommand('secret todo') }];
  return [...first, ...previews];
}
