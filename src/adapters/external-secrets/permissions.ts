/** The Kubernetes permissions that concern External Secrets. */

import {
  anything,
  type DeclaredPermissions,
  deleteVerbs,
  readVerbs,
  writeVerbs,
} from '../../core/ports/rbac.ts';

export const externalSecretsPermissions: DeclaredPermissions = {
  needed: [
    { group: 'external-secrets.io', resource: 'externalsecrets', verbs: [...readVerbs, 'patch'] },
    { group: 'external-secrets.io', resource: 'secretstores', verbs: [...readVerbs, 'patch'] },
    { group: 'external-secrets.io', resource: 'clustersecretstores', verbs: [...readVerbs, 'patch'] },
    { group: 'external-secrets.io', resource: 'clusterexternalsecrets', verbs: readVerbs, optional: true },
    { group: '', resource: 'events', verbs: ['list'], optional: true },
    {
      group: 'generators.external-secrets.io',
      resource: 'vaultdynamicsecrets',
      verbs: readVerbs,
      optional: true,
    },
  ],
  dangerous: [
    // Threat: changing what External Secrets reads, and where it writes the values.
    { group: 'external-secrets.io', resources: anything, verbs: [...writeVerbs, ...deleteVerbs] },
    { group: 'generators.external-secrets.io', resources: anything, verbs: writeVerbs },
  ],
};
