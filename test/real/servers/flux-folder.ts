/** Sets up a repository directory for the real Flux to apply. */

import type { Answer, Api } from './api.ts';
import { until } from './until.ts';

type Body = Answer['body'];

export interface NewFolder {
  readonly namespace: string;
  /** The Kustomization's name. */
  readonly name: string;
  /** The GitRepository's name. Default: `cluster`. */
  readonly source?: string;
  /** The GitRepository's URL. Its branch is `main`. */
  readonly url: string;
  /** The directory within the repository. */
  readonly path: string;
  /** Fields to add to, or override in, the Kustomization's spec. */
  readonly spec?: object;
}

/** A GitRepository and one Kustomization, with methods to reconcile and inspect them. */
export interface FluxFolder {
  /** The API paths of the two objects. */
  readonly source: string;
  readonly kustomization: string;
  /** Reads the object at an API path. Default: the Kustomization. */
  read(path?: string): Promise<Body>;
  /** Waits until `holds` is true for the object, and returns the object. */
  seen(what: string, holds: (object: Body) => boolean, path?: string): Promise<Body>;
  /** Waits until the Kustomization has applied this commit and is Ready. */
  applied(commit: string): Promise<Body>;
  /** Requests a reconciliation as `flux reconcile` does, and waits until it is handled. */
  ask(path: string): Promise<Body>;
  /** Reconciles the source, then the Kustomization. */
  reconcile(): Promise<void>;
}

/** Creates both objects, with intervals so long that Flux never reconciles them again on its own during a test. */
export async function applyFolder(api: Api, wanted: NewFolder): Promise<FluxFolder> {
  const { namespace, name, source = 'cluster', url, path, spec } = wanted;
  const folder = openFolder(api, { namespace, name, source });
  const sourceRef = { kind: 'GitRepository', name: source };
  await create(api, folder.source, {
    apiVersion: 'source.toolkit.fluxcd.io/v1',
    kind: 'GitRepository',
    metadata: { name: source },
    spec: { interval: '1h', url, ref: { branch: 'main' } },
  });
  await create(api, folder.kustomization, {
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { name },
    spec: { interval: '1h', retryInterval: '1h', path, prune: true, sourceRef, ...spec },
  });
  return folder;
}

function create(api: Api, path: string, object: object): Promise<Body> {
  return api.need('POST', path.slice(0, path.lastIndexOf('/')), object);
}

function openFolder(
  api: Api,
  {
    namespace,
    name,
    source: from,
  }: { readonly namespace: string; readonly name: string; readonly source: string },
): FluxFolder {
  const source = `/apis/source.toolkit.fluxcd.io/v1/namespaces/${namespace}/gitrepositories/${from}`;
  const kustomization = `/apis/kustomize.toolkit.fluxcd.io/v1/namespaces/${namespace}/kustomizations/${name}`;
  let asks = 0;
  const read: FluxFolder['read'] = (path = kustomization) => api.need('GET', path);
  const seen: FluxFolder['seen'] = (what, holds, path) => {
    const look = async (): Promise<Body> => {
      const object = await read(path);
      if (holds(object)) return object;
      throw new Error(JSON.stringify(object.status?.conditions));
    };
    return until(look, { what, deadlineMs: 60_000 });
  };
  const ask: FluxFolder['ask'] = async (path) => {
    asks += 1;
    const mark = `ask-${asks}`;
    const { status, body } = await api.patch('merge', path, {
      metadata: { annotations: { 'reconcile.fluxcd.io/requestedAt': mark } },
    });
    if (status !== 200) throw new Error(`asking ${path}: ${status} ${body?.message}`);
    return seen(`${mark} to be handled`, (object) => object.status?.lastHandledReconcileAt === mark, path);
  };
  return {
    source,
    kustomization,
    read,
    seen,
    ask,
    applied: (commit) =>
      seen(
        `${commit} to be applied`,
        (object) => object.status?.lastAppliedRevision === `main@sha1:${commit}` && isReady(object),
      ),
    async reconcile() {
      await ask(source);
      await ask(kustomization);
    },
  };
}

/** The Ready condition of an object of any kind, or undefined if it has none. */
export function readyOf({ status }: Body): Body {
  return status?.conditions?.find(({ type }: Body) => type === 'Ready');
}

export function isReady(object: Body): boolean {
  return readyOf(object)?.status === 'True';
}
