/** The card and the JSON result of a rotation or sync that goes through several clusters, each with its own value. */

import { reasonLines } from '../../../changes/delivery/cards/delivery.ts';
import { deliveryInventory } from '../../../changes/delivery/inventory.ts';
import { flagsToRepeat } from '../../../changes/delivery/plan/choices.ts';
import type { Inventory } from '../../../changes/verdict/inventory.ts';
import { scopeLine } from '../../../changes/verdict/inventory-cards.ts';
import { cardStateOf, verdictOf } from '../../../changes/verdict/verdict.ts';
import { botCommand } from '../../../core/cards/bot-command.ts';
import {
  type Action,
  type Card,
  formatMarkup,
  type Step,
  sentence,
  stateMark,
  type Text,
} from '../../../core/cards/card.ts';
import { clusterOf } from '../../../core/names/cluster-prefix.ts';
import { factsInVault, joinFacts } from '../../../core/result/facts.ts';
import type { ResultFacts } from '../../../core/result/schema.ts';
import { describeDuration } from '../../../core/time.ts';
import type { OperationStatus } from '../../../engine/operation.ts';
import { operationOf, type StagedState, stateOfWork } from './state.ts';

type StoredStage = StagedState['stages'][number];

const verbs = {
  rotate: { activity: 'Rotating', done: 'Rotated', label: 'Rotate' },
  sync: { activity: 'Syncing', done: 'Synced', label: 'Sync' },
} as const;

export function stagedCard(state: StagedState, status: OperationStatus): Card {
  const { target, request, stages } = state;
  const { activity, done } = verbs[request.action];
  const cards = stages.map((stage, index) => cardOfStage(stage, statusOfStage(state, index, status)));
  const steps = stages.flatMap((stage, index) => stepsOfStage(stage, cards[index], status));
  if (status.phase === 'working')
    return { state: 'working', title: `${activity} ${target} in ${nameClusters(stages)}`, steps };
  const inventory = inventoryOf(state);
  const details = [...reasonLines(request), scopeLine(inventory), `Took ${describeDuration(status.tookMs)}.`];
  const results = stages.flatMap((stage, index) => (cards[index] ? { stage, card: cards[index] } : []));
  if (results.length < stages.length || results.some(isProblem))
    return { ...concludeIncomplete(state, results, status), steps, details };
  const title = `${done} ${target} in ${nameClusters(stages)}`;
  return { state: cardStateOf(verdictOf(inventory)), title, lines: results.map(resultLine), steps, details };
}

/** Says what became of the clusters whose values were not rolled back. */
export function otherStageLines(
  state: StagedState,
  status: OperationStatus,
  rolledBack: readonly number[],
): readonly Text[] {
  const results = state.stages.flatMap((stage, index) => {
    const card = cardOfStage(stage, statusOfStage(state, index, status));
    return card === undefined || rolledBack.includes(index) ? [] : [resultLine({ stage, card })];
  });
  const waiting = state.stages.filter(({ work }) => work === undefined);
  return [...results, ...(waiting.length === 0 ? [] : [`Nothing was changed in ${nameClusters(waiting)}.`])];
}

/** The work in one cluster (a stage) that has started, with the card that it would have as an operation of its own. */
interface StageResult {
  readonly stage: StoredStage;
  readonly card: Card;
}

function isProblem({ card }: StageResult): boolean {
  return card.state === 'warning' || card.state === 'failure';
}

function resultLine({ stage, card }: StageResult): Text {
  return [`${stateMark(card.state)} `, ...[withCluster(stage, card.title)].flat()];
}

/**
 * Builds the final card if some cluster had a problem or wasn't started. The title and first lines come from a
 * cluster in which an app fails, or else from the last cluster with a problem, because that problem stopped the work.
 */
