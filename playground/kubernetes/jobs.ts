/** Simulates the Kubernetes Job controller for Jobs whose pods don't matter, such as snapshots. */

import type { JsonObject, KubeObject } from './api/kube-object.ts';
import { type ObjectApi, wholeSeconds } from './api/object-api.ts';
import { typeOfKind } from './api/resource-types.ts';
import { type Controller, type ControllerContext, controllerOf, pause } from './controller.ts';
import { administrator } from './put-object.ts';
import { WorkQueue } from './work-queue.ts';

/** Marks a Job that a CronJob has scheduled. Such a Job has a pod. */
export const scheduledAnnotation = 'batch.kubernetes.io/cronjob-scheduled-timestamp';

export function patchStatus(api: ObjectApi, { kind, metadata }: KubeObject, status: JsonObject): void {
  const change = (current: KubeObject): KubeObject => ({
    ...current,
    status: { ...current.status, ...status },
  });
  api.patch(typeOfKind(kind), metadata, change, { caller: administrator, subresource: 'status' });
}

/** Simulates Jobs. Each finishes after a delay, and a success is recorded on the CronJob that owns it. */
export function startJobs({ api, faults, timing, now }: ControllerContext): Controller {
  async function run(key: string): Promise<void> {
    const [namespace, name = ''] = key.split('/');
    const job = (): KubeObject | undefined => api.store.get('Job', namespace, name);
    const first = job();
    if (first === undefined) return;
    patchStatus(api, first, { startTime: wholeSeconds(now()), active: 1 });
    await pause(timing.rolloutMs);
    const last = job();
    if (last === undefined) return;
    const at = wholeSeconds(now());
    if (faults.jobsFail) {
      patchStatus(api, last, {
        active: 0,
        failed: 3,
        conditions: [jobCondition('Failed', 'BackoffLimitExceeded', at)],
      });
      return;
    }
    patchStatus(api, last, {
      active: 0,
      succeeded: 1,
      completionTime: at,
      conditions: [jobCondition('Complete', 'CompletionsReached', at)],
    });
    const owner = api.store
      .list('CronJob', namespace)
      .find((each) => last.metadata.ownerReferences?.some(({ uid }) => uid === each.metadata.uid));
    if (owner !== undefined) patchStatus(api, owner, { lastSuccessfulTime: at });
  }

  const queue = new WorkQueue(10, run);
  const stop = api.store.listen('Job', ({ type, object }) => {
    if (type === 'ADDED' && !isWorkerJob(object) && !object.metadata.annotations?.[scheduledAnnotation])
      queue.add(`${object.metadata.namespace}/${object.metadata.name}`);
  });
  return controllerOf(queue, [stop]);
}

export function isWorkerJob({ metadata }: KubeObject): boolean {
  return metadata.labels?.['app.kubernetes.io/name'] === 'chatelaine-worker';
}

const messages: Readonly<Record<string, string>> = {
  BackoffLimitExceeded: 'Job has reached the specified backoff limit',
  DeadlineExceeded: 'Job was active longer than specified deadline',
  CompletionsReached: 'Reached expected number of succeeded pods',
};

export function jobCondition(type: string, reason: string, at: string): JsonObject {
  const message = messages[reason] ?? '';
  return { type, status: 'True', reason, message, lastProbeTime: at, lastTransitionTime: at };
}
