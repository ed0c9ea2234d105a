/** Simulates the kubelets, which run the pods that the workload controllers create. */

import { type KubeObject, keyOf, type Manifest, sameJson, textAt } from '../api/kube-object.ts';
import { wholeSeconds } from '../api/object-api.ts';
import { typeOfKind } from '../api/resource-types.ts';
import { type Controller, type ControllerContext, controllerOf } from '../controller.ts';
import { administrator } from '../put-object.ts';
import { WorkQueue } from '../work-queue.ts';
import type { AppBehavior, Values } from './behavior.ts';
import type { Container, Role, Surroundings } from './container.ts';
import { containersOf, podStatus, unschedulableStatus } from './pod-status.ts';
import { type Holdings, holdingsOf, readVariables, type SecretValues, secretsIn } from './secret-values.ts';
import { Volumes } from './volumes.ts';

/** A container that has started, with the values that it has or, if it has ended, had. */
export interface StartedContainer extends Holdings {
  readonly pod: string;
  readonly name: string;
  readonly role: Role;
  readonly isRunning: boolean;
}

interface RunningPod {
  /** `namespace/name` of the workload. */
  readonly app: string;
  readonly containers: readonly Container[];
  readonly volumes: Volumes;
  readonly createdMs: number;
  /** The time from the pod's creation until it is ready. */
  readonly startMs: number;
  isScheduled: boolean;
  deletedMs?: number;
}

const gracePeriodSeconds = 30;

export class Kubelet {
  readonly controller: Controller;
  readonly #context: ControllerContext;
  readonly #pods = new Map<string, RunningPod>();
  readonly #behaviors = new Map<string, AppBehavior>();
  /** For each app with a behavior, the values that its containers had when the behavior was set. */
  readonly #knownValues = new Map<string, ReadonlySet<string>>();
  /** Apps whose seed lacks a Secret that they need. Their pods don't wait for it, so that tests can leave it out. */
  readonly #seededWithoutSecrets = new Set<string>();
  readonly #heldUp = new Set<string>();
  readonly #queue = new WorkQueue(100, async (key) => this.#sync(key));

