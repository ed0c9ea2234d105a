/** Implements the Issuers port. */

import type { Call } from '../../core/async/call.ts';
import { isKnownError } from '../../core/errors.ts';
import { issueReceipt, issuerCronJob, issuerLabel, receiptKey } from '../../core/ports/issuer-job.ts';
import type { IssuerOutcome, IssuerRequest, Issuers } from '../../core/ports/issuers.ts';
import type { JobRequest } from '../jobs/copy.ts';
import type { JobContext } from '../jobs/cron-job.ts';
import {
  installHint,
  isUnwritten,
  jobRequestOf,
  type TaskFailure,
  type WorkerTarget,
  WorkerTask,
} from './task.ts';

/** `worker` is the context of the Job for restores. */
export function issuerJobContext(worker: JobContext, issuer: string): JobContext {
  return {
    ...worker,
    cronJob: { namespace: worker.cronJob.namespace, name: issuerCronJob(issuer) },
    title: issuerCronJob(issuer),
    policy: 'issuer-job-only',
    labelSelector: `${issuerLabel}=${issuer}`,
  };
}

export function createIssuers(worker: JobContext, target: WorkerTarget): Issuers | undefined {
  const { issuerEntries: entries = [] } = target;
  if (entries.length === 0) return undefined;
  const tasks = new Map<string, WorkerTask>();
  // A resumed operation may name an issuer that is no longer configured.
  const taskOf = ({ issuer }: IssuerRequest['entry']): WorkerTask => {
    const task = tasks.get(issuer) ?? new WorkerTask(issuerJobContext(worker, issuer), installHint(issuer));
    tasks.set(issuer, task);
    return task;
  };
  return {
    entries,
    start(request, call) {
      const activity = `starting the worker for ${target.vault.mount}/${request.entry.path}`;
      return taskOf(request.entry).start(jobOf(target, request), activity, call);
    },
    async awaitOutcome(request, call) {
      const end = await taskOf(request.entry).awaitEnd(jobOf(target, request), call, () =>
        hasReceipt(target, request, call),
      );
      if (end === undefined) return { state: 'running' };
      return end === 'succeeded' ? { state: 'done' } : failedOutcome(target, request, end, call);
    },
  };
}

function jobOf({ name, vault }: WorkerTarget, request: IssuerRequest): JobRequest {
  return jobRequestOf(request.id, 'issuer.chatelaine.dev/', {
    action: request.action,
    vault: name,
    mount: vault.mount,
    path: request.entry.path,
    key: request.entry.secretKey,
    current: request.current,
    version: ('version' in request ? request.version : undefined) ?? 0,
    confirmed: 'isConfirmed' in request && request.isConfirmed,
  });
}

async function hasReceipt(
  { vault }: WorkerTarget,
  { action, entry, current }: IssuerRequest,
  call: Call,
): Promise<boolean> {
  if (action !== 'issue' && action !== 'replace') return false;
  const metadata = await vault.metadata(entry.path, call).catch((error: unknown) => {
    if (!isKnownError(error)) throw error;
  });
  const version = current + 1;
  return (
    metadata?.currentVersion === version &&
    metadata.custom[receiptKey] === issueReceipt(entry.secretKey, version)
  );
}

async function failedOutcome(
  target: WorkerTarget,
  { action, entry: { path }, current }: IssuerRequest,
  failure: TaskFailure,
  call: Call,
): Promise<IssuerOutcome> {
  const { reason, isReported } = failure;
  // The bot can see in Vault whether `issue` took effect. For the other changes, it has only the worker's report.
  const isCertain =
    action === 'issue'
      ? await isUnwritten(target, { path, current }, failure, call)
      : action === 'check' || (isReported && reason !== 'apply-unconfirmed');
  return { state: isCertain ? 'failed' : 'unconfirmed', reason };
}
