/* Builds small repositories for Argo CD and Flux, with snapshots that use the real deployer integrations. */

import { stringify } from 'yaml';
import { argoDeployments } from '../../../../../src/adapters/argo-cd/deployments.ts';
import { readApplication, readApplicationSet } from '../../../../../src/adapters/argo-cd/objects.ts';
import { snapshotAt } from '../../../../../src/features/pull-requests/plan/repository.ts';
import type { RepositorySnapshot } from '../../../../../src/repository/manifests.ts';
import { buildAsFlux } from '../../../../support/build-as-flux.ts';
import { FakeFlux } from '../../../../support/fake-flux.ts';
import { FakeGitHost } from '../../../../support/fake-git-host.ts';
import { gitSource, sightOf } from '../../../../support/flux-objects.ts';
import type { Files } from './repository.ts';

const call = { signal: new AbortController().signal, requestId: 'test' };

const groups = { Application: 'argoproj.io', Deployment: 'apps', ExternalSecret: 'external-secrets.io' };

export interface App {
  readonly name: string;
  readonly namespace?: string;
  readonly project?: string;
  readonly server?: string;
  /** Fields of the source, or of each source. For an ApplicationSet, those of its template. */
  readonly source: object | readonly object[];
  /** The objects that it has applied, such as `Deployment jellyfin`. */
  readonly applied?: readonly string[];
  readonly syncOptions?: readonly string[];
  /** Makes it an ApplicationSet with this directory pattern. */
  readonly generates?: string;
}

export async function argoSnapshot(files: Files, apps: readonly App[]): Promise<RepositorySnapshot> {
  const host = new FakeGitHost(files);
  const { url: repoURL } = await host.info(call);
  const manifestOf = ({
    name,
    namespace = 'media',
    source,
    applied = [],
    generates,
    server,
    project = 'default',
    syncOptions,
  }: App) => {
    const spec = {
      project,
      destination: { server: server ?? 'https://kubernetes.default.svc', namespace },
      syncPolicy: { syncOptions },
      sources: [source].flat().map((each) => ({ repoURL, targetRevision: 'HEAD', ...each })),
    };
    const resources = applied
      .map((each) => each.split(' '))
      .map(([kind, object]) => ({ group: groups[kind], kind, namespace, name: object, status: 'Synced' }));
    const metadata = { name, namespace: 'argocd', uid: name, resourceVersion: '1' };
    const git = { repoURL, revision: 'HEAD', directories: [{ path: generates }] };
    return generates === undefined
      ? { metadata, spec, status: { resources } }
      : {
          metadata,
          spec: { generators: [{ git }], template: { metadata: { name: '{{path.basename}}' }, spec } },
        };
  };
  const deployments = argoDeployments({
    applications: apps.filter((each) => !each.generates).map((each) => readApplication(manifestOf(each))),
    sets: apps.filter((each) => each.generates).map((each) => readApplicationSet(manifestOf(each))),
  });
  return snapshotAt(host, { deployments: async () => deployments }, await host.head(host.base), call);
}

export async function fluxSnapshot(files: Files, root: string): Promise<RepositorySnapshot> {
  const host = new FakeGitHost(files);
  const flux = new FakeFlux();
  flux.sight = sightOf(buildAsFlux(files, root).kustomizations, [gitSource('flux-system/flux-system')]);
  return snapshotAt(host, flux, await host.head(host.base), call);
}

export const kustomization = (resources: readonly string[], more: object = {}): string =>
  stringify({ apiVersion: 'kustomize.config.k8s.io/v1beta1', kind: 'Kustomization', ...more, resources });

export const deployment = (name: string, namespace?: string): string =>
  stringify({ apiVersion: 'apps/v1', kind: 'Deployment', metadata: { name, namespace } });

export const chart = (name: string, more: object = {}): string =>
  stringify({ apiVersion: 'v2', name, version: '1.4.9', ...more });

export const externalSecret = (name: string, store = 'vault', namespace?: string): string =>
  stringify({
    apiVersion: 'external-secrets.io/v1',
    kind: 'ExternalSecret',
    metadata: { name, namespace },
    spec: {
      secretStoreRef: { kind: 'SecretStore', name: store },
      data: [{ secretKey: 'old', remoteRef: { key: 'media/jellyfin', property: 'old' } }],
    },
  });

export const fluxKustomization = (name: string, path: string): string =>
  stringify({
    apiVersion: 'kustomize.toolkit.fluxcd.io/v1',
    kind: 'Kustomization',
    metadata: { name, namespace: 'flux-system' },
    spec: { interval: '1h', path, prune: true, sourceRef: { kind: 'GitRepository', name: 'flux-system' } },
  });
