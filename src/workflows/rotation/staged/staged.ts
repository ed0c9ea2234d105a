/**
 * The operation that rotates or syncs a secret with its own value in each cluster. It finishes one cluster (a stage)
 * before it starts the next, and stops at the first failure. If the clusters share one Vault path instead,
 * delivery/rollout-order.ts takes that value to one cluster at a time.
 */

import type { Delivery, SingleDeliveryState } from '../../../changes/delivery/deliveries.ts';
import { waitForClusters } from '../../../changes/delivery/plan/loading-clusters.ts';
import { isWatched, verdictsOf } from '../../../changes/delivery/pods/watch.ts';
import { blocksLaterClusters } from '../../../changes/delivery/rollout-order.ts';
import { type ConsumerProgress, isBroken } from '../../../changes/delivery/state.ts';
import { childContext, runChild, touchedByChild } from '../../../engine/child.ts';
import { noEffects } from '../../../engine/gate.ts';
import { defineOperation, type StepContext, type WatchContext } from '../../../engine/operation.ts';
import { notificationOf } from '../../../engine/operation-message.ts';
import { secretsIn } from '../../../engine/permissions/visible-secrets.ts';
import { watchDeliveries } from '../watch-deliveries.ts';
import { otherStageLines, stagedCard, stagedFacts } from './cards.ts';
import { planAnsweredStage, stageLocks } from './plan.ts';
import { stepsOfStages } from './plan-steps.ts';
import { operationOf, StagedState, type StageWork, stateOfWork } from './state.ts';

export const staged = defineOperation({
  kind: 'staged',
  state: StagedState,
  card: stagedCard,
  facts: stagedFacts,
  describeRest: (...given) => ({ lines: otherStageLines(...given) }),
  // Checks the permissions for the current cluster. If its work isn't planned yet, planning will check them.
  check(context) {
    const work = currentWork(context.state);
    if (work !== undefined) operationOf(work).check(stageContext(context, work));
  },
  deliveries: stageDeliveries,
  planSteps: stepsOfStages,
  change: ({ request, target }) => noEffects(request.action, target),
  touches(state) {
    const work = currentWork(state);
    return work === undefined ? [] : touchedByChild(operationOf(work), stateOfWork(work));
  },
  isPending(state) {
    const work = currentWork(state);
    return (
      state.current === 0 && work !== undefined && operationOf(work).isPending?.(stateOfWork(work)) === true
    );
  },
  repliesAtEnd: (state, { card, actor }) =>
    stageDeliveries(state).some(isBroken) ? [notificationOf(card, actor)] : [],
  watch: {
    durationMs: (state) => (consumersOf(state).some(isWatched) ? state.settings.watchSeconds * 1000 : 0),
    verdicts: (state) => stageDeliveries(state).flatMap(verdictsOf),
    findChange: findChangedStages,
  },
  steps: [{ name: 'stages', run: runStages }],
});

function currentWork({ stages, current }: StagedState): StageWork | undefined {
  return stages[current]?.work;
}

/** Each delivery has the index of its stage. */
function stageDeliveries({ stages }: StagedState): readonly Delivery[] {
  return stages.flatMap(({ target, view, work }, index) =>
    work === undefined
      ? []
      : operationOf(work)
          .deliveries(stateOfWork(work))
          .map((each) => ({ ...each, index, target, view })),
  );
}

function consumersOf(state: StagedState): readonly ConsumerProgress[] {
  return stageDeliveries(state).flatMap(({ consumers }) => consumers);
}

/** Watches the pods in every cluster that has had its turn, and returns what has changed. */
async function findChangedStages(
  context: WatchContext<StagedState>,
  timeoutMs: number,
): Promise<Partial<StagedState> | undefined> {
  const { stages } = context.state;
  const changes = await watchDeliveries(context, stageDeliveries(context.state), timeoutMs);
  if (changes === undefined) return undefined;
  return {
    stages: stages.map((stage, index) => {
      const [{ work }, consumers] = [stage, changes.get(index)];
      return work && consumers ? { ...stage, work: { ...work, state: { ...work.state, consumers } } } : stage;
    }),
  };
}

async function runStages(context: StepContext<StagedState>): Promise<void> {
  await runCurrentStage(context);
  const { stages, current } = context.state;
  const next = stages[current + 1];
  const work = currentWork(context.state);
  if (next === undefined || work === undefined || blocksLaterClusters(stateOfWork(work))) return;
  // An app in an earlier cluster may have failed during this one's turn.
  const change = current === 0 ? undefined : await findChangedStages(context, 0);
  if (change !== undefined) context.update(change);
  if (context.state.stages.some((each) => each.work && blocksLaterClusters(stateOfWork(each.work)))) return;
  return runStages(await context.moveTo(next.view, { current: current + 1, step: 0 }));
}

async function runCurrentStage(context: StepContext<StagedState>): Promise<void> {
  const { stages, current, request, settings } = context.state;
  const target = stages[current]?.target ?? '';
  // A bot pod that took over may still be loading the clusters. Planning deals with any that don't load in time.
  if (context.takenOver > 0 && currentWork(context.state) === undefined) await waitForClusters(context);
  const planning = { ...context, settings, secrets: secretsIn(context, context.actor) };
  const work =
    currentWork(context.state) ?? (await planAnsweredStage(planning, target, request, context.answers));
  if (currentWork(context.state) === undefined) await context.save(withWork(context.state, work));
  await context.lock(stageLocks(context.vault, target, work));
  await runChild(operationOf(work), stageContext(context, work), {
    step: context.state.step,
    onStepEnd: (step) => context.update({ step }),
  });
}

function withWork({ stages, current }: StagedState, work: StageWork): Partial<StagedState> {
  return { stages: stages.map((stage, index) => (index === current ? { ...stage, work } : stage)) };
}

function stageContext(context: StepContext<StagedState>, work: StageWork): StepContext<SingleDeliveryState> {
  return childContext(context, {
    operation: operationOf(work),
    index: context.state.current,
    read: (whole) => currentWork(whole)?.state,
    replace: (whole, state) => withWork(whole, { kind: work.kind, state }),
  });
}
