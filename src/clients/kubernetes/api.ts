/** The complete list of requests that the bot can send to the API server. */

import { z } from 'zod';
import type { Call } from '../../core/call.ts';
import { ChatelaineError, isKnownError } from '../../core/errors.ts';
import type { Asked } from './errors.ts';
import { unexpectedAnswer } from './errors.ts';
import type { Ask, Send } from './request.ts';
import type { ResourceKind, Where } from './resources.ts';
import { describeWhere, pathOf, resources } from './resources.ts';

/**
 * The only real patches are a few annotations and the condition that makes cert-manager renew a certificate. Specs
 * can be changed only in dry runs, and Secret is not among the kinds.
 */
export interface KubernetesApi {
  /** An object, or the whole response for a collection. Safe to repeat. */
  get(where: Where, doing: string, call: Call, query?: Readonly<Record<string, string>>): Promise<unknown>;
  /** Annotates an object if it is still at this resourceVersion. Returns it. Throws kubernetes-conflict. */
  annotate(change: Annotation, call: Call): Promise<unknown>;
  /** Replaces a Certificate's conditions at this resourceVersion. Throws kubernetes-conflict. */
  replaceConditions(change: ConditionsChange, call: Call): Promise<void>;
  /** Dry run of a change to a spec. */
  tryPatch(where: Where, body: unknown, doing: string, call: Call): Promise<void>;
  createLease(where: LeaseWhere, body: unknown, call: Call): Promise<unknown>;
  /** Dry run; returns the Lease that would have been created. */
  tryLease(where: LeaseWhere, body: unknown, call: Call): Promise<unknown>;
  replaceLease(where: LeaseWhere, body: unknown, call: Call): Promise<unknown>;
  removeLease(where: LeaseWhere, only: LeaseState, call: Call): Promise<void>;
  /** The admission policy accepts only a copy of the snapshot CronJob's Job. Throws kubernetes-conflict. */
  createJob(where: JobWhere, body: unknown, call: Call): Promise<unknown>;
  /** Dry run of `createJob`. */
  tryJob(where: JobWhere, body: unknown, doing: string, call: Call): Promise<void>;
  version(call: Call): Promise<string>;
  /** Asks the API server about the bot's own account. Stores nothing, and is safe to repeat. */
  review(kind: ReviewKind, spec: object, doing: string, call: Call): Promise<unknown>;
  /** A group's versions (`external-secrets.io`), or one version's resources. Throws kubernetes-missing. */
  discover(group: string, call: Call): Promise<unknown>;
}

export interface Annotation {
  readonly where: Where;
  /**
   * Selects the annotation. sync: `force-sync` on an ExternalSecret. revalidate: on a store. reconcile: on a Flux
   * object. restart: in a pod template.
   */
  readonly what: keyof typeof ownAnnotations | 'restart';
  readonly mark: string;
  readonly resourceVersion: string;
  readonly doing: string;
}

export interface ConditionsChange {
  readonly where: Where & { readonly kind: 'Certificate' };
  readonly conditions: readonly unknown[];
  readonly resourceVersion: string;
  readonly doing: string;
}

export type LeaseWhere = Where & { readonly kind: 'Lease' };

export interface LeaseState {
  readonly uid: string;
  readonly resourceVersion: string;
}

export type JobWhere = Where & { readonly kind: 'Job' };

export type ReviewKind = 'SelfSubjectReview' | 'SelfSubjectAccessReview' | 'SelfSubjectRulesReview';

/** The field manager of everything the bot writes. Flux would revert one whose name begins with `kubectl`. */
const fieldManager = 'chatelaine';

const mergePatch = 'application/merge-patch+json';

