/** Starts the simulated Flux controllers. */

import { createHash } from 'node:crypto';
import {
  isObject,
  type JsonObject,
  type KubeObject,
  keyOf,
  listAt,
  type Manifest,
  objectsAt,
  sameJson,
  textAt,
} from '../api/kube-object.ts';
import { type Caller, type ObjectApi, wholeSeconds } from '../api/object-api.ts';
import { type ResourceType, resourceTypes, typeOfKind } from '../api/resource-types.ts';
import { StatusError } from '../api/status-errors.ts';
import {
  type Controller,
  type ControllerParts,
  controllerOf,
  pause,
  type Ready,
  together,
  WorkQueue,
  withReady,
} from '../controller.ts';
import { BuildError, buildFolder, type GitTree, prepareManifests, type ReadTree } from './build.ts';

/** Starts the controllers for GitRepositories, Kustomizations and HelmReleases. */
export function startFlux(parts: ControllerParts, readTree: ReadTree): Controller {
  const sources = runSources(parts, readTree, () => kustomizations.hasten());
  const kustomizations = runKustomizations(parts, () => sources);
  return together([sources, kustomizations, runHelmReleases(parts)]);
}

/** When a Secret with this label changes, Flux immediately reconciles the objects that read values from it. */
const watchLabel = 'reconcile.fluxcd.io/watch';

/**
 * When a labelled Secret changes, calls `add` for each object of `kind` that lists the Secret at the spec path
 * `from`.
 */
function watchSecrets(
  { api }: ControllerParts,
  kind: string,
  from: readonly string[],
  add: (user: KubeObject) => void,
): () => void {
  return api.store.listen('Secret', ({ type, object, previous }) => {
    const isWatched = object.metadata.labels?.[watchLabel] === 'Enabled';
    if (type === 'DELETED' || !isWatched || sameJson(object.data, previous?.data)) return;
    for (const user of api.store.list(kind, object.metadata.namespace)) {
      const sources = objectsAt(user.spec, ...from);
      if (sources.some((each) => each['kind'] === 'Secret' && each['name'] === object.metadata.name))
        add(user);
    }
  });
}

/**
 * Merges the data of the Secrets and ConfigMaps listed at the spec path `from`. Throws if a required one is missing.
 */
function valuesFrom(api: ObjectApi, object: KubeObject, from: readonly string[]): JsonObject {
  const found = objectsAt(object.spec, ...from).map((each): JsonObject => {
    const [kind = '', name = ''] = [textAt(each, 'kind'), textAt(each, 'name')];
    const source = api.store.get(kind, object.metadata.namespace, name);
    if (source === undefined && each['optional'] !== true)
      throw new BuildError(
        'BuildFailed',
        `post build failed for '${object.metadata.name}': substitute from '${kind}/${name}' error: ${kind.toLowerCase()}s "${name}" not found`,
      );
    const read = (value: string): string =>
      kind === 'Secret' ? Buffer.from(value, 'base64').toString() : value;
    return Object.fromEntries(Object.entries(source?.data ?? {}).map(([key, value]) => [key, read(value)]));
  });
  return Object.assign({}, ...found) as JsonObject;
}

/** Returns a release's status fields. The release version only increases if the values have changed. */
function upgrade(object: KubeObject, values: unknown, lastDeployed: string): JsonObject {
  const configDigest = `sha256:${createHash('sha256').update(JSON.stringify(values)).digest('hex')}`;
  const [last] = objectsAt(object, 'status', 'history');
  const version = Number(last?.['version'] ?? 0) + 1;
  const next = { version, status: 'deployed', configDigest, lastDeployed };
  return {
    lastAttemptedConfigDigest: configDigest,
    history: [last?.['configDigest'] === configDigest ? last : next],
  };
}

