/** The operation that runs a batch of rotations. */

import { isDeepStrictEqual } from 'node:util';
import type { DeliveringOperation } from '../../../changes/delivery/deliveries.ts';
import { type PlanContext, planContextOf } from '../../../changes/delivery/plan/context.ts';
import { findBudgets } from '../../../changes/delivery/pods/budgets.ts';
import { isUnfinished } from '../../../changes/delivery/state.ts';
import { deciding } from '../../../core/async/decision.ts';
import { settleAsPeers } from '../../../core/async/peers.ts';
import { withSharedReads } from '../../../core/async/shared-reads.ts';
import { ChatelaineError, isKnownError } from '../../../core/errors.ts';
import type { Actor } from '../../../core/names/names.ts';
import { type DailyHours, isWithin } from '../../../core/time.ts';
import { touchedByChild } from '../../../engine/child.ts';
import { noEffects } from '../../../engine/gate.ts';
import { defineOperation, type StepContext } from '../../../engine/operation.ts';
import { notificationOf } from '../../../engine/operation-message.ts';
import type { Touched } from '../../../engine/permissions/freeze-scope.ts';
import type { BatchReason } from '../kinds/batch-reasons.ts';
import type { BatchResult } from '../kinds/definition.ts';
import { rotationLocks } from '../kinds/kinds.ts';
import { recordLeakedPaths } from '../leaks/record.ts';
import { leakReportCards } from '../leaks/report.ts';
import { batchCard, restOfBatch, scheduleAlertCards } from './cards.ts';
import { reportClustersAddedToBatch, requireLoadedClusters } from './clusters.ts';
import { batchDeliveries } from './deliveries.ts';
import { batchFacts } from './facts.ts';
import { findEarlierResult } from './item.ts';
import { explainFailure } from './manual-steps.ts';
import { stepsOfBatch } from './plan-steps.ts';
import {
  failingWorkloads,
  finalItems,
  hasFailedDelivery,
  hasWritten,
  itemWithProgress,
  refusedLoginsOfBatch,
  stoppedRotations,
  visibleBatch,
  withRolledBack,
} from './progress.ts';
import { rotationContext, runRotation } from './rotation.ts';
import { type IndexedItem, type RunningRotation, runningRotations, withRunning } from './running.ts';
import { BatchState, type ItemRotation, isScheduled, vaultPathOfItem } from './state.ts';
import { planRequestedItem, planScheduledItem } from './unattended.ts';
import { batchWatch, lateFailureCheck, watchedAfter } from './watch.ts';
import { candidatesForWave, canJoinWave, nextWaveSize } from './waves.ts';

/** The settings for scheduled batches. They come from the configuration, so a pod that takes over has them too. */
export interface Schedule {
  readonly hours: DailyHours;
  /** The users to alert if a scheduled batch stops after a write. */
  readonly mention: readonly Actor[];
}

export const batchType = { kind: 'rotate-many', state: BatchState } as const;

/**
 * Rotates many secrets, each in the same way as a single rotation. They run in waves, which have one rotation unless
 * the values have leaked. No wave starts after a failed delivery, so that a failure affects few apps. If this bot pod
 * dies, another resumes the batch.
 */
export function batchOperation(schedule?: Schedule): DeliveringOperation<typeof BatchState> {
  return defineOperation({
    ...batchType,
    card: batchCard,
    facts: (state, rolledBack) =>
      batchFacts(rolledBack === undefined ? state : withRolledBack(state, rolledBack)),
    describeRest: (state, status, rolledBack) => restOfBatch(withRolledBack(state, rolledBack), status),
    spansMounts: true,
    check(context) {
      const { permissions, actor, state } = context;
      // If the items name their own Vault mounts, skip this general check. Each item's permission is checked in its
      // own mount.
      if ([...state.rotations, ...(state.manualPaths ?? [])].every(({ view }) => view === undefined))
        permissions.require(actor, 'rotate', {});
      for (const each of runningRotations(state)) each.kind.operation.check(rotationContext(context, each));
    },
    deliveries: batchDeliveries,
    livePaths: (state) =>
      finalItems(state).flatMap((each, index) =>
        each.state === 'rotated' && !state.watched?.some((watch) => watch.index === index && watch.hasFailed)
          ? vaultPathOfItem(each)
          : [],
      ),
    secretsToFollow,
    planSteps: stepsOfBatch,
    change: ({ scope }) => noEffects('rotate', scope),
    touches: touchedByBatch,
    isPending: ({ current, rotations }) =>
      current === undefined && rotations.every(({ state }) => state === 'waiting'),
    repliesAtEnd(state, end) {
      const visible = visibleBatch(state, end);
      if (isScheduled(state)) return scheduleAlertCards(visible, [end.actor, ...(schedule?.mention ?? [])]);
      // A batch can take long, and an edit notifies nobody.
      const notifications =
        failingWorkloads(state).size > 0 || refusedLoginsOfBatch(state).length > 0
          ? [notificationOf(end.card, end.actor)]
          : [];
      return [...(state.isLeak ? leakReportCards(visible, end) : []), ...notifications];
    },
    watch: batchWatch,
    steps: [{ name: 'rotate', run: (context) => rotateAll(context, schedule) }],
  });
}

