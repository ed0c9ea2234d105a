/** The cards of `/secret set`. */

import type { Card, Step, Text } from '../../../core/cards/card.ts';
import { parseShellCommand } from '../../../core/cards/shell-command.ts';
import { originLinks, replacementSteps } from '../../../core/products/replacement.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import {
  keysQuestion,
  noReceiptWarning,
  stoppedWaitCard,
  withAnswerButtons,
  withoutCliLine,
} from '../../entry/cards.ts';
import { commandHelp } from '../../entry/command.ts';
import { versionCard } from '../version/cards.ts';
import { withIssuedValues } from './issued-values.ts';
import { SetByHandState, SetState } from './state.ts';

const cardWording = { gerund: 'Setting', done: 'set', retryVerb: 'set', needsReader: true };

export function setCard(state: SetState, status: OperationStatus): Card {
  const card = versionCard(state, status, {
    ...cardWording,
    value: 'entered by hand',
    lines: state.warnings,
  });
  return withIssuedValues(card, state, status);
}

/**
 * The card of `set` when the person writes the value with the Vault CLI. It shows the command to run, and then the
 * progress.
 */
export function setByHandCard(state: SetByHandState, status: OperationStatus): Card {
  const { mount, path, write } = state;
  const stoppedWait = stoppedWaitCard(state, status);
  if (stoppedWait !== undefined) return stoppedWait;
  const keys = state.properties.map(({ name }) => name);
  const waiting = write.version === undefined;
  const card = versionCard(state, status, {
    ...cardWording,
    value: 'written by a person with their own login',
    write: writeStep(state),
    isWriterKnown: true,
    lines: waiting
      ? [
          ...replacementSteps(state.origin, [
            'Run this command with your own Vault login: ',
            parseShellCommand(state.command) ?? { code: state.command },
          ]),
          ['This request expires ', { time: state.until }, '.'],
          ...state.warnings,
        ]
      : [...doubtLines(state), ...state.warnings],
  });
  if (!waiting) return withIssuedValues(card, state, status);
  const links = originLinks(state.origin);
  const advised = withIssuedValues(links.length === 0 ? card : { ...card, links }, state, status);
  const details = [
    commandHelp(state.command),
    withoutCliLine(mount, [{ path, keys }]),
    'While Chatelaine waits, other people can still change the secret.',
    ...(advised.details ?? []),
  ];
  return withAnswerButtons(
    status.phase === 'working' ? { ...advised, details } : advised,
    state,
    status,
    keysQuestion(keys),
  );
}

function writeStep({ mount, path, before, write: { version } }: SetByHandState): Step {
  return version === undefined
    ? {
        state: 'working',
        text: `waiting for someone to write ${mount}/${path}${before === 0 ? '' : ` (currently v${before})`}`,
      }
    : { state: 'done', text: `detected v${version} in Vault${before === 0 ? '' : `, replacing v${before}`}` };
}

function doubtLines({ entry, keepsLeak }: SetByHandState): readonly Text[] {
  if (entry?.evidence === 'receipt') return [];
  if (entry?.evidence !== 'none')
    return ['Chatelaine can’t confirm who wrote this version. To find out, check the Vault audit log.'];
  return [noReceiptWarning, ...(keepsLeak ? ['The leak therefore stays on the to-do list.'] : [])];
}
