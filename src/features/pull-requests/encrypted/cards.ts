/** The cards of the operation that follows the merge of an encrypted file. */

import { blockingPodLines, excusedRestartLines } from '../../../changes/delivery/cards/pods.ts';
import { findProblem } from '../../../changes/delivery/cards/problems.ts';
import { consumerSteps, otherSteps } from '../../../changes/delivery/cards/progress.ts';
import { consumerHolder, deliveryInventory } from '../../../changes/delivery/inventory.ts';
import { isBroken, isHeldForRepair } from '../../../changes/delivery/state.ts';
import { visibilityFor, visibleState } from '../../../changes/delivery/visible-state.ts';
import { hiddenHolderLines, unusedSecretLines } from '../../../changes/verdict/inventory-cards.ts';
import { cardStateOf, isSettled, verdictOf } from '../../../changes/verdict/verdict.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import {
  type Action,
  type Card,
  capitalise,
  formatMarkup,
  sentence,
  type Text,
} from '../../../core/cards/card.ts';
import { adviceLine } from '../../../core/cards/error-card.ts';
import { ageKeyRunbook } from '../../../core/formats/sops/summary.ts';
import { count, listKeys, nameKeys } from '../../../core/text.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { closingStep, keysToName } from '../../../workflows/bootstrap/leak-wording.ts';
import type { StepProgress } from '../../../workflows/proposals/proposal.ts';
import { lacksApproval } from '../../../workflows/proposals/unapproved-merges.ts';
import {
  delayNotice,
  exposureWarnings,
  unapprovedWarning,
  unfinishedTitle,
  withdrawnCard,
} from '../apply/cards.ts';
import { applyInventory } from '../apply/inventory.ts';
import { wasWithdrawn } from '../apply/withdrawal.ts';
import {
  changedSubject,
  describeProposed,
  describeStep,
  describeUndone,
  proposalCard,
  verbFor,
} from '../cards.ts';
import { isSuperseded } from './applied-revision.ts';
import type { MergedFile, ReplaceState } from './state.ts';
import {
  applyByHandLines,
  checksLeft,
  describeHandover,
  isAppliedByHand,
  restartByHandLines,
} from './steps.ts';

type Content = Pick<Card, 'state' | 'title' | 'lines'>;

export function replaceCard(stored: ReplaceState, status: OperationStatus): Card {
  if (wasWithdrawn(stored.progress)) return withdrawnCard(stored.progress);
  const whole = { ...stored, progress: { ...stored.progress, live: liveStep(stored, status) } };
  const canSee = visibilityFor(whole, status);
  const state = visibleState(whole, canSee);
  const { progress } = state;
  const steps = [...consumerSteps(state.consumers), ...otherSteps(state.others)];
  const withSteps = (card: Card): Card => ({ ...card, steps: [...(card.steps ?? []), ...steps] });
  if (status.phase === 'working') return withSteps(proposalCard(progress, workingContent(state)));
  const inventory = [...applyInventory(whole), ...deliveryInventory(whole)];
  const verdict = verdictOf(inventory);
  const { title, lines = [] } = conclude(
    state,
    status,
    verdict.verifiedWorkloads,
    verdict.closed !== undefined,
  );
  return withSteps(
    proposalCard(progress, {
      state: status.fault === undefined ? cardStateOf(verdict) : 'warning',
      title,
      lines: [
        ...(lacksApproval(progress) ? [unapprovedWarning(progress)] : []),
        ...lines,
        ...openLeakLines(state),
        ...excusedRestartLines(state.consumers),
        ...unusedSecretLines(inventory, canSee),
        ...hiddenHolderLines(inventory, canSee),
      ],
      actions: actionsOf(state),
    }),
  );
}

