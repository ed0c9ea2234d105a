/** Simulates the Flux kustomize-controller. */

import {
  type JsonObject,
  type KubeObject,
  keyOf,
  listAt,
  type Manifest,
  objectsAt,
  textAt,
} from '../api/kube-object.ts';
import { type ObjectApi, wholeSeconds } from '../api/object-api.ts';
import { type Controller, type ControllerContext, controllerOf, pause, type Ready } from '../controller.ts';
import { WorkQueue } from '../work-queue.ts';
import { applyManifest, idOf, prune } from './apply.ts';
import { BuildError, buildFolder, prepareManifests } from './build.ts';
import { handledRequestStatus, messageOf, needsReconcile, writeStatus } from './reconcile.ts';
import type { Sources } from './sources.ts';
import { valuesFrom, watchSecrets } from './values-from.ts';

interface Kustomizations extends Controller {
  /** Queues all Kustomizations, so that they pick up new revisions. */
  enqueueAll(): void;
}

interface Outcome {
  readonly ready: Ready;
  readonly status: JsonObject;
}

/** Applies Kustomizations when they change, on request, and when their source has a new revision. */
export function runKustomizations(context: ControllerContext, sources: () => Sources): Kustomizations {
  const { api, timing, now } = context;
  /**
   * The last applied manifest of each object, by inventory ID. The next apply uses it to find the fields that have
   * been removed from Git, so that it can remove them from the live object.
   */
  const applied = new Map<string, Manifest>();

  function reconcile(object: KubeObject): Outcome {
    const name = textAt(object.spec, 'sourceRef', 'name') ?? '';
    const namespace = textAt(object.spec, 'sourceRef', 'namespace') ?? object.metadata.namespace ?? '';
    const fetched = sources().fetched(namespace, name);
    if (fetched === undefined) return failed('ArtifactFailed', 'Source artifact not found, retrying in 30s');
    const waitsFor = unmetDependency(api, object);
    if (waitsFor !== undefined) {
      return failed(
        'DependencyNotReady',
        `Dependencies do not meet ready condition, retrying in 30s: ${waitsFor}`,
      );
    }
    const { tree, revision } = fetched;
    const revisions = revisionsOf(object, revision, tree.commit);
    const attempted = { lastAttemptedRevision: revisions.lastAppliedRevision };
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
        status: {
          ...attempted,
          ...revisions,
          inventory: { entries },
        },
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
    pruneInventory(object, new Set(entries.map(({ id }) => id)));
    return entries;
  }

  function pruneInventory(object: KubeObject, kept: ReadonlySet<string> = new Set()): void {
    const before = objectsAt(object, 'status', 'inventory', 'entries').map(
      (each) => textAt(each, 'id') ?? '',
    );
    if (object.spec?.['prune'] === true) {
      for (const id of before.filter((each) => !kept.has(each))) prune(api, id, applied.get(id));
    }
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
      writeStatus(api, object, {
        ready: { status: 'True', reason, message },
        more: handledRequestStatus(object),
        time,
      });
      return;
    }
    const { ready, status } = reconcile(object);
    // Always give Ready a new transition time, even if its status is the same as before. The real Flux has that
    // effect, because it sets Ready to Unknown during each reconcile.
    const conditions = [
      { type: 'Ready', ...ready, lastTransitionTime: time },
      ...(ready.status === 'False' ? [{ ...retrying, lastTransitionTime: time }] : []),
    ];
    writeStatus(api, object, {
      ready,
      more: { ...status, ...handledRequestStatus(object) },
      time,
      conditions,
    });
    if (ready.status === 'False') queue.add(key, Math.max(50, timing.reconcileMs * 10));
    else enqueueDependants(key);
  });

  function enqueueDependants(key: string): void {
    for (const each of api.store.list('Kustomization')) {
      const isWaiting = readyOf(each)?.['reason'] === 'DependencyNotReady';
      if (isWaiting && dependenciesOf(each).includes(key)) add(each);
    }
  }
  const add = ({ metadata }: KubeObject): void => queue.add(keyOf(metadata.namespace, metadata.name));
  const enqueueAll = (): void => {
    for (const each of api.store.list('Kustomization')) add(each);
  };
  enqueueAll();
  const stop = api.store.listen('Kustomization', ({ type, object, previous }) => {
    if (type === 'DELETED') pruneInventory(object);
    else if (needsReconcile(object, previous)) add(object);
  });
  return {
    enqueueAll,
    ...controllerOf(queue, [
      stop,
      watchSecrets(context, 'Kustomization', ['postBuild', 'substituteFrom'], add),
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

/** An ExternalArtifact stands for a copy of the GitRepository with its name. */
function revisionsOf(
  { spec }: KubeObject,
  revision: string,
  commit: string,
): JsonObject & { readonly lastAppliedRevision: string } {
  return textAt(spec, 'sourceRef', 'kind') === 'ExternalArtifact'
    ? { lastAppliedRevision: `latest@sha256:${commit.padEnd(64, '0')}`, lastAppliedOriginRevision: revision }
    : { lastAppliedRevision: revision };
}

function readyOf(object: KubeObject): JsonObject | undefined {
  return objectsAt(object, 'status', 'conditions').find(({ type }) => type === 'Ready');
}

function failed(reason: string, message: string): Outcome {
  return { ready: { status: 'False', reason, message }, status: {} };
}

function dependenciesOf({ spec, metadata }: KubeObject): readonly string[] {
  return objectsAt(spec, 'dependsOn').map((each) =>
    keyOf(textAt(each, 'namespace') ?? metadata.namespace, textAt(each, 'name') ?? ''),
  );
}

/** Returns a message about the first dependency that isn't Ready, or undefined if all are. */
function unmetDependency(api: ObjectApi, object: KubeObject): string | undefined {
  for (const key of dependenciesOf(object)) {
    const [namespace = '', name = ''] = key.split('/');
    const found = api.store.get('Kustomization', namespace, name);
    if (found === undefined) return `dependency '${key}' not found`;
    if (readyOf(found)?.['status'] !== 'True') return `dependency '${key}' is not ready`;
  }
  return undefined;
}
