/** Collects the Kubernetes permissions that the integrations declare. */

import type { Danger, NeededRight } from '../ports/rbac.ts';
import { anything, readVerbs, writeVerbs } from '../ports/rbac.ts';

/**
 * Threats, in order: reading a Secret; creating a pod that mounts it; entering a running pod that has it;
 * getting another account's token; impersonating another account; changing the rules that restrict the bot;
 * changing what External Secrets reads and where it puts it; changing what Flux applies with its own rights;
 * changing what signs certificates and where their keys go.
 */
export const dangers: readonly Danger[] = [
  { group: '', resources: ['secrets'], verbs: anything },
  { group: '', resources: ['pods', 'replicationcontrollers', 'podtemplates'], verbs: writeVerbs },
  { group: 'apps', resources: anything, verbs: [...writeVerbs, 'delete', 'deletecollection'] },
  { group: 'batch', resources: anything, verbs: writeVerbs },
  {
    group: '',
    resources: [
      'pods/exec',
      'pods/attach',
      'pods/ephemeralcontainers',
      'pods/portforward',
      'pods/proxy',
      'nodes/proxy',
    ],
    verbs: anything,
  },
  { group: '', resources: ['serviceaccounts/token'], verbs: ['create'] },
  { group: '', resources: ['serviceaccounts', 'users', 'groups'], verbs: ['impersonate'] },
  { group: 'authentication.k8s.io', resources: anything, verbs: ['impersonate'] },
  { group: 'rbac.authorization.k8s.io', resources: anything, verbs: [...writeVerbs, 'escalate', 'bind'] },
  {
    group: 'admissionregistration.k8s.io',
    resources: anything,
    verbs: [...writeVerbs, 'delete', 'deletecollection'],
  },
  { group: 'certificates.k8s.io', resources: anything, verbs: [...writeVerbs, 'approve', 'sign'] },
  { group: 'external-secrets.io', resources: anything, verbs: [...writeVerbs, 'delete', 'deletecollection'] },
  { group: 'generators.external-secrets.io', resources: anything, verbs: writeVerbs },
  { group: 'kustomize.toolkit.fluxcd.io', resources: anything, verbs: writeVerbs },
  { group: 'source.toolkit.fluxcd.io', resources: anything, verbs: writeVerbs },
  { group: 'cert-manager.io', resources: anything, verbs: writeVerbs },
];

/** The permissions that the chart grants. A test compares the two lists. */
export const neededRights: readonly NeededRight[] = [
  { group: 'external-secrets.io', resource: 'externalsecrets', verbs: [...readVerbs, 'patch'] },
  { group: 'external-secrets.io', resource: 'secretstores', verbs: [...readVerbs, 'patch'] },
  { group: 'external-secrets.io', resource: 'clustersecretstores', verbs: [...readVerbs, 'patch'] },
  { group: 'external-secrets.io', resource: 'clusterexternalsecrets', verbs: readVerbs, optional: true },
  { group: 'apps', resource: 'deployments', verbs: [...readVerbs, 'patch'] },
  { group: 'apps', resource: 'statefulsets', verbs: [...readVerbs, 'patch'] },
  { group: 'apps', resource: 'daemonsets', verbs: [...readVerbs, 'patch'] },
  { group: 'batch', resource: 'cronjobs', verbs: readVerbs, optional: true },
  { group: '', resource: 'serviceaccounts', verbs: readVerbs, optional: true },
  { group: '', resource: 'events', verbs: ['list'], optional: true },
  ...(
    [
      ['kustomize.toolkit.fluxcd.io', 'kustomizations', [...readVerbs, 'patch']],
      ['source.toolkit.fluxcd.io', 'gitrepositories', [...readVerbs, 'patch']],
      ['helm.toolkit.fluxcd.io', 'helmreleases', readVerbs],
      ['cert-manager.io', 'certificates', ['get', 'list']],
      ['cert-manager.io', 'certificaterequests', ['get', 'list']],
      ['cert-manager.io', 'issuers', ['get', 'list']],
      ['cert-manager.io', 'clusterissuers', ['get', 'list']],
      ['postgresql.cnpg.io', 'clusters', ['get', 'list']],
      ['postgresql.cnpg.io', 'databaseroles', ['get', 'list']],
      ['k8s.mariadb.com', 'users', ['get', 'list']],
      ['rabbitmq.com', 'users', ['get', 'list']],
      ['generators.external-secrets.io', 'vaultdynamicsecrets', readVerbs],
      ['cert-manager.io', 'certificates/status', ['patch']],
    ] as const
  ).map(([group, resource, verbs]) => ({ group, resource, verbs, optional: true as const })),
  {
    group: 'coordination.k8s.io',
    resource: 'leases',
    verbs: [...readVerbs, 'create', 'update', 'patch', 'delete'],
    only: 'own',
  },
  { group: 'batch', resource: 'jobs', verbs: ['get', 'list', 'create'], only: 'snapshots' },
];

/** The self-reviews that Kubernetes allows every authenticated account (system:basic-user). */
export const basicUserRights: readonly NeededRight[] = [
  { group: 'authorization.k8s.io', resource: 'selfsubjectaccessreviews', verbs: ['create'] },
  { group: 'authorization.k8s.io', resource: 'selfsubjectrulesreviews', verbs: ['create'] },
  { group: 'authentication.k8s.io', resource: 'selfsubjectreviews', verbs: ['create'] },
];