  constructor(context: ControllerContext) {
    this.#context = context;
    const { store } = context.api;
    this.controller = controllerOf(this.#queue, [
      store.listen('Pod', ({ type, object }) => {
        if (type !== 'DELETED') return;
        this.#pods.delete(keyOfPod(object));
        this.#heldUp.delete(keyOfPod(object));
      }),
      store.listen('Secret', ({ object }) => {
        const prefix = keyOf(object.metadata.namespace, '');
        for (const [key, { volumes }] of this.#pods) if (key.startsWith(prefix)) volumes.update();
        for (const key of this.#heldUp) this.#queue.add(key, 1);
      }),
    ]);
  }

  behaviorOf(app: string): AppBehavior {
    return this.#behaviors.get(app) ?? {};
  }

  valuesOf(app: string): readonly string[] {
    return [...this.#pods.values()]
      .flatMap((pod) => (pod.app === app ? pod.containers : []))
      .flatMap((each) => (each.isRunning ? Object.values(each.values) : []));
  }

  containersOf(app: string): readonly StartedContainer[] {
    return [...this.#pods].flatMap(([key, pod]) =>
      (pod.app === app ? pod.containers : [])
        .filter(({ hasStarted }) => hasStarted)
        .map(({ spec, role, isRunning, secrets }) => ({
          pod: key.slice(key.indexOf('/') + 1),
          name: textAt(spec, 'name') ?? '',
          role,
          isRunning,
          ...holdingsOf(secrets, isRunning ? pod.volumes.mountsOf(spec) : secrets.mounts),
        })),
    );
  }

  /** Replaces an app's behavior, in the pods that already run too. */
  setBehavior(app: string, behavior: AppBehavior): void {
    const pods = [...this.#pods].filter(([, pod]) => pod.app === app);
    const values = pods.flatMap(([, { containers }]) =>
      containers.flatMap((each) => Object.values(each.values)),
    );
    this.#behaviors.set(app, behavior);
    this.#knownValues.set(app, new Set(values));
    for (const [key] of pods) this.#queue.add(key);
  }

  /** Creates a pod that becomes ready after `startMs`. Without `startMs` it is ready at once, as seed data needs. */
  create(app: string, manifest: Manifest, startMs?: number): KubeObject {
    const { api, now } = this.#context;
    const [timestamp, createdMs] = [wholeSeconds(now()), performance.now()];
    const containers = containersOf(manifest['spec']);
    const volumes = new Volumes(manifest['spec'], secretsIn(api.store, manifest.metadata.namespace));
    volumes.update();
    if (startMs === undefined) {
      for (const each of containers) {
        const secrets = this.#readSecrets(manifest, volumes, each);
        if (secrets.configError !== undefined || !volumes.areMounted) this.#seededWithoutSecrets.add(app);
        each.startHealthy(timestamp, createdMs, secrets);
      }
    }
    const isScheduled = this.behaviorOf(app).cannotStart !== 'Unschedulable';
    const status = isScheduled ? podStatus(containers, timestamp) : unschedulableStatus(timestamp);
    const options = { caller: administrator, keepStatus: true };
    const pod = api.create(typeOfKind('Pod'), manifest.metadata.namespace, { ...manifest, status }, options);
    this.#pods.set(keyOfPod(pod), {
      app,
      containers,
      volumes,
      createdMs,
      startMs: startMs ?? 0,
      isScheduled,
    });
    if (!isScheduled) this.#heldUp.add(keyOfPod(pod));
    if (startMs !== undefined) this.#queue.add(keyOfPod(pod), 1);
    return pod;
  }

  /** Deletes a pod. If its app is slow to stop, the pod remains for that time with a deletionTimestamp. */
  terminate(pod: KubeObject): void {
    const { api, now } = this.#context;
    const running = this.#pods.get(keyOfPod(pod));
    if (running === undefined || running.deletedMs !== undefined) return;
    const { terminationMs = 0 } = this.behaviorOf(running.app);
    if (terminationMs === 0 || !running.containers.some(({ isRunning }) => isRunning)) {
      api.store.remove(pod);
      return;
    }
    running.deletedMs = performance.now();
    // The deletionTimestamp of a pod is the end of its grace period, not the time of the request.
    const deletionTimestamp = wholeSeconds(new Date(now().getTime() + gracePeriodSeconds * 1000));
    const deletion = { deletionTimestamp, deletionGracePeriodSeconds: gracePeriodSeconds };
    api.store.save({ ...pod, metadata: { ...pod.metadata, ...deletion } });
    this.#queue.add(keyOfPod(pod), 1);
  }

  /** Whether a fault keeps the pod from becoming ready. */
  isHeldUp(pod: KubeObject): boolean {
    return this.#heldUp.has(keyOfPod(pod));
  }

  #sync(key: string): void {
    const { api } = this.#context;
    const [namespace, name = ''] = key.split('/');
    const [pod, running] = [api.store.get('Pod', namespace, name), this.#pods.get(key)];
    if (pod === undefined || running === undefined) return;
    const { cannotStart, terminationMs = 0 } = this.behaviorOf(running.app);
    if (running.deletedMs !== undefined) {
      const leftMs = running.deletedMs + terminationMs - performance.now();
      if (leftMs <= 0) api.store.remove(pod);
      else this.#syncAfter(key, leftMs);
      return;
    }
    running.isScheduled ||= cannotStart !== 'Unschedulable';
    if (running.isScheduled) this.#run(pod, running);
  }

  #run(pod: KubeObject, running: RunningPod): void {
    const { api, now } = this.#context;
    const key = keyOfPod(pod);
    const nextMs = this.#advance(pod, running);
    const neverStarts = !Number.isFinite(nextMs) && running.containers.some(({ hasStarted }) => !hasStarted);
    if (neverStarts || running.containers.some(({ isHeldUp }) => isHeldUp)) this.#heldUp.add(key);
    else this.#heldUp.delete(key);
    const status = podStatus(running.containers, wholeSeconds(now()), pod.status);
    const silentMs = this.#context.faults.kubeletsSilentUntil - performance.now();
    if (silentMs > 0) this.#syncAfter(key, silentMs);
    else if (!sameJson(status, pod.status)) api.store.save({ ...pod, status });
    this.#syncAfter(key, nextMs);
    // Nothing reports the end of the `stuckRollouts` fault.
    if (this.#heldUp.has(key) && this.#context.faults.stuckRollouts.has(running.app))
      this.#syncAfter(key, Math.max(10, this.#context.timing.rolloutMs / 4));
  }

  #waitsForVolume({ app, volumes }: RunningPod): boolean {
    return !volumes.areMounted && !this.#seededWithoutSecrets.has(app);
  }

