/** The complete list of requests that the bot can send to the API server. */

import { z } from 'zod';
import type { Call } from '../../../core/async/call.ts';
import { fallBackOn } from '../../../core/errors.ts';
import type { ApiRequest, Send } from './request.ts';
import { describeResource, pathOf, type ResourceRef, resources } from './resources.ts';

/**
 * Apart from the bot's own Leases and Jobs, these requests can change only a few annotations, a Rollout's
 * `restartAt`, and the condition that makes cert-manager renew a certificate. Any other change to a spec is a dry
 * run. No request can access a Secret.
 */
export interface KubernetesApi {
  /** An object, or the whole response for a collection. Safe to repeat. */
  get(
    where: ResourceRef,
    activity: string,
    call: Call,
    query?: Readonly<Record<string, string>>,
  ): Promise<unknown>;
  /** Annotates an object if it is still at this resourceVersion. Returns it. Throws kubernetes-conflict. */
  annotate(change: Annotation, call: Call): Promise<unknown>;
  /** Sets a Rollout's `restartAt` at this resourceVersion. Returns the Rollout. Throws kubernetes-conflict. */
  setRestartAt(change: RestartAtChange, call: Call): Promise<unknown>;
  /** Replaces a Certificate's conditions at this resourceVersion. Throws kubernetes-conflict. */
  replaceConditions(change: ConditionsChange, call: Call): Promise<void>;
  /** Dry run of a change to a spec. */
  tryPatch(where: ResourceRef, body: unknown, activity: string, call: Call): Promise<void>;
  createLease(where: LeaseRef, body: unknown, call: Call): Promise<unknown>;
  /** Dry run; returns the Lease that would have been created. */
  tryLease(where: LeaseRef, body: unknown, call: Call): Promise<unknown>;
  replaceLease(where: LeaseRef, body: unknown, call: Call): Promise<unknown>;
  removeLease(where: LeaseRef, only: LeaseState, call: Call): Promise<void>;
  /**
   * The admission policies let the bot create only copies of the snapshot Job and the worker's Job.
   * Throws kubernetes-conflict.
   */
  createJob(where: JobRef, body: unknown, call: Call): Promise<unknown>;
  /** Dry run of `createJob`. */
  tryJob(where: JobRef, body: unknown, activity: string, call: Call): Promise<void>;
  version(call: Call): Promise<string>;
  /** Asks the API server about the bot's own account. Stores nothing, and is safe to repeat. */
  review(kind: ReviewKind, spec: object, activity: string, call: Call): Promise<unknown>;
  /** A group's versions (`external-secrets.io`), or one version's resources. Throws kubernetes-missing. */
  discover(group: string, call: Call): Promise<unknown>;
}

export interface Annotation {
  readonly where: ResourceRef;
  /**
   * Which annotation to set. `sync` forces an ExternalSecret to sync. `revalidate` makes External Secrets check a
   * store again. `reconcile` makes Flux reconcile an object. `refresh`, `hydrate` and `refreshSet` make Argo CD read Git.
   * `restart` changes a pod template, which restarts the workload.
   */
  readonly what: keyof typeof ownAnnotations | 'restart';
  readonly mark: string;
  readonly resourceVersion: string;
  readonly activity: string;
}

export interface RestartAtChange extends Pick<Annotation, 'mark' | 'resourceVersion' | 'activity'> {
  readonly where: ResourceRef & { readonly kind: 'Rollout' };
  /** In milliseconds. It must be a whole second. */
  readonly restartAt: number;
  readonly isDryRun?: boolean;
}

export interface ConditionsChange extends Pick<Annotation, 'resourceVersion' | 'activity'> {
  readonly where: ResourceRef & { readonly kind: 'Certificate' };
  readonly conditions: readonly unknown[];
}

export type LeaseRef = ResourceRef & { readonly kind: 'Lease' };

export interface LeaseState {
  readonly uid: string;
  readonly resourceVersion: string;
}

export type JobRef = ResourceRef & { readonly kind: 'Job' };

export type ReviewKind = 'SelfSubjectReview' | 'SelfSubjectAccessReview' | 'SelfSubjectRulesReview';

/**
 * The field manager for all of the bot's writes. It must not start with `kubectl`, because Flux reverts the changes
 * of such managers.
 */
const fieldManager = 'chatelaine';

/**
 * The prefix of the field manager with which the bot restarts an Argo Rollout. The bot can't annotate a Rollout, so
 * it appends the ID of the restart to this prefix, and the API server records that name in `managedFields`.
 */
export const restartManagerPrefix = `${fieldManager}/`;

const dryRunQuery = { dryRun: 'All', fieldManager };

const writeMethods = {
  create: { method: 'POST' },
  update: { method: 'PUT' },
  patch: { method: 'PATCH', contentType: 'application/merge-patch+json' },
} as const;

