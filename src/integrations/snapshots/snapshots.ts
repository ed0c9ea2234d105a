/** Implements the Snapshots port. */

import { z } from 'zod';
import type { KubernetesApi } from '../../clients/kubernetes/api.ts';
import { undefinedIfMissing } from '../../clients/kubernetes/api.ts';
import { unexpectedAnswer } from '../../clients/kubernetes/errors.ts';
import { Conditions, listOf } from '../../clients/kubernetes/fields.ts';
import type { Call, Clock } from '../../core/call.ts';
import { ChatelaineError, isKnownError, isTransient } from '../../core/errors.ts';
import { isRecoverable } from '../../core/interruption.ts';
import type { ObjectName } from '../../core/names.ts';
import { formatObjectName } from '../../core/names.ts';
import { pollUntilDeadline } from '../../core/poll.ts';
import { oneLine } from '../../core/text.ts';
import type { PolicyStatus } from '../../ports/admission.ts';
import type {
  SnapshotOutcome,
  SnapshotRun,
  SnapshotStatus,
  Snapshots,
  SnapshotTicket,
} from '../../ports/snapshots.ts';

export interface SnapshotContext {
  readonly api: KubernetesApi;
  readonly clock: Clock;
  readonly cronJob: ObjectName;
  /** No Job is created unless this ValidatingAdmissionPolicy is enforced. Without its release name prefix. */
  readonly policy: string;
  readonly pollMs: number;
}

export function createSnapshots(context: SnapshotContext): Snapshots {
  const guard = new SnapshotGuard(context);
  return {
    cronJob: context.cronJob,
    policyStatus: (call) => guard.check(call),
    async status(call) {
      const cronJob = await findCronJob(context, call);
      return cronJob === undefined
        ? { runs: [] }
        : summariseSnapshots(cronJob, await listJobs(context, call));
    },
    async start(mark, call) {
      const doing = `asking for a snapshot by ${formatObjectName(context.cronJob)}`;
      await guard.require(doing, call);
      const cronJob = await findCronJob(context, call);
      if (cronJob === undefined) throw noCronJobFault(context, doing);
      return createJob(context, cronJob, mark, call);
    },
    awaitEnd: (ticket, call) => awaitJob(context, ticket, call),
  };
}

const enforcedCacheMs = 5 * 60_000;

const probeMark = 'probe000';

/**
 * Checks that the policy that limits the bot to copies of the CronJob's Job is enforced, with a dry run of a
 * different Job. Threat: without the policy, permission to create a Job is permission to run anything in that
 * namespace, under any of its ServiceAccounts. So without the policy, no Job is created.
 */
export class SnapshotGuard {
  readonly #context: SnapshotContext;
  #enforcedUntil = Number.NEGATIVE_INFINITY;

  constructor(context: SnapshotContext) {
    this.#context = context;
  }

  /**
   * Caches for five minutes that the policy is enforced. Anything else is checked again each time. Throws
   * only if the call was aborted.
   */
  check(call: Call): Promise<PolicyStatus> {
    return this.#cachedOrProbe(call).catch((error: unknown) => untestable(error, call));
  }

  async #cachedOrProbe(call: Call): Promise<PolicyStatus> {
    const now = this.#context.clock.monotonic();
    if (now < this.#enforcedUntil) return { state: 'enforced' };
    const guard = await this.#probe(call);
    if (guard.state === 'enforced') this.#enforcedUntil = now + enforcedCacheMs;
    return guard;
  }

  /** Throws policy-not-enforced unless the policy is enforced. A transient error during the test is rethrown. */
  async require(doing: string, call: Call): Promise<void> {
    const guard = await this.#cachedOrProbe(call).catch((error: unknown) => {
      if (isTransient(error)) throw error;
      return untestable(error, call);
    });
    if (guard.state === 'enforced') return;
    throw new ChatelaineError({
      code: 'policy-not-enforced',
      doing,
      wrong: guard.why,
      state: 'Nothing changed: no snapshot is asked for until the policy is in force.',
      next: 'The chart installs it: `/vault doctor` shows the command.',
    });
  }

  async #probe(call: Call): Promise<PolicyStatus> {
    const { api, policy, cronJob: name } = this.#context;
    const cronJob = await findCronJob(this.#context, call);
    if (cronJob === undefined)
      return { state: 'unknown', why: 'there is no CronJob to test the admission policy with' };
    const allowed = buildJob(cronJob, name.namespace, probeMark);
    // Differs from the CronJob's Job, and would do nothing even if it were created.
    const forbidden = {
      ...allowed,
      spec: { ...allowed.spec, suspend: true, ttlSecondsAfterFinished: 3_607 },
    };
    const where = { kind: 'Job', namespace: name.namespace } as const;
    try {
      await api.tryJob(where, forbidden, 'testing the admission policy on Jobs', call);
      return {
        state: 'not-enforced',
        why: `the admission policy ${policy} is not in force: a Job that it forbids would have been made`,
      };
    } catch (error) {
      if (!isKnownError(error, 'kubernetes-refused-by-policy')) throw error;
      const refusedBy = error.candidates?.[0];
      if (refusedBy?.endsWith(`-${policy}`)) return { state: 'enforced' };
      return {
        state: 'unknown',
        why: `another admission policy (${refusedBy ?? 'unnamed'}) refused the test first`,
      };
    }
  }
}

