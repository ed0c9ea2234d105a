/** Builds Argo CD objects as the API server returns them. */

export const repoURL = 'https://git.example.org/robin/home-ops.git';
export const mainBranch = { url: 'https://git.example.org/robin/home-ops', branch: 'main' };
export const localServer = 'https://kubernetes.default.svc';
export const secretOfWeb = {
  group: 'external-secrets.io',
  kind: 'ExternalSecret',
  namespace: 'shop',
  name: 'web',
};

export function sourceAt(path: string, more: object = {}) {
  return { repoURL, targetRevision: 'main', path, ...more };
}

interface Parts {
  readonly metadata?: object;
  readonly spec?: object;
  readonly status?: object;
  readonly operation?: object;
}

/** By default, it deploys `apps/NAME` to this cluster, and syncs and prunes automatically. */
export function argoApplication(name: string, { metadata, spec, ...rest }: Parts = {}) {
  return {
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'Application',
    metadata: { namespace: 'argocd', name, ...metadata },
    spec: {
      project: 'default',
      source: sourceAt(`apps/${name}`),
      destination: { server: localServer, namespace: 'shop' },
      syncPolicy: { automated: { prune: true } },
      ...spec,
    },
    ...rest,
  };
}

export const everyApp = { git: { repoURL, revision: 'HEAD', directories: [{ path: 'apps/*' }] } };

export function argoSet(template: object = {}, more: object = {}) {
  const { spec } = argoApplication('', { spec: { source: sourceAt('{{path}}'), ...template } });
  return {
    apiVersion: 'argoproj.io/v1alpha1',
    kind: 'ApplicationSet',
    metadata: { namespace: 'argocd', name: 'apps' },
    spec: { generators: [everyApp], template: { metadata: { name: '{{path.basename}}' }, spec }, ...more },
  };
}

export const ownedBySet = { ownerReferences: [{ kind: 'ApplicationSet', name: 'apps' }] };
