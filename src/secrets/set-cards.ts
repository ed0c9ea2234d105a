/** The cards of `/secret set`. */

import type { Card, Step, Text } from '../core/card.ts';
import { plural } from '../core/text.ts';
import type { OperationStatus } from '../engine/operation.ts';
import { KeyChoice } from './nested-keys.ts';
import { SetByHandState, SetState } from './set-state.ts';
import { versionCard } from './version-cards.ts';

const cardWords = { doing: 'Setting', done: 'set', retryVerb: 'set' };

export function setCard(state: SetState, status: OperationStatus): Card {
  return versionCard(state, status, {
    ...cardWords,
    value: 'entered by the person who asked',
    lines: state.warnings,
  });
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
        text: `waiting for somebody to write ${where}${before === 0 ? '' : `, now v${before}`}`,
      }
    : {
        state: 'done',
        text: `somebody wrote v${write.version} while this waited${before === 0 ? '' : `, was v${before}`}`,
      };
  return versionCard(state, status, {
    ...cardWords,
    value: 'written by a person with the Vault CLI',
    write: step,
    isWriterKnown: true,
    lines: waiting
      ? [
          ['Type this where you are logged in to Vault: ', { code: state.command }],
          commandHelpLine(state.properties),
          ['This waits until ', { time: state.until }, '; nothing is locked meanwhile.'],
          ...state.warnings,
        ]
      : ['Who wrote it can’t be seen from here: Vault’s audit log knows.', ...state.warnings],
  });
}

/** Explains how the command behaves and what it requires. */
function commandHelpLine(properties: readonly KeyChoice[]): Text {
  return [
    `In Bash or Zsh: it asks for ${plural(properties.length, 'the value without showing it, and puts it', 'each value without showing it, and puts them')} in no list of processes`,
    properties.some(({ isNested }) => isNested) ? '. It requires jq.' : '.',
  ];
}