function untestable(error: unknown, call: Call): PolicyStatus {
  if (!isRecoverable(error, call)) throw error;
  return { state: 'unknown', why: `the admission policy could not be tested: ${error.wrong}` };
}

/** The jobTemplate is copied unchanged. */
export const SnapshotCronJob = z.object({
  metadata: z.object({ name: z.string(), uid: z.string(), creationTimestamp: z.string() }),
  spec: z.object({
    schedule: z.string(),
    suspend: z.boolean().nullish(),
    jobTemplate: z.object({
      metadata: z
        .object({
          labels: z.record(z.string(), z.string()).optional(),
          annotations: z.record(z.string(), z.string()).optional(),
        })
        .optional(),
      spec: z.record(z.string(), z.unknown()),
    }),
  }),
  status: z.object({ lastSuccessfulTime: z.string().nullish() }).nullish(),
});

export type SnapshotCronJob = z.infer<typeof SnapshotCronJob>;

/** Undefined if there is no such CronJob. */
export async function findCronJob(
  { api, cronJob }: Pick<SnapshotContext, 'api' | 'cronJob'>,
  call: Call,
): Promise<SnapshotCronJob | undefined> {
  const where = { kind: 'CronJob', ...cronJob } as const;
  const doing = `looking at the CronJob ${formatObjectName(cronJob)}`;
  const answer = await undefinedIfMissing(api.get(where, doing, call));
  if (answer === undefined) return undefined;
  const read = SnapshotCronJob.safeParse(answer);
  if (read.success) return read.data;
  throw unexpectedAnswer({ verb: 'get', where, doing });
}

/** The Job that the CronJob would create, with a name that depends only on the mark. */
export function buildJob({ metadata, spec }: SnapshotCronJob, namespace: string, mark: string) {
  const { labels, annotations } = spec.jobTemplate.metadata ?? {};
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: {
      name: `${metadata.name}-asked-${mark}`,
      namespace,
      labels,
      annotations,
      ownerReferences: [
        {
          apiVersion: 'batch/v1',
          kind: 'CronJob',
          name: metadata.name,
          uid: metadata.uid,
          controller: true,
        },
      ],
    },
    spec: spec.jobTemplate.spec,
  };
}

export const SnapshotJob = z.object({
  metadata: z.object({
    name: z.string(),
    uid: z.string(),
    creationTimestamp: z.string(),
    ownerReferences: listOf(z.object({ uid: z.string(), controller: z.boolean().nullish() })),
  }),
  status: z
    .object({
      conditions: Conditions,
      startTime: z.string().nullish(),
      completionTime: z.string().nullish(),
    })
    .nullish(),
});

export type SnapshotJob = z.infer<typeof SnapshotJob>;

/** Ignores Jobs that the CronJob doesn't control, because others created them. */
export function summariseSnapshots(cronJob: SnapshotCronJob, jobs: readonly SnapshotJob[]): SnapshotStatus {
  const { metadata, spec, status } = cronJob;
  const runs = jobs
    .filter((job) => isOwnedBy(job, metadata.uid))
    .map(readRun)
    .toSorted((a, b) => Date.parse(b.startedAt) - Date.parse(a.startedAt));
  const successTimes = [
    status?.lastSuccessfulTime ?? undefined,
    ...runs.map((run) => (run.state === 'good' ? run.endedAt : undefined)),
  ].filter((each) => each !== undefined);
  const lastGood = successTimes.toSorted((a, b) => Date.parse(a) - Date.parse(b)).at(-1);
  return {
    cronJob: {
      schedule: oneLine(spec.schedule, 80),
      suspended: spec.suspend ?? false,
      createdAt: metadata.creationTimestamp,
    },
    lastGood,
    runs,
  };
}

/** Whether a CronJob controls the Job. */
export function isOwnedBy({ metadata }: SnapshotJob, uid: string): boolean {
  return metadata.ownerReferences.some((owner) => owner.uid === uid && owner.controller === true);
}

export function readRun(job: SnapshotJob): SnapshotRun {
  const { metadata, status } = job;
  const run = { name: metadata.name, startedAt: status?.startTime ?? metadata.creationTimestamp };
  const complete = findCondition(job, 'Complete');
  if (complete !== undefined) {
    const endedAt = status?.completionTime ?? complete.lastTransitionTime ?? run.startedAt;
    return { ...run, state: 'good', endedAt };
  }
  const failed = findCondition(job, 'Failed');
  if (failed === undefined) return { ...run, state: 'running' };
  const why = oneLine([failed.reason, failed.message].filter((each) => each !== '').join(': '));
  return { ...run, state: 'failed', endedAt: failed.lastTransitionTime ?? run.startedAt, why };
}