/**
 * Only a leak puts what is left on the to-do list. If its scope is wider than one secret, a manual step may be about
 * something that the state doesn't name, such as a certificate.
 */
function secretsToFollow(batch: BatchState): readonly string[] {
  const { isLeak, scope, rotations, manualPaths = [], left, others = [], unlisted } = batch;
  const targets = [...rotations, ...manualPaths].map(({ target }) => target);
  const isListed = others.length === 0 && unlisted === undefined;
  return isLeak && isListed && (left.length === 0 || targets.includes(scope)) ? targets : [];
}

/**
 * Reports only the changes of the running rotations. The batch changes nothing between waves, so a freeze with a
 * limited scope blocks only the items that it covers.
 */
function touchedByBatch(batch: BatchState): Touched {
  const all = runningRotations(batch).map(({ kind, state }) => touchedByChild(kind.operation, state));
  return all.every((each) => each !== undefined) ? all.flat() : undefined;
}

async function rotateAll(first: StepContext<BatchState>, schedule: Schedule | undefined): Promise<void> {
  let context = first;
  context.update(await recordLeakedPaths(context, context.state));
  let last: WaveOutcome = { delivered: 0, hasRepeats: false };
  const hasLateFailure = lateFailureCheck();
  reportClustersAddedToBatch(context);
  for (;;) {
    const batch = context.state;
    const next = batch.rotations.find(({ state }) => state === 'waiting');
    if (next === undefined) return;
    if (isScheduled(batch) && !last.hasRepeats && stoppedRotations(batch).length === 0)
      assertWindowOpen(schedule, context.clock.now());
    context = await enterView(context, next);
    if (batch.current === undefined) {
      if (await hasLateFailure(context)) return;
      await planWave(context, nextWaveSize(batch, last.delivered));
    }
    last = context.state.current === undefined ? { ...last, hasRepeats: false } : await runWave(context);
    if (context.state.current !== undefined) return;
  }
}

async function enterView(
  context: StepContext<BatchState>,
  { view }: Pick<ItemRotation, 'view'>,
): Promise<StepContext<BatchState>> {
  return view === undefined || isDeepStrictEqual(view, context.view) ? context : context.moveTo(view, {});
}

function assertWindowOpen(schedule: Schedule | undefined, now: number): void {
  if (schedule === undefined || isWithin(now, schedule.hours)) return;
  throw new ChatelaineError({
    code: 'deadline-passed',
    activity: 'running scheduled rotations',
    problem: 'the rotation window has closed',
    state: 'The remaining secrets are unchanged.',
    next: 'If this happens often, lengthen the window in `alerts.autoRotation`.',
  });
}

/** Saves the next wave, and the results of the items that need no rotation or are refused. The wave may be empty. */
async function planWave(context: StepContext<BatchState>, size: number): Promise<void> {
  await requireLoadedClusters(context);
  const batch = context.state;
  // A night's batch includes the items that it must refuse, so a takeover mustn't make them pass as running work.
  const { permissions } = isScheduled(batch) ? context.fleet.viewOf(context.view) : context;
  const planContext = planContextOf(
    { ...context, permissions, call: deciding(context.call) },
    batch.settings,
  );
  const rotations = [...batch.rotations];
  const candidates = [...candidatesForWave(batch, size)];
  const wave: RunningRotation[] = [];
  const plan = async (
    planning: PlanContext,
    { item, index }: IndexedItem,
  ): Promise<RunningRotation | undefined> => {
    try {
      const earlier = await findEarlierResult(planning, item, batch);
      const planner = isScheduled(batch) ? planScheduledItem : planRequestedItem;
      if (earlier === undefined) {
        const settings = settingsFor(item, batch);
        const planned = await planner(
          { ...planning, settings, isScheduled: isScheduled(batch) },
          item,
          batch,
          context.answers,
        );
        const restarted = planned.state.consumers.filter(isUnfinished);
        const budgets = await findBudgets(planning, size > 1 ? restarted : []);
        return { ...planned, item, index, budgets: [...budgets.values()] };
      }
      rotations[index] = withResult(item, earlier);
    } catch (error) {
      rotations[index] = withResult(item, skipOrRethrow(context, error));
    }
    return undefined;
  };
  while (wave.length < size && candidates.length > 0) {
    const items = candidates.splice(0, size - wave.length);
    const plans = await withSharedReads(planContext, (planning) =>
      Promise.all(items.map((each) => plan(planning, each))),
    );
    for (const each of plans) if (each !== undefined && canJoinWave(wave, each)) wave.push(each);
  }
  await context.save(withRunning(rotations, wave));
}

