/** The resource types that the mock Kubernetes API serves. */

export interface ResourceType {
  readonly group: string;
  readonly version: string;
  /** The plural, as in the URL. */
  readonly resource: string;
  readonly singular: string;
  readonly kind: string;
  readonly namespaced: boolean;
  /** Whether this is a custom resource. These have no strategic merge patch, and their list items include the kind. */
  readonly custom: boolean;
  /** Whether status is a subresource, which a write to the object itself doesn't change. */
  readonly status: boolean;
  /** Whether the generation increases when anything other than metadata and status changes. */
  readonly generation: boolean;
}

type Trait = 'cluster' | 'status' | 'generation';

function builtIn(group: string, version: string, kind: string, ...traits: readonly Trait[]): ResourceType {
  const singular = kind.toLowerCase();
  return {
    group,
    version,
    singular,
    resource: singular.endsWith('y') ? `${singular.slice(0, -1)}ies` : `${singular}s`,
    kind,
    namespaced: !traits.includes('cluster'),
    custom: false,
    status: traits.includes('status'),
    generation: traits.includes('generation'),
  };
}

function custom(group: string, kind: string, ...traits: readonly Trait[]): ResourceType {
  return { ...builtIn(group, 'v1', kind, ...traits, 'status', 'generation'), custom: true };
}

export const resourceTypes: readonly ResourceType[] = [
  builtIn('', 'v1', 'Namespace', 'cluster', 'status'),
  builtIn('', 'v1', 'Secret'),
  builtIn('', 'v1', 'ConfigMap'),
  builtIn('', 'v1', 'ServiceAccount'),
  builtIn('', 'v1', 'Pod', 'status'),
  builtIn('', 'v1', 'Event'),
  builtIn('', 'v1', 'Service', 'status'),
  { ...builtIn('networking.k8s.io', 'v1', 'Ingress', 'status', 'generation'), resource: 'ingresses' },
  builtIn('networking.k8s.io', 'v1', 'NetworkPolicy', 'generation'),
  builtIn('apps', 'v1', 'Deployment', 'status', 'generation'),
  builtIn('apps', 'v1', 'StatefulSet', 'status', 'generation'),
  builtIn('apps', 'v1', 'DaemonSet', 'status', 'generation'),
  { ...custom('argoproj.io', 'Rollout'), version: 'v1alpha1' },
  builtIn('batch', 'v1', 'CronJob', 'status', 'generation'),
  builtIn('batch', 'v1', 'Job', 'status', 'generation'),
  builtIn('policy', 'v1', 'PodDisruptionBudget', 'status', 'generation'),
  builtIn('coordination.k8s.io', 'v1', 'Lease'),
  custom('external-secrets.io', 'ExternalSecret'),
  custom('external-secrets.io', 'SecretStore'),
  custom('external-secrets.io', 'ClusterSecretStore', 'cluster'),
  custom('external-secrets.io', 'ClusterExternalSecret', 'cluster'),
  {
    ...builtIn('generators.external-secrets.io', 'v1alpha1', 'VaultDynamicSecret', 'status', 'generation'),
    custom: true,
  },
  { ...custom('external-secrets.io', 'PushSecret'), version: 'v1alpha1' },
  { ...custom('secrets-store.csi.x-k8s.io', 'SecretProviderClass'), resource: 'secretproviderclasses' },
  { ...custom('secrets.hashicorp.com', 'VaultStaticSecret'), version: 'v1beta1' },
  custom('kustomize.toolkit.fluxcd.io', 'Kustomization'),
  custom('source.toolkit.fluxcd.io', 'GitRepository'),
  { ...custom('helm.toolkit.fluxcd.io', 'HelmRelease'), version: 'v2' },
  // An Application has no status subresource, so permission to patch it also covers its status.
  { ...custom('argoproj.io', 'Application'), version: 'v1alpha1', status: false },
  { ...custom('argoproj.io', 'ApplicationSet'), version: 'v1alpha1' },
  { ...custom('argoproj.io', 'AppProject'), version: 'v1alpha1', status: false },
  custom('postgresql.cnpg.io', 'Cluster'),
  custom('postgresql.cnpg.io', 'DatabaseRole'),
  { ...builtIn('k8s.mariadb.com', 'v1alpha1', 'User', 'status', 'generation'), custom: true },
  custom('cert-manager.io', 'Certificate'),
  custom('cert-manager.io', 'CertificateRequest'),
  custom('cert-manager.io', 'Issuer'),
  custom('cert-manager.io', 'ClusterIssuer', 'cluster'),
  builtIn(
    'admissionregistration.k8s.io',
    'v1',
    'ValidatingAdmissionPolicy',
    'cluster',
    'status',
    'generation',
  ),
  builtIn('admissionregistration.k8s.io', 'v1', 'ValidatingAdmissionPolicyBinding', 'cluster', 'generation'),
  builtIn('rbac.authorization.k8s.io', 'v1', 'ClusterRole', 'cluster'),
  builtIn('rbac.authorization.k8s.io', 'v1', 'ClusterRoleBinding', 'cluster'),
  builtIn('rbac.authorization.k8s.io', 'v1', 'Role'),
  builtIn('rbac.authorization.k8s.io', 'v1', 'RoleBinding'),
];

/** Returns the API version, such as `v1` or `apps/v1`. */
export function groupVersionOf({ group, version }: Pick<ResourceType, 'group' | 'version'>): string {
  return group === '' ? version : `${group}/${version}`;
}

/** Returns the resource name used in error messages, such as `secrets` or `leases.coordination.k8s.io`. */
export function qualifiedResource({ group, resource }: Pick<ResourceType, 'group' | 'resource'>): string {
  return group === '' ? resource : `${resource}.${group}`;
}

/** Returns the kind used in validation errors, such as `Secret` or `Lease.coordination.k8s.io`. */
export function qualifiedKind({ group, kind }: Pick<ResourceType, 'group' | 'kind'>): string {
  return group === '' ? kind : `${kind}.${group}`;
}

const byKind = new Map(resourceTypes.map((type) => [type.kind, type]));

/** Throws if the kind isn't served, which indicates a bug in the mock or its seed data. */
export function typeOfKind(kind: string): ResourceType {
  const type = byKind.get(kind);
  if (type === undefined) throw new Error(`the Kubernetes stand-in serves no kind ${kind}`);
  return type;
}
