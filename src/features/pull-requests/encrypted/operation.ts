/** The operation that follows the merge of an encrypted file: Flux applies it, and its workloads restart as for any secret. */

import { checkRestarts } from '../../../changes/checks/restarts.ts';
import { changeOfDelivery } from '../../../changes/delivery/change.ts';
import type { DeliveringOperation } from '../../../changes/delivery/deliveries.ts';
import { inspectionContextOf } from '../../../changes/delivery/plan/context.ts';
import { previewDelivery } from '../../../changes/delivery/plan/plan.ts';
import type { ConsumerProgress, DeliveryState } from '../../../changes/delivery/state.ts';
import { restartConsumers } from '../../../changes/delivery/steps/restart.ts';
import { retryWhileUnavailable } from '../../../core/async/retry.ts';
import { replyFor } from '../../../core/cards/card.ts';
import { defineOperation, type StepContext } from '../../../engine/operation.ts';
import { checkProposer, touchedByProposal } from '../../../workflows/proposals/scope.ts';
import type { ProposalServices } from '../../../workflows/proposals/services.ts';
import { deployCommit } from '../apply/deploy-commit.ts';
import { verifyInOtherClusters } from '../apply/live/other-clusters.ts';
import { wasWithdrawn } from '../apply/withdrawal.ts';
import { findLateOverride, findSuperseded, isSuperseded, replacementWatch } from './applied-revision.ts';
import { consumersOf, readBaselines, withEarlierBaselines } from './baselines.ts';
import { replaceCard } from './cards.ts';
import { readMergedFile } from './compare.ts';
import { forgetFailure, recordFailure } from './failures.ts';
import { recordPlainValues, updateOpenLeaks } from './merged-leaks.ts';
import { type ReplaceState, replaceType } from './state.ts';

type ReplaceContext = StepContext<ReplaceState>;

export function replaceOperation(gitops: ProposalServices | undefined): DeliveringOperation {
  return defineOperation({
    ...replaceType,
    card: replaceCard,
    check: checkProposer,
    // Only Git has the earlier value, so the way back is another pull request.
    deliveries: () => [],
    // The plan is that of the pull request.
    planSteps: () => [],
    change: (state) => changeOfDelivery('merge', state),
    touches: (state) => [...touchedByProposal(state), ...state.consumers.map(({ namespace }) => namespace)],
    watch: replacementWatch,
    repliesAtEnd: (_state, { actor, card }) => [replyFor(actor, card)],
    steps: [
      { name: 'compare', run: compare },
      { name: 'apply', run: (context) => apply(context, gitops) },
      { name: 'restart', run: restart },
    ],
  });
}

/** Reads the merged file, and records the state of its workloads before the bot asks Flux to apply it. */
async function compare(context: ReplaceContext): Promise<void> {
  const { object, encrypted, applyMs } = context.state;
  if (context.state.merged !== undefined) return;
  const call = context.within(applyMs);
  const read = async () => {
    const merge = await readMergedFile(context, call);
    await recordPlainValues(context, merge, call);
    await forgetFailure(context.records, object.path, call);
    const leaks = await updateOpenLeaks(context, merge.merged, merge, call);
    return { unit: merge.unit, merged: { ...merge.merged, ...leaks } };
  };
  const { merged, unit } = await retryWhileUnavailable(context.clock, call, read, {
    also: ['cache-not-ready'],
  });
  const found = { merged, object: { ...object, builtBy: unit?.id ?? object.builtBy } };
  if (!isDelivered(merged)) return context.save(found);
  const { consumers } = await planRestarts(context, merged, encrypted?.baselines ?? [], 0);
  await context.save({ ...found, consumers });
}

function isDelivered(merged: ReplaceState['merged']): merged is NonNullable<ReplaceState['merged']> {
  return merged !== undefined && merged.ending === undefined && merged.manual === undefined;
}

async function apply(context: ReplaceContext, gitops: ProposalServices | undefined): Promise<void> {
  if (context.state.merged?.ending !== undefined) return;
  await deployCommit(context);
  if (!wasWithdrawn(context.state.progress)) await verifyInOtherClusters(context, gitops);
}

/** Flux reports a commit as applied at the latest when its health checks time out, by default after five minutes. */
const maxReportDelayMs = 10 * 60_000;

/** The change is dated by when the bot saw it applied. That is an upper bound, so only later pods count as new. */
async function restart(context: ReplaceContext): Promise<void> {
  const { merged, progress, readers, consumers } = context.state;
  if (isSuperseded(context.state)) return;
  if (!isDelivered(merged) || progress.applied?.state !== 'done') return context.save({ consumers: [] });
  if (readers.length === 0) {
    // Flux may have been suspended for days, so the workloads are listed again.
    const plan = await planRestarts(context, merged, consumers, context.clock.now() - maxReportDelayMs);
    const applied = merged.secrets.map(({ namespace, name }) => ({
      namespace,
      name,
      state: 'live' as const,
    }));
    await context.save({ consumers: plan.consumers, others: plan.others, readers: applied });
  }
  await restartConsumers(context);
  const call = context.within(context.state.applyMs, 'revision');
  const conclude = async () =>
    (await findSuperseded(context, call)) ?? {
      ...(await findLateOverride(context, call)),
      ...(await recordFailure(context, call)),
    };
  const ending = await retryWhileUnavailable(context.clock, call, conclude);
  if (Object.keys(ending).length > 0) await context.save(ending);
}

/** The Secrets changed neither before the merge nor before `changedAfter`. */
async function planRestarts(
  context: ReplaceContext,
  { secrets }: NonNullable<ReplaceState['merged']>,
  baselines: readonly ConsumerProgress[],
  changedAfter: number,
): Promise<Pick<DeliveryState, 'consumers' | 'others'>> {
  const { state, clock } = context;
  const call = context.within(state.applyMs);
  const planning = { ...inspectionContextOf(context, state), call };
  const plan = await retryWhileUnavailable(
    clock,
    call,
    async () => {
      const recipients = { readers: [], consumers: consumersOf(context, secrets), locations: { secrets } };
      return checkRestarts(planning, await previewDelivery(planning, recipients, { mode: 'needed' }), []);
    },
    { also: ['cache-not-ready'] },
  );
  const fresh = await readBaselines(context, plan.consumers, (ms) => context.within(ms));
  const mergedAt = Date.parse(state.encrypted?.mergedAt ?? '') || clock.now();
  return {
    others: plan.others,
    consumers: await withEarlierBaselines(context, fresh, baselines, Math.max(mergedAt, changedAfter)),
  };
}
