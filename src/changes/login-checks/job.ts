/** Runs the worker's Job for login checks. */

import { attempt } from '../../core/async/interruption.ts';
import type { LoginRequest, LoginResult } from '../../core/ports/login-checks.ts';
import { describeWorkerFailure } from '../../core/ports/worker.ts';
import type { StepContext } from '../../engine/operation.ts';
import { runWorkerJob } from '../../engine/worker-job.ts';

/** Safe to repeat: an equal request finds the first one's results. `error` says why there are none. */
export async function runLoginJob(
  context: Pick<StepContext<never>, 'worker' | 'clock' | 'call' | 'within'>,
  request: LoginRequest,
): Promise<{ readonly results: readonly LoginResult[]; readonly error?: string }> {
  const logins = context.worker?.logins;
  if (logins === undefined) return { results: [], error: 'its check is no longer configured' };
  return attempt(context.call, async () => {
    const outcome = await runWorkerJob(context, {
      start: (call) => logins.start(request, call),
      wait: (call) => logins.awaitOutcome(request, call),
    });
    if (outcome.state === 'done') return outcome;
    return {
      results: [],
      error: describeWorkerFailure(outcome.state === 'running' ? 'timed-out' : outcome.reason),
    };
  }).recover((error) => ({ results: [], error: error.problem }));
}
