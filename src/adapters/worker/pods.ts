/** Reads from a Job's pods how the worker is doing. The bot never reads their logs, or any free text. */

import { z } from 'zod';
import type { Call } from '../../core/async/call.ts';
import { type LoginReport, readReport } from '../../core/ports/login-job.ts';
import type { Pod } from '../../core/ports/pods.ts';
import type { WorkerFailure } from '../../core/ports/worker.ts';
import { failureOfExitCode, type ReportedFailure } from '../../core/ports/worker-job.ts';
import { unexpectedResponse } from '../clients/kubernetes/errors.ts';
import type { JobContext } from '../jobs/cron-job.ts';
import { readPod } from '../workloads/pod.ts';

export interface Attempts {
  readonly hasSucceeded: boolean;
  /** Whether a pod is running, or could still start. */
  readonly isActive: boolean;
  /** The failure that the worker itself reported. */
  readonly reported: ReportedFailure | undefined;
  /** The results of login checks. A termination message in any other form is dropped. */
  readonly report: LoginReport | undefined;
  /** Why a pod hasn't started. */
  readonly obstacle: WorkerFailure | undefined;
}

const PodList = z.object({
  items: z.array(z.looseObject({ status: z.looseObject({ phase: z.string().optional() }).prefault({}) })),
});

export async function readAttempts({ api, cronJob }: JobContext, job: string, call: Call): Promise<Attempts> {
  const where = { kind: 'Pod', namespace: cronJob.namespace } as const;
  const activity = `listing the pods of the Job ${job}`;
  const answer = await api.get(where, activity, call, {
    labelSelector: `batch.kubernetes.io/job-name=${job}`,
  });
  try {
    const { items } = PodList.parse(answer);
    const pods = items.map(readPod);
    const codes = pods.map(
      ({ containers }) => containers.find(({ name }) => name === 'worker')?.lastExit?.exitCode,
    );
    return {
      hasSucceeded: codes.includes(0),
      isActive: items.some(({ status }) => status.phase !== 'Succeeded' && status.phase !== 'Failed'),
      reported: codes.map(failureOfExitCode).find(Boolean),
      report: items.map((pod) => readReport(messageOf(pod.status))).find(Boolean),
      obstacle: pods.map(obstacleOf).find(Boolean),
    };
  } catch {
    throw unexpectedResponse({ verb: 'list', where, activity });
  }
}

const Succeeded = z.object({
  containerStatuses: z.tuple([
    z.object({ state: z.object({ terminated: z.object({ exitCode: z.literal(0), message: z.string() }) }) }),
  ]),
});

function messageOf(status: unknown): string {
  return Succeeded.safeParse(status).data?.containerStatuses[0].state.terminated.message ?? '';
}

function obstacleOf({ phase, containers }: Pod): WorkerFailure | undefined {
  if (phase === 'unschedulable') return phase;
  return containers.some(({ startError }) => startError === 'image-pull') ? 'image-pull' : undefined;
}
