/** Simulates the runs of a CronJob, each of which is a Job with one pod. Nothing follows the schedule. */

import { generatedJobLabels } from './api/defaults.ts';
import { type JsonObject, type KubeObject, keyOf, objectAt, objectsAt } from './api/kube-object.ts';
import { wholeSeconds } from './api/object-api.ts';
import { typeOfKind } from './api/resource-types.ts';
import { type Controller, type ControllerContext, controllerOf } from './controller.ts';
import { jobCondition, patchStatus, scheduledAnnotation } from './jobs.ts';
import type { Kubelet } from './pods/kubelet.ts';
import { administrator } from './put-object.ts';
import { WorkQueue } from './work-queue.ts';

export class CronJobs {
  readonly controller: Controller;
  readonly #context: ControllerContext;
  readonly #kubelet: Kubelet;
  /** The pod of each Job, by the Job's uid. */
  readonly #pods = new Map<string, KubeObject>();
  readonly #queue = new WorkQueue(10, async (key) => this.#finish(key));
  #lastMinute = 0;

  constructor(context: ControllerContext, kubelet: Kubelet) {
    this.#context = context;
    this.#kubelet = kubelet;
    const { store } = context.api;
    this.controller = controllerOf(this.#queue, [
      store.listen('Pod', ({ object: { metadata, status } }) => {
        const [job] = metadata.ownerReferences ?? [];
        if (job !== undefined && this.#pods.has(job.uid) && status?.['phase'] === 'Succeeded')
          this.#queue.add(keyOf(metadata.namespace, job.name));
      }),
      store.listen('Job', ({ type, object }) => {
        const pod = type === 'DELETED' ? this.#pods.get(object.metadata.uid) : undefined;
        if (pod === undefined) return;
        this.#pods.delete(object.metadata.uid);
        kubelet.terminate(pod);
        this.#deactivate(object, {});
      }),
    ]);
  }

  /** Starts a run as if it were due, and returns its Job. A suspended CronJob doesn't run. */
  run(key: string): KubeObject | undefined {
    const { api, now, timing } = this.#context;
    const [namespace, name = ''] = key.split('/');
    const cronJob = api.store.get('CronJob', namespace, name);
    if (cronJob === undefined) throw new Error(`There is no CronJob ${key}`);
    const active = objectsAt(cronJob, 'status', 'active');
    const { suspend, concurrencyPolicy } = cronJob.spec ?? {};
    if (suspend === true || (concurrencyPolicy === 'Forbid' && active.length > 0)) return undefined;
    const at = wholeSeconds(now());
    const job = this.#createJob(cronJob, at);
    const template = objectAt(job.spec, 'template');
    const metadata = {
      ...objectAt(template, 'metadata'),
      namespace,
      generateName: `${job.metadata.name}-`,
      labels: { ...objectAt(template['metadata'], 'labels'), ...generatedJobLabels(job.metadata) },
      ownerReferences: [ownerReferenceTo(job)],
    };
    const spec = { ...objectAt(template, 'spec'), nodeName: 'node-0' };
    const pod = this.#kubelet.create(
      key,
      { apiVersion: 'v1', kind: 'Pod', metadata, spec },
      timing.rolloutMs,
    );
    this.#pods.set(job.metadata.uid, pod);
    patchStatus(api, job, { startTime: at, active: 1 });
    const { apiVersion, kind, name: jobName, uid } = ownerReferenceTo(job);
    const reference = { apiVersion, kind, namespace: namespace ?? '', name: jobName, uid };
    patchStatus(api, cronJob, { active: [...active, reference], lastScheduleTime: at });
    return job;
  }

  /** A Job is named after the minute for which it was scheduled. */
  #createJob(cronJob: KubeObject, at: string): KubeObject {
    this.#lastMinute = Math.max(this.#lastMinute + 1, Math.floor(Date.parse(at) / 60_000));
    const template = objectAt(cronJob.spec, 'jobTemplate');
    const metadata = {
      name: `${cronJob.metadata.name}-${this.#lastMinute}`,
      labels: objectAt(template['metadata'], 'labels'),
      annotations: { ...objectAt(template['metadata'], 'annotations'), [scheduledAnnotation]: at },
      ownerReferences: [ownerReferenceTo(cronJob)],
    };
    const manifest = { apiVersion: 'batch/v1', kind: 'Job', metadata, spec: objectAt(template, 'spec') };
    const options = { caller: administrator };
    return this.#context.api.create(typeOfKind('Job'), cronJob.metadata.namespace, manifest, options);
  }

  #finish(key: string): void {
    const { api, now } = this.#context;
    const [namespace, name = ''] = key.split('/');
    const job = api.store.get('Job', namespace, name);
    if (job === undefined) return;
    const at = wholeSeconds(now());
    const conditions = [jobCondition('Complete', 'CompletionsReached', at)];
    patchStatus(api, job, { active: 0, succeeded: 1, completionTime: at, conditions });
    this.#deactivate(job, { lastSuccessfulTime: at });
  }

  #deactivate({ metadata }: KubeObject, status: JsonObject): void {
    const { api } = this.#context;
    const cronJob = api.store.get('CronJob', metadata.namespace, metadata.ownerReferences?.[0]?.name ?? '');
    if (cronJob === undefined) return;
    const active = objectsAt(cronJob, 'status', 'active').filter(({ uid }) => uid !== metadata.uid);
    patchStatus(api, cronJob, { ...status, active });
  }
}

function ownerReferenceTo({ apiVersion, kind, metadata: { name, uid } }: KubeObject) {
  return { apiVersion, kind, name, uid, controller: true, blockOwnerDeletion: true };
}