/** Each method throws whatever `send` throws. */
export function createApi(send: Send): KubernetesApi {
  return {
    get: (where, doing, call, query) =>
      send(
        {
          method: 'GET',
          verb: where.name === undefined ? 'list' : 'get',
          where,
          doing,
          path: pathOf(where),
          query,
        },
        call,
      ),
    annotate: ({ where, what, mark, resourceVersion, doing }, call) =>
      send(
        {
          method: 'PATCH',
          verb: 'patch',
          where,
          doing,
          path: pathOf(where),
          query: { fieldManager },
          contentType: mergePatch,
          body: annotationPatch({ what, mark, resourceVersion }),
        },
        call,
      ),
    async replaceConditions({ where, conditions, resourceVersion, doing }, call) {
      const body = { metadata: { resourceVersion }, status: { conditions } };
      const status = { ...where, subresource: 'status' } as const;
      const query = { fieldManager };
      await send(
        {
          method: 'PATCH',
          verb: 'patch',
          where: status,
          doing,
          path: pathOf(status),
          query,
          contentType: mergePatch,
          body,
        },
        call,
      );
    },
    async tryPatch(where, body, doing, call) {
      const query = { dryRun: 'All', fieldManager };
      const path = pathOf(where);
      await send(
        { method: 'PATCH', verb: 'patch', where, doing, path, query, contentType: mergePatch, body },
        call,
      );
    },
    createLease: (where, body, call) => send(createLeaseRequest(where, body, { fieldManager }), call),
    tryLease: (where, body, call) =>
      send(createLeaseRequest(where, body, { fieldManager, dryRun: 'All' }), call),
    replaceLease: (where, body, call) =>
      send(
        {
          method: 'PUT',
          verb: 'update',
          ...describeLeaseRequest(where, 'saving'),
          path: pathOf(where),
          query: { fieldManager },
          body,
        },
        call,
      ),
    async removeLease(where, { uid, resourceVersion }, call) {
      const preconditions = { uid, resourceVersion };
      const body = { apiVersion: 'v1', kind: 'DeleteOptions', preconditions };
      await send(
        {
          method: 'DELETE',
          verb: 'delete',
          ...describeLeaseRequest(where, 'removing'),
          path: pathOf(where),
          body,
        },
        call,
      );
    },
    createJob: (where, body, call) =>
      send(
        {
          method: 'POST',
          verb: 'create',
          where,
          doing: 'making a Job that takes a snapshot',
          path: pathOf(where),
          query: { fieldManager },
          body,
        },
        call,
      ),
    async tryJob(where, body, doing, call) {
      const query = { dryRun: 'All', fieldManager };
      await send({ method: 'POST', verb: 'create', where, doing, path: pathOf(where), query, body }, call);
    },
    async version(call) {
      const answer = await send(
        {
          method: 'GET',
          verb: 'get',
          where: 'version',
          doing: 'asking Kubernetes for its version',
          path: '/version',
        },
        call,
      );
      return z.object({ gitVersion: z.string() }).safeParse(answer).data?.gitVersion ?? 'unknown';
    },
    review(kind, spec, doing, call) {
      const { base } = resources[kind];
      const body = { apiVersion: base.replace('/apis/', ''), kind, spec };
      const where = { kind };
      const path = pathOf(where);
      return send({ method: 'POST', verb: 'create', where, doing, path, body, onlyAsks: true }, call);
    },
    discover: (group, call) =>
      send(
        {
          method: 'GET',
          verb: 'get',
          where: 'version',
          doing: `asking Kubernetes what it serves of ${group}`,
          path: `/apis/${group}`,
        },
        call,
      ),
  };
}

/** The annotations that the bot sets on objects. The last one is what `flux reconcile` sets. */
export const ownAnnotations = {
  sync: 'force-sync',
  revalidate: 'chatelaine.dev/look-again',
  reconcile: 'reconcile.fluxcd.io/requestedAt',
} as const;

/**
 * The pod template annotation that restarts a workload. The bot doesn't use kubectl's annotation, because Flux
 * removes that one.
 */
export const restartAnnotation = 'chatelaine.dev/restarted-by';

function annotationPatch({
  what,
  mark,
  resourceVersion,
}: Pick<Annotation, 'what' | 'mark' | 'resourceVersion'>): object {
  if (what !== 'restart')
    return { metadata: { resourceVersion, annotations: { [ownAnnotations[what]]: mark } } };
  const annotations = { [restartAnnotation]: mark };
  return { metadata: { resourceVersion }, spec: { template: { metadata: { annotations } } } };
}

