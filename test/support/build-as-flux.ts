/** Builds a repository's manifests the way Flux does, without a cluster. */

import type { KubeObject, Manifest } from '../../playground/kubernetes/api/kube-object.ts';
import { buildFolder, prepareManifests } from '../../playground/kubernetes/flux/build.ts';
import { folderOf, type Kustomization, readKustomization } from '../../src/adapters/flux/objects.ts';

/** The objects that Flux would apply from a repository. */
export interface Cluster {
  /** Keyed by kind and name, such as `ExternalSecret media/jellyfin`. */
  readonly objects: ReadonlyMap<string, Manifest>;
  readonly kustomizations: readonly Kustomization[];
}

/**
 * Builds a directory as a Flux Kustomization does, then builds each Kustomization in the result. `root` is the
 * directory of the first Kustomization, `flux-system/flux-system`.
 */
export function buildAsFlux(files: Readonly<Record<string, string>>, root: string): Cluster {
  const tree = { commit: '', files: new Map(Object.entries(files)) };
  const objects = new Map<string, Manifest>();
  const kustomizations: Kustomization[] = [];
  const waiting = [firstKustomization(root)];
  for (const each of waiting) {
    const { path = '', components = [] } = each.spec as { path?: string; components?: readonly string[] };
    const built = prepareManifests(each, buildFolder(tree, folderOf(path), components));
    for (const object of built) {
      objects.set(`${object.kind} ${namespaceOf(object)}/${object.metadata.name}`, object);
      if (object.apiVersion.startsWith('kustomize.toolkit.fluxcd.io/')) waiting.push(object as KubeObject);
    }
    kustomizations.push(applied(each, built));
  }
  return { objects, kustomizations };
}

function firstKustomization(path: string): KubeObject {
  return {
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { name: 'flux-system', namespace: 'flux-system' } as KubeObject['metadata'],
    spec: {
      path,
      sourceRef: { kind: 'GitRepository', name: 'flux-system' },
      decryption: { provider: 'sops' },
    },
  };
}

/** The Kustomization as the cluster reports it after applying the `built` objects. */
function applied({ metadata, ...object }: KubeObject, built: readonly Manifest[]): Kustomization {
  const entries = built.map((each) => {
    const [group = ''] = each.apiVersion.includes('/') ? each.apiVersion.split('/') : [];
    return { id: `${namespaceOf(each)}_${each.metadata.name}_${group}_${each.kind}` };
  });
  const status = { inventory: { entries } };
  const read = readKustomization({ ...object, metadata: { ...metadata, uid: metadata.name }, status });
  if (read === undefined) throw new Error(`${metadata.name} is no Kustomization that can be read`);
  return read;
}

function namespaceOf({ kind, metadata }: Manifest): string {
  return kind === 'Namespace' ? '' : (metadata.namespace ?? 'default');
}
