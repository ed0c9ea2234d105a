/** Names the paths and apps that a plan would change, for a command's own preview. */

import type { Card } from '../../../core/cards/card.ts';
import { leakRecorded, losesVersions, type PlanAction, type PlanStep } from '../../../core/plan.ts';
import { count, listInProse } from '../../../core/text.ts';
import { uniqueBy } from '../../../core/unique-by.ts';

interface Effect {
  readonly label: string;
  /** What to call the objects that are only counted. */
  readonly noun: string;
  readonly isMadeBy: (step: PlanStep) => boolean;
}

function anyOf(...actions: readonly PlanAction[]): Effect['isMadeBy'] {
  return ({ action }) => actions.includes(action);
}

const effects: readonly Effect[] = [
  {
    label: 'New values in',
    noun: 'path',
    isMadeBy: anyOf('write', 'restore', 'rotate-role', 'create-user'),
  },
  { label: 'New passwords in', noun: 'database', isMadeBy: anyOf('set-password') },
  { label: 'Restarts', noun: 'workload', isMadeBy: anyOf('restart', 'reconcile') },
  {
    label: 'Old versions to delete, unless still needed',
    noun: 'path',
    isMadeBy: ({ action, reason }) => action === 'delete-versions' || reason === leakRecorded,
  },
  {
    label: 'Other apps that lose those versions',
    noun: 'app',
    isMadeBy: ({ reason }) => reason === losesVersions,
  },
];

const maxInLine = 6;

/** A list that is too long for a phone is repeated whole in the details. */
export function describeTouched(steps: readonly PlanStep[]): Required<Pick<Card, 'lines' | 'details'>> {
  const lists = effects.flatMap((effect) => {
    const touched = steps
      .filter(effect.isMadeBy)
      .toSorted((a, b) => Number(a.isFrozen === true) - Number(b.isFrozen === true));
    const objects = uniqueBy(touched, ({ kind, name, vault }) => JSON.stringify([kind, name, vault]));
    const names = objects.filter(({ isHidden }) => isHidden !== true).map(nameOf);
    return objects.length === 0 ? [] : { ...effect, names, hidden: objects.length - names.length };
  });
  const line = ({ label, noun, names, hidden }: (typeof lists)[number], max: number): string => {
    const all = [
      ...names.slice(0, max),
      ...(names.length > max ? [`${names.length - max} more (see Details)`] : []),
      ...(hidden > 0 ? [`${count(hidden, noun)} that you don’t have access to`] : []),
    ];
    return `${label}: ${listInProse(all)}.`;
  };
  return {
    lines: lists.map((each) => line(each, maxInLine)),
    details: lists.filter(({ names }) => names.length > maxInLine).map((each) => line(each, Infinity)),
  };
}

function nameOf({ action, kind, name, vault, isFrozen }: PlanStep): string {
  const remarks = [
    ...(vault === undefined ? [] : [`Vault ${vault}`]),
    ...(isFrozen ? ['only if the freeze ends first'] : []),
  ];
  const object = kind === undefined || action === 'note' ? name : `${kind} ${name}`;
  return remarks.length === 0 ? object : `${object} (${remarks.join(', ')})`;
}
