/** The cards of a batch of rotations. */

import type { Action, Card, Step, StepState, Text } from '../core/card.ts';
import { capitalise, formatWords, storedMentions } from '../core/card.ts';
import type { Actor } from '../core/names.ts';
import { quoteWord } from '../core/sanitize.ts';
import { count, plural } from '../core/text.ts';
import type { OperationStatus } from '../engine/operation.ts';
import { finalItems, findStoppedItem } from './batch-progress.ts';
import type { BatchPlan, ItemRotation } from './batch-state.ts';
import { BatchState, isRoleItem, isScheduled, ManualStep } from './batch-state.ts';

export function describePassword(target: string): string {
  return `the database password of ${target}`;
}

/** Builds the command that runs this batch again, with any extra flags. */
function commandFor({ scope, isLeak, location, reason }: BatchState, ...more: readonly string[]): string {
  const scopes = scope.split(', ');
  const flags = location === undefined ? more : ['--location', location, ...more];
  const words = [...(isLeak ? scopes : [scopes.join(',')]), ...flags];
  const why = reason === undefined ? [] : ['--reason', reason];
  return [isLeak ? 'secret leaked' : 'secret rotate', ...[...words, ...why].map(quoteWord)].join(' ');
}

/** The buttons repeat `before`, because without it they would rotate more than the preview lists. */
export function previewCard({ state, hasUnknownLocation }: BatchPlan, before?: string): Card {
  const limit = before === undefined ? [] : ['--before', before];
  const { scope, isLeak, rotations, left } = state;
  const confirmUnknown: Action[] = hasUnknownLocation
    ? [
        {
          label: 'Only Vault has the others',
          command: commandFor({ ...state, location: 'vault-only' }, ...limit),
        },
      ]
    : [];
  const values = countValues(rotations);
  const names = rotations.map(describeItem);
  if (values === 0) {
    return {
      state: 'info',
      title: `No value in ${scope} can be replaced by one command`,
      lines: left.length === 0 ? ['Vault has none there.'] : manualStepLines(left),
      actions: confirmUnknown,
    };
  }
  return {
    state: 'info',
    title: `Rotate ${count(values, 'value')} in ${scope}? Nothing has changed yet`,
    lines: [
      `${listSome(names)}, one after the other; apps restart where they have to.${isLeak ? ' Each old value is deleted once nothing needs it.' : ''}`,
      ...manualStepLines(left),
    ],
    details: names,
    actions: [
      {
        label: `Rotate ${count(values, 'value')}`,
        command: commandFor(state, ...limit, '--confirm'),
        style: 'danger',
      },
      ...confirmUnknown,
    ],
  };
}

/** Lists the first few names. The card's details list all of them. */
function listSome(names: readonly string[]): string {
  const more = names.length - maxNamed;
  return `${names.slice(0, maxNamed).join('; ')}${more > 0 ? ` and ${more} more` : ''}`;
}

const maxNamed = 6;

function countValues(rotations: readonly ItemRotation[]): number {
  return rotations.reduce((sum, each) => sum + (isRoleItem(each) ? 1 : each.properties.length), 0);
}

export function describeItem(rotation: ItemRotation): string {
  const { target } = rotation;
  return isRoleItem(rotation) ? describePassword(target) : `${rotation.properties.join(', ')} of ${target}`;
}

const maxManualStepLines = 8;

function manualStepLines(left: readonly ManualStep[]): readonly Text[] {
  if (left.length === 0) return [];
  const more = left.length - maxManualStepLines;
  return [
    `${left.length === 1 ? 'One needs' : `${left.length} others need`} a person first:`,
    ...left
      .slice(0, maxManualStepLines)
      .map(({ what, next }) => formatWords(`• ${what}: ${next}`, storedMentions(next))),
    ...(more > 0 ? [`… and ${more} more.`] : []),
  ];
}

function titleOf(scope: string, isLeak: boolean, rotated: number, all: number): string {
  const values = `${isLeak ? 'old ' : ''}${plural(all, 'value', 'values')} in ${scope}`;
  const done = isLeak ? 'worthless' : 'rotated';
  if (rotated === 0) return `No ${isLeak ? 'old ' : ''}value in ${scope} is ${done} yet`;
  if (rotated < all) return `${rotated} of ${all} ${values} ${plural(rotated, 'is', 'are')} ${done}`;
  return all === 1 ? `The ${values} is ${done}` : `All ${all} ${values} are ${done}`;
}

