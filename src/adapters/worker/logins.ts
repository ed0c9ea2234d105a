/** Implements the LoginChecks port. */

import { issuerLabel } from '../../core/ports/issuer-job.ts';
import type { LoginCheck, LoginChecks, LoginRequest, LoginResult } from '../../core/ports/login-checks.ts';
import {
  checkId,
  checksCronJob,
  checksLabel,
  type LoginReport,
  oldVersionId,
} from '../../core/ports/login-job.ts';
import type { JobRequest } from '../jobs/copy.ts';
import type { JobContext } from '../jobs/cron-job.ts';
import { type InstallHint, jobRequestOf, type WorkerTarget, WorkerTask } from './task.ts';

export const checksHint: InstallHint = {
  subject: 'the Job for login checks',
  next: 'Set worker.checks in the chart values.',
};

/** `worker` is the context of the Job for restores. */
export function checksJobContext(worker: JobContext): JobContext {
  return {
    ...worker,
    cronJob: { namespace: worker.cronJob.namespace, name: checksCronJob },
    title: checksCronJob,
    policy: 'login-job-only',
    labelSelector: `${issuerLabel}=${checksLabel}`,
  };
}

export function createLoginChecks(worker: JobContext, target: WorkerTarget): LoginChecks | undefined {
  const { loginChecks: checks = [] } = target;
  if (checks.length === 0) return undefined;
  const task = new WorkerTask(checksJobContext(worker), checksHint);
  return {
    checks,
    start: (request, call) => task.start(jobOf(target, request), 'starting the worker to test logins', call),
    async awaitOutcome(request, call) {
      const end = await task.awaitReport(jobOf(target, request), call);
      if (end === undefined) return { state: 'running' };
      if ('reason' in end) return { state: 'failed', reason: end.reason };
      return { state: 'done', results: resultsOf(checks, request, end) };
    },
  };
}

type Key = Pick<LoginCheck, 'path' | 'key'>;

function among(keys: readonly Key[]): (check: Key) => boolean {
  const names = new Set(keys.map(({ path, key }) => `${path} ${key}`));
  return ({ path, key }) => names.has(`${path} ${key}`);
}

function jobOf({ name, vault, loginChecks = [] }: WorkerTarget, request: LoginRequest): JobRequest {
  const ids = (keys: readonly Key[]): string => loginChecks.filter(among(keys)).map(checkId).join('');
  return jobRequestOf(request.id, 'login.chatelaine.dev/', {
    action: request.action,
    vault: name,
    mount: vault.mount,
    ...(request.action === 'test'
      ? { check: ids([request]), version: request.version, control: request.control ?? 'none' }
      : { skip: ids(request.skip) }),
  });
}

function resultsOf(
  checks: readonly LoginCheck[],
  request: LoginRequest,
  report: LoginReport,
): readonly LoginResult[] {
  const answerOf = (check?: LoginCheck) => (check && report.get(checkId(check))) ?? 'not-run';
  if (request.action === 'test') {
    const { path, key } = request;
    return [{ path, key, answer: answerOf(checks.find(among([request]))), old: report.get(oldVersionId) }];
  }
  const isSkipped = among(request.skip);
  return checks
    .filter((check) => !isSkipped(check))
    .map((check) => ({ path: check.path, key: check.key, answer: answerOf(check) }));
}
