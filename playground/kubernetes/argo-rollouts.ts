/**
 * Simulates the Argo Rollouts controller: restarts with `spec.restartAt`, and updates that pause at a canary step.
 * Unlike the other mock workloads, Rollouts have Pod objects, because the bot verifies a restart by listing them.
 */

import { createHash, randomUUID } from 'node:crypto';
import type { JsonObject, KubeObject } from './api/kube-object.ts';
import { keyOf, objectsAt, textAt, valueAt } from './api/kube-object.ts';
import type { Caller } from './api/object-api.ts';
import { typeOfKind } from './api/resource-types.ts';
import type { Controller, ControllerContext } from './controller.ts';
import { controllerOf } from './controller.ts';
import { wantedReplicas } from './rollout-status.ts';
import { WorkQueue } from './work-queue.ts';

const caller: Caller = { username: 'system:serviceaccount:argo-rollouts:argo-rollouts', groups: [] };

const hashLabel = 'rollouts-pod-template-hash';

export function startArgoRollouts(context: ControllerContext): Controller {
  const { store } = context.api;
  const queue = new WorkQueue(100, async (key) => {
    const [namespace, name = ''] = key.split('/');
    const rollout = store.get('Rollout', namespace, name);
    if (rollout !== undefined && new Reconciliation(context, rollout).run())
      queue.add(key, Math.max(20, context.timing.rolloutMs / 4));
  });
  // Queue the Rollout with a short delay, so that watch clients receive a change before the status update that it
  // causes.
  const enqueue = ({ metadata }: KubeObject): void => queue.add(keyOf(metadata.namespace, metadata.name), 1);
  for (const rollout of store.list('Rollout')) {
    new Reconciliation(context, rollout).run();
    enqueue(rollout);
  }
  return controllerOf(queue, [
    store.listen('Rollout', ({ object }) => enqueue(object)),
    store.listen('Deployment', ({ object }) =>
      store.list('Rollout', object.metadata.namespace).forEach(enqueue),
    ),
  ]);
}

/** One pass over a Rollout, which replaces at most one pod. */
class Reconciliation {
  readonly #context: ControllerContext;
  readonly #rollout: KubeObject;
  readonly #source: KubeObject | undefined;
  readonly #hash: string;

