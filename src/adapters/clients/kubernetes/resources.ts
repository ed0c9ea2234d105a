/** The Kubernetes resources that the bot uses, with their API paths. */

export const resources = {
  ExternalSecret: { base: '/apis/external-secrets.io/v1', plural: 'externalsecrets' },
  SecretStore: { base: '/apis/external-secrets.io/v1', plural: 'secretstores' },
  ClusterSecretStore: { base: '/apis/external-secrets.io/v1', plural: 'clustersecretstores' },
  VaultDynamicSecret: {
    base: '/apis/generators.external-secrets.io/v1alpha1',
    plural: 'vaultdynamicsecrets',
  },
  Deployment: { base: '/apis/apps/v1', plural: 'deployments' },
  StatefulSet: { base: '/apis/apps/v1', plural: 'statefulsets' },
  DaemonSet: { base: '/apis/apps/v1', plural: 'daemonsets' },
  Rollout: { base: '/apis/argoproj.io/v1alpha1', plural: 'rollouts' },
  CronJob: { base: '/apis/batch/v1', plural: 'cronjobs' },
  Kustomization: { base: '/apis/kustomize.toolkit.fluxcd.io/v1', plural: 'kustomizations' },
  HelmRelease: { base: '/apis/helm.toolkit.fluxcd.io/v2', plural: 'helmreleases' },
  GitRepository: { base: '/apis/source.toolkit.fluxcd.io/v1', plural: 'gitrepositories' },
  HelmRepository: { base: '/apis/source.toolkit.fluxcd.io/v1', plural: 'helmrepositories' },
  OCIRepository: { base: '/apis/source.toolkit.fluxcd.io/v1', plural: 'ocirepositories' },
  Application: { base: '/apis/argoproj.io/v1alpha1', plural: 'applications' },
  ApplicationSet: { base: '/apis/argoproj.io/v1alpha1', plural: 'applicationsets' },
  Certificate: { base: '/apis/cert-manager.io/v1', plural: 'certificates' },
  CertificateRequest: { base: '/apis/cert-manager.io/v1', plural: 'certificaterequests' },
  Issuer: { base: '/apis/cert-manager.io/v1', plural: 'issuers' },
  ClusterIssuer: { base: '/apis/cert-manager.io/v1', plural: 'clusterissuers' },
  // These two belong to CloudNativePG.
  Cluster: { base: '/apis/postgresql.cnpg.io/v1', plural: 'clusters' },
  DatabaseRole: { base: '/apis/postgresql.cnpg.io/v1', plural: 'databaseroles' },
  // These two keys name their operator, because several API groups have a kind named User. The MariaDB operator's
  // `MariaDB` kind is deliberately not listed, because its status contains a hash of the root password.
  'MariaDB User': { base: '/apis/k8s.mariadb.com/v1alpha1', plural: 'users' },
  'RabbitMQ User': { base: '/apis/rabbitmq.com/v1beta1', plural: 'users' },
  Job: { base: '/apis/batch/v1', plural: 'jobs' },
  PodDisruptionBudget: { base: '/apis/policy/v1', plural: 'poddisruptionbudgets' },
  ServiceAccount: { base: '/api/v1', plural: 'serviceaccounts' },
  Event: { base: '/api/v1', plural: 'events' },
  Lease: { base: '/apis/coordination.k8s.io/v1', plural: 'leases' },
  Pod: { base: '/api/v1', plural: 'pods' },
  Service: { base: '/api/v1', plural: 'services' },
  Ingress: { base: '/apis/networking.k8s.io/v1', plural: 'ingresses' },
  // These two belong to VolSync and to CloudNativePG's Barman Cloud plugin.
  ReplicationSource: { base: '/apis/volsync.backube/v1alpha1', plural: 'replicationsources' },
  ObjectStore: { base: '/apis/barmancloud.cnpg.io/v1', plural: 'objectstores' },
  PushSecret: { base: '/apis/external-secrets.io/v1alpha1', plural: 'pushsecrets' },
  SecretProviderClass: { base: '/apis/secrets-store.csi.x-k8s.io/v1', plural: 'secretproviderclasses' },
  // These two belong to Vault Secrets Operator. External Secrets also has a kind named VaultDynamicSecret.
  VaultStaticSecret: { base: '/apis/secrets.hashicorp.com/v1beta1', plural: 'vaultstaticsecrets' },
  'HashiCorp VaultDynamicSecret': {
    base: '/apis/secrets.hashicorp.com/v1beta1',
    plural: 'vaultdynamicsecrets',
  },
  // These four are used only with the user's own kubeconfig.
  ConfigMap: { base: '/api/v1', plural: 'configmaps' },
  HTTPRoute: { base: '/apis/gateway.networking.k8s.io/v1', plural: 'httproutes' },
  AppProject: { base: '/apis/argoproj.io/v1alpha1', plural: 'appprojects' },
  Namespace: { base: '/api/v1', plural: 'namespaces' },
  // Reviews of the caller's own account, which anybody may create and which are not stored.
  SelfSubjectReview: { base: '/apis/authentication.k8s.io/v1', plural: 'selfsubjectreviews' },
  SelfSubjectAccessReview: { base: '/apis/authorization.k8s.io/v1', plural: 'selfsubjectaccessreviews' },
  SelfSubjectRulesReview: { base: '/apis/authorization.k8s.io/v1', plural: 'selfsubjectrulesreviews' },
} as const;

export type ResourceKind = keyof typeof resources;

/** An object, or a whole collection if there is no name. */
export interface ResourceRef {
  readonly kind: ResourceKind;
  readonly namespace?: string;
  readonly name?: string;
  /** Addresses only the object's status, which requires a separate permission. */
  readonly subresource?: 'status';
}

/** Names are encoded, although they have all been validated before they get here. */
export function pathOf({ kind, namespace, name, subresource }: ResourceRef): string {
  const { base, plural } = resources[kind];
  const inNamespace = namespace === undefined ? '' : `/namespaces/${encodeURIComponent(namespace)}`;
  const object = name === undefined ? '' : `/${encodeURIComponent(name)}`;
  return `${base}${inNamespace}/${plural}${object}${subresource === undefined ? '' : `/${subresource}`}`;
}

/** Describes a resource for messages: `ExternalSecret media/jellyfin`, `deployments`. */
export function describeResource({ kind, namespace, name }: ResourceRef): string {
  if (name !== undefined) return `${kind} ${namespace === undefined ? '' : `${namespace}/`}${name}`;
  return `${resources[kind].plural}${namespace === undefined ? '' : ` in ${namespace}`}`;
}
