/** Creates and controls Argo CD Applications, on the real controller or the simulated one. */

import type { Answer, Api } from './api.ts';
import { until } from './until.ts';

type Body = Answer['body'];

export interface NewApplication {
  readonly name: string;
  /** The namespace of the Application itself. Default: `argocd`. */
  readonly namespace?: string;
  /** The repository's URL. The Application follows its branch `main`. */
  readonly url: string;
  /** The directory within the repository. */
  readonly path: string;
  /** The destination namespace. */
  readonly destination: string;
  /** Fields to add to the source, such as `directory` or `helm`. */
  readonly source?: object;
  /** Fields to add to, or override in, the spec. By default, the Application syncs, prunes and self-heals. */
  readonly spec?: object;
}

/** An Application, with the actions that a user has in the Argo CD UI. */
export interface ArgoApplication {
  /** The Application's API path. */
  readonly path: string;
  read(): Promise<Body>;
  /** Waits until `holds` is true for the Application, and returns the Application. */
  seen(what: string, holds: (application: Body) => boolean): Promise<Body>;
  /** Waits until the Application is Synced at this commit, and no sync is running. */
  applied(commit: string): Promise<Body>;
  /** Requests a refresh, and waits until the controller has removed the annotation. */
  refresh(): Promise<Body>;
  /** Starts a manual sync, and waits until it has succeeded or failed. */
  sync(options?: { readonly prune?: boolean }): Promise<Body>;
  /** Applies a merge patch. */
  patch(patch: object): Promise<void>;
}

const refreshAnnotation = 'argocd.argoproj.io/refresh';

/** The manifest of an Application that deploys to the local cluster. */
export function applicationManifest(wanted: NewApplication): Body {
  const { name, namespace = 'argocd', url, path, destination, source, spec } = wanted;
  return {
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Application',
    metadata: { name, namespace },
    spec: {
      project: 'default',
      source: { repoURL: url, targetRevision: 'main', path, ...source },
      destination: { server: 'https://kubernetes.default.svc', namespace: destination },
      syncPolicy: { automated: { prune: true, selfHeal: true } },
      ...spec,
    },
  };
}

/** Creates an Application, without waiting for it to sync. */
export async function createApplication(api: Api, wanted: NewApplication): Promise<ArgoApplication> {
  const application = openApplication(api, wanted.name, wanted.namespace);
  const { path } = application;
  await api.need('POST', path.slice(0, path.lastIndexOf('/')), applicationManifest(wanted));
  return application;
}

/** Opens an Application that exists, or that a parent Application or an ApplicationSet is about to create. */
export function openApplication(api: Api, name: string, namespace = 'argocd'): ArgoApplication {
  const path = `/apis/argoproj.io/v1alpha1/namespaces/${namespace}/applications/${name}`;
  const read = (): Promise<Body> => api.need('GET', path);
  const seen: ArgoApplication['seen'] = (what, holds) => {
    const look = async (): Promise<Body> => {
      const application = await read();
      if (holds(application)) return application;
      const { sync, resources, conditions, operationState } = application.status ?? {};
      throw new Error(JSON.stringify({ sync, resources, conditions, operation: operationState?.message }));
    };
    return until(look, { what: `${name}: ${what}` });
  };
  const patch: ArgoApplication['patch'] = async (change) => {
    const { status, body } = await api.patch('merge', path, change);
    if (status !== 200) throw new Error(`patching ${path}: ${status} ${body?.message}`);
  };
  return {
    path,
    read,
    seen,
    patch,
    applied: (commit) =>
      seen(`${commit} to be synced`, ({ operation, status }) => {
        const { revision, revisions = [revision], status: state } = status?.sync ?? {};
        return operation === undefined && state === 'Synced' && revisions.includes(commit);
      }),
    async refresh() {
      await patch({ metadata: { annotations: { [refreshAnnotation]: 'normal' } } });
      return seen('the refresh to finish', ({ metadata }) => !metadata.annotations?.[refreshAnnotation]);
    },
    async sync({ prune = false } = {}) {
      await patch({ operation: { initiatedBy: { username: 'admin' }, sync: { prune } } });
      return seen('the sync to finish', ({ operation }) => operation === undefined);
    },
  };
}
