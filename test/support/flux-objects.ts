/** Builds Flux objects for tests. */

import type { GitSource, Kustomization } from '../../src/adapters/flux/objects.ts';
import type { FluxStatus } from '../../src/adapters/flux/status.ts';
import { objectName } from './fake-cluster.ts';

/** A Ready Kustomization. `more` overrides its fields. */
export function kustomization(name: string, more: Partial<Kustomization> = {}): Kustomization {
  return {
    ...objectName(name),
    uid: `uid-${name}`,
    source: { kind: 'GitRepository', ...objectName('flux-system/home-ops') },
    path: 'kubernetes/apps',
    components: [],
    secrets: [],
    prunes: true,
    waits: false,
    suspended: false,
    dependsOn: [],
    ready: { status: 'True', reason: 'ReconciliationSucceeded', message: '' },
    inventory: [],
    ...more,
  };
}

/** A GitRepository that tracks main. `more` overrides its fields. */
export function gitSource(name: string, more: Partial<GitSource> = {}): GitSource {
  return {
    ...objectName(name),
    uid: `uid-${name}`,
    kind: 'GitRepository',
    url: 'https://github.com/robin/home-ops',
    branch: 'main',
    folders: [],
    suspended: false,
    ready: { status: 'True', reason: 'Succeeded', message: '' },
    ...more,
  };
}

/** The Flux status of a cluster with these objects. */
export function sightOf(
  kustomizations: readonly Kustomization[],
  sources: readonly GitSource[],
): FluxStatus & { readonly state: 'installed' } {
  return { state: 'installed', kustomizations, sources };
}