function concludeIncomplete(
  state: StagedState,
  results: readonly StageResult[],
  status: OperationStatus,
): Card {
  const failing = results.find(
    ({ stage }) => verdictOf(inventoryOf({ stages: [stage] })).outcome === 'failing',
  );
  const problem = failing ?? results.findLast(isProblem);
  const others = results.filter((each) => each !== problem);
  const waiting = state.stages.slice(results.length);
  const started = nameClusters(results.map(({ stage }) => stage));
  const partial: Card = {
    state: 'warning',
    title: `${verbs[state.request.action].done} ${state.target} in ${started} only`,
  };
  const { state: outcome, title, lines = [], actions = [] } = problem?.card ?? partial;
  return {
    state: others.length === 0 || failing !== undefined ? outcome : 'warning',
    title,
    lines: [
      ...lines,
      ...(others.length === 0 ? [] : results.map(resultLine)),
      ...waitingLines(state, waiting, status),
    ],
    actions: [...actions, ...waiting.slice(0, 1).map((stage) => continueAction(state, stage))],
  };
}

/**
 * Returns the status for one cluster's card. Only the current cluster gets the operation's phase and error. The
 * others are treated as ended without an error.
 */
function statusOfStage({ current }: StagedState, index: number, status: OperationStatus): OperationStatus {
  return index === current ? status : { ...status, phase: 'ended', fault: undefined };
}

function cardOfStage({ work }: StoredStage, status: OperationStatus): Card | undefined {
  return work && operationOf(work).card(stateOfWork(work), status);
}

function stepsOfStage(
  stage: StoredStage,
  card: Card | undefined,
  { phase }: OperationStatus,
): readonly Step[] {
  if (card !== undefined) {
    const cluster = `${clusterOf(stage.target)}:`;
    // Prefix each step with its cluster, unless it already names the cluster. The steps for ExternalSecrets and
    // workloads do, and those for Vault don't.
    return (card.steps ?? []).map((step) =>
      JSON.stringify(step.text).includes(cluster) ? step : { ...step, text: withCluster(stage, step.text) },
    );
  }
  return phase === 'working'
    ? [{ text: `${stage.target}: waiting for its turn`, state: 'waiting' }]
    : [{ text: `${stage.target}: not started`, state: 'skipped' }];
}

function withCluster({ target }: StoredStage, text: Text): Text {
  return [`${clusterOf(target)}: `, ...[text].flat()];
}

function nameClusters(stages: readonly StoredStage[]): string {
  return new Intl.ListFormat('en-GB').format(stages.map(({ target }) => clusterOf(target) ?? target));
}

function waitingLines(
  state: StagedState,
  waiting: readonly StoredStage[],
  { fault }: OperationStatus,
): readonly Text[] {
  const [next] = waiting;
  if (next === undefined) return [];
  const isRefused = fault !== undefined && state.stages[state.current] === next;
  const why = isRefused ? ` ${sentence(fault.problem)} ${fault.next}` : '';
  return [
    formatMarkup(`Nothing was changed in ${nameClusters(waiting)}.${why}`),
    ...waiting.map((stage): Text => ['To continue there, run ', continueAction(state, stage).command, '.']),
  ];
}

/** Builds the button that runs the user's command again for one cluster. */
function continueAction({ request }: StagedState, { target }: StoredStage): Action {
  const { action, properties, recipeOptions, path, overlap } = request;
  // The next command decides again whether to hold back the restarts.
  const flags = flagsToRepeat(request.hold === undefined ? request : { ...request, mode: 'needed' });
  const command =
    action === 'rotate'
      ? botCommand('secret rotate', {
          target,
          properties,
          ...recipeOptions,
          path,
          ...flags,
          overlap: overlap || undefined,
        })
      : botCommand('secret sync', { target, ...flags });
  return { label: `${verbs[action].label} in ${clusterOf(target)}`, command };
}

function inventoryOf({ stages }: Pick<StagedState, 'stages'>): Inventory {
  return stages.flatMap(
    ({ target, work }): Inventory =>
      work === undefined
        ? [{ type: 'other', name: target, state: 'pending' }]
        : deliveryInventory(stateOfWork(work)),
  );
}

/**
 * Builds the JSON result by joining those of all clusters. A cluster that wasn't started appears as a pending
 * ExternalSecret.
 */
export function stagedFacts({ target, stages }: StagedState): ResultFacts {
  const all = stages.map(({ target: name, view, work }): ResultFacts => {
    if (work === undefined) return { externalSecrets: [{ name, state: 'pending' }] };
    return factsInVault(view.vault, operationOf(work).facts?.(stateOfWork(work)) ?? {});
  });
  return { ...joinFacts(all), secret: target };
}