/** Each method throws whatever `send` throws. */
export function createApi(send: Send): KubernetesApi {
  return {
    get(where, activity, call, query) {
      const verb = where.name === undefined ? 'list' : 'get';
      return send({ method: 'GET', verb, where, activity, path: pathOf(where), query }, call);
    },
    annotate: (change, call) => send(writeRequest('patch', change, annotationPatch(change)), call),
    setRestartAt: (change, call) => send(restartAtRequest(change), call),
    async replaceConditions({ where, conditions, resourceVersion, activity }, call) {
      const body = { metadata: { resourceVersion }, status: { conditions } };
      await send(writeRequest('patch', { where: { ...where, subresource: 'status' }, activity }, body), call);
    },
    async tryPatch(where, body, activity, call) {
      await send(writeRequest('patch', { where, activity }, body, dryRunQuery), call);
    },
    createLease: (where, body, call) => send(writeRequest('create', savingLease(where), body), call),
    tryLease: (where, body, call) =>
      send(writeRequest('create', savingLease(where), body, { fieldManager, dryRun: 'All' }), call),
    replaceLease: (where, body, call) => send(writeRequest('update', savingLease(where), body), call),
    async removeLease(where, { uid, resourceVersion }, call) {
      const preconditions = { uid, resourceVersion };
      const body = { apiVersion: 'v1', kind: 'DeleteOptions', preconditions };
      const activity = `removing ${describeResource(where)}`;
      await send({ method: 'DELETE', verb: 'delete', where, activity, path: pathOf(where), body }, call);
    },
    createJob: (where, body, call) =>
      send(writeRequest('create', { where, activity: 'creating a Job' }, body), call),
    async tryJob(where, body, activity, call) {
      await send(writeRequest('create', { where, activity }, body, dryRunQuery), call);
    },
    async version(call) {
      const answer = await send(discoveryRequest('/version', 'reading the Kubernetes version'), call);
      return z.object({ gitVersion: z.string() }).safeParse(answer).data?.gitVersion ?? 'unknown';
    },
    review(kind, spec, activity, call) {
      const { base } = resources[kind];
      const body = { apiVersion: base.replace('/apis/', ''), kind, spec };
      const where = { kind };
      const path = pathOf(where);
      return send({ method: 'POST', verb: 'create', where, activity, path, body, isReadOnly: true }, call);
    },
    discover: (group, call) =>
      send(discoveryRequest(`/apis/${group}`, `listing the API resources in ${group}`), call),
  };
}

/**
 * The annotations that the bot sets on objects. For Flux and Argo CD, it uses the same annotations as those projects'
 * own tools.
 */
export const ownAnnotations = {
  sync: 'force-sync',
  revalidate: 'chatelaine.dev/look-again',
  reconcile: 'reconcile.fluxcd.io/requestedAt',
  refresh: 'argocd.argoproj.io/refresh',
  hydrate: 'argocd.argoproj.io/hydrate',
  refreshSet: 'argocd.argoproj.io/application-set-refresh',
} as const;

/**
 * The pod template annotation that restarts a workload. The bot doesn't use kubectl's annotation, because Flux
 * removes that one.
 */
export const restartAnnotation = 'chatelaine.dev/restarted-by';

function annotationPatch({ what, mark, resourceVersion }: Annotation): object {
  if (what !== 'restart')
    return { metadata: { resourceVersion, annotations: { [ownAnnotations[what]]: mark } } };
  const annotations = { [restartAnnotation]: mark };
  return { metadata: { resourceVersion }, spec: { template: { metadata: { annotations } } } };
}

function restartAtRequest(change: RestartAtChange): ApiRequest {
  const { restartAt, mark, resourceVersion, isDryRun } = change;
  const spec = { restartAt: new Date(restartAt).toISOString().replace('.000Z', 'Z') };
  const query = {
    fieldManager: `${restartManagerPrefix}${mark}`,
    ...(isDryRun === true && { dryRun: 'All' }),
  };
  return writeRequest('patch', change, { metadata: { resourceVersion }, spec }, query);
}

type WriteTarget = Pick<Annotation, 'where' | 'activity'>;

function writeRequest(
  verb: keyof typeof writeMethods,
  { where, activity }: WriteTarget,
  body: unknown,
  query: ApiRequest['query'] = { fieldManager },
): ApiRequest {
  return { ...writeMethods[verb], verb, where, activity, path: pathOf(where), query, body };
}

function savingLease(where: LeaseRef): WriteTarget {
  return { where, activity: `saving ${describeResource(where)}` };
}

/** A request about the API itself, which names no object. */
export function discoveryRequest(path: string, activity: string): ApiRequest {
  return { method: 'GET', verb: 'get', where: 'version', activity, path };
}

/** Returns the response, or undefined if the object or its kind doesn't exist. */
export async function undefinedIfMissing<T>(response: Promise<T>): Promise<T | undefined> {
  return response.catch(fallBackOn(['kubernetes-missing'], undefined));
}