  constructor(context: ControllerContext, rollout: KubeObject) {
    this.#context = context;
    this.#rollout = rollout;
    const reference = textAt(rollout.spec, 'workloadRef', 'name');
    this.#source =
      reference === undefined
        ? rollout
        : context.api.store.get('Deployment', rollout.metadata.namespace, reference);
    const template = JSON.stringify(valueAt(this.#source?.spec, 'template') ?? {});
    this.#hash = createHash('sha256').update(template).digest('hex').slice(0, 10);
  }

  /** Returns whether another pass is needed. */
  run(): boolean {
    if (this.#source === undefined) {
      this.#report({ phase: 'Degraded', message: 'InvalidSpec: the workloadRef was not found' });
      return false;
    }
    const { spec, status } = this.#rollout;
    const restartAt = textAt(spec, 'restartAt');
    // As in the real controller, a change of the pod template cancels a pending `restartAt` restart.
    const isNewTemplate = textAt(status, 'currentPodHash') !== this.#hash;
    const isRestarting = !isNewTemplate && restartAt !== textAt(status, 'restartedAt');
    this.#scale();
    const isEvicting = isRestarting && this.#evictOlderThan(Date.parse(restartAt ?? ''));
    const isUpdating = this.#update();
    const phase = this.#phase(isEvicting || isUpdating);
    this.#report({ phase, ...(!isEvicting && { restartedAt: restartAt }) });
    return phase === 'Progressing' || isEvicting;
  }

  #phase(isBusy: boolean): string {
    if (this.#isAborted()) return 'Degraded';
    if (this.#isPaused()) return 'Paused';
    return isBusy || !this.#pods().every(isReady) ? 'Progressing' : 'Healthy';
  }

  #isAborted(): boolean {
    return this.#rollout.status?.['abort'] === true;
  }

  /**
   * Whether a canary update is paused. If the strategy has a `pause` step, the simulated update stops after replacing
   * one pod, until `status.promoteFull` is set.
   */
  #isPaused(): boolean {
    const hasPause = objectsAt(this.#rollout.spec, 'strategy', 'canary', 'steps').some(
      (step) => 'pause' in step,
    );
    const hashes = new Set(this.#pods().map(hashOf));
    return hasPause && hashes.size > 1 && this.#rollout.status?.['promoteFull'] !== true;
  }

  #scale(): void {
    const wanted = wantedReplicas(this.#rollout);
    for (const pod of this.#pods().slice(wanted)) this.#remove(pod);
    for (let count = this.#pods().length; count < wanted; count += 1) this.#create(this.#hash);
    for (const pod of this.#pods().filter((each) => !isReady(each) && !this.#isStuck())) this.#replace(pod);
  }

  /**
   * Advances a restart by replacing one pod that was created before `restartAt`, provided that all pods are ready.
   * Returns whether the restart is still in progress.
   */
  #evictOlderThan(restartAt: number): boolean {
    if (this.#context.now().getTime() < restartAt) return true;
    const old = this.#pods().filter(({ metadata }) => Date.parse(metadata.creationTimestamp) < restartAt);
    if (old[0] === undefined) return false;
    if (!this.#pods().every(isReady)) return true;
    this.#replace(old[0]);
    return old.length > 1;
  }

  /** Moves one pod to the current template, or back to the stable one after an abort. Returns whether it did. */
  #update(): boolean {
    const target = this.#isAborted() ? textAt(this.#rollout.status, 'stableRS') : this.#hash;
    const next = this.#pods().find((pod) => hashOf(pod) !== target);
    if (next === undefined || (this.#isPaused() && !this.#isAborted())) return false;
    this.#replace(next, target);
    return true;
  }

  #isStuck(): boolean {
    const { namespace, name } = this.#rollout.metadata;
    return this.#context.faults.stuckRollouts.has(keyOf(namespace, name));
  }

  #pods(): readonly KubeObject[] {
    const { namespace, name } = this.#rollout.metadata;
    return this.#context.api.store
      .list('Pod', namespace)
      .filter((pod) => pod.metadata.ownerReferences?.[0]?.name === `${name}-${hashOf(pod)}`);
  }

  #replace(pod: KubeObject, hash = hashOf(pod)): void {
    this.#remove(pod);
    this.#create(hash);
  }

  #remove({ metadata }: KubeObject): void {
    this.#context.api.remove(typeOfKind('Pod'), metadata, {}, { caller });
  }

  #create(hash: string): void {
    const owner = `${this.#rollout.metadata.name}-${hash}`;
    const pod = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: {
        generateName: `${owner}-`,
        labels: { [hashLabel]: hash },
        ownerReferences: [
          { apiVersion: 'apps/v1', kind: 'ReplicaSet', name: owner, uid: randomUUID(), controller: true },
        ],
      },
      spec: valueAt(this.#source?.spec, 'template', 'spec') as JsonObject,
      status: {
        phase: 'Running',
        conditions: [{ type: 'Ready', status: this.#isStuck() ? 'False' : 'True' }],
      },
    };
    this.#context.api.create(typeOfKind('Pod'), this.#rollout.metadata.namespace, pod, {
      caller,
      keepStatus: true,
    });
  }

  #report(fields: JsonObject): void {
    const pods = this.#pods();
    const updated = pods.filter((pod) => hashOf(pod) === this.#hash).length;
    const status = {
      ...this.#rollout.status,
      message: '',
      observedGeneration: String(this.#rollout.metadata.generation),
      currentPodHash: this.#hash,
      ...(updated === pods.length && { stableRS: this.#hash, promoteFull: false }),
      replicas: pods.length,
      updatedReplicas: updated,
      readyReplicas: pods.filter(isReady).length,
      availableReplicas: pods.filter(isReady).length,
      ...this.#observeTemplate(),
      ...fields,
    };
    const options = { caller, subresource: 'status' } as const;
    this.#context.api.patch(
      typeOfKind('Rollout'),
      this.#rollout.metadata,
      (each) => ({ ...each, status }),
      options,
    );
  }

  /**
   * For a Rollout that takes its pod template from a Deployment (`workloadRef`), writes that Deployment's generation
   * to an annotation on the Rollout, and returns it as the status field `workloadObservedGeneration`.
   */
  #observeTemplate(): JsonObject {
    if (this.#source?.kind !== 'Deployment') return {};
    const generation = String(this.#source.metadata.generation);
    const annotate = (each: KubeObject): KubeObject => {
      const annotations = {
        ...each.metadata.annotations,
        'rollout.argoproj.io/workload-generation': generation,
      };
      return { ...each, metadata: { ...each.metadata, annotations } };
    };
    this.#context.api.patch(typeOfKind('Rollout'), this.#rollout.metadata, annotate, { caller });
    return { workloadObservedGeneration: generation };
  }
}

function hashOf({ metadata }: KubeObject): string {
  return metadata.labels?.[hashLabel] ?? '';
}

function isReady(pod: KubeObject): boolean {
  return objectsAt(pod, 'status', 'conditions').some(({ status }) => status === 'True');
}
