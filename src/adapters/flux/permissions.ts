/** The Kubernetes permissions that concern Flux. */

import { anything, type DeclaredPermissions, readVerbs, writeVerbs } from '../../core/ports/rbac.ts';

export const fluxPermissions: DeclaredPermissions = {
  needed: [
    {
      group: 'kustomize.toolkit.fluxcd.io',
      resource: 'kustomizations',
      verbs: [...readVerbs, 'patch'],
      optional: true,
    },
    {
      group: 'source.toolkit.fluxcd.io',
      resource: 'gitrepositories',
      verbs: [...readVerbs, 'patch'],
      optional: true,
    },
    { group: 'helm.toolkit.fluxcd.io', resource: 'helmreleases', verbs: readVerbs, optional: true },
  ],
  dangerous: [
    // Threat: changing what Flux applies with its own permissions.
    { group: 'kustomize.toolkit.fluxcd.io', resources: anything, verbs: writeVerbs },
    { group: 'source.toolkit.fluxcd.io', resources: anything, verbs: writeVerbs },
  ],
};
