/** The card of `/secret undo` for a KV path. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Card, Step, Text } from '../../../core/cards/card.ts';
import { parseShellCommand } from '../../../core/cards/shell-command.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { stoppedWaitCard, undoQuestion, withAnswerButtons } from '../../entry/cards.ts';
import { isOtherVersion } from '../../write/compare-restored.ts';
import type { SetByHandState } from '../set/state.ts';
import { versionCard } from '../version/cards.ts';
import { effectLines, withHazards } from './effects.ts';

/**
 * Builds the card of an undo. It says which version was delivered, but never that the old values are back, because
 * the bot can't read values to check that.
 */
export function undoCard(state: SetByHandState, restores: number, status: OperationStatus): Card {
  const { target, write } = state;
  if (status.fault?.code === 'cancelled') return cancelledCard(state, status.fault.state);
  const card = versionCard(state, status, {
    gerund: 'Undoing',
    done: 'changed',
    retryVerb: 'undo',
    value: `written by a person, who was asked to copy v${restores}`,
    write: writeStep(state),
    isWriterKnown: true,
    lines: [...effectLines(state, status), ...state.warnings, ...rollbackLines(state, restores, status)],
  });
  if (status.phase === 'working')
    return withButtons(
      { ...card, title: `Undoing the changes to ${target} since v${restores}` },
      state,
      status,
    );
  if (write.version === undefined)
    return stoppedWaitCard(state, status) ?? { ...card, title: `The change to ${target} was not undone` };
  if (isOtherVersion(state)) {
    const title = `v${write.version} of ${target} is not a copy of v${restores}`;
    return {
      ...card,
      title,
      actions: [{ label: 'Show history', command: botCommand('secret history', { target }) }],
    };
  }
  return card.state === 'success'
    ? withHazards({ ...card, title: `Finished the undo of ${target} to v${restores}` }, state)
    : { ...card, title: [card.title, ` (after the undo to v${restores})`].flat() };
}

function withButtons(card: Card, state: SetByHandState, status: OperationStatus): Card {
  const { target, write, entry } = state;
  if (write.version !== undefined || status.requestId === undefined) return { ...card, actions: [] };
  if (entry?.question !== undefined) return withAnswerButtons(card, state, status, undoQuestion);
  const command = botCommand('secret undo', { target, cancel: status.requestId });
  return { ...card, actions: [{ label: 'Cancel', command }] };
}

function cancelledCard({ target }: SetByHandState, state: string): Card {
  return {
    state: 'info',
    title: `Cancelled the undo of ${target}`,
    lines: [
      [
        `${state} If you run the Vault command anyway, follow it with `,
        botCommand('secret sync', { target }),
        '.',
      ],
    ],
  };
}

function writeStep({ mount, path, before, write }: SetByHandState): Step {
  return write.version === undefined
    ? { state: 'working', text: `waiting for a new version of ${mount}/${path} (currently v${before})` }
    : { state: 'done', text: `detected v${write.version} in Vault, replacing v${before}` };
}

/** The rollback command is only shown while the bot is waiting for it, because nothing would deliver it afterwards. */
function rollbackLines(state: SetByHandState, restores: number, { phase }: OperationStatus): readonly Text[] {
  if (state.write.version !== undefined) return limits(state, restores);
  return phase === 'working' ? instructions(state, restores) : [];
}

function instructions({ mount, path, command, until }: SetByHandState, restores: number): readonly Text[] {
  return [
    ['Run this command with your own Vault login: ', parseShellCommand(command) ?? { code: command }],
    `This command sets all keys in ${mount}/${path} back to their values from v${restores}.`,
    ['This request expires ', { time: until }, '.'],
  ];
}

function limits(state: SetByHandState, restores: number): readonly Text[] {
  if (isOtherVersion(state)) return [];
  return [
    `Chatelaine can’t read values, so it can’t confirm that v${state.write.version} matches v${restores}. To see who wrote the new version, check the Vault audit log.`,
  ];
}