function createLeaseRequest(where: LeaseWhere, body: unknown, query: Readonly<Record<string, string>>): Ask {
  return {
    method: 'POST',
    verb: 'create',
    ...describeLeaseRequest(where, 'saving'),
    path: pathOf(where),
    query,
    body,
  };
}

function describeLeaseRequest(where: Where, doing: string) {
  return { where, doing: `${doing} ${describeWhere(where)}` };
}

/** An object's cached state, which is enough to attempt the annotation without reading the object first. */
export interface KnownState {
  readonly resourceVersion: string;
  readonly mark?: string;
}

const StringMap = z.record(z.string(), z.string()).optional();

/** An annotated object with its complete metadata, which is needed to verify a sync. */
const Annotated = z.object({
  metadata: z.object({
    uid: z.string(),
    resourceVersion: z.string(),
    generation: z.number().optional(),
    annotations: StringMap,
    labels: StringMap,
  }),
  spec: z
    .object({ template: z.object({ metadata: z.object({ annotations: StringMap }).optional() }).optional() })
    .optional(),
  status: z.object({ syncedResourceVersion: z.string().optional() }).optional(),
});

export type Annotated = z.infer<typeof Annotated>;

const maxAttempts = 3;

/**
 * Sets an annotation to `mark` unless it already has that value, so it is safe to repeat. Every attempt sends the
 * resourceVersion that it read (optimistic concurrency). Threat: a pod that wakes from a long pause overwrites the
 * mark of the pod that took over. Throws kubernetes-conflict if someone else's mark has appeared in between.
 */
export async function annotateOnce(
  api: KubernetesApi,
  { check, ...change }: CheckedAnnotation,
  known: KnownState | undefined,
  call: Call,
): Promise<Annotated> {
  let state = known;
  let previous: KnownState | undefined;
  for (let attempt = 1; ; attempt += 1) {
    if (state === undefined || state.mark === change.mark) {
      const object = await readChecked(api, { check, ...change }, call);
      state = stateOf(change, object);
      if (state.mark === change.mark) return object;
    }
    if (previous !== undefined && previous.mark !== state.mark) throw annotatedByOtherFault(change);
    previous = state;
    try {
      const { resourceVersion } = state;
      return parse(change, await api.annotate({ ...change, resourceVersion }, call));
    } catch (error) {
      if (!isKnownError(error, 'kubernetes-conflict') || attempt > maxAttempts) throw error;
      state = undefined;
    }
  }
}

interface CheckedAnnotation extends Omit<Annotation, 'resourceVersion'> {
  /** Called with each version of the object that is read before annotating. Throw to prevent the annotation. */
  readonly check?: ((object: unknown) => void) | undefined;
}

async function readChecked(api: KubernetesApi, change: CheckedAnnotation, call: Call): Promise<Annotated> {
  const answer = await api.get(change.where, change.doing, call);
  const object = parse(change, answer);
  if (stateOf(change, object).mark !== change.mark) change.check?.(answer);
  return object;
}

function parse({ where, doing }: Pick<Annotation, 'where' | 'doing'>, answer: unknown): Annotated {
  const object = Annotated.safeParse(answer);
  if (object.success) return object.data;
  throw unexpectedAnswer({ verb: 'patch', where, doing });
}

function stateOf({ what }: Pick<Annotation, 'what'>, { metadata, spec }: Annotated): KnownState {
  const mark =
    what === 'restart'
      ? spec?.template?.metadata?.annotations?.[restartAnnotation]
      : metadata.annotations?.[ownAnnotations[what]];
  return { resourceVersion: metadata.resourceVersion, mark };
}

function annotatedByOtherFault({ doing }: Pick<Annotation, 'doing'>): ChatelaineError {
  return new ChatelaineError({
    code: 'kubernetes-conflict',
    doing,
    wrong: 'somebody else changed it in the meantime',
    state: 'Nothing changed.',
    next: '`/secret status` shows who is working on it.',
  });
}

