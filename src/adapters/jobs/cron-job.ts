/** Reads a CronJob that the bot uses as a template, and the Jobs that are copied from it. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import type { Clock } from '../../core/clock.ts';
import { isKnownError, isTransient } from '../../core/errors.ts';
import { formatObjectName, type ObjectName } from '../../core/names/names.ts';
import { type KubernetesApi, undefinedIfMissing } from '../clients/kubernetes/api.ts';
import { unexpectedResponse } from '../clients/kubernetes/errors.ts';
import { Conditions, listOf, StringMap } from '../clients/kubernetes/fields.ts';

export interface JobContext {
  readonly api: KubernetesApi;
  readonly clock: Clock;
  readonly cronJob: ObjectName;
  /** What the Jobs are for, as a noun for messages: "the snapshot Job". */
  readonly purpose: 'snapshot' | 'worker';
  /** Tells Jobs with the same purpose apart in the doctor's findings. */
  readonly title?: string;
  /** No Job is created unless this ValidatingAdmissionPolicy is enforced. Without its release name prefix. */
  readonly policy: string;
  /** Selects the CronJob's Jobs, if it shares its namespace with other CronJobs. */
  readonly labelSelector?: string;
  readonly pollMs: number;
}

/**
 * The fields that the bot reads from the CronJob. The `jobTemplate`'s spec is kept whole, because the bot copies it
 * unchanged into a Job.
 */
export const CronJob = z.object({
  metadata: z.object({ name: z.string(), uid: z.string(), creationTimestamp: z.string() }),
  spec: z.object({
    schedule: z.string(),
    suspend: z.boolean().nullish(),
    jobTemplate: z.object({
      metadata: z.object({ labels: StringMap, annotations: StringMap }).optional(),
      spec: z.record(z.string(), z.unknown()),
    }),
  }),
  status: z.object({ lastSuccessfulTime: z.string().nullish() }).nullish(),
});

export type CronJob = z.infer<typeof CronJob>;

/** Undefined if there is no such CronJob. */
export async function findCronJob(
  { api, cronJob }: Pick<JobContext, 'api' | 'cronJob'>,
  call: Call,
): Promise<CronJob | undefined> {
  const where = { kind: 'CronJob', ...cronJob } as const;
  const activity = `reading the CronJob ${formatObjectName(cronJob)}`;
  const answer = await undefinedIfMissing(api.get(where, activity, call));
  if (answer === undefined) return undefined;
  const read = CronJob.safeParse(answer);
  if (read.success) return read.data;
  throw unexpectedResponse({ verb: 'get', where, activity });
}

export const Job = z.object({
  metadata: z.object({
    name: z.string(),
    uid: z.string(),
    creationTimestamp: z.string(),
    ownerReferences: listOf(z.object({ uid: z.string(), controller: z.boolean().nullish() })),
  }),
  status: z
    .object({
      conditions: Conditions,
      failed: z.int().nullish(),
      startTime: z.string().nullish(),
      completionTime: z.string().nullish(),
    })
    .nullish(),
});

export type Job = z.infer<typeof Job>;

/** Whether a CronJob controls the Job. */
export function isOwnedBy({ metadata }: Job, uid: string): boolean {
  return metadata.ownerReferences.some((owner) => owner.uid === uid && owner.controller === true);
}

export function findCondition({ status }: Job, type: string): Conditions[number] | undefined {
  return status?.conditions.find((each) => each.type === type && each.status === 'True');
}

const JobList = z.object({ items: z.array(Job) });

/** The page size for listing Jobs. One page is enough, because a CronJob keeps far fewer Jobs than this. */
const maxJobs = '100';

/** The Jobs in the CronJob's namespace. */
export async function listJobs(
  { api, cronJob, labelSelector }: Pick<JobContext, 'api' | 'cronJob' | 'labelSelector'>,
  call: Call,
): Promise<readonly Job[]> {
  const where = { kind: 'Job', namespace: cronJob.namespace } as const;
  const activity = `listing the Jobs in ${cronJob.namespace}`;
  const read = JobList.safeParse(
    await api.get(where, activity, call, { limit: maxJobs, ...(labelSelector && { labelSelector }) }),
  );
  if (read.success) return read.data.items;
  throw unexpectedResponse({ verb: 'list', where, activity });
}

/** Returns undefined while the API server is unreachable, because the Job keeps running regardless. */
export async function fetchJob(
  { api, cronJob }: JobContext,
  name: string,
  call: Call,
): Promise<Job | 'gone' | undefined> {
  const where = { kind: 'Job', namespace: cronJob.namespace, name } as const;
  try {
    return Job.safeParse(await api.get(where, `waiting for the Job ${name}`, call)).data;
  } catch (error) {
    if (isKnownError(error, 'kubernetes-missing')) return 'gone';
    if (call.signal.aborted || isTransient(error)) return undefined;
    throw error;
  }
}
