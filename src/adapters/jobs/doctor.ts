/** The doctor check for an admission policy on Jobs. */

import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import type { Text } from '../../core/cards/card.ts';
import { isTransient } from '../../core/errors.ts';
import { type Finding, findingsFor } from '../../core/ports/doctor.ts';
import { tryJobCopy } from './copy.ts';
import type { CronJob, JobContext } from './cron-job.ts';
import { JobPolicyCheck } from './policy-check.ts';

const findings = findingsFor('Kubernetes');

/** Checks that the policy denies a different Job, and that it allows a copy of the CronJob's. */
export async function checkJobPolicy(
  context: JobContext,
  cronJob: CronJob,
  fix: Text,
  call: Call,
): Promise<Finding> {
  const { policy, purpose, title = purpose } = context;
  // Create a new `JobPolicyCheck`, so that the doctor doesn't reuse a result that a command has cached.
  const status = await new JobPolicyCheck(context).check(call);
  if (status.state === 'enforced') return checkCopyIsAllowed(context, cronJob, call);
  if (status.state === 'unknown')
    return findings.notRun(`whether the admission policy is enforced for ${title} Jobs`, status.why, fix);
  return findings.error(
    `the admission policy is not enforced for Jobs, so the bot could run any Job in the ${purpose} namespace`,
    `a test Job that ${policy} should have denied was accepted. The policy, its binding or its Deny action is missing`,
    fix,
  );
}

/** A policy that denies every Job looks enforced too. */
async function checkCopyIsAllowed(context: JobContext, cronJob: CronJob, call: Call): Promise<Finding> {
  const { policy, purpose, title = purpose } = context;
  return attempt(call, async () => {
    await tryJobCopy(context, cronJob, call);
    return findings.ok(
      `the admission policy limits the bot to the ${title} Job`,
      `${policy} allowed a dry run of that Job, and denied a different one`,
    );
  }).recover((error) => {
    const { problem, next } = error;
    return isTransient(error)
      ? findings.notRun(`whether the bot can start the ${title} Job`, problem, next)
      : findings.error(`the bot can’t start the ${title} Job`, `in a dry run, ${problem}`, next);
  });
}
