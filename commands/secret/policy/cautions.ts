/** Warns of what a schedule would do to a key, because nobody is asked at night. */

import type { KeyName } from '../../../src/core/names/names.ts';
import type { PlanStep } from '../../../src/core/plan.ts';
import type { CommandContext } from '../../../src/interfaces/dispatcher/command.ts';
import type { KeyAnswer } from '../../../src/keys/answer/answer.ts';
import { describeKeyReason } from '../../../src/keys/answer/reason.ts';

/** The schedule skips a key with a stronger objection, and an undo pauses it. */
export function cautionSteps({ key, target, objections, isKeptByClients }: KeyAnswer): readonly PlanStep[] {
  const cautions = objections.flatMap(({ stops, protection, caution }) =>
    caution && stops === 'nothing' && protection !== 'broke-app'
      ? describeKeyReason({ key, ...caution })
      : [],
  );
  return [...cautions, ...(isKeptByClients ? [describeClients(key, target)] : [])].map((message) => ({
    action: 'note',
    name: key,
    reason: 'key-caution',
    message,
  }));
}

function describeClients(key: KeyName, target: string): string {
  return `Each rotation of ${key} in ${target} cuts off the clients that keep it in their own settings, until you give them the new one.`;
}

/** Repeats the warnings in the result. */
export function noteCautions({ addNote }: CommandContext, steps: readonly PlanStep[]): void {
  for (const { reason, message } of steps)
    if (reason === 'key-caution' && message !== undefined) addNote?.('scheduled-anyway', message);
}
