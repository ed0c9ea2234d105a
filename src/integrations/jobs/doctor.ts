/** The doctor check for an admission policy on Jobs. */

import type { Call } from '../../core/async/call.ts';
import type { Text } from '../../core/cards/card.ts';
import { type Finding, findingsFor } from '../../ports/doctor.ts';
import type { JobContext } from './cron-job.ts';
import { JobGuard } from './guard.ts';

const findings = findingsFor('Kubernetes');

export async function checkJobPolicy(context: JobContext, fix: Text, call: Call): Promise<Finding> {
  const { policy, purpose, title = purpose } = context;
  // Create a new `JobGuard`, so that the doctor doesn't reuse a result that a command has cached.
  const guard = await new JobGuard(context).check(call);
  if (guard.state === 'enforced') {
    return findings.ok(
      `the admission policy limits the bot to the ${title} Job`,
      `${policy} denied a dry run of a different Job`,
    );
  }
  if (guard.state === 'unknown')
    return findings.unknown(`whether the admission policy is enforced for ${title} Jobs`, guard.why, fix);
  return findings.error(
    `the admission policy is not enforced for Jobs, so the bot could run any Job in the ${purpose} namespace`,
    `a test Job that ${policy} should have denied was accepted. The policy, its binding or its Deny action is missing`,
    fix,
  );
}