const stepStates: Record<ItemRotation['state'], StepState> = {
  waiting: 'waiting',
  rotated: 'done',
  unproven: 'unsure',
  failed: 'failed',
};

export function batchCard(state: BatchState, { phase, fault }: OperationStatus): Card {
  const { scope, isLeak, current } = state;
  const rotations = phase === 'working' ? state.rotations : finalItems(state);
  const next = rotations.find((each) => each.state === 'waiting');
  const steps = rotations.map((each): Step => {
    const isCurrent = phase === 'working' && current !== undefined && each === next;
    const text =
      each.why === undefined
        ? describeItem(each)
        : formatWords(`${describeItem(each)}: ${each.why}`, storedMentions(each.why));
    return { text, state: isCurrent ? 'working' : stepStates[each.state] };
  });
  const done = rotations.filter((each) => each.state === 'rotated');
  if (phase === 'working') {
    const title = `Rotating ${scope}: ${done.length} of ${count(rotations.length, 'secret')} done`;
    return { state: 'working', title, steps };
  }
  const [rotated, all] = [countValues(done), countValues(rotations) + state.left.length];
  const unverified = countValues(rotations.filter((each) => each.state === 'unproven'));
  const isComplete = rotated === all;
  const canContinue =
    !isScheduled(state) && rotations.some((each) => each.state === 'waiting' || each.state === 'failed');
  return {
    state: isComplete ? 'success' : rotated === 0 ? 'failure' : 'warning',
    title:
      isLeak || unverified === 0
        ? titleOf(scope, isLeak, rotated, all)
        : `Rotated ${rotated + unverified} of ${count(all, 'value')} in ${scope}, but couldn’t verify ${unverified}`,
    lines: [...stopLines(state, fault), ...manualStepLines(remainingManualSteps(state))],
    steps,
    actions: canContinue
      ? [{ label: 'Go on', command: commandFor(state, '--before', state.since, '--confirm') }]
      : [],
  };
}

/** Says why the batch ended early, and what that means for the secrets that it didn't reach. */
function stopLines(state: BatchState, fault: OperationStatus['fault']): readonly Text[] {
  const stopped = findStoppedItem(state);
  const waiting = finalItems(state).filter((each) => each.state === 'waiting').length;
  const rest = waiting === 0 ? '.' : `: ${count(waiting, 'secret')} not started.${consequenceOfStop(state)}`;
  if (fault !== undefined)
    return [formatWords(`${capitalise(fault.wrong)}${rest} ${fault.next}`, storedMentions(fault.next))];
  if (stopped === undefined || waiting === 0) return [];
  return [`Stopped at ${stopped.target}, so that the failure affects no other app${rest}`];
}

function consequenceOfStop(state: BatchState): string {
  if (state.isLeak) return ' Leaked values stay valid until they are replaced.';
  return isScheduled(state) ? ' The next scheduled run will try again.' : '';
}

/** Nobody watches a scheduled batch, and edits notify nobody, so a stop after a write mentions these users. */
export function scheduleAlertCards(state: BatchState, users: readonly Actor[]): readonly Card[] {
  const stopped = isScheduled(state) ? findStoppedItem(state) : undefined;
  if (stopped === undefined) return [];
  const unique = [...new Map(users.map((user) => [user.id, user])).values()];
  const mentions = unique.flatMap((person) => [{ person }, ' ']);
  return [
    {
      state: 'failure',
      title: `Stopped rotating ${state.scope}: ${stopped.target} needs attention`,
      lines: [[...mentions, ...formatWords(stopped.why ?? '')]],
    },
  ];
}

export function remainingManualSteps(batch: BatchState): readonly ManualStep[] {
  const unfinished = finalItems(batch).filter(({ state }) => state === 'unproven' || state === 'failed');
  return [
    ...unfinished.map(({ target, why }) => ({ what: target, next: why ?? 'not proven' })),
    ...batch.left,
  ];
}