/** The step that stands for the file's values. It is only done if Flux has applied each one that was requested. */
function liveStep(state: ReplaceState, { phase }: OperationStatus): StepProgress | undefined {
  const { merged, readers } = state;
  if (merged === undefined || (phase === 'working' && readers.length === 0)) return undefined;
  if (readers.length === 0 || isSuperseded(state)) return { state: 'skipped', text: 'not verified' };
  return doubtsOf(merged).length === 0
    ? {
        state: 'done',
        text: 'the applied file has new ciphertext, but Chatelaine can’t read the Secret itself',
      }
    : { state: 'unverifiable', text: 'the applied file may not have a new, safe value for every key' };
}

function doubtsOf({
  unchanged,
  isUncompared,
  isExposed,
  restoresLeak,
  lateOverride,
}: MergedFile): readonly string[] {
  return [
    ...(unchanged.length > 0 ? [`The merge has no new value for ${listKeys(unchanged)}.`] : []),
    ...(isUncompared
      ? ['Chatelaine doesn’t know the earlier file, so it can’t tell whether a value changed.']
      : []),
    ...(isExposed ? [exposureWarnings['leaked-key']] : []),
    ...(restoresLeak ? ['The restored value may be one that was reported as leaked. Replace it.'] : []),
    ...(lateOverride
      ? [
          `Since the merge, ${lateOverride.source ?? 'an annotation'} may keep or override the value. Check that the Secret has the new one.`,
        ]
      : []),
  ];
}

function workingContent({ progress, readers, consumers }: ReplaceState): Content {
  if (progress.applied?.state === 'waiting') return delayNotice(progress);
  const step = readers.length === 0 ? 'merged, now applying' : 'applied, now checking its workloads';
  return {
    state: 'working',
    title: `${describeProposed(progress)}: ${step}`,
    lines: blockingPodLines(consumers),
  };
}

const endings: Readonly<Record<NonNullable<MergedFile['ending']>, string>> = {
  unchanged:
    'The pull request was merged, but it changed no encrypted value. Nothing was restarted. To replace the value, run the command again.',
  damaged: exposureWarnings.damaged,
  'age-key': `This file holds an age key. Don’t apply it until you have followed ${ageKeyRunbook}, or Flux can’t decrypt the other files.`,
};

function conclude(
  state: ReplaceState,
  { fault }: OperationStatus,
  verified: number,
  isComplete: boolean,
): Omit<Content, 'state'> {
  const { progress, merged, readers } = state;
  const stopped = fault === undefined ? [] : [formatMarkup(sentence(fault.problem)), adviceLine(fault)];
  if (merged === undefined)
    return {
      title: unfinishedTitle(progress),
      lines: [...stopped, 'Once the change is applied, restart its workloads.'],
    };
  if (merged.ending !== undefined) return describeEnding(state, merged.ending);
  if (isSuperseded(state)) return describeSuperseded(state, merged);
  if (readers.length === 0)
    return {
      title: handoverTitle(state, merged),
      lines: [...stopped, ...doubtsOf(merged), ...remainingSteps(state, merged)],
    };
  if (isComplete && fault === undefined)
    return {
      title: updatedTitle(state),
      lines: verified === 0 ? [] : [liveLine(state, verified)],
    };
  const { title, lines = [] } = describeIncomplete(state, merged);
  return { title, lines: [...stopped, ...lines] };
}

function describeEnding({ progress }: ReplaceState, ending: keyof typeof endings): Omit<Content, 'state'> {
  const title =
    ending === 'damaged'
      ? `${describeProposed(progress)}: merged, but the file isn’t safe`
      : describeUndone(progress);
  return { title, lines: [endings[ending]] };
}

function handoverTitle({ progress }: ReplaceState, { manual }: MergedFile): string {
  return manual !== undefined && checksLeft[manual] !== undefined
    ? `The change to ${changedSubject(progress)} is merged, but not verified`
    : unfinishedTitle(progress);
}

function describeSuperseded({ progress }: ReplaceState, { users }: MergedFile): Omit<Content, 'state'> {
  const { applied } = progress;
  const what = applied?.reason?.code === 'applied-without-change' ? 'was reverted' : 'the file changed again';
  return {
    title: `The change to ${changedSubject(progress)} was applied, but then ${what}`,
    lines: [
      ...(applied === undefined ? [] : [describeStep(applied)]),
      'Chatelaine no longer follows this change. A pod keeps the value that it started with.',
      ...restartByHandLines(users),
    ],
  };
}

