/** Builds the `result` object that scripts and coding agents read. */

import type { Answer, Card, CardState } from '../core/card.ts';
import type { ErrorCode } from '../core/errors.ts';
import { type CommandResult, resultVersion } from '../core/result.ts';
import { type Command, isReadOnly } from '../dispatcher/command.ts';

/** The final card of a command, with the same outcome as data. Only for output: it must never be stored. */
export interface Report extends Card {
  readonly result: CommandResult;
}

const takenOver: Card = {
  state: 'warning',
  title: 'The CLI has handed this operation over to a bot pod',
  lines: ['It will continue in the background. Run /secret status to check its progress.'],
};

export function reportAnswer(command: Command, answer: Answer): Report {
  const card = answer.card ?? answer.operationCard;
  if (card === undefined) return reportInProgress(command, takenOver);
  const facts = answer.facts?.() ?? {};
  const outcome = outcomeOf(command, card, { isOperation: answer.card === undefined, ...facts });
  return { ...card, result: { version: resultVersion, command: command.name, outcome, ...facts } };
}

export function reportInProgress({ name }: Command, card: Card): Report {
  return { ...card, result: { version: resultVersion, command: name, outcome: 'in-progress' } };
}

/** Reports help, or arguments that were rejected before any command ran. */
export function reportUsage(card: Card, code: ErrorCode = 'bad-argument'): Report {
  if (card.state === 'info') return { ...card, result: { version: resultVersion, outcome: 'answered' } };
  const error = { code, mayHaveChanged: false };
  return { ...card, result: { version: resultVersion, outcome: 'invalid', error } };
}

/** Reports an error outside any command, such as an invalid configuration. */
export function reportError(card: Card, code: ErrorCode): Report {
  const error = { code, mayHaveChanged: code === 'internal' };
  return { ...card, result: { version: resultVersion, outcome: 'failed', error } };
}

const outcomes: Readonly<Record<CardState, CommandResult['outcome']>> = {
  success: 'done',
  warning: 'partial',
  failure: 'failed',
  waiting: 'waiting',
  working: 'waiting',
  // A question, a preview or a link.
  info: 'not-started',
};

function outcomeOf(
  command: Command,
  { state }: Card,
  { isOperation, error, operation }: Pick<CommandResult, 'error' | 'operation'> & { isOperation: boolean },
): CommandResult['outcome'] {
  if (isReadOnly(command)) return error === undefined ? 'answered' : 'failed';
  if (!isOperation && state === 'warning') return 'warning';
  // A sync ends with an `info` card if every ExternalSecret has synced but a workload can't be verified. Report that
  // as a partial success.
  if (state === 'info' && isOperation && operation === 'sync') return 'partial';
  return outcomes[state];
}
