/** Implements the Snapshots port. */

import type { Call } from '../../core/async/call.ts';
import { pollUntilDeadline } from '../../core/async/poll.ts';
import { ChatelaineError } from '../../core/errors.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { SnapshotOutcome, Snapshots, SnapshotTicket } from '../../core/ports/snapshots.ts';
import { createJob } from '../jobs/copy.ts';
import { fetchJob, findCronJob, type Job, type JobContext, listJobs } from '../jobs/cron-job.ts';
import { JobPolicyCheck } from '../jobs/policy-check.ts';
import { readRun, summariseSnapshots } from './jobs.ts';

export function createSnapshots(context: JobContext): Snapshots {
  const admission = new JobPolicyCheck(context);
  return {
    cronJob: context.cronJob,
    async status(call) {
      const cronJob = await findCronJob(context, call);
      return cronJob === undefined
        ? { runs: [] }
        : summariseSnapshots(cronJob, await listJobs(context, call));
    },
    async start(mark, call) {
      const activity = `starting a snapshot from ${formatObjectName(context.cronJob)}`;
      await admission.require(activity, call);
      const cronJob = await findCronJob(context, call);
      if (cronJob === undefined) throw noCronJobError(context, activity);
      const { metadata } = await createJob(context, cronJob, { mark }, call);
      return { job: metadata.name, uid: metadata.uid };
    },
    awaitEnd: (ticket, call) => awaitJob(context, ticket, call),
  };
}

function noCronJobError({ cronJob }: JobContext, activity: string): ChatelaineError {
  return new ChatelaineError({
    code: 'kubernetes-missing',
    activity,
    problem: `there is no CronJob ${formatObjectName(cronJob)}`,
    state: 'Nothing was changed. Snapshots are not set up.',
    next: 'Set snapshots.enabled in the chart values, or set config.recovery.snapshots to an existing CronJob.',
  });
}

async function awaitJob(context: JobContext, ticket: SnapshotTicket, call: Call): Promise<SnapshotOutcome> {
  const { clock, pollMs } = context;
  const outcome = await pollUntilDeadline({ clock, call }, { intervalMs: pollMs }, async () => {
    const job = await fetchJob(context, ticket.job, call);
    return job === undefined ? undefined : outcomeOf(job, ticket);
  });
  return outcome ?? { state: 'late' };
}

function outcomeOf(job: Job | 'gone', { uid }: SnapshotTicket): SnapshotOutcome | undefined {
  if (job === 'gone' || job.metadata.uid !== uid) return { state: 'gone' };
  const { state, startedAt, endedAt = startedAt, why = 'no reason was reported' } = readRun(job);
  if (state === 'good') return { state, endedAt };
  return state === 'failed' ? { state, why } : undefined;
}
