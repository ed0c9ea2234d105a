/** The cards of `/secret set`. */

import type { Card, Step } from '../../../core/cards/card.ts';
import { parseShellCommand } from '../../../core/cards/shell-command.ts';
import { originLinks, replacementSteps } from '../../../core/products/replacement.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { commandHelp } from '../../entry/command.ts';
import { versionCard } from '../version/cards.ts';
import { withIssuedValues } from './issued-values.ts';
import { SetByHandState, SetState } from './state.ts';

const cardWording = { gerund: 'Setting', done: 'set', retryVerb: 'set', needsReader: true };

export function setCard(state: SetState, status: OperationStatus): Card {
  const card = versionCard(state, status, {
    ...cardWording,
    value: 'entered by the requester',
    lines: state.warnings,
  });
  return withIssuedValues(card, state, status);
}

/**
 * The card of `set` when the person writes the value with the Vault CLI. It shows the command to run, and then the
 * progress.
 */
export function setByHandCard(state: SetByHandState, status: OperationStatus): Card {
  const { mount, path, before, write } = state;
  const where = `${mount}/${path}`;
  const waiting = write.version === undefined;
  const step: Step = waiting
    ? {
        state: 'working',
        text: `waiting for someone to write ${where}${before === 0 ? '' : ` (currently v${before})`}`,
      }
    : {
        state: 'done',
        text: `detected v${write.version} in Vault${before === 0 ? '' : `, replacing v${before}`}`,
      };
  const card = versionCard(state, status, {
    ...cardWording,
    value: 'written by a person with the Vault CLI',
    write: step,
    isWriterKnown: true,
    lines: waiting
      ? [
          ...replacementSteps(state.origin, [
            'Run this command with your own Vault login: ',
            parseShellCommand(state.command) ?? { code: state.command },
          ]),
          commandHelp(state.command),
          [
            'This request expires ',
            { time: state.until },
            '. Until then, other people can still change the secret.',
          ],
          ...state.warnings,
        ]
      : [
          'Chatelaine can’t confirm who wrote this version. To find out, check the Vault audit log.',
          ...state.warnings,
        ],
  });
  const links = waiting ? originLinks(state.origin) : [];
  return withIssuedValues(links.length === 0 ? card : { ...card, links }, state, status);
}
