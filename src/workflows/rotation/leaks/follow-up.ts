/** Says what remains to be done after a leak, and how much of it the to-do list keeps track of. */

import { botCommand } from '../../../core/cards/bot-command.ts';
import type { Action, Text } from '../../../core/cards/card.ts';
import { count } from '../../../core/text.ts';
import { showAllWork } from '../../todo/cards.ts';
import { byUrgency } from '../../todo/order.ts';
import { type BatchState, hasManualWork, type ManualStep } from '../batch/state.ts';

function isUnfinished(batch: BatchState): boolean {
  return batch.isLeak && (hasManualWork(batch) || batch.rotations.some(({ state }) => state !== 'rotated'));
}

/** Sorts the open work as the to-do list does. */
export function inTodoOrder<Step extends Pick<ManualStep, 'todo'>>(steps: readonly Step[]): readonly Step[] {
  const replacement = { kind: 'leaked', next: 'set' } as const;
  return steps.toSorted((a, b) => byUrgency(a.todo ?? replacement, b.todo ?? replacement));
}

export const frozenLeakAdvice = 'Lift the freeze before you replace the frozen values.';

export function leakFollowUpLines(state: BatchState): readonly Text[] {
  return isUnfinished(state)
    ? [describeRecording(state), ...(state.wasFrozen ? [frozenLeakAdvice] : [])]
    : [];
}

function describeRecording({ unlisted, others = [] }: BatchState): string {
  const except = others.some(({ state }) => state === 'unverifiable')
    ? ', except for what couldn’t be checked'
    : '';
  if (unlisted === undefined) return `The leak is recorded on the to-do list${except}.`;
  const more = unlisted.count > 1 ? ` and ${count(unlisted.count - 1, 'other secret')}` : '';
  return `Couldn’t add ${unlisted.target}${more} to the to-do list: ${unlisted.error}. Keep track of the open items yourself.`;
}

/** The button of a manual step. Without one, the to-do list is the way to continue. */
export function manualStepActions(
  { wasFrozen }: BatchState,
  step: Pick<ManualStep, 'entry'>,
): readonly Action[] {
  if (step.entry === undefined || wasFrozen) return [];
  const { target, key, path } = step.entry;
  return [{ label: `Set ${key}`, command: botCommand('secret set', { target, properties: [key], path }) }];
}

export function leakFollowUpActions(state: BatchState): readonly Action[] {
  if (!isUnfinished(state)) return [];
  const command = botCommand('secret leaked', {
    scopes: state.scope.split(', '),
    key: state.keys,
    withdraw: true,
  });
  const canWithdraw = state.wasFrozen !== true && state.unlisted === undefined;
  return [showWorkIn(state), ...(canWithdraw ? [{ label: 'It didn’t leak', command }] : [])];
}

/** The list of a leaked namespace leaves out unrelated items. Other scopes mean something else to `todo`. */
function showWorkIn({ scope, rotations }: BatchState): Action {
  const isNamespace = rotations.length > 0 && rotations.every(({ target }) => target.startsWith(`${scope}/`));
  return isNamespace
    ? { ...showAllWork, command: botCommand('secret todo', { namespace: scope }) }
    : showAllWork;
}