function liveLine({ encrypted }: ReplaceState, verified: number): string {
  return `The ${encrypted?.undoes === undefined ? 'new' : 'previous'} value is live in ${count(verified, 'workload')}.`;
}

function updatedTitle({ progress }: ReplaceState): string {
  return `${changedSubject(progress)} ${verbFor(progress, 'has', 'have')} been updated`;
}

function describeIncomplete(state: ReplaceState, merged: MergedFile): Omit<Content, 'state'> {
  const { progress } = state;
  const problem = findProblem({ ...state, readers: [] }, nameKeys(progress.properties) || 'value');
  const caveat =
    lacksApproval(progress) && doubtsOf(merged).length === 0
      ? `${updatedTitle(state)}, but without an approval`
      : undefined;
  return {
    title:
      problem?.title ??
      caveat ??
      `The change to ${changedSubject(progress)} is applied, but not fully verified`,
    lines: [
      ...doubtsOf(merged),
      ...(problem?.why ? [problem.why] : []),
      ...otherClusterLines(state),
      ...remedies(state),
    ],
  };
}

function remainingSteps(state: ReplaceState, { manual, source, shape, users }: MergedFile): readonly Text[] {
  const { applied } = state.progress;
  return [
    ...(applied === undefined || applied.state === 'skipped' ? [] : [describeStep(applied)]),
    ...(manual === undefined
      ? []
      : [`${capitalise(describeHandover(manual, source))}.`, checksLeft[manual] ?? []].flat()),
    ...otherClusterLines(state),
    ...(isAppliedByHand(manual) ? applyByHandLines(state, shape) : []),
    ...restartByHandLines(users),
  ];
}

function otherClusterLines({ progress: { otherClusters = [] } }: ReplaceState): readonly Text[] {
  return otherClusters.filter(({ state }) => state !== 'done').map(describeStep);
}

const waysBack = {
  offered: 'To go back to the previous value, undo the change. That opens another pull request.',
  leaked: 'The previous value has leaked, so it can’t come back. Try another new value.',
  unknown:
    'Chatelaine can’t tell whether the previous value has leaked, so it won’t bring it back. Try another new value.',
  none: 'Chatelaine can’t undo this change. Try another new value.',
};

function actionsOf(state: ReplaceState): readonly Action[] {
  const { target, properties } = state.progress;
  const status = { label: 'Status', command: botCommand('secret status', { target }) };
  if (!isBroken(state) || isSuperseded(state)) return [status];
  return state.undo === 'offered'
    ? [{ label: 'Undo', command: botCommand('secret undo', { target }), style: 'primary' }, status]
    : [
        {
          label: 'Try again',
          command: botCommand('secret rotate', { target, properties: keysToName(properties) }),
        },
        status,
      ];
}

function openLeakLines(state: ReplaceState): readonly Text[] {
  const { openLeak, hasOpenKeyLeak, isExposed, restoresLeak, ending } = state.merged ?? {};
  if (restoresLeak || ending !== undefined || isSuperseded(state) || isBroken(state)) return [];
  return [
    ...(openLeak === undefined ? [] : [['Its leak is still open. ', ...closingStep(openLeak)]]),
    ...(hasOpenKeyLeak && !isExposed ? [keyLeakStep] : []),
  ];
}

/** The item may wait for other files, so the result doesn't offer to close it. */
const keyLeakStep: Text = [
  'The leak of its old age key is still open. Revoke the old value. For the steps that are left, run ',
  botCommand('secret todo'),
  '.',
];

function remedies(state: ReplaceState): readonly Text[] {
  const { consumers } = state;
  if (isBroken(state)) return [waysBack[state.undo ?? 'none']];
  const open = consumers.filter((each) => !isSettled(consumerHolder(each)));
  return [...blockingPodLines(open), ...restartByHandLines(open.filter((each) => !isHeldForRepair(each)))];
}
