/** The operation that takes a Vault snapshot on request. */

import { z } from 'zod';
import { retryWhileUnavailable } from '../core/call.ts';
import type { Card, Step } from '../core/card.ts';
import { errorLines } from '../core/card.ts';
import { ChatelaineError } from '../core/errors.ts';
import { describeDuration } from '../core/time.ts';
import type { OperationStatus, StepContext } from '../engine/operation.ts';
import { defineOperation } from '../engine/operation.ts';
import type { Snapshots } from '../ports/snapshots.ts';

export const TakeSnapshotState = z.strictObject({
  /** The namespace and name, such as `vault/vault-snapshots`. */
  cronJob: z.string().max(320),
  waitMs: z.number(),
  job: z.strictObject({ job: z.string(), uid: z.string() }).optional(),
  outcome: z
    .discriminatedUnion('state', [
      z.strictObject({ state: z.literal('good'), endedAt: z.string() }),
      z.strictObject({ state: z.literal('failed'), why: z.string() }),
      z.strictObject({ state: z.literal('late') }),
      z.strictObject({ state: z.literal('gone') }),
    ])
    .optional(),
});

export type TakeSnapshotState = z.infer<typeof TakeSnapshotState>;

const outcomeStepStates = { good: 'done', failed: 'failed', late: 'unsure', gone: 'unsure' } as const;

/** Creates a Job from the CronJob to take a Raft snapshot now, and waits until it has finished. */
export const snapshot = defineOperation({
  kind: 'snapshot',
  state: TakeSnapshotState,
  card: snapshotCard,
  check: ({ permissions, actor }) => permissions.require(actor, 'snapshot', {}),
  touches: 'no secret',
  steps: [
    { name: 'ask', run: createJob },
    { name: 'wait', run: awaitJob },
  ],
});

function snapshotCard(state: TakeSnapshotState, status: OperationStatus): Card {
  const steps = stepsOf(state, status);
  if (status.fault !== undefined) {
    return {
      state: 'failure',
      title: 'No snapshot of Vault was taken',
      lines: errorLines(status.fault),
      steps: state.job === undefined ? [] : steps,
    };
  }
  if (status.phase === 'working') return { state: 'working', title: 'Taking a snapshot of Vault', steps };
  return {
    ...resultOf(state),
    actions: [{ label: 'Readiness', command: 'vault readiness' }],
    steps,
    details: [
      `CronJob ${state.cronJob} takes them, under its own identity.`,
      `Took ${describeDuration(status.tookMs)}.`,
    ],
  };
}

function stepsOf({ job, outcome }: TakeSnapshotState, { phase }: OperationStatus): readonly Step[] {
  const createState = phase === 'working' ? 'working' : 'failed';
  return [
    {
      text: job === undefined ? 'Job made' : `Job ${job.job} made`,
      state: job === undefined ? createState : 'done',
    },
    {
      text: 'snapshot taken, read back and found whole by the Job',
      state:
        outcome === undefined
          ? waiting(job !== undefined && phase === 'working')
          : outcomeStepStates[outcome.state],
    },
  ];
}

function waiting(isRunning: boolean): Step['state'] {
  return isRunning ? 'working' : 'waiting';
}

function resultOf({
  job,
  outcome,
  cronJob,
  waitMs,
}: TakeSnapshotState): Pick<Card, 'state' | 'title' | 'lines'> {
  const namespace = cronJob.split('/')[0] ?? '';
  const log = { code: `kubectl logs -n ${namespace} job/${job?.job ?? ''}` };
  switch (outcome?.state) {
    case 'good':
      return {
        state: 'success',
        title: 'A snapshot of Vault was taken',
        lines: ['Its Job read it back, and found it whole.'],
      };
    case 'failed':
      return {
        state: 'failure',
        title: 'No snapshot of Vault was taken',
        lines: [`The Job failed: ${outcome.why}. Older snapshots are still there.`, ['Its log: ', log]],
      };
    case 'gone':
      return {
        state: 'warning',
        title: 'A snapshot of Vault may have been taken',
        lines: ['Somebody removed its Job, so nobody knows.'],
      };
    default:
      return {
        state: 'warning',
        title: 'The snapshot of Vault is not finished yet',
        lines: [
          `The Job still runs after ${describeDuration(waitMs)}. Its end shows in Readiness.`,
          ['Its log: ', log],
        ],
      };
  }
}

/** The Job is named after the operation's id, so another attempt finds the same Job. */
async function createJob(context: StepContext<TakeSnapshotState>): Promise<void> {
  const snapshots = requireSnapshots(context);
  const call = context.within(context.state.waitMs);
  const job = await retryWhileUnavailable(context.clock, call, () => snapshots.start(context.id, call));
  await context.save({ job });
}

/** The port is missing if a pod with a different configuration has taken over. */
function requireSnapshots({ snapshots }: Pick<StepContext<TakeSnapshotState>, 'snapshots'>): Snapshots {
  if (snapshots !== undefined) return snapshots;
  throw new ChatelaineError({
    code: 'config-invalid',
    doing: 'asking for a snapshot',
    wrong: 'the configuration has no section recovery',
    state: 'Nothing changed.',
    next: 'Set snapshots.enabled in the values of the chart, or name a CronJob of yours in config.recovery.snapshots.',
  });
}

async function awaitJob(context: StepContext<TakeSnapshotState>): Promise<void> {
  const { job, waitMs } = context.state;
  if (job === undefined) return;
  const outcome = await requireSnapshots(context).awaitEnd(job, context.within(waitMs));
  await context.save({ outcome });
}