/** Upgrades a HelmRelease whenever its values change. No workloads are created, because the seed data has them. */
function runHelmReleases(parts: ControllerParts): Controller {
  const { api, timing, now } = parts;
  const queue = new WorkQueue(4, async (key) => {
    await pause(timing.reconcileMs);
    const [namespace = '', name = ''] = key.split('/');
    const object = api.store.get('HelmRelease', namespace, name);
    if (object === undefined || object.spec?.['suspend'] === true) return;
    const time = wholeSeconds(now());
    try {
      const status = upgrade(object, [object.spec, valuesFrom(api, object, ['valuesFrom'])], time);
      const message = `Helm upgrade succeeded for release ${namespace}/${name}`;
      const ready = { status: 'True', reason: 'UpgradeSucceeded', message } as const;
      writeStatus(api, object, { ready, more: { ...status, ...handled(object) }, time });
    } catch (error) {
      const ready = { status: 'False', reason: 'ValuesError', message: messageOf(error) } as const;
      writeStatus(api, object, { ready, more: handled(object), time });
      queue.add(key, Math.max(50, timing.reconcileMs * 10));
    }
  });
  const add = ({ metadata }: KubeObject): void => queue.add(keyOf(metadata.namespace, metadata.name));
  for (const each of api.store.list('HelmRelease')) add(each);
  return controllerOf(queue, [
    api.store.listen('HelmRelease', ({ type, object, previous }) => {
      if (type !== 'DELETED' && isAsked(object, previous)) add(object);
    }),
    watchSecrets(parts, 'HelmRelease', ['valuesFrom'], add),
  ]);
}

interface Fetched {
  readonly tree: GitTree;
  /** The revision, such as `main@sha1:…`. */
  readonly revision: string;
}

interface Sources extends Controller {
  /** Returns the tree that a GitRepository last fetched. */
  fetched(namespace: string, name: string): Fetched | undefined;
}

/** Fetches each GitRepository at startup, when its spec changes, and on request. The interval is ignored. */
function runSources(parts: ControllerParts, readTree: ReadTree, onFetched: () => void): Sources {
  const { api, timing, now } = parts;
  const trees = new Map<string, Fetched>();

  async function fetch(source: KubeObject): Promise<void> {
    const branch = textAt(source.spec, 'ref', 'branch') ?? 'master';
    const url = textAt(source.spec, 'url') ?? '';
    const time = wholeSeconds(now());
    const tree = await readTree(url, branch).catch((error: unknown) => String(error));
    if (tree === undefined || typeof tree === 'string') {
      const why = tree ?? `couldn't find remote ref "refs/heads/${branch}"`;
      const message = `failed to checkout and determine revision: unable to clone '${url}': ${why}`;
      writeStatus(api, source, {
        ready: { status: 'False', reason: 'GitOperationFailed', message },
        more: handled(source),
        time,
      });
      return;
    }
    const { namespace = '', name } = source.metadata;
    const revision = `${branch}@sha1:${tree.commit}`;
    trees.set(keyOf(namespace, name), { tree, revision });
    const artifact = {
      revision,
      lastUpdateTime: time,
      path: `gitrepository/${namespace}/${name}/${tree.commit}.tar.gz`,
    };
    const message = `stored artifact for revision '${revision}'`;
    writeStatus(api, source, {
      ready: { status: 'True', reason: 'Succeeded', message },
      more: { artifact, ...handled(source) },
      time,
    });
    onFetched();
  }

  const queue = new WorkQueue(4, async (key) => {
    await pause(timing.reconcileMs);
    const [namespace = '', name = ''] = key.split('/');
    const source = api.store.get('GitRepository', namespace, name);
    if (source !== undefined && source.spec?.['suspend'] !== true) await fetch(source);
  });
  const add = ({ metadata }: KubeObject): void => queue.add(keyOf(metadata.namespace, metadata.name));
  for (const source of api.store.list('GitRepository')) add(source);
  const stop = api.store.listen('GitRepository', ({ type, object, previous }) => {
    if (type !== 'DELETED' && isAsked(object, previous)) add(object);
  });
  return {
    fetched: (namespace, name) => trees.get(keyOf(namespace, name)),
    ...controllerOf(queue, [stop]),
  };
}

