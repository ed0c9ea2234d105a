/** Reads and updates Applications, for the simulated Argo CD. */

import { z } from 'zod';
import type { JsonObject, KubeObject, Manifest } from '../api/kube-object.ts';
import type { Caller, ObjectApi } from '../api/object-api.ts';
import { mergePatch } from '../api/patches.ts';
import { typeOfKind } from '../api/resource-types.ts';

export const argoCdNamespace = 'argocd';

export const localServer = 'https://kubernetes.default.svc';

export const refreshAnnotation = 'argocd.argoproj.io/refresh';

/** When an Application with this finalizer is deleted, Argo CD also deletes the objects that it deployed. */
export const resourcesFinalizer = 'resources-finalizer.argocd.argoproj.io';

export const argoCdCaller: Caller = {
  username: 'system:serviceaccount:argocd:argocd-application-controller',
  groups: ['system:masters'],
};

const Texts = z.array(z.string()).default([]);

const Source = z.object({
  repoURL: z.string(),
  targetRevision: z.string().default('HEAD'),
  path: z.string().optional(),
  chart: z.string().optional(),
  ref: z.string().optional(),
  directory: z
    .object({
      recurse: z.boolean().optional(),
      include: z.string().optional(),
      exclude: z.string().optional(),
    })
    .optional(),
  kustomize: z.object({ namespace: z.string().optional(), components: Texts }).optional(),
  helm: z
    .object({
      releaseName: z.string().optional(),
      valueFiles: Texts,
      values: z.string().optional(),
      valuesObject: z.unknown().optional(),
    })
    .optional(),
});

export type Source = z.infer<typeof Source>;

const Spec = z.object({
  source: Source.optional(),
  sources: z.array(Source).default([]),
  destination: z.object({
    server: z.string().optional(),
    name: z.string().optional(),
    namespace: z.string().default(''),
  }),
  syncPolicy: z
    .object({
      automated: z
        .object({
          enabled: z.boolean().default(true),
          prune: z.boolean().default(false),
          selfHeal: z.boolean().default(false),
          allowEmpty: z.boolean().default(false),
        })
        .optional(),
      syncOptions: Texts,
      retry: z.object({ limit: z.number().default(0) }).optional(),
    })
    .prefault({}),
});

/** A parsed Application: its Kubernetes object, and the parts of its spec that the simulation supports. */
export interface App extends Omit<z.infer<typeof Spec>, 'source'> {
  readonly object: KubeObject;
  /**
   * The Application's name as it appears in the `argocd.argoproj.io/tracking-id` annotation of its objects: `name`,
   * or `namespace_name` for an Application outside the Argo CD namespace.
   */
  readonly instance: string;
  readonly hasMultipleSources: boolean;
}

/** Returns the Application, or the reason why its spec is invalid. */
export function readApp(object: KubeObject): App | string {
  const read = Spec.safeParse(object.spec);
  if (!read.success) return z.prettifyError(read.error);
  const { source, sources, destination, syncPolicy } = read.data;
  const all = sources.length === 0 && source !== undefined ? [source] : sources;
  if (all.length === 0)
    return 'spec.source.repoURL and either spec.source.path or spec.source.chart are required';
  if (destination.server !== localServer && destination.name !== 'in-cluster') {
    return `cluster "${destination.server ?? destination.name}" not found`;
  }
  const hasMultipleSources = sources.length > 0;
  return { object, instance: instanceOf(object), sources: all, hasMultipleSources, destination, syncPolicy };
}

export function instanceOf({ metadata: { namespace, name } }: KubeObject): string {
  return namespace === argoCdNamespace ? name : `${namespace}_${name}`;
}

/**
 * Returns the fields with which an Application's status records revisions and sources. Argo CD calls them `revisions`
 * and `sources` if the spec has `sources`, and otherwise `revision` and `source`.
 */
export function sourceFields(
  { object, hasMultipleSources }: App,
  revisions: readonly string[],
): Record<'revisions' | 'sources', JsonObject> {
  const { source = null, sources = null } = object.spec ?? {};
  return hasMultipleSources
    ? { revisions: { revisions }, sources: { sources } }
    : { revisions: { revision: revisions[0] ?? '' }, sources: { source } };
}

/** Applies a merge patch to an Application or an ApplicationSet. Does nothing if the object is gone. */
export function patchArgoObject(api: ObjectApi, { kind, metadata }: KubeObject, patch: JsonObject): void {
  if (api.store.get(kind, metadata.namespace, metadata.name) === undefined) return;
  const change = (current: KubeObject): Manifest =>
    mergePatch(current as unknown as JsonObject, patch) as unknown as Manifest;
  api.patch(typeOfKind(kind), metadata, change, { caller: argoCdCaller });
}

/** Replaces whole fields of an Application's status, and removes those that are null. */
export function setStatus(api: ObjectApi, { metadata }: KubeObject, fields: JsonObject): void {
  const current = api.store.get('Application', metadata.namespace, metadata.name);
  if (current === undefined) return;
  const entries = Object.entries({ ...current.status, ...fields }).filter(([, value]) => value !== null);
  const next = { ...current, status: Object.fromEntries(entries) };
  api.patch(typeOfKind('Application'), metadata, () => next, { caller: argoCdCaller });
}
