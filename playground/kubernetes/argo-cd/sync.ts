/** Runs one attempt of an Argo CD sync: applies the manifests, and prunes the objects that are no longer in Git. */

import type { JsonObject, KubeObject, Manifest } from '../api/kube-object.ts';
import type { ObjectApi } from '../api/object-api.ts';
import { type ResourceType, typeOfKind } from '../api/resource-types.ts';
import type { ControllerContext } from '../controller.ts';
import { messageOf } from '../flux/reconcile.ts';
import { putObject } from '../put-object.ts';
import { type App, argoCdCaller } from './application.ts';
import { afterApply, withLastApplied } from './client-side-apply.ts';
import type { Resource } from './compare.ts';

export interface SyncAttempt {
  readonly phase: 'Succeeded' | 'Failed' | 'Error';
  readonly message: string;
  /** The entries of `syncResult.resources`. */
  readonly resources: readonly JsonObject[];
}

type Result = Readonly<Record<'status' | 'message', string>>;

const options = { caller: argoCdCaller };

/** Syncs the resources, Namespaces first. An object that fails doesn't keep the others from being applied. */
export function attemptSync(
  context: ControllerContext,
  app: App,
  resources: readonly Resource[],
  { prune }: { readonly prune: boolean },
): SyncAttempt {
  if (app.syncPolicy.syncOptions.includes('CreateNamespace=true')) createNamespace(context.api, app);
  const rank = ({ id }: Resource): number => (id['kind'] === 'Namespace' ? 0 : 1);
  const results = resources
    .toSorted((a, b) => rank(a) - rank(b))
    .map((each) => ({ group: '', namespace: '', ...each.id, ...syncResource(context, each, prune) }));
  const reasons = results.filter(({ status }) => status === 'SyncFailed').map(({ message }) => message);
  if (reasons.length === 0) {
    return { phase: 'Succeeded', message: 'successfully synced (all tasks run)', resources: results };
  }
  const message = `one or more objects failed to apply, reason: ${[...new Set(reasons)].join(',')}`;
  return { phase: 'Failed', message, resources: results };
}

function createNamespace(api: ObjectApi, { destination: { namespace: name } }: App): void {
  if (name === '' || api.store.get('Namespace', undefined, name) !== undefined) return;
  putObject(api, { apiVersion: 'v1', kind: 'Namespace', metadata: { name } });
}

function syncResource({ api, faults }: ControllerContext, resource: Resource, prune: boolean): Result {
  const { type, desired, live, isSynced } = resource;
  if (desired === undefined && live !== undefined) return pruneObject(api, live, prune);
  if (type === undefined || desired === undefined || isSynced)
    return { status: 'Synced', message: 'unchanged' };
  if (faults.syncsFail) {
    return { status: 'SyncFailed', message: 'admission webhook "policy.example.org" denied the request' };
  }
  try {
    return { status: 'Synced', message: apply(api, type, desired, live) };
  } catch (error) {
    return { status: 'SyncFailed', message: messageOf(error) };
  }
}

function apply(api: ObjectApi, type: ResourceType, desired: Manifest, live: KubeObject | undefined): string {
  const manifest = withLastApplied(desired);
  if (live === undefined) api.create(type, desired.metadata.namespace, manifest, options);
  else api.patch(type, live.metadata, (current) => afterApply(current, manifest), options);
  return live === undefined ? 'created' : 'configured';
}

function pruneObject(api: ObjectApi, live: KubeObject, prune: boolean): Result {
  if (!prune) return { status: 'PruneSkipped', message: 'ignored (requires pruning)' };
  if (live.metadata.annotations?.['argocd.argoproj.io/sync-options']?.includes('Prune=false') === true) {
    return { status: 'PruneSkipped', message: 'ignored (no prune)' };
  }
  removeIfPresent(api, live);
  return { status: 'Pruned', message: 'pruned' };
}

/** Deletes an object unless it is already gone. The garbage collector may have deleted it together with its owner. */
export function removeIfPresent(api: ObjectApi, { kind, metadata }: KubeObject): void {
  if (api.store.get(kind, metadata.namespace, metadata.name) === undefined) return;
  api.remove(typeOfKind(kind), metadata, {}, options);
}
