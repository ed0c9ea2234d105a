/** The operation that takes a Vault snapshot on request. */

import { retryWhileUnavailable } from '../../../core/async/retry.ts';
import { errorBeforeChange } from '../../../core/errors.ts';
import type { Snapshots } from '../../../core/ports/snapshots.ts';
import { defineOperation, type StepContext } from '../../../engine/operation.ts';
import { takeSnapshotCard } from './cards.ts';
import { TakeSnapshotState } from './state.ts';

/** Creates a Job from the CronJob to take a Raft snapshot now, and waits until it has finished. */
export const takeSnapshot = defineOperation({
  kind: 'snapshot',
  state: TakeSnapshotState,
  card: takeSnapshotCard,
  check: ({ permissions, actor }) => permissions.require(actor, 'snapshot', {}),
  deliveries: () => [],
  planSteps: ({ cronJob, vault }) => [{ action: 'snapshot', kind: 'CronJob', name: cronJob, vault }],
  change: 'no value',
  touches: 'no secret',
  steps: [
    { name: 'ask', run: createJob },
    { name: 'wait', run: awaitJob },
  ],
});

/**
 * Creates the snapshot Job. It is named after the operation's ID, so a repeated attempt finds the same Job instead of
 * creating a second one.
 */
async function createJob(context: StepContext<TakeSnapshotState>): Promise<void> {
  const snapshots = requireSnapshots(context);
  const call = context.within(context.state.waitMs);
  const job = await retryWhileUnavailable(context.clock, call, () => snapshots.start(context.id, call));
  await context.save({ job });
}

/**
 * Throws if snapshots aren't configured. That can happen here if a pod with a different configuration has taken over
 * the operation.
 */
function requireSnapshots({ snapshots }: Pick<StepContext<TakeSnapshotState>, 'snapshots'>): Snapshots {
  if (snapshots !== undefined) return snapshots;
  throw errorBeforeChange({
    code: 'config-invalid',
    activity: 'requesting a snapshot',
    problem: 'the configuration has no recovery section',
    next: 'Set snapshots.enabled in the chart values, or name your own CronJob in config.recovery.snapshots.',
  });
}

async function awaitJob(context: StepContext<TakeSnapshotState>): Promise<void> {
  const { job, waitMs } = context.state;
  if (job === undefined) return;
  const outcome = await requireSnapshots(context).awaitEnd(job, context.within(waitMs, 'snapshot'));
  await context.save({ outcome });
}
