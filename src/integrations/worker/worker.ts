/** Implements the Worker port. */

import { createHash } from 'node:crypto';
import { undefinedIfMissing } from '../../clients/kubernetes/api.ts';
import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import { pollUntilDeadline } from '../../core/async/poll.ts';
import { ChatelaineError, isTransient } from '../../core/errors.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { Vault } from '../../ports/vault.ts';
import type { RestoreOutcome, RestoreRequest, Worker, WorkerFailure } from '../../ports/worker.ts';
import { parameterPrefix } from '../../ports/worker-job.ts';
import { createJob, type JobRequest, jobName } from '../jobs/copy.ts';
import { fetchJob, findCondition, findCronJob, type Job, type JobContext } from '../jobs/cron-job.ts';
import { JobGuard } from '../jobs/guard.ts';
import { type Attempts, readAttempts } from './pods.ts';

export interface WorkerTarget {
  /** The Vault's name in the configuration. */
  readonly name: string;
  readonly vault: Pick<Vault, 'mount' | 'metadata'>;
}

export function createWorker(context: JobContext, target: WorkerTarget): Worker {
  const guard = new JobGuard(context);
  const { namespace, name } = context.cronJob;
  return {
    policyStatus: (call) => guard.check(call),
    async startRestore(request, call) {
      const activity = `starting the worker to restore ${target.vault.mount}/${request.path}`;
      const job = jobRequestOf(target, request);
      const where = { kind: 'Job', namespace, name: jobName(name, job.mark) } as const;
      const [earlier, cronJob] = await Promise.all([
        undefinedIfMissing(context.api.get(where, activity, call)),
        findCronJob(context, call),
      ]);
      // A resumed request must not fail on a full quota, for example, and claim that nothing was changed.
      if (earlier !== undefined) return;
      if (cronJob === undefined) throw notInstalledError(context, activity);
      await guard.require(activity, call);
      await createJob(context, cronJob, job, call);
    },
    async awaitRestore(request, call) {
      const end = await awaitEnd(context, jobName(name, jobRequestOf(target, request).mark), call);
      if (end === undefined) return { state: 'running' };
      if (end === 'succeeded') return { state: 'restored', version: request.current + 1 };
      return failedOutcome(target, request, end, call);
    },
  };
}

/** The mark covers the parameters, so that a Job's result is never taken for that of a different restore. */
function jobRequestOf(
  { name, vault }: WorkerTarget,
  { id, path, version, current }: RestoreRequest,
): JobRequest {
  const parameters = Object.entries({ vault: name, mount: vault.mount, path, version, current });
  return {
    mark: createHash('sha256')
      .update(JSON.stringify([id, parameters]))
      .digest('hex')
      .slice(0, 24),
    parameters: Object.fromEntries(parameters.map(([key, value]) => [parameterPrefix + key, String(value)])),
  };
}

function notInstalledError({ cronJob }: JobContext, activity: string): ChatelaineError {
  return new ChatelaineError({
    code: 'kubernetes-missing',
    activity,
    problem: `the worker isn’t installed: there is no CronJob ${formatObjectName(cronJob)}`,
    state: 'Nothing was changed.',
    next: 'Set worker.enabled in the chart values.',
  });
}

interface Failure {
  readonly reason: WorkerFailure;
  /** Whether the only pod reported that it wrote nothing. */
  readonly isReported: boolean;
}

/** Returns undefined if the call times out first. */
function awaitEnd(context: JobContext, name: string, call: Call): Promise<'succeeded' | Failure | undefined> {
  // Kubernetes deletes a pod that hasn't started by the deadline, and the reason goes with it.
  let obstacle: WorkerFailure | undefined;
  // An app may be down until the Job ends, which normally takes a few seconds.
  const intervalMs = (pauses: number): number => context.pollMs / (pauses < 40 ? 4 : 1);
  return pollUntilDeadline({ clock: context.clock, call }, { intervalMs }, async () => {
    // The Job is read first: once it has ended, the pods that are read afterwards are all that it will ever have.
    const job = await fetchJob(context, name, call);
    if (job !== undefined && job !== 'gone' && findCondition(job, 'Complete')) return 'succeeded';
    const attempts = await readAttempts(context, name, call).catch((error: unknown) => {
      if (!call.signal.aborted && !isTransient(error)) throw error;
    });
    if (job === undefined || attempts === undefined) return undefined;
    // The pod's status is about a second ahead of the Job's.
    if (attempts.hasSucceeded) return 'succeeded';
    obstacle = attempts.obstacle ?? obstacle;
    return attempts.isActive ? undefined : failureOf(job, attempts, obstacle);
  });
}

function failureOf(
  job: Job | 'gone',
  { reported }: Attempts,
  obstacle: WorkerFailure | undefined,
): Failure | undefined {
  if (job === 'gone') return { reason: 'job-deleted', isReported: false };
  const failed = findCondition(job, 'Failed');
  if (failed === undefined) return undefined;
  if (reported === undefined)
    return {
      reason: failed.reason === 'DeadlineExceeded' ? (obstacle ?? 'timed-out') : 'killed',
      isReported: false,
    };
  if (job.status?.failed === 1) return { reason: reported, isReported: true };
  // An earlier pod was killed. If it had written by then, the next pod saw that write as a conflict.
  return { reason: reported === 'conflict' ? 'killed' : reported, isReported: false };
}

async function failedOutcome(
  { vault }: WorkerTarget,
  { path, current }: RestoreRequest,
  { reason, isReported }: Failure,
  call: Call,
): Promise<RestoreOutcome> {
  // Vault may still apply a write that it hasn't answered, whatever its metadata says now.
  if (reason === 'write-unanswered') return { state: 'unconfirmed', reason };
  if (isReported) return { state: 'not-written', reason };
  const metadata = await vault.metadata(path, call).catch((error: unknown) => {
    if (!isRecoverable(error, call)) throw error;
  });
  return { state: metadata?.currentVersion === current ? 'not-written' : 'unconfirmed', reason };
}
