/** Asks what a schedule would do to a key, and stores the answer, because nobody is asked at night. */

import { mayMakeStatement } from '../../../src/changes/checks/may-state.ts';
import { errorBeforeChange } from '../../../src/core/errors.ts';
import type { KeyName, VaultPath } from '../../../src/core/names/names.ts';
import type { PlanStep } from '../../../src/core/plan.ts';
import type { MetadataChange } from '../../../src/core/ports/vault.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import { cautionsForSchedule, type KeyAnswer } from '../../../src/keys/answer/answer.ts';
import { describeKeyReason } from '../../../src/keys/answer/reason.ts';
import {
  type Acceptance,
  acceptanceOf,
  formatStatement,
  statementsPatch,
} from '../../../src/keys/metadata/answers.ts';

function acceptancesFor(answer: KeyAnswer): readonly Acceptance[] {
  return cautionsForSchedule(answer).flatMap((each) => acceptanceOf(each.key, each) ?? []);
}

/** `where` is the path, with its mount. The plan's ID covers what is saved, so an answer fits no other caution. */
export function cautionSteps(where: string, answer: KeyAnswer): readonly PlanStep[] {
  const { key, target, isKeptByClients } = answer;
  const messages = [
    ...cautionsForSchedule(answer).map(describeKeyReason),
    ...(isKeptByClients ? [describeClients(key, target)] : []),
  ];
  return [
    ...acceptancesFor(answer).map(
      (each): PlanStep => ({
        action: 'save-metadata',
        name: where,
        keys: [{ name: key }],
        settings: { answer: formatStatement(each) },
      }),
    ),
    ...messages.map((message): PlanStep => ({ action: 'note', name: key, reason: 'key-caution', message })),
  ];
}

/** Only for a plan that has asked about their `cautionSteps`. */
export function acceptCautions(answers: readonly KeyAnswer[]): MetadataChange {
  return (metadata) => statementsPatch(metadata, answers.flatMap(acceptancesFor));
}

export function mayAccept(context: CommandContext, path: VaultPath, answer: KeyAnswer): boolean {
  return cautionsForSchedule(answer).length === 0 || mayMakeStatement(context, path);
}

/** It names no namespace, because the requester may not be allowed to see it. */
export function assertMayAccept(
  context: CommandContext,
  path: VaultPath,
  answers: readonly KeyAnswer[],
): void {
  const [caution] = answers.filter((each) => !mayAccept(context, path, each)).flatMap(cautionsForSchedule);
  if (caution === undefined) return;
  throw errorBeforeChange({
    code: 'not-permitted',
    activity: `scheduling the rotation of ${caution.key}`,
    problem: `you don’t have permission to accept this risk for every app that may read the path. ${describeKeyReason(caution)} Nobody has confirmed that a generated value works`,
    next: 'Ask someone who has the `policy` permission for the path in every namespace that reads it. For a reminder instead, leave out --auto.',
  });
}

function describeClients(key: KeyName, target: string): string {
  return `Each rotation of ${key} in ${target} cuts off the clients that keep it in their own settings, until you give them the new one.`;
}

/** Repeats the warnings in the result. */
export function noteCautions({ addNote }: CommandContext, steps: readonly PlanStep[]): void {
  for (const { reason, message, part } of steps)
    if (reason === 'key-caution' && message !== undefined)
      addNote?.('scheduled-anyway', part === undefined ? message : `${part}: ${message}`);
}