/** All objects of a kind. Undefined if the cluster doesn't have the kind. */
export async function listIfInstalled<T>(
  send: Send,
  kind: ResourceKind,
  read: (object: unknown) => T | undefined,
  call: Call,
): Promise<readonly T[] | undefined> {
  return (await undefinedIfMissing(listAll(send, kind, read, call)))?.items;
}

/** Returns the response, or undefined if the object or its kind doesn't exist. */
export async function undefinedIfMissing<T>(response: Promise<T>): Promise<T | undefined> {
  try {
    return await response;
  } catch (error) {
    if (isKnownError(error, 'kubernetes-missing')) return undefined;
    throw error;
  }
}

const Page = z.object({
  metadata: z.object({ resourceVersion: z.string().catch(''), continue: z.string().optional() }),
  items: z.array(z.unknown()).nullish(),
});

/**
 * Lists all objects of a kind. Each is reduced as soon as its page arrives, so that ten thousand full objects are
 * never in memory. Throws the errors of `send`, including when the list expires between two pages.
 */
export async function listAll<T>(
  send: Send,
  kind: ResourceKind,
  read: (object: unknown) => T | undefined,
  call: Call,
): Promise<{ readonly resourceVersion: string; readonly items: T[] }> {
  const where = { kind };
  const asked: Asked = { verb: 'list', where, doing: `listing ${describeWhere(where)}` };
  const items: T[] = [];
  let resourceVersion = '';
  const fetch: FetchPage = (query) =>
    send({ ...asked, method: 'GET', path: pathOf(where), query, timeoutMs: 30_000 }, call);
  for await (const page of listPages(asked, fetch)) {
    resourceVersion = page.metadata.resourceVersion;
    for (const object of page.items ?? []) {
      const item = read(object);
      if (item !== undefined) items.push(item);
    }
  }
  return { resourceVersion, items };
}

type FetchPage = (query: Readonly<Record<string, string>>) => Promise<unknown>;

/** Yields a list page by page. Throws the errors of `fetch`. */
export async function* listPages(asked: Asked, fetch: FetchPage): AsyncGenerator<z.infer<typeof Page>> {
  let limit = 500;
  for (let next: string | undefined; ; ) {
    const fetched = await fetchPage(fetch, limit, next);
    const page = Page.safeParse(fetched.answer);
    if (!page.success) throw unexpectedAnswer(asked);
    yield page.data;
    if (!page.data.metadata.continue) return;
    ({ limit } = fetched);
    next = page.data.metadata.continue;
  }
}

/**
 * Retries with a smaller page if a page can't be read. Threat: anyone who can create very large objects could make a
 * page too long, and so hide all other objects.
 */
async function fetchPage(
  fetch: FetchPage,
  limit: number,
  next: string | undefined,
): Promise<{ readonly answer: unknown; readonly limit: number }> {
  try {
    const query = { limit: String(limit), ...(next === undefined ? {} : { continue: next }) };
    return { answer: await fetch(query), limit };
  } catch (error) {
    // An error with an HTTP status is a refusal, which a smaller page won't fix.
    if (limit === 1 || !isKnownError(error, 'kubernetes-unexpected') || error.status !== undefined)
      throw error;
    return fetchPage(fetch, Math.ceil(limit / 10), next);
  }
}

const Managed = z.object({
  metadata: z.object({
    managedFields: z
      .array(
        z.object({ manager: z.string(), time: z.string().optional(), subresource: z.string().optional() }),
      )
      .optional(),
  }),
});

/**
 * When the API server stored the bot's annotation, in whole seconds of its own clock. It records this time for each
 * field manager.
 */
export function annotatedAt(object: unknown): number | undefined {
  const fields = Managed.safeParse(object).data?.metadata.managedFields ?? [];
  const ours = fields.find(({ manager, subresource }) => manager === 'chatelaine' && !subresource);
  const at = Date.parse(ours?.time ?? '');
  return Number.isNaN(at) ? undefined : at;
}
