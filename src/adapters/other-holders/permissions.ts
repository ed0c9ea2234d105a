/**
 * The Kubernetes permissions for finding the objects that may have a secret value, but that the bot can neither
 * update nor verify.
 */

import type { DeclaredPermissions } from '../../core/ports/rbac.ts';

export const otherHolderPermissions: DeclaredPermissions = {
  needed: [
    { group: '', resource: 'pods', verbs: ['list'] },
    {
      group: 'batch',
      resource: 'jobs',
      verbs: ['list'],
      optional: true,
      without: 'a plan doesn’t name the Jobs that Reloader runs again',
    },
    { group: '', resource: 'services', verbs: ['list'], optional: true },
    { group: 'external-secrets.io', resource: 'pushsecrets', verbs: ['list'], optional: true },
    {
      group: 'secrets-store.csi.x-k8s.io',
      resource: 'secretproviderclasses',
      verbs: ['list'],
      optional: true,
    },
    { group: 'secrets.hashicorp.com', resource: 'vaultstaticsecrets', verbs: ['list'], optional: true },
    { group: 'secrets.hashicorp.com', resource: 'vaultdynamicsecrets', verbs: ['list'], optional: true },
    { group: 'source.toolkit.fluxcd.io', resource: 'helmrepositories', verbs: ['list'], optional: true },
    { group: 'source.toolkit.fluxcd.io', resource: 'ocirepositories', verbs: ['list'], optional: true },
    { group: 'networking.k8s.io', resource: 'ingresses', verbs: ['list'], optional: true },
    { group: 'volsync.backube', resource: 'replicationsources', verbs: ['list'], optional: true },
    { group: 'barmancloud.cnpg.io', resource: 'objectstores', verbs: ['list'], optional: true },
  ],
  dangerous: [],
};
