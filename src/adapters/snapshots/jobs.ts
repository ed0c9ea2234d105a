/** Summarizes the runs of the snapshot CronJob. */

import type { SnapshotRun, SnapshotStatus } from '../../core/ports/snapshots.ts';
import { oneLine } from '../../core/sanitize.ts';
import { type CronJob, findCondition, isOwnedBy, type Job } from '../jobs/cron-job.ts';

/**
 * Summarizes the CronJob and its runs. Jobs that the CronJob doesn't control are ignored, because someone else
 * created them.
 */
export function summariseSnapshots(cronJob: CronJob, jobs: readonly Job[]): SnapshotStatus {
  const { metadata, spec, status } = cronJob;
  const runs = jobs
    .filter((job) => isOwnedBy(job, metadata.uid))
    .map(readRun)
    .toSorted((a, b) => Date.parse(b.startedAt) - Date.parse(a.startedAt));
  const successTimes = [
    status?.lastSuccessfulTime ?? undefined,
    ...runs.map((run) => (run.state === 'good' ? run.endedAt : undefined)),
  ].filter((each) => each !== undefined);
  const lastGood = successTimes.toSorted((a, b) => Date.parse(a) - Date.parse(b)).at(-1);
  return {
    cronJob: {
      schedule: oneLine(spec.schedule, 80),
      suspended: spec.suspend ?? false,
      createdAt: metadata.creationTimestamp,
    },
    lastGood,
    runs,
  };
}

export function readRun(job: Job): SnapshotRun {
  const { metadata, status } = job;
  const run = { name: metadata.name, startedAt: status?.startTime ?? metadata.creationTimestamp };
  const complete = findCondition(job, 'Complete');
  if (complete !== undefined) {
    const endedAt = status?.completionTime ?? complete.lastTransitionTime ?? run.startedAt;
    return { ...run, state: 'good', endedAt };
  }
  const failed = findCondition(job, 'Failed');
  if (failed === undefined) return { ...run, state: 'running' };
  const why = oneLine([failed.reason, failed.message].filter((each) => each !== '').join(': '));
  return { ...run, state: 'failed', endedAt: failed.lastTransitionTime ?? run.startedAt, why };
}
