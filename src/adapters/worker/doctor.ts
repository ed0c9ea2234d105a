/** Doctor checks for the worker. */

import type { Call } from '../../core/async/call.ts';
import { attempt } from '../../core/async/interruption.ts';
import { formatMarkup, type Text } from '../../core/cards/card.ts';
import { shell } from '../../core/cards/shell-command.ts';
import { formatObjectName } from '../../core/names/names.ts';
import { type Finding, findingsFor } from '../../core/ports/doctor.ts';
import { describeWorkerFailure, type WorkerFailure } from '../../core/ports/worker.ts';
import { adviceForWorker } from '../../core/ports/worker-advice.ts';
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
import { issuerJobContext } from './issuers.ts';
import { checksHint, checksJobContext } from './logins.ts';
import { readAttempts } from './pods.ts';
import { type InstallHint, installHint, selfTestMark } from './task.ts';

const findings = findingsFor('Kubernetes');

/** How the findings describe one of the worker's tasks. */
interface TaskWords extends InstallHint {
  /** The capability that a successful scheduled run verifies. */
  readonly ability: string;
  readonly consequence: string;
}

const restoreWords: TaskWords = {
  ...installHint(),
  ability: 'the worker can log in to Vault',
  consequence: 'undo changes',
};

const checksWords: TaskWords = {
  ...checksHint,
  ability: 'the Job for login checks can read their paths',
  consequence: 'test logins',
};

function issuerWords(issuer: string): TaskWords {
  return {
    ...installHint(issuer),
    ability: `the admin credential and the entries of the issuer ${issuer} work`,
    consequence: 'rotate its credentials',
  };
}

/** Checks that the worker and its issuers are installed and work, and that the bot can only start copies of their Jobs. */
export async function inspectWorker(
  context: JobContext,
  fix: Text,
  call: Call,
  { issuers = [], hasLoginChecks = false }: OtherTasks,
): Promise<readonly Finding[]> {
  const found = await Promise.all([
    inspectTask(context, restoreWords, fix, call),
    ...issuers.map((name) => inspectTask(issuerJobContext(context, name), issuerWords(name), fix, call)),
    hasLoginChecks ? inspectTask(checksJobContext(context), checksWords, fix, call) : [],
  ]);
  return found.flat();
}

async function inspectTask(
  context: JobContext,
  words: TaskWords,
  fix: Text,
  call: Call,
): Promise<readonly Finding[]> {
  return attempt(call, async () => {
    const cronJob = await findCronJob(context, call);
    if (cronJob !== undefined)
      return await Promise.all([
        checkJobPolicy(context, cronJob, fix, call),
        checkLastLogin(context, cronJob, words, call),
      ]);
    const why = `there is no CronJob ${formatObjectName(context.cronJob)}`;
    return [findings.error(`${words.subject} is not installed`, why, words.next)];
  }).recover((error) => [findings.fromError('unknown', error)]);
}

/** After this long, the next hourly test has ended, even if it started late. */
const maxTestAgeMs = 75 * 60_000;

/**
 * The bot can't use or read the worker's Vault role. So the CronJob tests the login every hour, and this reports the
 * latest result.
 */
async function checkLastLogin(
  context: JobContext,
  { metadata }: CronJob,
  words: TaskWords,
  call: Call,
): Promise<Finding> {
  const { namespace, name } = context.cronJob;
  const last = (await listJobs(context, call))
    .filter((job) => isOwnedBy(job, metadata.uid) && isSelfTest(name, job.metadata.name))
    .filter((job) => findCondition(job, 'Complete') ?? findCondition(job, 'Failed'))
    .toSorted((a, b) => Date.parse(a.metadata.creationTimestamp) - Date.parse(b.metadata.creationTimestamp))
    .at(-1);
  const testNow = shell`kubectl create job -n ${namespace} --from=cronjob/${name} login-test-$(date +%s)`;
  if (last === undefined) {
    const why = 'its hourly login test hasn’t run yet';
    return findings.notRun(`whether ${words.ability}`, why, ['Run it now: ', testNow]);
  }
  const job = last.metadata.name;
  const hasSucceeded = findCondition(last, 'Complete') !== undefined;
  // Kubernetes keeps failed Jobs apart, but the bot's own Jobs push later successful tests out of the history.
  const startedAt = Date.parse(last.status?.startTime ?? last.metadata.creationTimestamp);
  if (context.clock.now() - startedAt > maxTestAgeMs) {
    const why = `no recent test is left, and the ${hasSucceeded ? '' : 'failed '}Job ${job} is out of date`;
    return findings.notRun(`whether ${words.ability}`, why, ['Run it now: ', testNow]);
  }
  if (hasSucceeded) return findings.ok(words.ability, `the Job ${job} succeeded`);
  const { reported } = await readAttempts(context, job, call);
  return findings.error(
    `${words.subject} failed its login test, so the bot may be unable to ${words.consequence}`,
    reported === undefined
      ? `the pod of the Job ${job} didn’t run to its end`
      : describeWorkerFailure(reported),
    [...adviceFor(reported, namespace, job), ' Then test again: ', testNow],
  );
}

function isSelfTest(cronJob: string, job: string): boolean {
  return job.startsWith(jobName(cronJob, selfTestMark)) || !job.startsWith(jobName(cronJob, ''));
}

function adviceFor(reason: WorkerFailure | undefined, namespace: string, job: string): Exclude<Text, string> {
  if (reason === undefined) return ['Check ', shell`kubectl describe jobs -n ${namespace}`, '.'];
  const advice = adviceForWorker(reason);
  // The log names the Vault or the entry that failed.
  const log = ['For details, run ', shell`kubectl logs -n ${namespace} job/${job}`, '.'];
  return advice === undefined ? log : [...formatMarkup(`${advice} `), ...log];
}

export interface OtherTasks {
  /** The names of the worker's issuers. */
  readonly issuers?: readonly string[] | undefined;
  readonly hasLoginChecks?: boolean | undefined;
}
