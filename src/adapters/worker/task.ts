/** Starts the Jobs of one of the worker's tasks (restores, login checks, or one issuer), and waits for their results. */

import { createHash } from 'node:crypto';
import type { Call } from '../../core/async/call.ts';
import { fallBackTo } from '../../core/async/interruption.ts';
import { pollUntilDeadline } from '../../core/async/poll.ts';
import { errorBeforeChange, isTransient } from '../../core/errors.ts';
import { formatObjectName } from '../../core/names/names.ts';
import type { AmbiguousPath, IssuerEntry } from '../../core/ports/issuers.ts';
import type { LoginCheck } from '../../core/ports/login-checks.ts';
import type { LoginReport } from '../../core/ports/login-job.ts';
import type { Vault } from '../../core/ports/vault.ts';
import type { RestoreRequest, WorkerFailure } from '../../core/ports/worker.ts';
import { undefinedIfMissing } from '../clients/kubernetes/api.ts';
import { createJob, type JobRequest, jobName } from '../jobs/copy.ts';
import { fetchJob, findCondition, findCronJob, type Job, type JobContext } from '../jobs/cron-job.ts';
import { JobPolicyCheck } from '../jobs/policy-check.ts';
import { type Attempts, readAttempts } from './pods.ts';

export interface WorkerTarget {
  /** The Vault's name in the configuration. */
  readonly name: string;
  readonly vault: Pick<Vault, 'mount' | 'metadata'>;
  readonly issuerEntries?: readonly IssuerEntry[];
  readonly loginChecks?: readonly LoginCheck[];
  readonly ambiguousPaths?: readonly AmbiguousPath[];
}

/** The words for a task whose CronJob is missing. */
export interface InstallHint {
  readonly subject: string;
  readonly next: string;
}

export function installHint(issuer?: string): InstallHint {
  return issuer === undefined
    ? { subject: 'the worker', next: 'Set worker.enabled in the chart values.' }
    : { subject: `the issuer ${issuer}`, next: 'Add it to worker.issuers in the chart values.' };
}

/** Starts the mark of a Job without parameters. Other marks are hexadecimal. */
export const selfTestMark = 'test';

export class WorkerTask {
  readonly admission: JobPolicyCheck;
  readonly #context: JobContext;
  readonly #hint: InstallHint;

  constructor(context: JobContext, hint: InstallHint = installHint()) {
    this.admission = new JobPolicyCheck(context);
    this.#context = context;
    this.#hint = hint;
  }

  async start(job: JobRequest, activity: string, call: Call): Promise<void> {
    const context = this.#context;
    const { namespace, name } = context.cronJob;
    const where = { kind: 'Job', namespace, name: jobName(name, job.mark) } as const;
    const [earlier, cronJob] = await Promise.all([
      undefinedIfMissing(context.api.get(where, activity, call)),
      findCronJob(context, call),
    ]);
    // A resumed request must not fail on a full quota, for example, and claim that nothing was changed.
    if (earlier !== undefined) return;
    if (cronJob === undefined) {
      throw errorBeforeChange({
        code: 'kubernetes-missing',
        activity,
        problem: `${this.#hint.subject} isn’t installed: there is no CronJob ${formatObjectName(context.cronJob)}`,
        next: this.#hint.next,
      });
    }
    await this.admission.require(activity, call);
    await createJob(context, cronJob, job, call);
  }

  /** Returns undefined if the call times out first. `isDone` may report success while a pod still seems to run. */
  awaitEnd(
    { mark }: JobRequest,
    call: Call,
    isDone = (): Promise<boolean> => Promise.resolve(false),
  ): Promise<'succeeded' | TaskFailure | undefined> {
    const context = this.#context;
    const name = jobName(context.cronJob.name, mark);
    // Kubernetes deletes a pod that hasn't started by the deadline, and the reason goes with it.
    let obstacle: WorkerFailure | undefined;
    // An app may be down until the Job ends, which normally takes a few seconds.
    const intervalMs = (pauses: number): number => context.pollMs / (pauses < 40 ? 4 : 1);
    return pollUntilDeadline({ clock: context.clock, call }, { intervalMs }, async () => {
      // The Job is read first: once it has ended, the pods that are read afterwards are all that it will ever have.
      const job = await fetchJob(context, name, call);
      if (typeof job === 'object' && findCondition(job, 'Complete')) return 'succeeded';
      const attempts = await readAttemptsIfPossible(context, name, call);
      if (job === undefined || attempts === undefined) return undefined;
      // The pod's status is about a second ahead of the Job's.
      if (attempts.hasSucceeded) return 'succeeded';
      obstacle = attempts.obstacle ?? obstacle;
      if (!attempts.isActive) return failureOf(job, attempts, obstacle);
      return (await isDone()) ? 'succeeded' : undefined;
    });
  }

  /** Runs a Job without parameters, as the CronJob's schedule does. */
  async selfTest(id: string, call: Call): Promise<'succeeded' | WorkerFailure> {
    const job = { mark: selfTestMark + jobRequestOf(id, '', {}).mark.slice(selfTestMark.length) };
    await this.start(job, `testing ${this.#hint.subject}`, call);
    const end = await this.awaitEnd(job, call);
    return end === 'succeeded' ? end : (end?.reason ?? 'timed-out');
  }

  /** Like `awaitEnd`, for a Job whose pod leaves a report. */
  async awaitReport(job: JobRequest, call: Call): Promise<LoginReport | TaskFailure | undefined> {
    const end = await this.awaitEnd(job, call);
    if (end !== 'succeeded') return end;
    const context = this.#context;
    const name = jobName(context.cronJob.name, job.mark);
    return pollUntilDeadline({ clock: context.clock, call }, { intervalMs: context.pollMs }, async () => {
      const attempts = await readAttemptsIfPossible(context, name, call);
      return attempts && (attempts.report ?? ({ reason: 'job-deleted', isReported: false } as const));
    });
  }
}

/** The mark covers the parameters, so that a Job's result is never taken for that of a different request. */
export function jobRequestOf(
  id: string,
  prefix: string,
  given: Readonly<Record<string, string | number | boolean>>,
): JobRequest {
  const parameters = Object.entries(given);
  return {
    mark: createHash('sha256')
      .update(JSON.stringify([id, parameters]))
      .digest('hex')
      .slice(0, 24),
    parameters: Object.fromEntries(parameters.map(([key, value]) => [prefix + key, String(value)])),
  };
}

export interface TaskFailure {
  readonly reason: WorkerFailure;
  /** Whether the Job had only one pod, which reported the reason itself. */
  readonly isReported: boolean;
}

function readAttemptsIfPossible(context: JobContext, job: string, call: Call): Promise<Attempts | undefined> {
  return readAttempts(context, job, call).catch((error: unknown) => {
    if (!call.signal.aborted && !isTransient(error)) throw error;
    return undefined;
  });
}

function failureOf(
  job: Job | 'gone',
  { reported }: Attempts,
  obstacle: WorkerFailure | undefined,
): TaskFailure | undefined {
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

/** Whether it is certain that a failed Job didn't write the version after `current`. */
export async function isUnwritten(
  { vault }: WorkerTarget,
  { path, current }: Pick<RestoreRequest, 'path' | 'current'>,
  { reason, isReported }: TaskFailure,
  call: Call,
): Promise<boolean> {
  // Vault may still apply a write that it hasn't answered, whatever its metadata says now.
  if (reason === 'write-unanswered') return false;
  if (isReported) return true;
  const metadata = await vault.metadata(path, call).catch(fallBackTo(undefined, call));
  return metadata?.currentVersion === current;
}
