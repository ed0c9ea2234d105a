/** Builds the `result` object that scripts and coding agents read. */

import type { Card, CommandReply } from '../../core/cards/card.ts';
import type { ErrorCode } from '../../core/errors.ts';
import { resultVersion } from '../../core/result/format.ts';
import type { CommandResult, ResultFacts } from '../../core/result/schema.ts';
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

export function reportAnswer(command: Command, answer: CommandReply): Report {
  const card = answer.card ?? answer.operationCard;
  if (card === undefined) return reportInProgress(command, takenOver);
  const facts = answer.facts?.() ?? {};
  const outcome = outcomeOf(command, answer, card, facts);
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

/** Only a green card, a verified sync, an open pull request or the command's own word can make a change count as done. */
function outcomeOf(
  command: Command,
  answer: CommandReply,
  { state }: Card,
  facts: ResultFacts,
): CommandResult['outcome'] {
  if (isReadOnly(command)) return facts.error === undefined ? 'answered' : 'failed';
  if (state === 'success') return 'done';
  if (state === 'failure' || (state === 'warning' && wasRefusedAndUndone(facts)))
    return isPartlyDone(facts) ? 'partial' : 'failed';
  return answer.card === undefined ? outcomeOfOperation(state, facts) : (answer.outcome ?? 'not-started');
}

/** The card is orange, because nothing is broken any more, but the requested change has failed. */
function wasRefusedAndUndone({ rollbacks = [] }: ResultFacts): boolean {
  return rollbacks.some(({ state, loginRefused }) => state === 'recovered' && loginRefused === true);
}

/** The card is red if an app fails with its new value, but the change was made. */
function isPartlyDone({ workloads = [], batch }: ResultFacts): boolean {
  const items = batch?.items ?? [];
  return (
    workloads.some(({ state }) => state === 'failing') || items.some(({ state }) => state === 'verified')
  );
}

function outcomeOfOperation(
  state: Extract<Card['state'], 'working' | 'waiting' | 'warning' | 'info'>,
  { operation, pullRequest, upToDate }: ResultFacts,
): CommandResult['outcome'] {
  switch (state) {
    case 'working':
      return 'in-progress';
    case 'waiting':
      return pullRequest === undefined ? 'not-started' : 'waiting';
    case 'warning':
      return 'partial';
    case 'info':
      // A sync ends with an `info` card if every ExternalSecret has synced but a workload can't be verified, or if it
      // only doubts another key.
      if (operation !== 'sync') return 'not-started';
      return upToDate ? 'done' : 'partial';
  }
}

/** 0: done or answered. 1: failed or not started. 2: invalid arguments. 3: partly done, or not verified. */
export const exitCodes = { done: 0, failed: 1, usage: 2, partial: 3 } as const;

const exitCodeByOutcome: Readonly<Record<CommandResult['outcome'], number>> = {
  done: exitCodes.done,
  warning: exitCodes.done,
  answered: exitCodes.done,
  waiting: exitCodes.done,
  planned: exitCodes.done,
  partial: exitCodes.partial,
  'not-started': exitCodes.failed,
  'in-progress': exitCodes.failed,
  failed: exitCodes.failed,
  invalid: exitCodes.usage,
};

/** The CLI's exit code, from which MCP's error flag is derived too. */
export function exitCodeOf({ state, result: { outcome } }: Report): number {
  // A query that finds an outage, such as a sealed Vault, has answered but still exits with 1.
  return outcome === 'answered' && state === 'failure' ? exitCodes.failed : exitCodeByOutcome[outcome];
}