  #readSecrets(
    { metadata: { namespace } }: Pick<Manifest, 'metadata'>,
    volumes: Volumes,
    { spec }: Container,
  ): SecretValues {
    const variables = readVariables(spec, namespace, secretsIn(this.#context.api.store, namespace));
    return { ...variables, mounts: volumes.mountsOf(spec) };
  }

  #syncAfter(key: string, ms: number): void {
    if (Number.isFinite(ms)) this.#queue.add(key, Math.max(1, ms));
  }

  /** Advances the containers, and returns the milliseconds until one of them changes again. */
  #advance(pod: KubeObject, running: RunningPod): number {
    const { containers, createdMs, startMs } = running;
    const probeMs = containers.some(({ hasProbe }) => hasProbe) ? startMs / 2 : 0;
    if (this.#waitsForVolume(running)) return Number.POSITIVE_INFINITY;
    const { pullMs = 0 } = containers.some(({ hasStarted }) => hasStarted)
      ? {}
      : this.behaviorOf(running.app);
    const creatingMs = createdMs + pullMs + startMs - probeMs - performance.now();
    if (creatingMs > 0) return creatingMs;
    let nextMs = Number.POSITIVE_INFINITY;
    for (const container of containers) {
      nextMs = Math.min(nextMs, container.advance(this.#surroundings(pod, running, container, probeMs)));
      if (!container.letsNextStart) break;
    }
    return nextMs;
  }

  #surroundings(
    pod: KubeObject,
    { app, containers, volumes }: RunningPod,
    container: Container,
    probeMs: number,
  ): Surroundings {
    const { faults, timing, now } = this.#context;
    const {
      cannotStart,
      crashAfterMs = 0,
      exitsOnce,
      jobMs = timing.rolloutMs,
      container: name,
    } = this.behaviorOf(app);
    const crashing = containers.find(({ role, spec }) =>
      name === undefined ? role === 'app' : spec['name'] === name,
    );
    return {
      timestamp: wholeSeconds(now()),
      elapsedMs: performance.now(),
      probeMs,
      backoffMs: timing.crashBackoffMs,
      isStuck: faults.stuckRollouts.has(app),
      isImageMissing: cannotStart === 'ImagePullBackOff',
      exitsOnce: container === crashing ? exitsOnce : undefined,
      workMs: pod.metadata.ownerReferences?.[0]?.kind === 'Job' ? jobMs : Number.POSITIVE_INFINITY,
      readSecrets: () => ({
        ...this.#readSecrets(pod, volumes, container),
        ...(this.#seededWithoutSecrets.has(app) && { configError: undefined }),
      }),
      lifetimeMs: (values) =>
        container === crashing && this.#crashesWith(app, values) ? crashAfterMs : Number.POSITIVE_INFINITY,
    };
  }

  #crashesWith(app: string, values: Values): boolean {
    const { crashes } = this.behaviorOf(app);
    if (typeof crashes === 'function') return crashes(values);
    if (crashes !== 'on new value') return crashes === 'always';
    return Object.values(values).some((value) => this.#knownValues.get(app)?.has(value) !== true);
  }
}

function keyOfPod({ metadata }: KubeObject): string {
  return keyOf(metadata.namespace, metadata.name);
}
