/** Simulates the rollouts of Deployments, StatefulSets and DaemonSets. */

import { createHash } from 'node:crypto';
import type { KubeObject } from './api/kube-object.ts';
import { keyOf, textAt, valueAt } from './api/kube-object.ts';
import type { Caller } from './api/object-api.ts';
import { wholeSeconds } from './api/object-api.ts';
import { typeOfKind } from './api/resource-types.ts';
import type { Controller, ControllerContext } from './controller.ts';
import { controllerOf, pause } from './controller.ts';
import type { Phase } from './rollout-status.ts';
import { rolloutStatus, wantedReplicas } from './rollout-status.ts';
import { WorkQueue } from './work-queue.ts';

/** Kinds whose pods come from a template that can be rolled out. */
export const workloadKinds = ['Deployment', 'StatefulSet', 'DaemonSet'] as const;

/**
 * Starts the rollout controller. Existing workloads start out ready, and each new pod template takes time to roll
 * out.
 */
export function startRollouts(context: ControllerContext): Controller {
  const { api, timing } = context;
  const rollouts = new Rollouts(context);

  async function roll(key: string): Promise<void> {
    const read = (): KubeObject | undefined => {
      const [kind = '', namespace, name = ''] = key.split('/');
      return api.store.get(kind, namespace, name);
    };
    const object = read();
    if (object === undefined) return;
    const steps = stepsOf(object);
    const last = steps.at(-1)?.[0] ?? 'done';
    if (rollouts.isAt(object, last)) {
      rollouts.setPhase(object, last);
      return;
    }
    for (const [phase, share] of steps) {
      await pause(timing.rolloutMs * share);
      const current = read();
      // Stop if the workload was deleted or has changed again. A change has already put the workload back in the
      // queue, so its rollout starts over.
      if (current === undefined || current.metadata.generation !== object.metadata.generation) return;
      if (phase === 'done' && rollouts.isStuck(current)) {
        rollouts.reportStuck(current);
        queue.add(key, Math.max(10, timing.rolloutMs / 4));
        return;
      }
      rollouts.setPhase(current, phase);
    }
  }

  const queue = new WorkQueue(100, roll);
  for (const kind of workloadKinds) {
    for (const object of api.store.list(kind)) rollouts.setPhase(object, 'done');
  }
  const stops = workloadKinds.map((kind) =>
    api.store.listen(kind, ({ type, object, previous }) => {
      const { generation, namespace, name } = object.metadata;
      if (type === 'DELETED') rollouts.forget(object);
      else if (generation !== previous?.metadata.generation) queue.add(`${kind}/${namespace}/${name}`);
    }),
  );
  return controllerOf(queue, stops);
}

/** Returns the phases of a rollout, each with the fraction of the rollout time that precedes it. */
function stepsOf(object: KubeObject): readonly (readonly [Phase, number])[] {
  const paused = object.kind === 'Deployment' && object.spec?.['paused'] === true;
  // A paused or `OnDelete` workload never gets past `observed`. Its pods are only replaced when somebody resumes the
  // Deployment or deletes the old pods.
  if (paused || textAt(object.spec, 'updateStrategy', 'type') === 'OnDelete') return [['observed', 0.1]];
  if (wantedReplicas(object) === 0) return [['done', 0.1]];
  return [
    ['observed', 0.1],
    ['first pod', 0.2],
    ['done', 0.7],
  ];
}

const caller: Caller = { username: 'system:kube-controller-manager', groups: ['system:authenticated'] };
const revisionAnnotation = 'deployment.kubernetes.io/revision';

/** A template that was rolled out, or is being rolled out. */
interface TemplateRollout {
  readonly revision: string;
  readonly formerRevision: string;
  /** How many templates the Deployment has had so far. */
  readonly count: number;
  readonly startedAt: number;
  readonly phase?: Phase;
}

/** Tracks each workload's rollout, and writes its status. */
class Rollouts {
  readonly #context: ControllerContext;
  readonly #known = new Map<string, TemplateRollout>();

  constructor(context: ControllerContext) {
    this.#context = context;
  }

  /** Whether the rollout of the current template has reached a phase. */
  isAt(object: KubeObject, phase: Phase): boolean {
    return this.#rollout(object).phase === phase;
  }

  /** Writes the status of a phase, for the current generation. */
  setPhase(object: KubeObject, phase: Phase): void {
    const rollout = this.#rollout(object);
    this.#known.set(object.metadata.uid, { ...rollout, phase });
    const { api, now } = this.#context;
    const { namespace, name } = object.metadata;
    const change = (current: KubeObject): KubeObject => ({
      ...current,
      status: rolloutStatus(current, { ...rollout, phase, now: wholeSeconds(now()) }),
    });
    api.patch(typeOfKind(object.kind), { namespace, name }, change, { caller, subresource: 'status' });
  }

  /** Whether the `stuckRollouts` fault is on for this workload. */
  isStuck({ metadata }: KubeObject): boolean {
    return this.#context.faults.stuckRollouts.has(keyOf(metadata.namespace, metadata.name));
  }

  /** Reports that there is no progress, and after the deadline that the rollout has failed. */
  reportStuck(object: KubeObject): void {
    const waited = performance.now() - this.#rollout(object).startedAt;
    this.setPhase(object, waited >= this.#context.timing.progressDeadlineMs ? 'deadline exceeded' : 'stuck');
  }

  forget({ metadata }: KubeObject): void {
    this.#known.delete(metadata.uid);
  }

  #rollout(object: KubeObject): TemplateRollout {
    const { uid, name } = object.metadata;
    const known = this.#known.get(uid);
    const revision = `${name}-${templateHash(object)}`;
    if (known?.revision === revision) return known;
    const rollout: TemplateRollout = {
      revision,
      formerRevision: known?.revision ?? revision,
      count: (known?.count ?? 0) + 1,
      startedAt: performance.now(),
    };
    this.#known.set(uid, rollout);
    if (object.kind === 'Deployment') this.#countRevision(object, rollout.count);
    return rollout;
  }

  #countRevision({ kind, metadata }: KubeObject, count: number): void {
    const { namespace, name } = metadata;
    const change = (current: KubeObject): KubeObject => {
      const annotations = { ...current.metadata.annotations, [revisionAnnotation]: String(count) };
      return { ...current, metadata: { ...current.metadata, annotations } };
    };
    this.#context.api.patch(typeOfKind(kind), { namespace, name }, change, { caller });
  }
}

function templateHash(object: KubeObject): string {
  const template = JSON.stringify(valueAt(object.spec, 'template') ?? {});
  return createHash('sha256').update(template).digest('hex').slice(0, 10);
}