function findCondition({ status }: SnapshotJob, type: string): Conditions[number] | undefined {
  return status?.conditions.find((each) => each.type === type && each.status === 'True');
}

const JobList = z.object({ items: z.array(SnapshotJob) });

/** The namespace's quota allows fewer Jobs than this. */
const maxJobs = '100';

/** All Jobs in the CronJob's namespace. */
export async function listJobs(
  { api, cronJob }: Pick<SnapshotContext, 'api' | 'cronJob'>,
  call: Call,
): Promise<readonly SnapshotJob[]> {
  const where = { kind: 'Job', namespace: cronJob.namespace } as const;
  const doing = `looking at the Jobs in ${cronJob.namespace}`;
  const read = JobList.safeParse(await api.get(where, doing, call, { limit: maxJobs }));
  if (read.success) return read.data.items;
  throw unexpectedAnswer({ verb: 'list', where, doing });
}

function noCronJobFault({ cronJob }: SnapshotContext, doing: string): ChatelaineError {
  return new ChatelaineError({
    code: 'kubernetes-missing',
    doing,
    wrong: `there is no CronJob ${formatObjectName(cronJob)}`,
    state: 'Nothing changed: no snapshots are taken.',
    next: 'Set snapshots.enabled in the values of the chart, or name a CronJob of yours in config.recovery.snapshots.',
  });
}

/**
 * The same mark gives the same name. If the CronJob already controls a Job with that name, an earlier attempt created
 * it.
 */
async function createJob(
  context: SnapshotContext,
  cronJob: SnapshotCronJob,
  mark: string,
  call: Call,
): Promise<SnapshotTicket> {
  const { api } = context;
  const { namespace } = context.cronJob;
  const body = buildJob(cronJob, namespace, mark);
  const created = await api
    .createJob({ kind: 'Job', namespace }, body, call)
    .catch(async (error: unknown) => {
      if (isKnownError(error, 'kubernetes-denied')) throw deniedOrQuotaFault(error, namespace);
      if (!isKnownError(error, 'kubernetes-conflict')) throw error;
      return api.get(
        { kind: 'Job', namespace, name: body.metadata.name },
        'looking at the Job that was made',
        call,
      );
    });
  const job = SnapshotJob.safeParse(created).data;
  if (job !== undefined && isOwnedBy(job, cronJob.metadata.uid)) {
    return { job: job.metadata.name, uid: job.metadata.uid };
  }
  throw unexpectedAnswer({ verb: 'create', where: { kind: 'Job', namespace }, doing: 'making a Job' });
}

/** The API server returns 403 both for a missing permission and for an exhausted quota. */
function deniedOrQuotaFault({ doing, wrong }: ChatelaineError, namespace: string): ChatelaineError {
  return new ChatelaineError({
    code: 'kubernetes-denied',
    doing,
    wrong: `${wrong}, or the namespace's quota of Jobs is used up`,
    state: 'Nothing changed.',
    next: `Look at \`kubectl describe quota -n ${namespace}\`, and at the Roles there: one of them is the chart's.`,
  });
}

async function awaitJob(
  context: SnapshotContext,
  ticket: SnapshotTicket,
  call: Call,
): Promise<SnapshotOutcome> {
  const { clock, pollMs } = context;
  const outcome = await pollUntilDeadline({ clock, call }, { intervalMs: pollMs }, async () => {
    const job = await fetchJob(context, ticket, call);
    return job === undefined ? undefined : outcomeOf(job, ticket);
  });
  return outcome ?? { state: 'late' };
}

/** Returns undefined while the API server is unreachable, because the Job keeps running regardless. */
async function fetchJob(
  { api, cronJob }: SnapshotContext,
  { job }: SnapshotTicket,
  call: Call,
): Promise<SnapshotJob | 'gone' | undefined> {
  const where = { kind: 'Job', namespace: cronJob.namespace, name: job } as const;
  try {
    return SnapshotJob.safeParse(await api.get(where, `waiting for the Job ${job}`, call)).data;
  } catch (error) {
    if (isKnownError(error, 'kubernetes-missing')) return 'gone';
    if (call.signal.aborted || isTransient(error)) return undefined;
    throw error;
  }
}

function outcomeOf(job: SnapshotJob | 'gone', { uid }: SnapshotTicket): SnapshotOutcome | undefined {
  if (job === 'gone' || job.metadata.uid !== uid) return { state: 'gone' };
  const { state, startedAt, endedAt = startedAt, why = 'it does not say why' } = readRun(job);
  if (state === 'good') return { state, endedAt };
  return state === 'failed' ? { state, why } : undefined;
}