/** Whether a change requires a reconcile: the object is new, its spec changed, or a reconcile was requested. */
function isAsked(object: KubeObject, previous: KubeObject | undefined): boolean {
  return (
    previous === undefined ||
    object.metadata.generation !== previous.metadata.generation ||
    object.metadata.annotations?.[requestedAt] !== previous.metadata.annotations?.[requestedAt]
  );
}

interface Kustomizations extends Controller {
  /** Queues all Kustomizations, so that they pick up new revisions. */
  hasten(): void;
}

interface Outcome {
  readonly ready: Ready;
  readonly status: JsonObject;
}

/** Applies Kustomizations when they change, on request, and when their source has a new revision. */
function runKustomizations(parts: ControllerParts, sources: () => Sources): Kustomizations {
  const { api, timing, now } = parts;
  /** The last applied manifests, by object id, to find the fields that have since disappeared. */
  const applied = new Map<string, Manifest>();

  function reconcile(object: KubeObject): Outcome {
    const name = textAt(object.spec, 'sourceRef', 'name') ?? '';
    const namespace = textAt(object.spec, 'sourceRef', 'namespace') ?? object.metadata.namespace ?? '';
    const fetched = sources().fetched(namespace, name);
    if (fetched === undefined) return failed('ArtifactFailed', 'Source artifact not found, retrying in 30s');
    const waitsFor = dependencyOf(api, object);
    if (waitsFor !== undefined) {
      return failed(
        'DependencyNotReady',
        `Dependencies do not meet ready condition, retrying in 30s: ${waitsFor}`,
      );
    }
    const { tree, revision } = fetched;
    const attempted = { lastAttemptedRevision: revision };
    try {
      const folder = (textAt(object.spec, 'path') ?? '')
        .split('/')
        .filter((part) => part !== '' && part !== '.');
      const built = buildFolder(tree, folder.join('/'), listAt(object.spec, 'components'));
      const shared = valuesFrom(api, object, ['postBuild', 'substituteFrom']);
      const manifests = prepareManifests(object, built, shared);
      const entries = applyAll(object, manifests);
      return {
        ready: {
          status: 'True',
          reason: 'ReconciliationSucceeded',
          message: `Applied revision: ${revision}`,
        },
        status: { ...attempted, lastAppliedRevision: revision, inventory: { entries } },
      };
    } catch (error) {
      const reason = error instanceof BuildError ? error.reason : 'ReconciliationFailed';
      return { ...failed(reason, messageOf(error)), status: attempted };
    }
  }

  /** Applies manifests, Namespaces first as Flux does. Then prunes the objects that are no longer in the files. */
  function applyAll(object: KubeObject, manifests: readonly Manifest[]): readonly JsonObject[] {
    const [first, second] = [true, false].map((wanted) =>
      manifests.filter(({ kind }) => (kind === 'Namespace') === wanted),
    );
    const entries = [...(first ?? []), ...(second ?? [])].map((manifest) => {
      const id = idOf(manifest);
      applyManifest(api, manifest, applied.get(id));
      applied.set(id, manifest);
      return { id, v: manifest.apiVersion.replace(/^.*\//, '') };
    });
    const kept = new Set(entries.map(({ id }) => id));
    const before = objectsAt(object, 'status', 'inventory', 'entries').map(
      (each) => textAt(each, 'id') ?? '',
    );
    if (object.spec?.['prune'] === true) {
      for (const id of before.filter((each) => !kept.has(each))) prune(api, id, applied.get(id));
    }
    return entries;
  }

  const queue = new WorkQueue(4, async (key) => {
    await pause(timing.reconcileMs);
    const [namespace = '', name = ''] = key.split('/');
    const object = api.store.get('Kustomization', namespace, name);
    if (object === undefined) return;
    const time = wholeSeconds(now());
    // A suspended Kustomization acknowledges reconcile requests, but keeps its previous reason and message.
    if (object.spec?.['suspend'] === true) {
      const ready = readyOf(object);
      const [reason = '', message = ''] = ['reason', 'message'].map((field) => textAt(ready, field));
      writeStatus(api, object, { ready: { status: 'True', reason, message }, more: handled(object), time });
      return;
    }
    const { ready, status } = reconcile(object);
    // Flux sets Ready to Unknown during a reconcile, so the condition always gets a new transition time.
    const conditions = [
      { type: 'Ready', ...ready, lastTransitionTime: time },
      ...(ready.status === 'False' ? [{ ...retrying, lastTransitionTime: time }] : []),
    ];
    writeStatus(api, object, { ready, more: { ...status, ...handled(object) }, time, conditions });
    if (ready.status === 'False') queue.add(key, Math.max(50, timing.reconcileMs * 10));
    else hastenDependants(key);
  });

  function hastenDependants(key: string): void {
    for (const each of api.store.list('Kustomization')) {
      const isWaiting = readyOf(each)?.['reason'] === 'DependencyNotReady';
      if (isWaiting && dependenciesOf(each).includes(key)) add(each);
    }
  }
  const add = ({ metadata }: KubeObject): void => queue.add(keyOf(metadata.namespace, metadata.name));
  const hasten = (): void => {
    for (const each of api.store.list('Kustomization')) add(each);
  };
  hasten();
  const stop = api.store.listen('Kustomization', ({ type, object, previous }) => {
    if (type !== 'DELETED' && isAsked(object, previous)) add(object);
  });
  return {
    hasten,
    ...controllerOf(queue, [
      stop,
      watchSecrets(parts, 'Kustomization', ['postBuild', 'substituteFrom'], add),
    ]),
  };
}

/** The condition that Flux sets until the next retry. */
const retrying = {
  type: 'Reconciling',
  status: 'True',
  reason: 'ProgressingWithRetry',
  message: 'Building manifests',
};

function readyOf(object: KubeObject): JsonObject | undefined {
  return objectsAt(object, 'status', 'conditions').find(({ type }) => type === 'Ready');
}

function failed(reason: string, message: string): Outcome {
  return { ready: { status: 'False', reason, message }, status: {} };
}

function messageOf(error: unknown): string {
  if (error instanceof StatusError) return textAt(error.status, 'message') ?? '';
  return error instanceof Error ? error.message : String(error);
}

function dependenciesOf({ spec, metadata }: KubeObject): readonly string[] {
  return objectsAt(spec, 'dependsOn').map((each) =>
    keyOf(textAt(each, 'namespace') ?? metadata.namespace, textAt(each, 'name') ?? ''),
  );
}

/** Returns a message about the first dependency that isn't Ready, or undefined if all are. */
function dependencyOf(api: ObjectApi, object: KubeObject): string | undefined {
  for (const key of dependenciesOf(object)) {
    const [namespace = '', name = ''] = key.split('/');
    const found = api.store.get('Kustomization', namespace, name);
    if (found === undefined) return `dependency '${key}' not found`;
    if (readyOf(found)?.['status'] !== 'True') return `dependency '${key}' is not ready`;
  }
  return undefined;
}

/** Returns the inventory ID: `<namespace>_<name>_<group>_<kind>`. */
function idOf(manifest: Manifest): string {
  const { kind, apiVersion, metadata } = manifest;
  const type = typeOf(manifest);
  const namespace = type?.namespaced === false ? '' : (metadata.namespace ?? 'default');
  const group = apiVersion.includes('/') ? apiVersion.replace(/\/.*$/, '') : '';
  return `${namespace}_${(metadata.name ?? '').replaceAll(':', '__')}_${group}_${kind}`;
}

function prune(api: ObjectApi, id: string, manifest: Manifest | undefined): void {
  const type = manifest === undefined ? undefined : typeOf(manifest);
  const [namespace = ''] = id.split('_');
  const name = manifest?.metadata.name ?? '';
  if (
    type === undefined ||
    api.store.get(type.kind, namespace === '' ? undefined : namespace, name) === undefined
  )
    return;
  api.remove(type, { namespace: namespace === '' ? undefined : namespace, name }, {}, { caller: fluxCaller });
}

const fluxCaller: Caller = {
  username: 'system:serviceaccount:flux-system:kustomize-controller',
  groups: ['system:masters'],
};

/**
 * Returns a manifest's type if the mock serves it. Other kinds, such as chart sources, count as applied but aren't
 * created.
 */
function typeOf({ kind, apiVersion }: Manifest): ResourceType | undefined {
  const group = apiVersion.includes('/') ? apiVersion.replace(/\/.*$/, '') : '';
  return resourceTypes.find((type) => type.kind === kind && type.group === group);
}

/**
 * Creates an object, or updates the fields that its manifest contains. Other fields are kept, unless they were
 * removed from the manifest. Throws API server errors.
 */
function applyManifest(api: ObjectApi, manifest: Manifest, before: Manifest | undefined): void {
  const type = typeOf(manifest);
  if (type === undefined) return;
  const { name = '' } = manifest.metadata;
  const namespace = type.namespaced ? (manifest.metadata.namespace ?? 'default') : undefined;
  const options = { caller: fluxCaller };
  const applied = { ...manifest, metadata: { ...manifest.metadata, managedFields: [ownershipOf(manifest)] } };
  if (api.store.get(type.kind, namespace, name) === undefined) {
    api.create(type, namespace, applied, options);
    return;
  }
  api.patch(type, { namespace, name }, (current) => merge(current, applied, before), options);
}

/** Returns the managedFields entry that server-side apply would record for the spec. */
function ownershipOf({ apiVersion, spec }: Manifest): JsonObject {
  const fields = Object.keys(isObject(spec) ? spec : {}).map((field) => [`f:${field}`, {}] as const);
  return {
    manager: 'kustomize-controller',
    operation: 'Apply',
    apiVersion,
    fieldsType: 'FieldsV1',
    fieldsV1: { 'f:spec': Object.fromEntries(fields) },
  };
}

function merge(current: KubeObject, next: Manifest, before: Manifest | undefined): Manifest {
  return mergeFields(
    current as unknown as JsonObject,
    next as unknown as JsonObject,
    before,
  ) as unknown as Manifest;
}

function mergeFields(current: JsonObject, next: JsonObject, before: unknown): JsonObject {
  const old = isObject(before) ? before : {};
  const kept = Object.entries(current).filter(([key]) => key in next || !(key in old));
  const set = Object.entries(next).map(([key, value]) => {
    const now = current[key];
    const merged = isObject(value) && isObject(now) ? mergeFields(now, value, old[key]) : value;
    return [key, sameJson(merged, now) ? (now ?? merged) : merged] as const;
  });
  return Object.fromEntries([...kept, ...set]);
}

const requestedAt = 'reconcile.fluxcd.io/requestedAt';

/** Returns the status field that acknowledges a reconcile request, or an empty object if there was no request. */
function handled({ metadata }: KubeObject): JsonObject {
  const asked = metadata.annotations?.[requestedAt];
  return asked === undefined ? {} : { lastHandledReconcileAt: asked };
}

/** Writes a status with this Ready condition over the previous one. Does nothing if the object is gone. */
function writeStatus(
  api: ObjectApi,
  object: KubeObject,
  {
    ready,
    more,
    time,
    conditions,
  }: {
    readonly ready: Ready;
    readonly more: JsonObject;
    readonly time: string;
    readonly conditions?: readonly JsonObject[];
  },
): void {
  const { kind, metadata } = object;
  const { namespace, name } = metadata;
  const current = api.store.get(kind, namespace, name);
  if (current === undefined) return;
  const status = {
    ...current.status,
    ...more,
    observedGeneration: metadata.generation ?? 1,
    conditions: conditions ?? withReady(current, ready, time),
  };
  api.patch(typeOfKind(kind), { namespace, name }, (latest) => ({ ...latest, status }), {
    caller: fluxCaller,
    subresource: 'status',
  });
}
