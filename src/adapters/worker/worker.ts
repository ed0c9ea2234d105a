/** Implements the Worker port. */

import type { WorkerTaskName, WorkerWithIssuers } from '../../core/ports/issuers.ts';
import type { RestoreRequest } from '../../core/ports/worker.ts';
import { parameterPrefix } from '../../core/ports/worker-job.ts';
import type { JobRequest } from '../jobs/copy.ts';
import type { JobContext } from '../jobs/cron-job.ts';
import { createIssuers, issuerJobContext } from './issuers.ts';
import { checksHint, checksJobContext, createLoginChecks } from './logins.ts';
import { installHint, isUnwritten, jobRequestOf, type WorkerTarget, WorkerTask } from './task.ts';

export function createWorker(context: JobContext, target: WorkerTarget): WorkerWithIssuers {
  const { mount } = target.vault;
  const task = new WorkerTask(context);
  const jobOf = ({ id, path, version, current }: RestoreRequest): JobRequest =>
    jobRequestOf(id, parameterPrefix, { vault: target.name, mount, path, version, current });
  return {
    issuers: createIssuers(context, target),
    logins: createLoginChecks(context, target),
    ambiguousPaths: target.ambiguousPaths,
    selfTest: (name, id, call) => taskNamed(context, name).selfTest(id, call),
    startRestore: (request, call) =>
      task.start(jobOf(request), `starting the worker to undo the change to ${mount}/${request.path}`, call),
    async awaitRestore(request, call) {
      const end = await task.awaitEnd(jobOf(request), call);
      if (end === undefined) return { state: 'running' };
      if (end === 'succeeded') return { state: 'restored', version: request.current + 1 };
      const isCertain = await isUnwritten(target, request, end, call);
      return { state: isCertain ? 'not-written' : 'unconfirmed', reason: end.reason };
    },
  };
}

function taskNamed(context: JobContext, name: WorkerTaskName): WorkerTask {
  if (name.kind === 'issuer')
    return new WorkerTask(issuerJobContext(context, name.issuer), installHint(name.issuer));
  return name.kind === 'logins'
    ? new WorkerTask(checksJobContext(context), checksHint)
    : new WorkerTask(context);
}
