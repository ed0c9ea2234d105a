/** Doctor checks for the worker. */

import type { Call } from '../../core/async/call.ts';
import { isRecoverable } from '../../core/async/interruption.ts';
import type { Text } from '../../core/cards/card.ts';
import { shell } from '../../core/cards/shell-command.ts';
import { formatObjectName } from '../../core/names/names.ts';
import { type Finding, findingsFor } from '../../ports/doctor.ts';
import { describeWorkerFailure } from '../../ports/worker.ts';
import { jobName } from '../jobs/copy.ts';
import {
  type CronJob,
  findCondition,
  findCronJob,
  isOwnedBy,
  type JobContext,
  listJobs,
} from '../jobs/cron-job.ts';
import { checkJobPolicy } from '../jobs/doctor.ts';
import { readAttempts } from './pods.ts';

const findings = findingsFor('Kubernetes');

/** Checks that the worker is installed and works, and that the bot can only start copies of its Job. */
export async function inspectWorker(context: JobContext, fix: Text, call: Call): Promise<readonly Finding[]> {
  try {
    const cronJob = await findCronJob(context, call);
    if (cronJob !== undefined)
      return await Promise.all([checkJobPolicy(context, fix, call), checkLastLogin(context, cronJob, call)]);
    const why = `there is no CronJob ${formatObjectName(context.cronJob)}`;
    return [findings.error('the worker is not installed', why, 'Set worker.enabled in the chart values.')];
  } catch (error) {
    if (!isRecoverable(error, call)) throw error;
    return [findings.fromError('unknown', error)];
  }
}

/**
 * The bot can't use or read the worker's Vault role. So the CronJob tests the login every hour, and this reports the
 * latest result.
 */
async function checkLastLogin(context: JobContext, { metadata }: CronJob, call: Call): Promise<Finding> {
  const { namespace, name } = context.cronJob;
  const last = (await listJobs(context, call))
    .filter((job) => isOwnedBy(job, metadata.uid) && !job.metadata.name.startsWith(jobName(name, '')))
    .filter((job) => findCondition(job, 'Complete') ?? findCondition(job, 'Failed'))
    .toSorted((a, b) => Date.parse(a.metadata.creationTimestamp) - Date.parse(b.metadata.creationTimestamp))
    .at(-1);
  const testNow = shell`kubectl create job -n ${namespace} --from=cronjob/${name} login-test-$(date +%s)`;
  if (last === undefined) {
    const why = 'its hourly login test hasn’t run yet';
    return findings.unknown('whether the worker can log in to Vault', why, ['Run it now: ', testNow]);
  }
  const job = last.metadata.name;
  if (findCondition(last, 'Complete'))
    return findings.ok('the worker can log in to Vault', `the Job ${job} succeeded`);
  const { reported } = await readAttempts(context, job, call);
  const advice: Text =
    reported === 'vault-login'
      ? ['Create its role with ', shell`chatelaine init vault`]
      : ['Check ', shell`kubectl describe jobs -n ${namespace}`];
  return findings.error(
    'the worker failed its login test, so the bot may be unable to roll back',
    reported === undefined
      ? `the pod of the Job ${job} didn’t run to its end`
      : describeWorkerFailure(reported),
    [...advice, ', then test again: ', testNow],
  );
}
