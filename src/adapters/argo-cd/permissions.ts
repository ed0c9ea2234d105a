/** The Kubernetes permissions that concern Argo CD. */

import { type DeclaredPermissions, writeVerbs } from '../../core/ports/rbac.ts';

const group = 'argoproj.io';

export const argoPermissions: DeclaredPermissions = {
  needed: ['applications', 'applicationsets'].map((resource) => ({
    group,
    resource,
    verbs: ['get', 'list', 'patch'],
    optional: true,
  })),
  dangerous: [
    // Threat: changing what Argo CD deploys with its own permissions.
    { group, resources: ['applications', 'applicationsets', 'appprojects'], verbs: writeVerbs },
  ],
};
