/** Doctor checks for the snapshot CronJob. */

import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import type { Text } from '../../core/cards/card.ts';
import { formatObjectName, type ObjectName } from '../../core/names/names.ts';
import { resumeCommand } from '../../core/ports/cluster.ts';
import { type Finding, findingsFor } from '../../core/ports/doctor.ts';
import { findCronJob, type JobContext } from '../jobs/cron-job.ts';
import { checkJobPolicy } from '../jobs/doctor.ts';

const findings = findingsFor('Kubernetes');

/** Checks that snapshots are set up, and that the bot's permission to create Jobs is limited to snapshot Jobs. */
export async function inspectSnapshots(
  context: JobContext,
  fix: Text,
  call: Call,
): Promise<readonly Finding[]> {
  return attempt(call, async () => {
    const cronJob = await findCronJob(context, call);
    if (cronJob === undefined) {
      return [
        findings.error(
          'snapshots are not set up',
          `there is no CronJob ${formatObjectName(context.cronJob)}`,
          'Set snapshots.enabled in the chart values, or set config.recovery.snapshots to an existing CronJob.',
        ),
      ];
    }
    return [
      checkSuspended(context.cronJob, cronJob.spec.suspend ?? false),
      await checkJobPolicy(context, cronJob, fix, call),
    ];
  }).recover((error) => [findings.fromError('unknown', error)]);
}

function checkSuspended(cronJob: ObjectName, isSuspended: boolean): Finding {
  const name = formatObjectName(cronJob);
  if (!isSuspended) return findings.ok('the snapshot CronJob exists', name);
  return findings.warning('scheduled snapshots are not running', `the CronJob ${name} is suspended`, [
    resumeCommand('cronjob', cronJob),
  ]);
}
