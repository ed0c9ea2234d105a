/** The Kubernetes permissions that concern cert-manager. */

import { anything, type DeclaredPermissions, writeVerbs } from '../../core/ports/rbac.ts';

export const certManagerPermissions: DeclaredPermissions = {
  needed: [
    { group: 'cert-manager.io', resource: 'certificates', verbs: ['get', 'list'], optional: true },
    { group: 'cert-manager.io', resource: 'certificaterequests', verbs: ['get', 'list'], optional: true },
    { group: 'cert-manager.io', resource: 'issuers', verbs: ['get', 'list'], optional: true },
    { group: 'cert-manager.io', resource: 'clusterissuers', verbs: ['get', 'list'], optional: true },
    { group: 'cert-manager.io', resource: 'certificates/status', verbs: ['patch'], optional: true },
  ],
  dangerous: [
    // Threat: changing what signs certificates, and where their private keys go.
    { group: 'cert-manager.io', resources: anything, verbs: writeVerbs },
  ],
};
