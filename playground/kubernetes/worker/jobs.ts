/** Simulates the Job controller and the kubelet for the worker's Jobs. */

import {
  type JsonObject,
  type KubeObject,
  listAt,
  type Manifest,
  objectAt,
  objectsAt,
  valueAt,
} from '../api/kube-object.ts';
import { wholeSeconds } from '../api/object-api.ts';
import { typeOfKind } from '../api/resource-types.ts';
import type { Tokens } from '../api/tokens.ts';
import { type Controller, type ControllerContext, controllerOf, pause } from '../controller.ts';
import { isWorkerJob, jobCondition } from '../jobs.ts';
import { administrator, putObject } from '../put-object.ts';
import { WorkQueue } from '../work-queue.ts';
import { runWorkerPod, type WorkerPodOptions } from './pod.ts';

const killedExitCode = 137;

const stuckStatus = {
  unschedulable: { conditions: [{ type: 'PodScheduled', status: 'False', reason: 'Unschedulable' }] },
  'image-pull': {
    containerStatuses: [{ name: 'worker', ready: false, state: { waiting: { reason: 'ImagePullBackOff' } } }],
  },
};

export function startWorkerJobs(
  context: ControllerContext,
  tokens: Tokens,
  options: WorkerPodOptions,
): Controller {
  const { api, faults, timing, now } = context;
  const isPresent = ({ kind, metadata }: KubeObject): boolean =>
    api.store.get(kind, metadata.namespace, metadata.name) !== undefined;
  const remove = (object: KubeObject): void => {
    if (isPresent(object))
      api.remove(typeOfKind(object.kind), object.metadata, {}, { caller: administrator });
  };
  const setStatus = (object: KubeObject, status: JsonObject): void => {
    const options = { caller: administrator, subresource: 'status' } as const;
    if (isPresent(object))
      api.patch(typeOfKind(object.kind), object.metadata, (current) => ({ ...current, status }), options);
  };
  const finish = (job: KubeObject, type: string, reason: string, failed: number): void =>
    setStatus(job, { failed, conditions: [jobCondition(type, reason, wholeSeconds(now()))] });

  async function runPod(pod: KubeObject): Promise<number> {
    const kill = faults.workerKills.shift();
    const result = kill === 'before-write' ? undefined : await runWorkerPod(pod, api.store, tokens, options);
    const exitCode = kill === undefined ? (result?.exitCode ?? 1) : killedExitCode;
    const at = wholeSeconds(now());
    setStatus(pod, {
      phase: exitCode === 0 ? 'Succeeded' : 'Failed',
      containerStatuses: [
        {
          name: 'worker',
          ready: false,
          state: { terminated: { exitCode, message: result?.message ?? '', startedAt: at, finishedAt: at } },
        },
      ],
    });
    return exitCode;
  }

  async function run(job: KubeObject, attempt = 1): Promise<void> {
    const stuck = faults.workerStuck;
    const pod = putObject(api, podOf(job, attempt, { phase: 'Pending', ...(stuck && stuckStatus[stuck]) }));
    if (stuck !== undefined) {
      await pause(timing.progressDeadlineMs);
      remove(pod);
      return finish(job, 'Failed', 'DeadlineExceeded', attempt);
    }
    const exitCode = await runPod(pod);
    if (exitCode === 0) return finish(job, 'Complete', 'CompletionsReached', attempt - 1);
    const rules = objectsAt(job, 'spec', 'podFailurePolicy', 'rules');
    if (rules.some((rule) => listAt(rule, 'onExitCodes', 'values').includes(exitCode)))
      return finish(job, 'Failed', 'PodFailurePolicy', attempt);
    if (attempt > Number(valueAt(job, 'spec', 'backoffLimit')))
      return finish(job, 'Failed', 'BackoffLimitExceeded', attempt);
    return run(job, attempt + 1);
  }

  const queue = new WorkQueue(10, async (key) => {
    const [namespace, name = ''] = key.split('/');
    const job = api.store.get('Job', namespace, name);
    if (job !== undefined) await run(job);
  });
  const stop = api.store.listen('Job', ({ type, object }) => {
    const { namespace, name, uid } = object.metadata;
    if (type === 'ADDED' && isWorkerJob(object)) queue.add(`${namespace}/${name}`);
    if (type !== 'DELETED') return;
    const pods = api.store.list('Pod', namespace);
    for (const pod of pods.filter(({ metadata }) => metadata.ownerReferences?.[0]?.uid === uid)) remove(pod);
  });
  return controllerOf(queue, [stop]);
}

function podOf({ metadata, spec }: KubeObject, attempt: number, status: JsonObject): Manifest {
  const { name, namespace, uid } = metadata;
  const template = objectAt(spec, 'template');
  const ownerReferences = [{ apiVersion: 'batch/v1', kind: 'Job', name, uid, controller: true }];
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { ...objectAt(template, 'metadata'), name: `${name}-${attempt}`, namespace, ownerReferences },
    spec: objectAt(template, 'spec'),
    status,
  };
}
