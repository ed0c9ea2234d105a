/** Creates a Job as a copy of a CronJob's template. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { type ChatelaineError, errorBeforeChange, isKnownError } from '../../core/errors.ts';
import { unexpectedResponse } from '../clients/kubernetes/errors.ts';
import { type CronJob, isOwnedBy, Job, type JobContext } from './cron-job.ts';

export interface JobRequest {
  /** Identifies the request. It ends the Job's name, so a repeated request can't create a second Job. */
  readonly mark: string;
  /** Pod annotations, which are the only way in which the admission policy lets a Job differ from its template. */
  readonly parameters?: Readonly<Record<string, string>>;
}

export function jobName(cronJob: string, mark: string): string {
  return `${cronJob}-asked-${mark}`;
}

export function buildJob({ metadata, spec }: CronJob, namespace: string, { mark, parameters }: JobRequest) {
  const { labels, annotations } = spec.jobTemplate.metadata ?? {};
  return {
    apiVersion: 'batch/v1',
    kind: 'Job',
    metadata: {
      name: jobName(metadata.name, mark),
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
    spec:
      parameters === undefined
        ? spec.jobTemplate.spec
        : withPodAnnotations(spec.jobTemplate.spec, parameters),
  };
}

const PodTemplate = z
  .looseObject({
    metadata: z.looseObject({ annotations: z.record(z.string(), z.string()).optional() }).prefault({}),
  })
  .catch({ metadata: {} });

function withPodAnnotations(
  spec: Readonly<Record<string, unknown>>,
  added: Readonly<Record<string, string>>,
): Readonly<Record<string, unknown>> {
  const template = PodTemplate.parse(spec['template']);
  const annotations = { ...template.metadata.annotations, ...added };
  return { ...spec, template: { ...template, metadata: { ...template.metadata, annotations } } };
}

/** Safe to repeat. If the CronJob already controls a Job with the request's name, an earlier attempt created it. */
export async function createJob(
  { api, cronJob: { namespace } }: JobContext,
  cronJob: CronJob,
  request: JobRequest,
  call: Call,
): Promise<Job> {
  const body = buildJob(cronJob, namespace, request);
  const created = await api
    .createJob({ kind: 'Job', namespace }, body, call)
    .catch(async (error: unknown) => {
      if (isKnownError(error, 'kubernetes-denied')) throw deniedOrQuotaError(error, namespace);
      if (!isKnownError(error, 'kubernetes-conflict')) throw error;
      return api.get({ kind: 'Job', namespace, name: body.metadata.name }, 'reading the new Job', call);
    });
  const job = Job.safeParse(created).data;
  if (job !== undefined && isOwnedBy(job, cronJob.metadata.uid)) return job;
  throw unexpectedResponse({ verb: 'create', where: { kind: 'Job', namespace }, activity: 'creating a Job' });
}

/** The mark of Jobs that are only sent as dry runs. */
export const probeMark = 'probe000';

/** Throws whatever `createJob` would, but creates nothing. */
export async function tryJobCopy(
  { api, cronJob: { namespace } }: JobContext,
  cronJob: CronJob,
  call: Call,
): Promise<void> {
  const body = buildJob(cronJob, namespace, { mark: probeMark });
  await api
    .tryJob({ kind: 'Job', namespace }, body, 'testing a copy of the CronJob’s Job', call)
    .catch((error: unknown) => {
      throw isKnownError(error, 'kubernetes-denied') ? deniedOrQuotaError(error, namespace) : error;
    });
}

/**
 * Rewords a denied request to create a Job so that it names both possible causes. The API server returns 403 both for
 * a missing permission and for an exhausted quota.
 */
function deniedOrQuotaError({ activity, problem }: ChatelaineError, namespace: string): ChatelaineError {
  return errorBeforeChange({
    code: 'kubernetes-denied',
    activity,
    problem: `${problem}, or the namespace’s Job quota is exhausted`,
    next: `Run \`kubectl describe quota -n ${namespace}\`, and check that the chart’s Role exists in that namespace.`,
  });
}
