/** Says what became of a path's leaked versions, and offers to delete those that wait for a person's decision. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import { type Action, formatMarkup, type Text } from '../../../core/cards/card.ts';
import { listInProse, listKeys, plural, quoteIfWord } from '../../../core/text.ts';
import type { LeakedVersions, TargetedDelivery, UnprovenVersions } from '../state.ts';

const listVersions = (versions: readonly number[]): string => listInProse(versions.map((each) => `v${each}`));

/** Ends a result with what became of the leaked versions, and with the leak that comes next. */
export function leakLines(state: TargetedDelivery): readonly Text[] {
  const { target, leakedVersions = [], unconfirmedLeaks = [], openLeak } = state;
  const lines = [
    ...leakedVersions.flatMap(leakedVersionLines),
    ...unconfirmedLeaks.map(
      ({ path, key }): Text => [
        `The leak of ${quoteIfWord(key)} stays open. Once nothing has the old value, confirm that with `,
        botCommand('secret revoked', { target, properties: [key], path, unused: true }),
        '.',
      ],
    ),
  ];
  if (openLeak === undefined) return lines;
  const step = openLeak.needsRevoking
    ? 'Revoke it where it was issued, then enter a new one.'
    : 'The to-do list has the next step.';
  return [...lines, `Vault still has the leaked ${quoteIfWord(openLeak.key)}. ${step}`];
}

export function describeDeletion({ path, deleted = [] }: Pick<LeakedVersions, 'path' | 'deleted'>): string {
  return `Deleted the leaked ${plural(deleted.length, 'version', 'versions')} ${listVersions(deleted)} of ${path}`;
}

function leakedVersionLines({
  path,
  deleted = [],
  kept,
  unproven,
  isRequested,
}: LeakedVersions): readonly Text[] {
  const isKeyDeleted = isRequested && deleted.length > 0 && unproven?.code === 'protects-data';
  return [
    ...(deleted.length === 0 ? [] : [`${describeDeletion({ path, deleted })}.`]),
    ...(isKeyDeleted
      ? [
          `Backups and stored data may still need the old ${listKeys(unproven.keys)}. A Vault admin can undelete it until it is destroyed.`,
        ]
      : []),
    ...(unproven === undefined || isRequested
      ? []
      : [`${describeUnproven(unproven)} ${adviseOnDeletion(unproven)}`]),
    ...(kept === undefined ? [] : [formatMarkup(kept)]),
  ];
}

export function describeUnproven({ code, keys, versions }: UnprovenVersions): string {
  const kept = `${listVersions(versions)} ${plural(versions.length, 'stays', 'stay')} readable`;
  return code === 'protects-data'
    ? `Backups and stored data may need the old ${listKeys(keys)}, so the leaked ${kept}.`
    : `Nothing has tested the current ${listKeys(keys)}, so the leaked ${kept} in case you need to undo.`;
}

export function adviseOnDeletion({ code, versions }: UnprovenVersions, app = 'the app'): string {
  const condition = code === 'protects-data' ? 'nothing needs the old value' : `you have seen ${app} work`;
  return `Delete ${plural(versions.length, 'it', 'them')} once ${condition}.`;
}

/** What a person gives up by deleting those versions. */
export function describeLoss({ code, keys, versions }: UnprovenVersions): string {
  const undo = `Undo will no longer work once the leaked ${listVersions(versions)} ${plural(versions.length, 'is', 'are')} deleted.`;
  return code === 'protects-data'
    ? `Backups and stored data may still need the old ${listKeys(keys)}. Keep a copy if they do. ${undo}`
    : `Nothing has tested the current ${listKeys(keys)}, so check first that the app works with it. ${undo}`;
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
      : [{ label: 'Show the to-do list', command: botCommand('secret todo') }];
  return [...first, ...previews];
}
