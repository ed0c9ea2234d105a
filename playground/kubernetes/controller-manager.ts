/** Simulates the rollouts of Deployments, StatefulSets and DaemonSets. */

import { createHash } from 'node:crypto';
import {
  type Json,
  type JsonObject,
  type KubeObject,
  keyOf,
  objectsAt,
  sameJson,
  textAt,
  valueAt,
} from './api/kube-object.ts';
import { type Caller, type ObjectApi, wholeSeconds } from './api/object-api.ts';
import { strategicMergePatch } from './api/patches.ts';
import { typeOfKind } from './api/resource-types.ts';
import { type Controller, type ControllerParts, controllerOf, pause, WorkQueue } from './controller.ts';
import { administrator } from './put-object.ts';

/** Kinds whose pods come from a template that can be rolled out. */
const workloadKinds = ['Deployment', 'StatefulSet', 'DaemonSet'] as const;

/**
 * Starts the rollout controller. Existing workloads start out ready, and each new pod template takes time to roll
 * out.
 */
export function startRollouts(parts: ControllerParts): Controller {
  const { api, timing } = parts;
  const rollouts = new Rollouts(parts);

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
      rollouts.say(object, last);
      return;
    }
    for (const [phase, share] of steps) {
      await pause(timing.rolloutMs * share);
      const current = read();
      // A newer change restarts the rollout. Its key is already back in the queue.
      if (current === undefined || current.metadata.generation !== object.metadata.generation) return;
      if (phase === 'done' && rollouts.isStuck(current)) {
        rollouts.sayStuck(current);
        queue.add(key, Math.max(10, timing.rolloutMs / 4));
        return;
      }
      rollouts.say(current, phase);
    }
  }

  const queue = new WorkQueue(100, roll);
  for (const kind of workloadKinds) {
    for (const object of api.store.list(kind)) rollouts.say(object, 'done');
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
  // New pods appear only when somebody deletes the old ones or resumes the Deployment.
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
  readonly #parts: ControllerParts;
  readonly #known = new Map<string, TemplateRollout>();

  constructor(parts: ControllerParts) {
    this.#parts = parts;
  }

  /** Whether the rollout of the current template has reached a phase. */
  isAt(object: KubeObject, phase: Phase): boolean {
    return this.#rollout(object).phase === phase;
  }

  /** Writes the status of a phase, for the current generation. */
  say(object: KubeObject, phase: Phase): void {
    const rollout = this.#rollout(object);
    this.#known.set(object.metadata.uid, { ...rollout, phase });
    const { api, now } = this.#parts;
    const { namespace, name } = object.metadata;
    const change = (current: KubeObject): KubeObject => ({
      ...current,
      status: rolloutStatus(current, { ...rollout, phase, now: wholeSeconds(now()) }),
    });
    api.patch(typeOfKind(object.kind), { namespace, name }, change, { caller, subresource: 'status' });
  }

  /** Whether the `stuckRollouts` fault is on for this workload. */
  isStuck({ metadata }: KubeObject): boolean {
    return this.#parts.faults.stuckRollouts.has(keyOf(metadata.namespace, metadata.name));
  }

  /** Reports that there is no progress, and after the deadline that the rollout has failed. */
  sayStuck(object: KubeObject): void {
    const waited = performance.now() - this.#rollout(object).startedAt;
    this.say(object, waited >= this.#parts.timing.progressDeadlineMs ? 'deadline exceeded' : 'stuck');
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
    this.#parts.api.patch(typeOfKind(kind), { namespace, name }, change, { caller });
  }
}

function templateHash(object: KubeObject): string {
  const template = JSON.stringify(valueAt(object.spec, 'template') ?? {});
  return createHash('sha256').update(template).digest('hex').slice(0, 10);
}

/** The progress of a rollout. It stays `stuck` if its new pods never become ready. */
type Phase = 'observed' | 'first pod' | 'done' | 'stuck' | 'deadline exceeded';

/** The rollout state that a workload's status is built from. */
interface Rollout {
  readonly phase: Phase;
  /** Names of the ReplicaSets or ControllerRevisions of the current template and of the previous one. */
  readonly revision: string;
  readonly formerRevision: string;
  readonly now: string;
}

/** The number of nodes that a DaemonSet runs on. */
const nodes = 3;

/** The status of a workload in a phase of its rollout, with the fields that the real controllers set. */
function rolloutStatus(object: KubeObject, rollout: Rollout): JsonObject {
  const observedGeneration = object.metadata.generation ?? 1;
  switch (object.kind) {
    case 'Deployment':
      return { observedGeneration, ...deploymentStatus(object, rollout) };
    case 'StatefulSet':
      return { observedGeneration, collisionCount: 0, ...statefulSetStatus(object, rollout) };
    default:
      return { observedGeneration, ...daemonSetStatus(rollout.phase) };
  }
}

/** The number of pods that a workload should have. */
function wantedReplicas(object: KubeObject): number {
  if (object.kind === 'DaemonSet') return nodes;
  const replicas = valueAt(object.spec, 'replicas');
  return typeof replicas === 'number' ? replicas : 1;
}

/** Leaves out counts of 0, as Go's omitempty does. */
function counts(values: Readonly<Record<string, number>>): JsonObject {
  return Object.fromEntries(Object.entries(values).filter(([, value]) => value !== 0));
}

function deploymentStatus(object: KubeObject, rollout: Rollout): JsonObject {
  const wanted = wantedReplicas(object);
  return {
    ...deploymentCounts(wanted, rollout.phase),
    conditions: [
      condition(object, rollout.now, {
        type: 'Available',
        status: 'True',
        reason: 'MinimumReplicasAvailable',
        message: 'Deployment has minimum availability.',
      }),
      condition(object, rollout.now, progress(rollout)),
    ],
  };
}

function deploymentCounts(wanted: number, phase: Phase): JsonObject {
  switch (phase) {
    case 'observed':
      return counts({ replicas: wanted, readyReplicas: wanted, availableReplicas: wanted });
    case 'done':
      return counts({
        replicas: wanted,
        updatedReplicas: wanted,
        readyReplicas: wanted,
        availableReplicas: wanted,
      });
    default:
      // One more than wanted, because the new pod starts before an old one stops.
      return counts({
        replicas: wanted + 1,
        updatedReplicas: 1,
        readyReplicas: wanted,
        availableReplicas: wanted,
        unavailableReplicas: 1,
      });
  }
}

interface Said {
  readonly type: string;
  readonly status: string;
  readonly reason: string;
  readonly message: string;
}

function progress({ phase, revision }: Rollout): Said {
  const type = 'Progressing';
  switch (phase) {
    case 'observed':
      return {
        type,
        status: 'True',
        reason: 'NewReplicaSetCreated',
        message: `Created new replica set "${revision}"`,
      };
    case 'done': {
      const message = `ReplicaSet "${revision}" has successfully progressed.`;
      return { type, status: 'True', reason: 'NewReplicaSetAvailable', message };
    }
    case 'deadline exceeded': {
      const message = `ReplicaSet "${revision}" has timed out progressing.`;
      return { type, status: 'False', reason: 'ProgressDeadlineExceeded', message };
    }
    default:
      return {
        type,
        status: 'True',
        reason: 'ReplicaSetUpdated',
        message: `ReplicaSet "${revision}" is progressing.`,
      };
  }
}

function condition(object: KubeObject, now: string, said: Said): JsonObject {
  const current = objectsAt(object.status, 'conditions').find(({ type }) => type === said.type);
  const same = current?.['reason'] === said.reason && current['status'] === said.status;
  const since = current?.['status'] === said.status ? textAt(current, 'lastTransitionTime') : undefined;
  return {
    ...said,
    lastUpdateTime: same ? (textAt(current, 'lastUpdateTime') ?? now) : now,
    lastTransitionTime: since ?? now,
  };
}

function statefulSetStatus(object: KubeObject, rollout: Rollout): JsonObject {
  const wanted = wantedReplicas(object);
  const { phase, revision, formerRevision } = rollout;
  if (phase === 'done') {
    const all = {
      replicas: wanted,
      readyReplicas: wanted,
      currentReplicas: wanted,
      updatedReplicas: wanted,
      availableReplicas: wanted,
    };
    return { ...all, currentRevision: revision, updateRevision: revision };
  }
  const ready = phase === 'observed' ? wanted : wanted - 1;
  const some = counts({
    replicas: wanted,
    readyReplicas: ready,
    currentReplicas: ready,
    updatedReplicas: wanted - ready,
  });
  return { ...some, availableReplicas: ready, currentRevision: formerRevision, updateRevision: revision };
}

function daemonSetStatus(phase: Phase): JsonObject {
  const scheduled = { currentNumberScheduled: nodes, desiredNumberScheduled: nodes, numberMisscheduled: 0 };
  if (phase === 'done') {
    return { ...scheduled, updatedNumberScheduled: nodes, numberReady: nodes, numberAvailable: nodes };
  }
  if (phase === 'observed') return { ...scheduled, numberReady: nodes, numberAvailable: nodes };
  return {
    ...scheduled,
    updatedNumberScheduled: 1,
    numberReady: nodes - 1,
    numberAvailable: nodes - 1,
    numberUnavailable: 1,
  };
}

/** Simulates Jobs. Each finishes after a delay, and a success is recorded on the CronJob that owns it. */
export function startJobs({ api, faults, timing, now }: ControllerParts): Controller {
  const say = (object: KubeObject, status: JsonObject): void => {
    const { namespace, name } = object.metadata;
    const options = { caller: administrator, subresource: 'status' } as const;
    api.patch(
      typeOfKind(object.kind),
      { namespace, name },
      (current) => ({ ...current, status: { ...current.status, ...status } }),
      options,
    );
  };

  async function run(key: string): Promise<void> {
    const [namespace, name = ''] = key.split('/');
    const job = (): KubeObject | undefined => api.store.get('Job', namespace, name);
    const first = job();
    if (first === undefined) return;
    say(first, { startTime: wholeSeconds(now()), active: 1 });
    await pause(timing.rolloutMs);
    const last = job();
    if (last === undefined) return;
    const at = wholeSeconds(now());
    if (faults.jobsFail) {
      say(last, { active: 0, failed: 3, conditions: [jobCondition('Failed', 'BackoffLimitExceeded', at)] });
      return;
    }
    say(last, {
      active: 0,
      succeeded: 1,
      completionTime: at,
      conditions: [jobCondition('Complete', 'CompletionsReached', at)],
    });
    const owner = api.store
      .list('CronJob', namespace)
      .find((each) => last.metadata.ownerReferences?.some(({ uid }) => uid === each.metadata.uid));
    if (owner !== undefined) say(owner, { lastSuccessfulTime: at });
  }

  const queue = new WorkQueue(10, run);
  const stop = api.store.listen('Job', ({ type, object }) => {
    if (type === 'ADDED') queue.add(`${object.metadata.namespace}/${object.metadata.name}`);
  });
  return controllerOf(queue, [stop]);
}

const messages: Readonly<Record<string, string>> = {
  BackoffLimitExceeded: 'Job has reached the specified backoff limit',
  CompletionsReached: 'Reached expected number of succeeded pods',
};

function jobCondition(type: string, reason: string, at: string): JsonObject {
  const message = messages[reason] ?? '';
  return { type, status: 'True', reason, message, lastProbeTime: at, lastTransitionTime: at };
}

const owned = ['Secret', 'ExternalSecret'];

/** Removes objects whose owner is gone, like the garbage collector. Returns a function that stops this. */
export function collectGarbage(api: ObjectApi): () => void {
  return api.store.listenToAll(({ type, object }) => {
    if (type !== 'DELETED') return;
    const { uid } = object.metadata;
    for (const each of owned.flatMap((kind) => api.store.list(kind))) {
      if (each.metadata.ownerReferences?.some((owner) => owner.uid === uid) !== true) continue;
      const { namespace, name } = each.metadata;
      api.remove(typeOfKind(each.kind), { namespace, name }, {}, { caller: administrator });
    }
  });
}

const reloaderCaller: Caller = {
  username: 'system:serviceaccount:kube-system:reloader',
  groups: ['system:serviceaccounts', 'system:authenticated'],
};

const everything = ['reloader.stakater.com/auto', 'secret.reloader.stakater.com/auto'];
const reloadAnnotation = 'secret.reloader.stakater.com/reload';

/**
 * Starts Reloader with its default strategy. When a Secret's content changes, annotated workloads get an environment
 * variable with the content's hash, which triggers a rollout.
 */
export function startReloader(api: ObjectApi, delayMs: number): Controller {
  const queue = new WorkQueue(1, (key) => {
    const [namespace = '', name = ''] = key.split('/');
    const secret = api.store.get('Secret', namespace, name);
    if (secret !== undefined) reload(api, secret);
    return Promise.resolve();
  });
  const stop = api.store.listen('Secret', ({ type, object, previous }) => {
    if (type !== 'MODIFIED' || sameJson(object.data, previous?.data)) return;
    queue.add(`${object.metadata.namespace}/${object.metadata.name}`, Math.max(1, delayMs));
  });
  return controllerOf(queue, [stop]);
}

function reload(api: ObjectApi, secret: KubeObject): void {
  const { namespace, name } = secret.metadata;
  const variable = { name: variableName(name), value: hashOf(secret) };
  for (const kind of workloadKinds) {
    for (const workload of api.store.list(kind, namespace)) {
      if (!asksFor(workload, name)) continue;
      const target = { namespace, name: workload.metadata.name };
      api.patch(typeOfKind(kind), target, (current) => withVariable(current, variable), {
        caller: reloaderCaller,
      });
    }
  }
}

function asksFor(workload: KubeObject, secret: string): boolean {
  const annotations = {
    ...(valueAt(workload.spec, 'template', 'metadata', 'annotations') as object),
    ...workload.metadata.annotations,
  };
  const list = (textAt(annotations, reloadAnnotation) ?? '').split(',').map((each) => each.trim());
  if (list.includes(secret)) return true;
  return everything.some((key) => textAt(annotations, key) === 'true') && uses(workload, secret);
}

/** Whether the pods use the Secret through env, envFrom, a volume or a projected volume. */
function uses(workload: KubeObject, secret: string): boolean {
  const pod = valueAt(workload.spec, 'template', 'spec');
  const containers = [...objectsAt(pod, 'containers'), ...objectsAt(pod, 'initContainers')];
  const names = [
    ...containers.flatMap((container) => [
      ...objectsAt(container, 'env').map((each) => textAt(each, 'valueFrom', 'secretKeyRef', 'name')),
      ...objectsAt(container, 'envFrom').map((each) => textAt(each, 'secretRef', 'name')),
    ]),
    ...objectsAt(pod, 'volumes').flatMap((volume) => [
      textAt(volume, 'secret', 'secretName'),
      ...objectsAt(volume, 'projected', 'sources').map((each) => textAt(each, 'secret', 'name')),
    ]),
  ];
  return names.includes(secret);
}

function withVariable(workload: KubeObject, variable: JsonObject): KubeObject {
  const name = textAt(workload.spec, 'template', 'spec', 'containers', 0, 'name') ?? '';
  const patch = { spec: { template: { spec: { containers: [{ name, env: [variable] }] } } } };
  return strategicMergePatch(workload as unknown as Json, patch) as unknown as KubeObject;
}

/** `sonarr-secret` becomes `STAKATER_SONARR_SECRET_SECRET`. */
function variableName(secret: string): string {
  return `STAKATER_${secret.toUpperCase().replace(/[^A-Z0-9]+/g, '_')}_SECRET`;
}

function hashOf({ data = {} }: KubeObject): string {
  const parts = Object.entries(data).map(
    ([key, value]) => `${key}=${Buffer.from(value, 'base64').toString('utf8')}`,
  );
  return createHash('sha1').update(parts.sort().join(';')).digest('hex');
}