/** A path has one item for each issuer's entry. They are one request, so there is no pause between them. */
function settingsFor(item: ItemRotation, { rotations, settings }: BatchState): BatchState['settings'] {
  const isSibling = (each: ItemRotation): boolean =>
    each.version !== undefined &&
    vaultPathOfItem(each) === vaultPathOfItem(item) &&
    isDeepStrictEqual(each.view, item.view);
  return rotations.some(isSibling) ? { ...settings, pauseSeconds: 0 } : settings;
}

interface WaveOutcome {
  /** The number of rotations that delivered a value without a failure. */
  readonly delivered: number;
  /** Whether an item needs a second rotation to be complete. */
  readonly hasRepeats: boolean;
}

/**
 * Runs every rotation in the wave to its end, even if another one fails, because a value that was written must be
 * delivered. Rotations that failed stay in the state, where the final card finds them. Nothing is removed from the
 * saved wave until all have ended, so a bot pod that takes over needs the same locks, and sees any failure too.
 */
async function runWave(context: StepContext<BatchState>): Promise<WaveOutcome> {
  const locked = lockWave(context);
  await locked.catch(() => undefined);
  const ends = await settleAsPeers(
    context.clock,
    runningRotations(context.state),
    async (rotation, awaitPeers) => {
      try {
        await locked;
        return await runRotation(context, rotation, awaitPeers);
      } catch (error) {
        if (stoppedRotations(context.state).some(({ index }) => index === rotation.index)) throw error;
        return skipOrRethrow(context, error);
      }
    },
  );
  const wave = runningRotations(context.state);
  const rotations = [...context.state.rotations];
  const stopped: RunningRotation[] = [];
  const finished: RunningRotation[] = [];
  for (const [position, rotation] of wave.entries()) {
    const end = ends[position];
    if (end?.status !== 'fulfilled' || hasFailedDelivery(rotation)) stopped.push(rotation);
    else {
      if (hasWritten(rotation)) finished.push(rotation);
      if (end.value !== 'repeat')
        rotations[rotation.index] = withResult(itemWithProgress(rotation), end.value);
    }
  }
  // If the batch stops here, this change is saved together with its end.
  const watched = watchedAfter(context.state, finished, context.clock.now());
  context.update({ ...withRunning(rotations, stopped), watched });
  for (const end of ends) if (end.status === 'rejected') throw end.reason as Error;
  if (stopped.length === 0) await context.save({});
  return {
    delivered: finished.length,
    hasRepeats: ends.some((end) => end.status === 'fulfilled' && end.value === 'repeat'),
  };
}

/**
 * Takes the locks of all rotations in the wave. If another operation holds one, the wave is halved, so that in the end
 * only the item that needs that lock is skipped.
 */
async function lockWave(context: StepContext<BatchState>): Promise<void> {
  const wave = runningRotations(context.state);
  try {
    await context.lock(
      wave.flatMap(({ item, kind, state }) => rotationLocks(context.vault, item.target, kind.locks(state))),
    );
  } catch (error) {
    const isHeld = isKnownError(error, 'already-at-work', 'record-rejected');
    if (!isHeld || wave.length === 1 || wave.some(hasWritten)) throw error;
    await context.save(withRunning(context.state.rotations, wave.slice(0, Math.ceil(wave.length / 2))));
    await lockWave(context);
  }
}

/** Returns the result of an item that was refused or frozen before it changed anything. Rethrows any other error. */
function skipOrRethrow(context: StepContext<BatchState>, error: unknown): BatchResult {
  const reason: BatchReason = isKnownError(error, 'frozen')
    ? { code: 'frozen', error: error.problem, advice: error.next }
    : { code: 'refused', text: explainFailure(context, error) };
  return { state: 'failed', reasons: [reason] };
}

/** Returns the item as the journal stores it once it has ended. */
function withResult(item: ItemRotation, { reasons = [], ...result }: BatchResult): ItemRotation {
  return { ...item, ...result, ...(reasons.length > 0 && { reasons: [...reasons] }) };
}
