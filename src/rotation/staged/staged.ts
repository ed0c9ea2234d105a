/**
 * The operation that rotates or syncs a secret with its own value in each cluster. It finishes one cluster (a stage)
 * before it starts the next, and stops at the first failure. If the clusters share one Vault path instead,
 * delivery/rollout-order.ts takes that value to one cluster at a time.
 */

import { isFailingConsumer } from '../../delivery/cards/failures.ts';
import { waitForClusters } from '../../delivery/plan/loading-clusters.ts';
import { isWatched } from '../../delivery/pods/recheck.ts';
import { blocksLaterClusters } from '../../delivery/rollout-order.ts';
import type { ConsumerProgress } from '../../delivery/state.ts';
import { type ChildState, childContext, runChild, touchedByChild } from '../../engine/child.ts';
import { defineOperation, type StepContext, type WatchContext } from '../../engine/operation.ts';
import { notificationOf } from '../../engine/operation-message.ts';
import { secretsIn } from '../../permissions/visible-secrets.ts';
import { Delivery } from '../batch/progress.ts';
import { versionRotationState } from '../kinds/kinds.ts';
import { watchDeliveries } from '../watch-deliveries.ts';
import { stagedCard, stagedFacts } from './cards.ts';
import { planStage, stageLocks } from './plan.ts';
import { operationOf, StagedState, type StageWork } from './state.ts';

export const staged = defineOperation({
  kind: 'staged',
  state: StagedState,
  card: stagedCard,
  facts: stagedFacts,
  // Checks the permissions for the current cluster. If its work isn't planned yet, planning will check them.
  check(context) {
    const work = currentWork(context.state);
    if (work !== undefined) operationOf(work).check(stageContext(context, work));
  },
  touches(state) {
    const work = currentWork(state);
    return work === undefined ? [] : touchedByChild(operationOf(work), work.state);
  },
  isPending(state) {
    const work = currentWork(state);
    return state.current === 0 && work !== undefined && operationOf(work).isPending?.(work.state) === true;
  },
  repliesAtEnd: ({ stages }, { card, actor }) =>
    stages.flatMap(consumersOf).some(isFailingConsumer) ? [notificationOf(card, actor)] : [],
  watch: {
    durationMs: ({ stages, settings }) =>
      stages.flatMap(consumersOf).some(isWatched) ? settings.watchSeconds * 1000 : 0,
    findChange: findFailedStages,
  },
  steps: [{ name: 'stages', run: runStages }],
});

function currentWork({ stages, current }: StagedState): StageWork | undefined {
  return stages[current]?.work;
}

function consumersOf({ work }: StagedState['stages'][number]): readonly ConsumerProgress[] {
  return work === undefined ? [] : Delivery.parse(work.state).consumers;
}

/** Watches the pods in every cluster that has had its turn, and returns the change that records a failure. */
async function findFailedStages(
  context: WatchContext<StagedState>,
  timeoutMs: number,
): Promise<Partial<StagedState> | undefined> {
  const { stages } = context.state;
  const deliveries = stages.map((stage) => {
    const kv = versionRotationState(stage.work?.kind, stage.work?.state);
    const written = kv && { path: kv.path, version: kv.write.version };
    return { view: stage.view, consumers: consumersOf(stage), written };
  });
  const changes = await watchDeliveries(context, deliveries, timeoutMs);
  if (changes === undefined) return undefined;
  return {
    stages: stages.map((stage, index) => {
      const [{ work }, consumers] = [stage, changes[index]];
      return work && consumers ? { ...stage, work: { ...work, state: { ...work.state, consumers } } } : stage;
    }),
  };
}

async function runStages(context: StepContext<StagedState>): Promise<void> {
  await runCurrentStage(context);
  const { stages, current } = context.state;
  const next = stages[current + 1];
  if (next === undefined || blocksLaterClusters(Delivery.parse(stages[current]?.work?.state))) return;
  // An app in an earlier cluster may have failed during this one's turn.
  const failure = current === 0 ? undefined : await findFailedStages(context, 0);
  if (failure !== undefined) return context.show(failure);
  return runStages(await context.moveTo(next.view, { current: current + 1, step: 0 }));
}

async function runCurrentStage(context: StepContext<StagedState>): Promise<void> {
  const { stages, current, request, settings } = context.state;
  const target = stages[current]?.target ?? '';
  // A bot pod that took over may still be loading the clusters. Planning deals with any that don't load in time.
  if (context.takenOver > 0 && currentWork(context.state) === undefined) await waitForClusters(context);
  const planning = { ...context, settings, secrets: secretsIn(context, context.actor) };
  const work = currentWork(context.state) ?? (await planStage(planning, target, request));
  if (currentWork(context.state) === undefined) await context.save(withWork(context.state, work));
  await context.lock(stageLocks(context.vault, target, work));
  await runChild(operationOf(work), stageContext(context, work), {
    step: context.state.step,
    onStepEnd: (step) => context.show({ step }),
  });
}

function withWork({ stages, current }: StagedState, work: StageWork): Partial<StagedState> {
  return { stages: stages.map((stage, index) => (index === current ? { ...stage, work } : stage)) };
}

function stageContext(context: StepContext<StagedState>, work: StageWork): StepContext<ChildState> {
  return childContext(context, {
    operation: operationOf(work),
    index: context.state.current,
    read: (whole) => currentWork(whole)?.state,
    replace: (whole, state) => withWork(whole, { kind: work.kind, state }),
  });
}
